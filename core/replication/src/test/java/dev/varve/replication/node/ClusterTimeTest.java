package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.Commands;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.Durability;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FileName;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Cluster time, and the keys that end by it, while wall clocks are wrong, nodes are off, and machines sleep.
 * {@code -Dvarve.clock.rounds=20} moves a wall clock more often, and then no key may end more than a second late.
 */
@Timeout(180)
@Tag("proof")
class ClusterTimeTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);

    /** A busy machine may need so long for a test. The clocks of the tests differ by hours. */
    private static final int PATIENCE_MINUTES = 10;

    private static final int ROUNDS = Integer.getInteger("varve.clock.rounds", 1);
    private static final Duration LATE_MAX = ROUNDS > 1 ? Duration.ofSeconds(1) : Duration.ofSeconds(30);

    /** A new leader sets the time by clocks that it knows from messages, which are on their way for a while. */
    private static final Duration EARLY_MAX = Duration.ofMillis(500);

    private static final Duration LIFETIME = Duration.ofMillis(1500);

    /** Puts a key once, however often this is called. Returns the revision. */
    private static long putOnce(ServedStore node) throws Exception {
        CompletableFuture<Long> revision = new CompletableFuture<>();
        Command put = Commands.put(KEY, KEY);
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        node.replica().submit(put.named(RequestId.ofClient(KEY, put)), Durability.MAJORITY, deadline, answered -> {
            switch (answered) {
                case Outcome.Committed(long committed, var _) -> {
                    revision.complete(committed);
                }
                case Outcome.ConditionFailed(int condition, var _) -> {
                    revision.completeExceptionally(new AssertionError("condition " + condition));
                }
                case Outcome.Failed(StoreException failure) -> {
                    revision.completeExceptionally(failure);
                }
            }
        });
        return revision.get(90, TimeUnit.SECONDS);
    }

    private static boolean isAhead(ServedStore node, int hours) {
        Instant time = Instant.EPOCH.plus(node.replica().timeMicros(), ChronoUnit.MICROS);
        return Duration.between(Instant.now().plus(Duration.ofHours(hours)), time)
                        .abs()
                        .toMinutes()
                < PATIENCE_MINUTES;
    }

    private static void awaitAhead(InProcessCluster cluster, int hours) {
        for (String name : InProcessCluster.NAMES) {
            InProcessCluster.until(name + " is ahead by " + hours + " h", () -> isAhead(cluster.node(name), hours));
        }
    }

    /** Waits until each node has a status of the others, with their wall clocks, that is younger than this call. */
    private static void awaitReports(InProcessCluster cluster, String leader) throws Exception {
        InProcessCluster.write(cluster.node(leader), Commands.put("other key".getBytes(UTF_8), KEY));
        long index = cluster.node(leader).replica().store().state().appliedIndex();
        for (String name : InProcessCluster.NAMES) {
            InProcessCluster.until(
                    name + " has new reports",
                    () -> cluster.node(name).view().members().stream()
                            .allMatch(member -> member.appliedIndex() >= index));
        }
    }

    private static void putExpiring(ServedStore node, String key, Duration lifetime) throws Exception {
        byte[] bytes = key.getBytes(UTF_8);
        Operation put = new Operation.Set(bytes, bytes, Expiry.in(lifetime.toNanos() / 1000));
        long revision = InProcessCluster.write(node, Commands.of(List.of(put)));
        CompletableFuture<@Nullable StoreException> applied = new CompletableFuture<>();
        node.replica().awaitRevision(revision, System.nanoTime() + TimeUnit.SECONDS.toNanos(60), applied::complete);
        assertThat(applied.get(90, TimeUnit.SECONDS)).isNull();
    }

    private static boolean has(ServedStore node, String key) {
        return node.replica().store().get(key.getBytes(UTF_8)) != null;
    }

    /** A key that will end, with the earliest and the latest time at which that is due. */
    private record Session(String key, long earliestNanos, long latestNanos) {}

    /** Puts keys that end through one node, and notes which of them did not end in time there. */
    private static final class Sessions implements Runnable {

        private final ServedStore node;
        private final Queue<Session> open = new ConcurrentLinkedQueue<>();
        private final Queue<String> wrong = new ConcurrentLinkedQueue<>();
        private final AtomicInteger ended = new AtomicInteger();
        private volatile boolean stopped;
        private long latestNanos;

        Sessions(ServedStore node) {
            this.node = node;
        }

        @Override
        public void run() {
            try {
                for (int i = 0; !stopped; i++) {
                    String key = "session" + i;
                    long begin = System.nanoTime();
                    putExpiring(node, key, LIFETIME);
                    open.add(new Session(
                            key, begin + LIFETIME.minus(EARLY_MAX).toNanos(), System.nanoTime() + LIFETIME.toNanos()));
                }
            } catch (Exception | AssertionError e) {
                wrong.add("a put failed: " + e);
            }
        }

        /** Looks at all keys until so many more have ended. */
        void awaitEnds(int count) {
            int goal = ended.get() + count;
            InProcessCluster.until(count + " more keys have ended", () -> {
                open.removeIf(this::isOver);
                return ended.get() >= goal || !wrong.isEmpty();
            });
        }

        private boolean isOver(Session session) {
            long before = System.nanoTime();
            boolean there = has(node, session.key());
            if (there) {
                latestNanos = Math.max(latestNanos, before - session.latestNanos());
                if (before - session.latestNanos() > LATE_MAX.toNanos()) {
                    wrong.add(session.key() + " is still there");
                }
                return false;
            }
            long early = session.earliestNanos() - System.nanoTime();
            if (early > 0) {
                wrong.add(session.key() + " ended " + Duration.ofNanos(early).plus(EARLY_MAX) + " early");
            }
            ended.incrementAndGet();
            return true;
        }
    }

    @Test
    void aWallClockThatMovesByTwoHoursUnderLoadEndsNoKeyEarlyOrLate() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            Sessions sessions = new Sessions(cluster.node("n3"));
            Thread writer = Thread.ofPlatform().start(sessions);
            for (int round = 0; round < ROUNDS; round++) {
                for (int hours : new int[] {2, -2, 0}) {
                    cluster.setForward("n1", Duration.ofHours(hours));
                    String leader = cluster.awaitLeader(null);
                    awaitReports(cluster, leader);
                    sessions.awaitEnds(10);
                    cluster.node(leader).stepAside();
                    sessions.awaitEnds(10);
                }
            }
            sessions.stopped = true;
            writer.join();
            assertThat(sessions.wrong).isEmpty();
            System.out.printf(
                    "%d keys have ended, the latest %d ms late%n",
                    sessions.ended.get(), TimeUnit.NANOSECONDS.toMillis(sessions.latestNanos));
        }
    }

    @Test
    void aSessionOfAnHourIsGoneWhenTheMachinesHaveSleptForTenHours() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            putExpiring(cluster.node(leader), "hour", Duration.ofHours(1));
            putExpiring(cluster.node(leader), "day", Duration.ofDays(1));

            cluster.sleep(Duration.ofHours(10));

            InProcessCluster.until("the session is gone", () -> !has(cluster.node(leader), "hour"));
            assertThat(has(cluster.node(leader), "day")).isTrue();
            awaitAhead(cluster, 10);
        }
    }

    @Test
    void afterTenHoursWithoutNodesTheTimeIsThatOfMostWallClocks() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leader = cluster.awaitLeader(null);
            assertThat(cluster.node(leader).replica().store().state().clusterLevel())
                    .isEqualTo(ClusterLevel.HIGHEST);
            long revision = putOnce(cluster.node(leader));
            awaitAhead(cluster, 0);
            putExpiring(cluster.node(leader), "hour", Duration.ofHours(1));
            putExpiring(cluster.node(leader), "day", Duration.ofDays(1));

            cluster.stopAll();
            cluster.setForward("n1", Duration.ofHours(10));
            cluster.setForward("n2", Duration.ofHours(10));
            cluster.setForward("n3", Duration.ofHours(12));
            cluster.startAll();

            awaitAhead(cluster, 10);
            InProcessCluster.until("the session of an hour is gone", () -> !has(cluster.node("n2"), "hour"));
            assertThat(has(cluster.node("n2"), "day")).isTrue();
            assertThat(putOnce(cluster.node("n2"))).as("a repeated request").isEqualTo(revision);

            cluster.setForward("n1", Duration.ofHours(20));
            cluster.setForward("n2", Duration.ofHours(20));
            awaitAhead(cluster, 10);
            String next = cluster.awaitLeader(null);
            awaitReports(cluster, next);
            cluster.stop(next);
            ServedStore heir = cluster.node(cluster.awaitLeader(next));
            assertThat(putOnce(heir)).isEqualTo(revision);
            assertThat(isAhead(heir, 10))
                    .as("an election ignores clocks that were set while their nodes ran")
                    .isTrue();
        }
    }

    /** Only the wall clocks count the pause of virtual machines. Node n3 is off meanwhile, and learns the lag later. */
    @Test
    void afterAPauseOfAllMachinesARestartJumpsOnlyByTheTimeWithoutNodes() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            putOnce(cluster.node(cluster.awaitLeader(null)));
            cluster.stop("n3");
            putExpiring(cluster.node(cluster.awaitLeader("n3")), "day", Duration.ofDays(1));
            InProcessCluster.NAMES.forEach(name -> cluster.setForward(name, Duration.ofHours(8)));
            putExpiring(cluster.node("n1"), "hour", Duration.ofHours(1));
            cluster.start("n3");
            for (String name : InProcessCluster.NAMES) {
                InProcessCluster.until(
                        name + " has the lag",
                        () -> cluster.disk(name)
                                .disk()
                                .paths()
                                .contains(InProcessCluster.DATA.resolve(FileName.CLOCK)));
            }

            cluster.stopAll();
            cluster.startAll();
            putExpiring(cluster.node("n3"), "other", Duration.ofDays(1));
            awaitAhead(cluster, 0);
            assertThat(has(cluster.node("n3"), "hour")).isTrue();

            cluster.stopAll();
            InProcessCluster.NAMES.forEach(name -> cluster.setForward(name, Duration.ofHours(8 + 2)));
            cluster.startAll();
            awaitAhead(cluster, 2);
            InProcessCluster.until("the key of an hour is gone", () -> !has(cluster.node("n3"), "hour"));
            assertThat(has(cluster.node("n3"), "day")).isTrue();
        }
    }

    @Test
    void aNewLeaderTakesWritesWhileAllThreadsForReadsAreBusy() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leader = cluster.awaitLeader(null);
            cluster.occupyThreads();

            cluster.stop(leader);

            assertThat(putOnce(cluster.node(cluster.awaitLeader(leader)))).isPositive();
        }
    }

    @Test
    void theTimeOfAStoreAtLevelZeroJumpsWhenItRises() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.atLevelZero(KEY)) {
            cluster.stopAll();
            InProcessCluster.NAMES.forEach(name -> cluster.setForward(name, Duration.ofHours(10)));
            cluster.maxLevels.clear();
            cluster.startAll();

            awaitAhead(cluster, 10);
        }
    }
}
