package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.Commands;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.storage.Durability;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.FaultPlan;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Nodes of a cluster in one process: how they answer repeated requests, and how they react to full, failing and slow
 * disks.
 *
 * <p>{@code -Dvarve.cluster.retries} sets the number of repeated requests; the long form has 100000.
 */
@Tag("proof")
class ClusterNodeTest {

    private static final byte[] KEY = "k".getBytes(UTF_8);

    /** How a command ended: its revision, or in words. */
    private static String write(ServedStore node, Command command) throws Exception {
        return submit(node, command).get(90, TimeUnit.SECONDS);
    }

    private static CompletableFuture<String> submit(ServedStore node, Command command) {
        return submit(node, command, 60);
    }

    private static CompletableFuture<String> submit(ServedStore node, Command command, int timeoutSeconds) {
        CompletableFuture<String> ended = new CompletableFuture<>();
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(timeoutSeconds);
        node.replica().submit(command, Durability.MAJORITY, deadline, answered -> {
            switch (answered) {
                case Outcome.Committed(long revision, var _) -> {
                    ended.complete("revision " + revision);
                }
                case Outcome.ConditionFailed(var _, long currentRevision) -> {
                    ended.complete("refused at " + currentRevision);
                }
                case Outcome.Failed(StoreException failure) -> {
                    ended.complete(failure.kind() + ": " + failure.getMessage());
                }
            }
        });
        return ended;
    }

    /**
     * How a command ended that was submitted. While that is unknown because the leader has changed, the command is sent
     * again, so it must be named or have no conditions.
     */
    private static String outcome(ServedStore node, Command command, CompletableFuture<String> submitted)
            throws Exception {
        String answer = submitted.get(90, TimeUnit.SECONDS);
        while (answer.startsWith("OUTCOME_UNKNOWN")) {
            answer = write(node, command);
        }
        return answer;
    }

    /** Writes what may be repeated, whether or not an election comes between. */
    private static String writeSurely(ServedStore node, Command command) throws Exception {
        return outcome(node, command, submit(node, command));
    }

    /** Puts values of 16 KiB until something is so; each of them must be answered so that it is true of it. */
    private static void writeUntil(
            InProcessCluster cluster, String through, BooleanSupplier done, Predicate<String> answer) throws Exception {
        long begin = System.nanoTime();
        for (int i = 0; !done.getAsBoolean(); i++) {
            assertThat(System.nanoTime() - begin).as("time for puts").isLessThan(TimeUnit.SECONDS.toNanos(60));
            Command put = Commands.put(("fill " + i).getBytes(UTF_8), new byte[16 << 10]);
            String answered = outcome(cluster.node(through), put, submit(cluster.node(through), put));
            assertThat(answered).as(answered).matches(answer);
        }
    }

    private static long revision(InProcessCluster cluster, String node) {
        return cluster.node(node).replica().store().revision();
    }

    private static @Nullable String change(InProcessCluster cluster, String through, MemberChange change, String node)
            throws Exception {
        return beginChange(cluster, through, change, node, 60).get(90, TimeUnit.SECONDS);
    }

    private static CompletableFuture<String> beginChange(
            InProcessCluster cluster, String through, MemberChange change, String node, int timeoutSeconds) {
        CompletableFuture<String> ended = new CompletableFuture<>();
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(timeoutSeconds);
        cluster.node(through)
                .change(
                        change,
                        node,
                        Sender.ANONYMOUS,
                        deadline,
                        trouble -> ended.complete(trouble == null ? "" : trouble.getMessage()));
        return ended;
    }

    private static Command named(String name, Command command) {
        return command.named(RequestId.ofClient(name.getBytes(UTF_8), command));
    }

    private static Command put(String value) {
        return Commands.put(KEY, value.getBytes(UTF_8));
    }

    @Test
    void aRepeatedRequestGetsTheSameAnswerOnEveryNodeAndAfterFailoverAndRestart() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leader = cluster.awaitLeader(null);
            String follower = cluster.other(leader);
            Command request = named("a", put("one"));
            Command refusal = named(
                    "b",
                    Commands.of(new Write().ifExists("nothing".getBytes(UTF_8)).delete("nothing".getBytes(UTF_8))));
            String first = write(cluster.node(follower), request);
            assertThat(first).startsWith("revision");
            assertThat(write(cluster.node(leader), refusal)).isEqualTo("refused at 0");
            assertThat(writeSurely(cluster.node(leader), put("two"))).startsWith("revision");
            assertThat(writeSurely(cluster.node(leader), Commands.put("nothing".getBytes(UTF_8), new byte[1])))
                    .startsWith("revision");

            assertThat(write(cluster.node(leader), request)).isEqualTo(first);
            cluster.stop(leader);
            String successor = cluster.awaitLeader(leader);
            assertThat(write(cluster.node(successor), request)).isEqualTo(first);
            assertThat(write(cluster.node(cluster.other(successor)), refusal)).isEqualTo("refused at 0");

            cluster.stopAll();
            cluster.startAll();
            for (String node : InProcessCluster.NAMES) {
                assertThat(write(cluster.node(node), request)).as(node).isEqualTo(first);
                assertThat(write(cluster.node(node), refusal)).as(node).isEqualTo("refused at 0");
            }
            String leads = cluster.awaitLeader(null);
            assertThat(Objects.requireNonNull(
                            cluster.node(leads).replica().store().get(KEY)))
                    .isEqualTo("two".getBytes(UTF_8));
        }
    }

    /** {@code -Dvarve.cluster.retries=100000} makes them more. */
    @Test
    void aPutThatIsRepeatedNeverOverwritesALaterOne() throws Exception {
        int retries = Integer.getInteger("varve.cluster.retries", 120);
        Random random = new Random(7);
        try (InProcessCluster cluster = new InProcessCluster()) {
            cluster.awaitLeader(null);
            for (int i = 0; i < retries; i++) {
                ServedStore one = cluster.node(InProcessCluster.NAMES.get(random.nextInt(3)));
                ServedStore other = cluster.node(InProcessCluster.NAMES.get(random.nextInt(3)));
                if (i % (retries / 3) == retries / 6) {
                    cluster.node(cluster.awaitLeader(null)).stepAside();
                }
                Command first = named("put " + i, put("earlier " + i));
                String answer = write(one, first);
                String later = writeSurely(other, put("later " + i));

                assertThat(write(one, first)).as("repetition %d", i).isEqualTo(answer);
                assertThat(write(other, first)).as("repetition %d", i).isEqualTo(answer);

                CompletableFuture<String> current = new CompletableFuture<>();
                other.replica()
                        .awaitRevision(
                                Long.parseLong(later.substring("revision ".length())),
                                System.nanoTime() + TimeUnit.SECONDS.toNanos(60),
                                trouble -> current.complete(String.valueOf(trouble)));
                assertThat(current.get(90, TimeUnit.SECONDS)).isEqualTo("null");
                assertThat(other.replica().store().get(KEY))
                        .as("repetition %d", i)
                        .isEqualTo(("later " + i).getBytes(UTF_8));
            }
        }
    }

    @Test
    void aFollowerWhoseDiskIsFullCatchesUpByItselfWhenThereIsSpace() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String full = fillAFollower(cluster, leader);

            cluster.setFull(full, false);

            InProcessCluster.until(
                    "the follower has caught up", () -> revision(cluster, full) == revision(cluster, leader));
            assertThat(cluster.node(full).unready()).isNull();
        }
    }

    @Test
    void aLeaderWhoseDiskIsFullHandsOverToANodeThatHasSpace() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String full = cluster.awaitLeader(null);
            String other = cluster.other(full);
            cluster.setFull(full, true);
            writeUntil(
                    cluster,
                    other,
                    () -> !full.equals(cluster.node(other).view().leader()),
                    answer -> answer.startsWith("revision") || answer.startsWith("DISK_FULL"));
            cluster.awaitLeader(full);
            assertThat(write(cluster.node(full), put("through the full one"))).startsWith("revision");

            cluster.setFull(full, false);
            InProcessCluster.until(
                    "the full one has caught up", () -> revision(cluster, full) == revision(cluster, other));
        }
    }

    @Test
    void whenAllDisksAreFullPutsAreRefusedAndGoOnByThemselves() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            assertThat(writeSurely(cluster.node(leader), put("before"))).startsWith("revision");
            fillAllDisks(cluster, leader);
            assertThat(writeSurely(cluster.node(leader), Commands.delete(KEY))).startsWith("revision");

            for (String node : InProcessCluster.NAMES) {
                cluster.setFull(node, false);
            }
            String[] last = {""};
            writeUntil(cluster, cluster.other(leader), () -> last[0].startsWith("revision"), answer -> {
                last[0] = answer;
                return answer.startsWith("revision") || answer.startsWith("DISK_FULL");
            });
        }
    }

    @Test
    void aRepeatedRequestGetsTheSameAnswerWhenAllDisksAreFull() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            Command request = named("a", put("one"));
            String first = write(cluster.node(leader), request);
            fillAllDisks(cluster, leader);

            for (String node : InProcessCluster.NAMES) {
                assertThat(write(cluster.node(node), request)).as(node).isEqualTo(first);
            }
            assertThat(write(cluster.node(leader), named("b", put("two")))).startsWith("DISK_FULL");
        }
    }

    /** Leaves the disk of a follower no space, and puts until that lacks much; returns the follower. */
    private static String fillAFollower(InProcessCluster cluster, String leader) throws Exception {
        String full = cluster.other(leader);
        cluster.setFull(full, true);
        long before = revision(cluster, leader);
        writeUntil(
                cluster,
                leader,
                () -> revision(cluster, leader) > before + 400,
                answer -> answer.startsWith("revision"));
        assertThat(revision(cluster, full)).as("what fits on the full disk").isLessThan(before + 400);
        return full;
    }

    /** Leaves no disk any space, and puts until that is noticed. */
    private static void fillAllDisks(InProcessCluster cluster, String through) throws Exception {
        for (String node : InProcessCluster.NAMES) {
            cluster.setFull(node, true);
        }
        String[] last = {""};
        writeUntil(cluster, through, () -> last[0].startsWith("DISK_FULL"), answer -> {
            last[0] = answer;
            return answer.startsWith("revision") || answer.startsWith("DISK_FULL");
        });
    }

    @Test
    void aLeaderWhoseDiskFailsAcknowledgesNothingMoreAndAnotherLeads() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String failing = cluster.awaitLeader(null);
            cluster.disk(failing)
                    .faults()
                    .failFrom(FaultPlan.kinds(Set.of(CallKind.SYNC)), 1, FaultPlan::inputOutputError);
            long begun = System.nanoTime();
            assertThat(write(cluster.node(failing), put("lost"))).doesNotStartWith("revision");
            String successor = cluster.other(failing);
            InProcessCluster.until("another node leads", () -> {
                String leader = cluster.node(successor).view().leader();
                return leader != null && !leader.equals(failing);
            });
            assertThat(write(cluster.node(successor), put("kept"))).startsWith("revision");
            System.out.printf(
                    "another node led and wrote %d ms after the write that the disk failed%n",
                    TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun));
            assertThat(cluster.node(failing).unready()).contains("failed");

            // The node cannot apply the write, and must not wait for that until the deadline.
            assertThat(submit(cluster.node(failing), put("brought to the new leader"), 3600)
                            .get(90, TimeUnit.SECONDS))
                    .startsWith("revision");
        }
    }

    /** The log fails without an append, as when the fsync of its durable mark fails. */
    @Test
    void aLeaderWhoseLogFailsBetweenWritesIsReplacedAndSaysWhy() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String failing = cluster.awaitLeader(null);
            assertThat(writeSurely(cluster.node(failing), put("before"))).startsWith("revision");

            cluster.node(failing).replica().store().state().log().fail(FaultPlan.inputOutputError());

            assertThat(writeSurely(cluster.node(cluster.other(failing)), put("after")))
                    .startsWith("revision");
            InProcessCluster.until(
                    "the node says why it has failed",
                    () -> String.valueOf(cluster.node(failing).unready()).contains("Input/output error"));
        }
    }

    @Test
    void anyNodeWaitsForARevisionThatAnotherHasTold() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            for (int i = 0; i < 20; i++) {
                String written = writeSurely(cluster.node(leader), put("value " + i));
                long revision = Long.parseLong(written.substring("revision ".length()));
                ServedStore reader = cluster.node(InProcessCluster.NAMES.get(i % 3));
                CompletableFuture<String> there = new CompletableFuture<>();
                reader.replica()
                        .awaitRevision(
                                revision,
                                System.nanoTime() + TimeUnit.SECONDS.toNanos(60),
                                trouble -> there.complete(String.valueOf(trouble)));
                assertThat(there.get(90, TimeUnit.SECONDS)).isEqualTo("null");
                assertThat(reader.replica().store().get(KEY)).isEqualTo(("value " + i).getBytes(UTF_8));
            }
            InProcessCluster.until(
                    "all are up to date",
                    () -> InProcessCluster.NAMES.stream()
                            .allMatch(node -> cluster.node(node).replica().lag() == 0));
        }
    }

    @Test
    void leadershipIsMovedThroughAnyNode() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String next = cluster.other(leader);
            assertThat(change(cluster, cluster.other(leader, next), MemberChange.TRANSFER, next))
                    .isEmpty();
            assertThat(cluster.awaitLeader(leader)).isEqualTo(next);
            assertThat(change(cluster, leader, MemberChange.TRANSFER, "n9")).contains("'n9' is not a voting member");
        }
    }

    @Test
    void aLeaderWhoseSuccessorDoesNotTakeOverRemembersTheWritesThatAreOnTheirWay() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leader = cluster.awaitLeader(null);
            String next = cluster.other(leader);
            cluster.setSyncMillis(next, 3000);
            cluster.setSyncMillis(cluster.other(leader, next), 3000);
            Log log = cluster.node(leader).replica().store().state().log();
            long last = log.lastIndex();
            Command one = named("one", Commands.of(new Write().ifAbsent(KEY).put(KEY, "first".getBytes(UTF_8))));
            Command other = named("other", Commands.of(new Write().ifAbsent(KEY).put(KEY, "second".getBytes(UTF_8))));
            CompletableFuture<String> first = submit(cluster.node(leader), one);
            InProcessCluster.until("it is in the leader's log", () -> log.lastIndex() > last);
            assertThat(change(cluster, leader, MemberChange.TRANSFER, next)).isEmpty();

            String second = outcome(cluster.node(leader), other, submit(cluster.node(leader), other));
            InProcessCluster.NAMES.forEach(node -> cluster.setSyncMillis(node, 0));

            String written = outcome(cluster.node(leader), one, first);
            assertThat(written).startsWith("revision ");
            assertThat(second).isEqualTo("refused at " + written.substring("revision ".length()));
        }
    }

    @Test
    void aMemberThatIsRemovedIsToldSoAndOthersGoOn() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String removed = cluster.other(leader);
            String stays = cluster.other(leader, removed);
            assertThat(change(cluster, stays, MemberChange.REMOVE, removed)).isEmpty();
            InProcessCluster.until("it says so", () -> {
                String words = cluster.node(removed).unready();
                return words != null && words.contains("was removed");
            });
            cluster.stop(removed);
            assertThat(write(cluster.node(stays), put("two of two"))).startsWith("revision");
            assertThat(change(cluster, stays, MemberChange.REMOVE, removed))
                    .as("asked for again")
                    .isEmpty();
        }
    }

    /**
     * The second request meets the change that the first one has begun, and must not take its node for a member that
     * stays.
     */
    @Test
    void aMemberThatIsRemovedTwiceAtOnceStaysRemoved() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String removed = cluster.other(leader);
            List<CompletableFuture<String>> asked = Stream.generate(
                            () -> beginChange(cluster, leader, MemberChange.REMOVE, removed, 60))
                    .limit(4)
                    .toList();
            for (CompletableFuture<String> each : asked) {
                each.get(90, TimeUnit.SECONDS);
            }

            InProcessCluster.until("it is no member", () -> MembersTest.seen(cluster.node(leader), removed) == null);
            InProcessCluster.until("it says so", () -> {
                String words = cluster.node(removed).unready();
                return words != null && words.contains("was removed");
            });
        }
    }

    /** Votes wait until what is in the log is on the disk. */
    @Test
    void aFollowerWhoseDiskIsFullTakesWritesHoweverOftenOthersWantItsVote() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leader = cluster.awaitLeader(null);
            String full = fillAFollower(cluster, leader);
            for (int i = 0; i < 5; i++) {
                String former = cluster.awaitLeader(null);
                cluster.node(former).stepAside();
                cluster.awaitLeader(former);
            }

            for (int i = 0; i < 20; i++) {
                assertThat(write(cluster.node(full), put("through it " + i))).startsWith("revision");
            }
            cluster.setFull(full, false);
        }
    }

    /** The term of the first configuration behind an index of a log that a node is not part of any more. */
    private static long termOfRemoval(Log log, long before, String removed) throws Exception {
        for (long index = before + 1; index <= log.lastIndex(); index++) {
            LogEntry entry = Objects.requireNonNull(log.entry(index));
            if (entry.type() == RecordType.CONFIGURATION
                    && RaftConfiguration.fromFrame(entry.payload()).voters().stream()
                            .map(MessageIds::node)
                            .noneMatch(removed::equals)) {
                return entry.term();
            }
        }
        throw new AssertionError(removed + " was not removed");
    }

    @Test
    void aLeaderThatIsRemovedHandsOver() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leader = cluster.awaitLeader(null);
            String other = cluster.other(leader);
            Log log = cluster.node(other).replica().store().state().log();
            long before = log.lastIndex();
            long term = cluster.node(leader).view().term();
            assertThat(change(cluster, other, MemberChange.REMOVE, leader)).isEmpty();
            assertThat(termOfRemoval(log, before, leader))
                    .as("made by another leader")
                    .isGreaterThan(term);
            InProcessCluster.until("another node leads", () -> {
                String now = cluster.node(other).view().leader();
                return now != null && !now.equals(leader);
            });
            cluster.stop(leader);
            assertThat(write(cluster.node(other), put("without it"))).startsWith("revision");
        }
    }

    @Test
    void aChangeOfTheMembersWaitsForALeaderWhileThereIsTime() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            cluster.awaitLeader(null);
            cluster.stop("n1");
            cluster.stop("n2");
            InProcessCluster.until(
                    "nobody leads", () -> cluster.node("n3").view().leader() == null);
            assertThat(beginChange(cluster, "n3", MemberChange.ADD, "n4", 1).get(30, TimeUnit.SECONDS))
                    .contains("nothing was changed");
            CompletableFuture<String> added = beginChange(cluster, "n3", MemberChange.ADD, "n4", 60);
            cluster.start("n1");
            assertThat(added.get(90, TimeUnit.SECONDS)).isEmpty();
        }
    }

    @Test
    void aNodeThatIsAddedJoinsAndOthersLearnWhereItIs() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            assertThat(writeSurely(cluster.node(leader), put("before"))).startsWith("revision");
            cluster.startStranger("n4");
            InProcessCluster.until("it is refused", () -> {
                String words = cluster.node("n4").unready();
                return words != null && words.contains("is not among the peers");
            });

            assertThat(change(cluster, cluster.other(leader), MemberChange.ADD, "n4"))
                    .isEmpty();

            InProcessCluster.until("it is a member", () -> cluster.node("n4").unready() == null);
            assertThat(write(cluster.node("n4"), put("through it"))).startsWith("revision");
            InProcessCluster.until("it has everything", () -> revision(cluster, "n4") == revision(cluster, leader));
            assertThat(change(cluster, "n4", MemberChange.TRANSFER, "n4")).isEmpty();
            assertThat(cluster.awaitLeader(leader)).isEqualTo("n4");
        }
    }
}
