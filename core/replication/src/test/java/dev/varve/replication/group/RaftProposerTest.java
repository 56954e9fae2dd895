package dev.varve.replication.group;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.Unbounded;
import dev.varve.replication.raft.ProposalException;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.storage.Durability;
import dev.varve.storage.Mutation;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class RaftProposerTest {

    /** What was proposed: how many writes each entry has, and whom to tell. */
    private final List<Integer> sizes = new ArrayList<>();

    private final List<ReplicaNode.EntryCallback> entries = new ArrayList<>();

    private final List<Long> floors = new ArrayList<>();
    private final List<Long> settledLimits = new ArrayList<>();

    /** What the writers were told, in that order. */
    private final List<String> told = new ArrayList<>();

    /** That an entry left, and how long one took. */
    private final List<String> watched = new ArrayList<>();

    private long now = 1000;

    private final RaftProposer proposer =
            new RaftProposer(RaftProposerTest::encode, new Unbounded(), this::propose, () -> now, new Watch(), _ -> {});

    private final class Watch implements RaftProposer.Watch {
        @Override
        public void proposed() {
            watched.add("proposed");
        }

        @Override
        public void ended(long nanos) {
            watched.add("ended after " + nanos);
        }
    }

    private void propose(List<ByteBuffer> writes, ReplicaNode.EntryCallback callback) {
        sizes.add(writes.size());
        floors.add(callback.floor());
        settledLimits.add(callback.settledLimit());
        entries.add(callback);
    }

    /** Gives each change of a batch with several ones a part. */
    private static FrameEncoder encode(WriteBatch batch) {
        if (batch.size() > 1) {
            FrameEncoder frames = new FrameEncoder(0);
            batch.mutations()
                    .forEach(_ ->
                            frames.add(FrameKind.DELETE, frames.frames() == 0, Frames.USER, new byte[1], new byte[0]));
            frames.cutInto(1);
            return frames;
        }
        return new FrameEncoder(64)
                .add(
                        FrameKind.PUT,
                        true,
                        Frames.USER,
                        ((Mutation.OfKey) batch.mutations().getFirst()).key(),
                        new byte[10]);
    }

    private void write(String name) {
        write(name, new WriteBatch().put(name.getBytes(UTF_8), new byte[0]));
    }

    private void writeInParts(String name, int parts) {
        WriteBatch batch = new WriteBatch();
        for (int i = 0; i < parts; i++) {
            batch.delete(new byte[1]);
        }
        write(name, batch);
    }

    private void write(String name, WriteBatch batch) {
        proposer.prepare(
                        batch,
                        null,
                        Durability.MAJORITY,
                        (revision, failure) -> told.add(name + " " + (failure == null ? revision : failure.kind())))
                .submit();
    }

    private static ProposalException unknown() {
        return new ProposalException(ProposalException.Outcome.UNKNOWN, null, "the leader stepped down");
    }

    /** Raft has taken an entry, and so has room for others. */
    private void takeOne() {
        write("first");
        entries.getFirst().applied(1);
        entries.clear();
        sizes.clear();
        told.clear();
    }

    /** As many as make an entry leave beside those that are on their way. */
    private void writeAnEntry(String name) {
        int writes = Math.max(1, entries.size() * RaftProposer.WRITES_BESIDE_OTHERS);
        for (int i = 0; i < writes; i++) {
            write(name);
        }
    }

    @Test
    void aLoneWriteLeavesAtOnceAndThoseBehindItShareAnEntry() {
        for (int i = 0; i < 11; i++) {
            write("w" + i);
        }
        assertThat(sizes).containsExactly(1);

        entries.getFirst().applied(7);

        assertThat(sizes).containsExactly(1, 10);
    }

    @Test
    void anEntryHasTheHighestFloorAndRaisesTakeNoRevision() {
        write("first");
        proposer.raise(900, (revision, failure) -> told.add("raise " + revision))
                .submit();
        write("a");
        proposer.exceed(700);
        proposer.raise(5, (revision, failure) -> told.add("raise " + revision)).submit();
        write("b");

        entries.getFirst().applied(1);
        entries.getLast().applied(901);

        assertThat(sizes).containsExactly(1, 2);
        assertThat(floors).containsExactly(0L, 900L);
        assertThat(told).containsExactly("first 1", "raise 900", "a 901", "raise 901", "b 902");
    }

    @Test
    void onlyAnEntryOfRaisesToFloorsLeavesTheClockAlone() {
        List<Boolean> followsClock = new ArrayList<>();
        for (long floor : new long[] {900, 0}) {
            proposer.raise(floor, (_, _) -> {}).submit();
            followsClock.add(entries.getLast().followsClock());
            entries.getLast().applied(901);
        }
        write("first");
        proposer.raise(900, (_, _) -> {}).submit();
        write("second");
        entries.getLast().applied(901);

        assertThat(followsClock).containsExactly(false, true);
        assertThat(sizes).containsExactly(0, 0, 1, 1);
        assertThat(entries.getLast().followsClock()).isTrue();
    }

    @Test
    void aFinishSettlesNothingBeforeItsOwnEntry() {
        long[] oldestPrepare = {40};
        proposer.settleUpTo(() -> oldestPrepare[0]);
        write("prepare");
        write("other");
        oldestPrepare[0] = Long.MAX_VALUE;
        writeInParts("finish", 2);

        for (int i = 0; i < entries.size(); i++) {
            entries.get(i).applied(50 + i);
        }

        assertThat(settledLimits).containsExactly(40L, 40L, 0L, 0L, Long.MAX_VALUE);
    }

    @Test
    void aCommitLeavesWhenAllItsPartsAreAppliedAndNoWriteComesBetween() {
        takeOne();
        write("a");
        write("b");
        writeInParts("large", 5);
        write("c");
        write("d");

        for (int applied = 0; applied < 7; applied++) {
            assertThat(entries.size()).isLessThanOrEqualTo(Math.min(7, applied + RaftProposer.ENTRIES_IN_FLIGHT));
            entries.get(applied).applied(Math.min(2 + applied, 4));
        }
        assertThat(told).containsExactly("a 2", "b 3");
        entries.get(7).applied(4);
        entries.get(8).applied(5);

        assertThat(sizes).containsExactly(1, 1, 1, 1, 1, 1, 1, 1, 2);
        assertThat(told).containsExactly("a 2", "b 3", "large 4", "c 5", "d 6");
    }

    @Test
    void aWriteWhosePartHasAnUnknownOutcomeIsCertainlyNotWritten() {
        takeOne();
        writeInParts("large", 2);
        write("later");

        entries.get(0).applied(2);
        entries.get(1).failed(unknown());

        assertThat(entries).hasSize(2);
        assertThat(told).containsExactly("large NO_LEADER", "later NO_LEADER");
    }

    @Test
    void itSaysHowLongEntriesTake() {
        write("a");
        now += 25;
        entries.getFirst().applied(1);
        write("b");
        now += 40;
        entries.get(1).failed(unknown());

        assertThat(watched).containsExactly("proposed", "ended after 25", "proposed", "ended after 40");
    }

    @Test
    void whatIsWorthAnEntryLeavesBesideOthersUpToABound() {
        takeOne();
        for (int i = 0; i < RaftProposer.ENTRIES_IN_FLIGHT; i++) {
            writeAnEntry("w" + i);
        }
        assertThat(sizes)
                .containsExactly(
                        1,
                        RaftProposer.WRITES_BESIDE_OTHERS,
                        2 * RaftProposer.WRITES_BESIDE_OTHERS,
                        3 * RaftProposer.WRITES_BESIDE_OTHERS);

        writeAnEntry("gathered");
        assertThat(sizes).hasSize(RaftProposer.ENTRIES_IN_FLIGHT);
        entries.getFirst().applied(1);
        assertThat(sizes.getLast()).isEqualTo(4 * RaftProposer.WRITES_BESIDE_OTHERS);
    }

    @Test
    void largeWritesLeaveBesideOthers() {
        takeOne();
        write("a");
        proposer.prepare(
                        new WriteBatch().put(new byte[40_000], new byte[0]),
                        null,
                        Durability.MAJORITY,
                        (revision, failure) -> {})
                .submit();
        write("c");
        assertThat(sizes).containsExactly(1, 1);
    }

    @Test
    void writesOfOneEntryHaveRevisionsOneAfterTheOther() {
        for (int i = 0; i < 4; i++) {
            write("w" + i);
        }
        entries.get(0).applied(1);
        entries.get(1).applied(2);

        assertThat(told).containsExactly("w0 1", "w1 2", "w2 3", "w3 4");
    }

    @Test
    void failuresAreToldInTheOrderOfTheLogHoweverTheyAreReported() {
        takeOne();
        writeAnEntry("a");
        writeAnEntry("b");
        writeAnEntry("c");

        entries.get(2).failed(unknown());
        entries.get(1).failed(unknown());
        assertThat(told).isEmpty();
        entries.get(0).applied(1);

        assertThat(told.getFirst()).isEqualTo("a 1");
        assertThat(told.subList(1, told.size()).stream().distinct())
                .containsExactly("b OUTCOME_UNKNOWN", "c OUTCOME_UNKNOWN");
    }

    @Test
    void whatWasNeverProposedIsCertainlyNotWrittenAndToldLast() {
        takeOne();
        for (int i = 0; i < RaftProposer.ENTRIES_IN_FLIGHT; i++) {
            writeAnEntry("sent" + i);
        }
        write("gathered");

        entries.getFirst().failed(unknown());
        write("late");
        assertThat(sizes).as("nothing is proposed after a failure").hasSize(RaftProposer.ENTRIES_IN_FLIGHT);
        entries.subList(1, entries.size()).forEach(entry -> entry.failed(unknown()));

        assertThat(told.stream().distinct())
                .containsExactly(
                        "sent0 OUTCOME_UNKNOWN",
                        "late NO_LEADER",
                        "sent1 OUTCOME_UNKNOWN",
                        "sent2 OUTCOME_UNKNOWN",
                        "sent3 OUTCOME_UNKNOWN",
                        "gathered NO_LEADER");
    }

    /** Raft may have no room for the first entry, and take the second: but that was decided by the first. */
    @Test
    void nothingLeavesBesideAnEntryBeforeOneWasTaken() {
        writeAnEntry("a");
        writeAnEntry("b");
        assertThat(sizes).containsExactly(1);

        entries.getFirst().failed(new ProposalException(ProposalException.Outcome.OVERLOADED, null, "no room"));

        assertThat(sizes).containsExactly(1);
        assertThat(told.stream().distinct()).containsExactly("a NO_LEADER", "b NO_LEADER");
    }

    @Test
    void whenRaftHadNoRoomWritesAreAcceptedAgainOnceAllWereTold() {
        takeOne();
        writeAnEntry("a");
        writeAnEntry("b");
        entries.get(1).failed(new ProposalException(ProposalException.Outcome.OVERLOADED, null, "no room"));
        write("early");
        assertThat(told).containsExactly("early NO_LEADER");
        entries.get(0).applied(2);

        sizes.clear();
        write("later");
        for (int i = 0; i < 10 * RaftProposer.WRITES_BESIDE_OTHERS; i++) {
            write("gathered");
        }
        assertThat(sizes).as("until it is known that there is room").containsExactly(1);
        entries.getLast().applied(3);

        assertThat(told).endsWith("b NO_LEADER", "later 3");
    }

    @Test
    void aTermThatIsOverTakesNothingAgain() {
        takeOne();
        writeAnEntry("a");
        writeAnEntry("b");
        entries.get(1).failed(new ProposalException(ProposalException.Outcome.OVERLOADED, null, "no room"));
        entries.get(0).failed(unknown());

        write("later");

        assertThat(told).endsWith("later NO_LEADER");
    }

    @Test
    void whenItIsClosedNothingMoreLeavesAndItSaysWhenAllHasBeenTold() {
        write("sent");
        write("gathered");

        proposer.close(() -> told.add("closed"));
        write("late");
        assertThat(told).containsExactly("late NO_LEADER");
        entries.getFirst().applied(1);

        assertThat(sizes).containsExactly(1);
        assertThat(told).containsExactly("late NO_LEADER", "sent 1", "gathered NO_LEADER", "closed");
        proposer.close(() -> told.add("again"));
        assertThat(told).endsWith("closed", "again");
    }
}
