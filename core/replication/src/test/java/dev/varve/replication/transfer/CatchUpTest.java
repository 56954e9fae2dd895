package dev.varve.replication.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.varve.replication.Loggers;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.messages.Commands;
import dev.varve.replication.node.ClusterNode;
import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.node.MembersTest;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.sequencer.Consistency;
import dev.varve.storage.Cursor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.IoCall;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Members that need entries that no log has any more. */
@Timeout(180)
@Tag("proof")
class CatchUpTest {

    private static final int VALUE_BYTES = 16 << 10;
    private static final long RETENTION_BYTES = 2 << 20;

    private static long put(ServedStore node, String key, byte[] value) throws Exception {
        return InProcessCluster.write(node, Commands.put(key.getBytes(UTF_8), value));
    }

    /** Starts a cluster that keeps little log for members that are away. */
    private static InProcessCluster shortLogs() throws Exception {
        return InProcessCluster.calm(RETENTION_BYTES, null);
    }

    /** Writes until the leader's log no longer has the entries that a member which has now gone needs. */
    private static void outrun(InProcessCluster cluster, String through, long lastIndex) throws Exception {
        Random random = new Random(11);
        byte[] value = new byte[VALUE_BYTES];
        for (int i = 0; firstIndex(cluster) <= lastIndex + 1 || i < 300; i++) {
            assertThat(i).as("puts until the log is truncated").isLessThan(20_000);
            random.nextBytes(value);
            put(cluster.node(through), "key " + random.nextInt(200), value);
        }
    }

    /** Stops a node that has the whole log, and writes until no log has the entries that it needs next. */
    private static void leaveBehind(InProcessCluster cluster, String away, String leader) throws Exception {
        InProcessCluster.until("it has the log", () -> lastIndex(cluster, away) >= lastIndex(cluster, leader));
        long last = lastIndex(cluster, away);
        cluster.stop(away);
        outrun(cluster, leader, last);
    }

    private static long firstIndex(InProcessCluster cluster) {
        String leader = cluster.awaitLeader(null);
        return cluster.node(leader).replica().store().state().log().firstIndex();
    }

    private static long lastIndex(InProcessCluster cluster, String node) {
        return cluster.node(node).replica().store().state().log().lastIndex();
    }

    private static List<String> contents(Store store) {
        List<String> contents = new ArrayList<>();
        try (Cursor cursor = store.range(KeyRange.all())) {
            while (cursor.next()) {
                contents.add(new String(cursor.key(), UTF_8) + " " + cursor.revision() + " "
                        + Arrays.hashCode(cursor.value()));
            }
        }
        return contents;
    }

    private static void awaitSame(InProcessCluster cluster, String node) {
        String leader = cluster.awaitLeader(null);
        InProcessCluster.until(node + " has what the leader has", () -> {
            try {
                return cluster.node(node).unready() == null
                        && cluster.node(node).replica().store().revision()
                                == cluster.node(leader).replica().store().revision()
                        && contents(cluster.node(node).replica().store())
                                .equals(contents(cluster.node(leader).replica().store()));
            } catch (StoreException e) {
                return false; // It is being put on another store.
            }
        });
    }

    @Test
    void aRestartOfTheOthersDoesNotTakeTheLogFromAFollowerThatIsAway() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm(16 << 20, null)) {
            String leader = cluster.awaitLeader(null);
            String away = cluster.other(leader);
            putMany(cluster, 100);
            InProcessCluster.until("it has all", () -> lastIndex(cluster, away) >= lastIndex(cluster, leader));
            cluster.stop(away);
            putMany(cluster, 100);
            for (String other : InProcessCluster.NAMES) {
                if (!other.equals(away)) {
                    cluster.node(other).replica().store().state().flush();
                    cluster.stop(other);
                    cluster.start(other);
                }
            }
            putMany(cluster, 400);

            cluster.start(away);

            awaitSame(cluster, away);
            assertThat(cluster.node(away).fetchedBytes()).isZero();
        }
    }

    private static void putMany(InProcessCluster cluster, int count) throws Exception {
        String leader = cluster.awaitLeader(null);
        for (int i = 0; i < count; i++) {
            put(cluster.node(leader), "key " + i, new byte[VALUE_BYTES]);
        }
    }

    @Test
    void aFollowerThatWasAwayForLongerThanTheLogIsKeptGetsACheckpoint() throws Exception {
        try (InProcessCluster cluster = shortLogs()) {
            String leader = cluster.awaitLeader(null);
            String away = cluster.other(leader);
            put(cluster.node(leader), "first", new byte[] {1});
            String member = cluster.node(away).replica().store().nodeId();
            leaveBehind(cluster, away, leader);

            cluster.start(away);

            awaitSame(cluster, away);
            assertThat(cluster.node(away).replica().store().nodeId())
                    .as("the member")
                    .isEqualTo(member);
            assertThat(cluster.node(away).fetchedBytes()).isGreaterThan(200L * VALUE_BYTES);
            assertThat(cluster.disk(away).list(InProcessCluster.DATA)).doesNotContain("incoming");
            InProcessCluster.until("what was offered is dropped", () -> isGone(cluster, leader, "held/transfer"));

            // It votes, and takes part like any other: also in the place of the one that is stopped now.
            String third = cluster.other(leader, away);
            cluster.stop(third);
            long written = put(cluster.node(away), "with two of three", new byte[] {2});
            cluster.stop(away);
            cluster.start(away);
            cluster.start(third);
            assertThat(put(cluster.node(third), "with all", new byte[] {3})).isGreaterThan(written);
            awaitSame(cluster, away);
            awaitSame(cluster, third);
        }
    }

    @Test
    void theConnectionsStayOpenWhileACheckpointIsInstalled() throws Exception {
        try (InProcessCluster cluster = shortLogs()) {
            String leader = cluster.awaitLeader(null);
            String away = cluster.other(leader);
            leaveBehind(cluster, away, leader);
            AtomicBoolean held = new AtomicBoolean(true);
            failReads(cluster, leader, call -> held.get());
            cluster.startUnready(away);
            InProcessCluster.until(
                    "all nodes are connected",
                    () -> InProcessCluster.NAMES.stream()
                            .allMatch(name -> cluster.connectionsTo(name).size() == 2));
            List<Set<Object>> connections =
                    InProcessCluster.NAMES.stream().map(cluster::connectionsTo).toList();
            Replica before = cluster.node(away).replica();

            held.set(false);
            awaitSame(cluster, away);
            put(cluster.node(away), "afterwards", new byte[] {1});

            assertThat(cluster.node(away).replica()).isNotSameAs(before);
            assertThat(InProcessCluster.NAMES.stream().map(cluster::connectionsTo))
                    .isEqualTo(connections);
            CompletableFuture<@Nullable StoreException> refusal = new CompletableFuture<>();
            before.awaitCurrent(Consistency.STALE, Long.MAX_VALUE, refusal::complete);
            assertThat(refusal.getNow(null)).hasMessageContaining("checkpoint");
        }
    }

    private static long bytesIn(SimulatedFileSystem disk, Path directory) throws IOException {
        long bytes = 0;
        for (String file : disk.list(directory)) {
            try (StoreFile opened = disk.openForRead(directory.resolve(file))) {
                bytes += opened.size();
            }
        }
        return bytes;
    }

    /** Reads of what is offered fail where this is so. */
    private static void failReads(InProcessCluster cluster, String node, Predicate<IoCall> which) {
        cluster.disk(node)
                .faults()
                .failFrom(
                        call -> call.kind() == CallKind.READ
                                && call.path().startsWith(InProcessCluster.DATA.resolve("held/transfer"))
                                && which.test(call),
                        1,
                        FaultPlan::inputOutputError);
    }

    private static boolean isGone(InProcessCluster cluster, String node, String name) {
        try {
            return !cluster.disk(node).exists(InProcessCluster.DATA.resolve(name));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void aNodeWithAnEmptyDirectoryIsTakenInAtAnyAgeOfTheLog() throws Exception {
        try (InProcessCluster cluster = shortLogs()) {
            String leader = cluster.awaitLeader(null);
            String wiped = cluster.other(leader);
            String member = cluster.node(wiped).replica().store().nodeId();
            cluster.stop(wiped);
            outrun(cluster, leader, 1);
            cluster.wipe(wiped);

            cluster.start(wiped);

            awaitSame(cluster, wiped);
            assertThat(cluster.node(wiped).replica().store().nodeId())
                    .as("another member")
                    .isNotEqualTo(member);
            cluster.stop(cluster.other(leader, wiped));
            put(cluster.node(wiped), "with two of three", new byte[] {2});
        }
    }

    @Test
    void aNewNodeVotesOnlyWhenItHasTheDataAndMembersCanBeChangedMeanwhile() throws Exception {
        try (InProcessCluster cluster = shortLogs()) {
            String leader = cluster.awaitLeader(null);
            String third = cluster.other(leader);
            outrun(cluster, leader, 1);
            AtomicBoolean held = new AtomicBoolean(true);
            InProcessCluster.NAMES.forEach(each -> failReads(cluster, each, call -> held.get()));
            assertThat(MembersTest.change(cluster.node(leader), MemberChange.ADD, "n4"))
                    .isEmpty();

            cluster.startStranger("n4");

            InProcessCluster.until(
                    "it is behind",
                    () -> String.valueOf(cluster.node("n4").unready()).contains("brought up to date"));
            put(cluster.node(leader), "meanwhile", new byte[] {1});
            assertThat(votes(cluster, leader, "n4")).as("it votes").isFalse();
            assertThat(MembersTest.change(cluster.node(leader), MemberChange.REMOVE, third))
                    .as("the removal of another one")
                    .isEmpty();
            cluster.stop(third);

            held.set(false);
            InProcessCluster.until("it votes", () -> votes(cluster, leader, "n4"));
            awaitSame(cluster, "n4");
        }
    }

    private static boolean votes(InProcessCluster cluster, String as, String node) {
        ClusterView.MemberView seen = MembersTest.seen(cluster.node(as), node);
        return seen != null && seen.voter();
    }

    @Test
    void fetchingGoesOnWithWhatIsThereAfterARestartAndALostConnection() throws Exception {
        try (InProcessCluster cluster = shortLogs()) {
            String leader = cluster.awaitLeader(null);
            String away = cluster.other(leader);
            leaveBehind(cluster, away, leader);

            // From the second MiB on nothing more can be read of what is offered.
            AtomicBoolean refuses = new AtomicBoolean(true);
            AtomicLong read = new AtomicLong();
            failReads(cluster, leader, call -> read.addAndGet(call.length()) > 2 << 20 && refuses.get());
            cluster.startUnready(away);
            InProcessCluster.until("it has fetched a part", () -> read.get() > 2 << 20);
            assertThat(cluster.node(away).unready()).contains("brought up to date");
            InProcessCluster.until(
                    "the leader knows what it is about",
                    () -> cluster.node(leader).view().members().stream()
                            .anyMatch(each -> each.name().equals(away)
                                    && each.reachable()
                                    && each.trouble().contains("brought up to date")));
            // The leader now has a newer checkpoint than the one that it offers. The log has the entries between them.
            cluster.node(leader).replica().store().state().flush();
            ClusterNode before = cluster.node(away);
            cluster.stop(away);
            long first =
                    before.fetchedBytes(); // Not earlier: what was read on the leader may still have been on its way.
            // The leader reads 2 MiB ahead, so only the first piece is certain to have been written.
            assertThat(first).isBetween(1L, 2L << 20);
            assertThat(cluster.disk(away).list(InProcessCluster.DATA)).contains("incoming");
            long offered = bytesIn(cluster.disk(leader), InProcessCluster.DATA.resolve("held/transfer"));

            refuses.set(false);
            cluster.start(away);

            awaitSame(cluster, away);
            long second = cluster.node(away).fetchedBytes();
            System.out.printf("%d bytes were fetched before the restart, and %d after it%n", first, second);
            assertThat(first + second).as("bytes that were fetched").isEqualTo(offered);
        }
    }

    @Test
    void oneCopyIsEnoughHoweverMuchIsWrittenMeanwhile() throws Exception {
        try (InProcessCluster cluster = shortLogs()) {
            String leader = cluster.awaitLeader(null);
            String away = cluster.other(leader);
            leaveBehind(cluster, away, leader);
            AtomicBoolean refuses = new AtomicBoolean(true);
            AtomicLong read = new AtomicLong();
            failReads(cluster, leader, call -> read.addAndGet(call.length()) > 1 << 20 && refuses.get());
            cluster.startUnready(away);
            InProcessCluster.until("it has fetched a part", () -> read.get() > 1 << 20);
            long offered = bytesIn(cluster.disk(leader), InProcessCluster.DATA.resolve("held/transfer"));

            byte[] value = new byte[VALUE_BYTES];
            for (long written = 0; written < 16 * RETENTION_BYTES; written += value.length) {
                put(cluster.node(leader), "meanwhile", value);
            }
            refuses.set(false);

            awaitSame(cluster, away);
            assertThat(cluster.node(away).fetchedBytes()).isLessThanOrEqualTo(offered);
            assertThat(cluster.node(leader).replica().repeatedCopies()).isEmpty();

            // The leader truncates its log again, and reports the next copy.
            InProcessCluster.until(
                    "the leader knows that it has caught up",
                    () -> cluster.node(leader).view().members().stream().allMatch(each -> each.lag() == 0));
            leaveBehind(cluster, away, leader);
            cluster.start(away);
            awaitSame(cluster, away);
            assertThat(cluster.node(leader).replica().repeatedCopies())
                    .singleElement()
                    .matches(copy -> copy.node().equals(away) && copy.copies() == 2);
        }
    }

    @Test
    void fetchingGoesOnWhenTheLeaderChangesAndWhenItDies() throws Exception {
        try (InProcessCluster cluster = shortLogs()) {
            String leader = cluster.awaitLeader(null);
            String away = cluster.other(leader);
            leaveBehind(cluster, away, leader);
            AtomicLong read = new AtomicLong();
            failReads(cluster, leader, call -> read.addAndGet(call.length()) > 1 << 20);
            cluster.startUnready(away);
            InProcessCluster.until("it has fetched a part", () -> read.get() > 1 << 20);

            cluster.stop(leader);

            String successor = cluster.other(leader, away);
            InProcessCluster.until(
                    "the other one leads",
                    () -> successor.equals(cluster.node(successor).view().leader()));
            awaitSame(cluster, away);
            put(cluster.node(away), "with the successor", new byte[] {5});
        }
    }

    @Test
    void aNodeWithoutSpaceForACheckpointSaysSoOnceAndGoesOnWhenThereIsSome() throws Exception {
        Logger logger = Loggers.of(StateFetcher.class);
        Level level = logger.getLevel();
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.list = Collections.synchronizedList(log.list);
        log.start();
        logger.setLevel(Level.INFO);
        logger.addAppender(log);
        try (InProcessCluster cluster = shortLogs()) {
            String leader = cluster.awaitLeader(null);
            String away = cluster.other(leader);
            leaveBehind(cluster, away, leader);
            SimulatedFileSystem disk = cluster.disk(away);
            long used = SimulatedFileSystem.UNBOUNDED - disk.usableBytes(InProcessCluster.DATA);
            disk.setCapacityBytes(used + (3 << 20)); // Enough to start.
            AtomicLong attempts = new AtomicLong();
            disk.watch(call -> {
                if (call.kind() == CallKind.USABLE_BYTES && call.thread().startsWith("varve-fetch")) {
                    attempts.incrementAndGet();
                }
            });

            cluster.startUnready(away);

            InProcessCluster.until("it has tried a few times", () -> attempts.get() >= 4);
            assertThat(cluster.node(away).unready()).contains("too full", "MiB are free", "Free some space");
            assertThat(messages(log, "too full"))
                    .singleElement()
                    .satisfies(words -> assertThat(words)
                            .contains(InProcessCluster.DATA.toString())
                            .doesNotContain("Exception"));

            disk.setCapacityBytes(SimulatedFileSystem.UNBOUNDED);
            awaitSame(cluster, away);
            assertThat(messages(log, "too full")).hasSize(1);
            assertThat(messages(log, " continued: ")).hasSize(1);
        } finally {
            logger.detachAppender(log);
            logger.setLevel(level);
        }
    }

    private static List<String> messages(ListAppender<ILoggingEvent> log, String part) {
        return List.copyOf(log.list).stream()
                .map(ILoggingEvent::getFormattedMessage)
                .filter(message -> message.contains(part))
                .toList();
    }

    @Test
    void aDamagedPieceIsNotTakenAndFetchedAgain() throws Exception {
        AtomicBoolean damaged = new AtomicBoolean();
        try (InProcessCluster cluster = InProcessCluster.calm(RETENTION_BYTES, damaged)) {
            String leader = cluster.awaitLeader(null);
            String away = cluster.other(leader);
            leaveBehind(cluster, away, leader);

            cluster.start(away);

            awaitSame(cluster, away);
            assertThat(damaged).isTrue();
        }
    }

    @Test
    void readersOfTheStoreOfBeforeAreToldAndSeeNoPartOfTheNewOne() throws Exception {
        try (InProcessCluster cluster = shortLogs()) {
            String leader = cluster.awaitLeader(null);
            String away = cluster.other(leader);
            byte[] before = new byte[] {1};
            for (int i = 0; i < 100; i++) {
                put(cluster.node(leader), "key " + i, before);
            }
            InProcessCluster.until(
                    "it has all",
                    () -> cluster.node(away).replica().store().revision()
                            == cluster.node(leader).replica().store().revision());
            cluster.node(away)
                    .replica()
                    .store()
                    .state()
                    .flush(); // What is visible after a restart that hears of no leader.
            long last = lastIndex(cluster, away);
            cluster.stop(away);
            outrun(cluster, leader, last);
            AtomicBoolean held = new AtomicBoolean(true);
            failReads(cluster, leader, call -> held.get());
            cluster.startUnready(away);
            InProcessCluster.until(
                    "it is behind",
                    () -> String.valueOf(cluster.node(away).unready()).contains("brought up to date"));
            Store old = cluster.node(away).replica().store();
            Snapshot snapshot = old.snapshot();
            Cursor cursor = snapshot.range(KeyRange.all(), Order.ASCENDING);
            assertThat(snapshot.get("key 5".getBytes(UTF_8))).isEqualTo(before);
            assertThat(cursor.next()).isTrue();

            held.set(false);
            awaitSame(cluster, away);

            assertThat(cluster.node(away).replica().store()).isNotSameAs(old);
            assertThatThrownBy(() -> snapshot.get("key 5".getBytes(UTF_8)))
                    .isInstanceOfSatisfying(
                            StoreException.class, e -> assertThat(e.kind()).isEqualTo(StoreException.Kind.CLOSED));
            assertThatThrownBy(() -> {
                        while (cursor.next()) {
                            assertThat(cursor.revision()).isLessThanOrEqualTo(snapshot.revision());
                        }
                    })
                    .isInstanceOfSatisfying(
                            StoreException.class, e -> assertThat(e.kind()).isEqualTo(StoreException.Kind.CLOSED));
        }
    }

    private static void damageManifest(InProcessCluster cluster, String node) throws IOException {
        SimulatedFileSystem disk = cluster.disk(node);
        String name = Manifest.find(FileName.parseAll(disk.list(InProcessCluster.DATA)))
                .orElseThrow()
                .toString();
        disk.disk().replace(InProcessCluster.DATA.resolve(name), new byte[500]);
    }

    @Test
    void aNodeThatCannotOpenItsStoreIsRebuiltAsANewMemberWhereThatIsWanted() throws Exception {
        try (InProcessCluster cluster = shortLogs()) {
            String leader = cluster.awaitLeader(null);
            String damaged = cluster.other(leader);
            String member = cluster.node(damaged).replica().store().nodeId();
            outrun(cluster, leader, 1);
            cluster.stop(damaged);
            damageManifest(cluster, damaged);
            assertThatThrownBy(() -> cluster.start(damaged))
                    .isInstanceOfSatisfying(
                            StoreException.class, e -> assertThat(e.kind()).isEqualTo(StoreException.Kind.CORRUPTION));

            cluster.rebuildDamaged();
            cluster.start(damaged);

            awaitSame(cluster, damaged);
            String second = cluster.node(damaged).replica().store().nodeId();
            assertThat(second).isNotEqualTo(member);
            cluster.stop(damaged);
            cluster.disk(damaged).delete(InProcessCluster.DATA.resolve("0000000000000000.vote"));

            cluster.start(damaged);

            awaitSame(cluster, damaged);
            assertThat(cluster.node(damaged).replica().store().nodeId()).isNotEqualTo(second);
        }
    }

    @Test
    void aNodeIsRebuiltOnDemandUnlessTheOthersAreNoMajority() throws Exception {
        try (InProcessCluster cluster = shortLogs()) {
            String leader = cluster.awaitLeader(null);
            String rebuilt = cluster.other(leader);
            String third = cluster.other(leader, rebuilt);
            String member = cluster.node(rebuilt).replica().store().nodeId();
            outrun(cluster, leader, 1);
            cluster.stop(third);
            InProcessCluster.until(
                    "it sees that one is away",
                    () -> cluster.node(rebuilt).view().members().stream().anyMatch(each -> !each.reachable()));
            assertThat(cluster.node(rebuilt).rebuild("for a test")).contains("no majority");
            cluster.start(third);
            InProcessCluster.until(
                    "it sees all",
                    () -> cluster.node(rebuilt).view().members().stream().allMatch(each -> each.reachable()));

            AtomicBoolean lacking = new AtomicBoolean(true);
            cluster.disk(rebuilt).watch(call -> {
                if (call.thread().startsWith("varve-node")
                        && call.kind() == CallKind.CREATE
                        && !call.path().toString().contains(FileName.PROGRESS) // The old member writes it as it stops.
                        && lacking.compareAndSet(true, false)) {
                    throw new OutOfMemoryError("unable to create native thread");
                }
            });

            InProcessCluster.until(
                    "it may be rebuilt", () -> cluster.node(rebuilt).rebuild("for a test") == null);

            InProcessCluster.until(
                    "it is another member",
                    () -> !cluster.node(rebuilt).replica().store().nodeId().equals(member));
            assertThat(lacking).as("it could be started at once").isFalse();
            awaitSame(cluster, rebuilt);
            assertThat(put(cluster.node(rebuilt), "through it", new byte[] {1})).isPositive();
        }
    }

    @Test
    void aMemberThatHasFailedDoesNotMakeAnotherOneDispensable() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String failing = cluster.other(leader);
            String rebuilt = cluster.other(leader, failing);
            cluster.disk(failing)
                    .faults()
                    .failFrom(call -> call.kind() == CallKind.SYNC, 1, FaultPlan::inputOutputError);
            put(cluster.node(leader), "k", new byte[] {1});
            InProcessCluster.until("it is seen to have failed, and answers", () -> {
                ClusterView.MemberView seen = MembersTest.seen(cluster.node(rebuilt), failing);
                return seen != null && seen.reachable() && seen.role().equals("failed");
            });

            assertThat(cluster.node(rebuilt).rebuild("for a test")).contains("no majority");
        }
    }
}
