package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.files.IncomingState;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.log.VoteFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The store of a member at a split, and the directories of shards. */
@Timeout(120)
class LinkedChildTest {

    private static final Path DATA = Path.of("/machines/a");
    private static final Path OTHER = Path.of("/machines/b");
    private static final int CHILD = 7;
    private static final long TERM = 3;

    private final RandomGenerator random = Seeds.random(Seeds.first());
    private final OperationGenerator generator = new OperationGenerator(random, 150, 3_000);
    private final SimulatedEnvironment simulated = SimulatedEnvironment.create(1);
    private final Environment machine = simulated.environment();
    private final ShardDirectories shards = new ShardDirectories(machine, DATA);

    /** The parent's contents at the split. */
    private List<String> contents = List.of();

    private long splitIndex;

    private void write(MemberStore member, int writes) throws IOException {
        for (int i = 0; i < writes; i++) {
            member.write(generator.batch(), TERM);
        }
    }

    private static RaftConfiguration voters(String... members) {
        return new RaftConfiguration(List.of(members), List.of(), List.of(), List.of());
    }

    /** Returns a member that has applied a split, with data in tables and in its memtable. */
    private MemberStore halted(String otherMember, @Nullable RaftConfiguration named) throws IOException {
        MemberStore parent = MemberStore.open(machine, DATA);
        parent.write(
                RecordType.CONFIGURATION,
                voters(parent.store().nodeId(), otherMember).toFrame().payload(),
                TERM);
        write(parent, 30);
        parent.state().flush();
        write(parent, 10);
        assertThat(parent.state().isSharded()).isFalse();
        SplitMark mark = new SplitMark(CHILD, named);
        parent.write(RecordType.WRITES, mark.addTo(new FrameEncoder(0)).payload(), TERM);
        assertThat(parent.state().pendingSplit()).isEqualTo(mark);
        contents = parent.contents();
        splitIndex = parent.state().appliedIndex();
        return parent;
    }

    private static VoteFile vote(Environment on, MemberStore member) throws IOException {
        return VoteFile.open(
                on.files(),
                member.store().directory(),
                member.state().manifestState().voteStoreId());
    }

    private static RaftConfiguration members(MemberStore member) throws IOException {
        return RaftConfiguration.fromFrame(
                ByteBuffer.wrap(member.state().lastCheckpoint().configuration()));
    }

    private static void ship(Environment on, MemberStore from, Path to) throws IOException {
        try (HeldFiles outgoing = from.state().hold("transfer", false);
                IncomingState incoming = new IncomingState(on.files(), to, outgoing.contents())) {
            ShippedCheckpointTest.fetch(outgoing, incoming);
            incoming.install();
        }
    }

    @Test
    void parentAndChildFreeAllFilesThatTheyShare() throws IOException {
        byte[] value = new byte[10_000];
        random.nextBytes(value);
        byte[] boundary = {70}; // The parent's files stay below 1.4 times its data for most of the way.
        try (MemberStore parent = MemberStore.open(machine, DATA)) {
            parent.write(
                    RecordType.CONFIGURATION,
                    voters(parent.store().nodeId()).toFrame().payload(),
                    TERM);
            for (int i = 0; i < 400; i++) {
                parent.write(new WriteBatch().put(new byte[] {(byte) (i * 61 % 100), (byte) (i / 100)}, value), TERM);
            }
            parent.write(
                    RecordType.WRITES,
                    new SplitMark(CHILD, null).addTo(new FrameEncoder(0)).payload(),
                    TERM);
            parent.state().linkChild(shards);
            try (MemberStore child = MemberStore.open(machine, shards.path(CHILD))) {
                trim(parent, KeyRange.atLeast(boundary));
                trim(child, new KeyRange(null, boundary));

                assertThat(parent.contents()).hasSize(280);
                assertThat(child.contents()).hasSize(120);
                assertThat(parent.store().stats().fileBytes()).isLessThan(300L * value.length);
                assertThat(child.store().stats().fileBytes()).isLessThan(130L * value.length);
            }
        }
    }

    private static void trim(MemberStore member, KeyRange foreign) throws IOException {
        member.write(new WriteBatch().deleteRange(foreign), TERM);
        member.state().log().truncatePrefix(member.state().appliedIndex());
        member.state().flush();
        member.state().awaitMerged();
    }

    @Test
    void theChildContinuesTheParentAndNeitherChangesASharedFile() throws IOException {
        Map<Path, byte[]> shared = new HashMap<>();
        List<Path> linked = new ArrayList<>();
        simulated.files().watch(call -> {
            if (call.kind() == CallKind.LINK) {
                linked.add(call.path());
            }
        });
        List<String> childContents;
        try (MemberStore parent = halted("b:1", null)) {
            assertThat(parent.state().linkChild(shards)).isTrue();
            simulated.files().watch(call -> {});
            assertThat(shards.list()).containsExactly(CHILD);
            machine.files().createDirectories(OTHER);
            for (Path file : linked) {
                Path witness = OTHER.resolve(file.getFileName());
                machine.files().link(shards.path(CHILD).resolve(file.getFileName()), witness);
                shared.put(witness, simulated.files().disk().bytes(witness));
            }
            try (MemberStore child = MemberStore.open(machine, shards.path(CHILD));
                    VoteFile vote = vote(machine, child)) {
                assertThat(child.contents()).isEqualTo(contents);
                assertThat(child.store().nodeId()).isEqualTo(parent.store().nodeId());
                assertThat(child.state().manifestState().identity().incarnation())
                        .isEqualTo(MemberStore.INCARNATION);
                assertThat(child.state().shard()).isEqualTo(CHILD);
                assertThat(child.state().pendingSplit()).isNull();
                assertThat(child.state().log().firstIndex()).isEqualTo(splitIndex + 1);
                assertThat(members(child)).isEqualTo(members(parent));
                assertThat(vote.term()).isEqualTo(TERM);
                assertThat(vote.votedFor()).isNull();
                parent.write(new WriteBatch().deleteRange(KeyRange.all()), TERM);
                for (MemberStore each : List.of(parent, child)) {
                    write(each, 60);
                    each.state().flush();
                    each.state().awaitMerged();
                }
                childContents = child.contents();
            }
        }
        try (MemberStore parent = MemberStore.open(machine, DATA);
                MemberStore child = MemberStore.open(machine, shards.path(CHILD))) {
            assertThat(parent.state().isSharded()).isTrue();
            assertThat(parent.state().pendingSplit()).isNull();
            assertThat(child.contents()).isEqualTo(childContents);
        }
        assertThat(linked).anyMatch(file -> file.toString().endsWith(".log"));
        for (Map.Entry<Path, byte[]> file : shared.entrySet()) {
            assertThat(simulated.files().disk().bytes(file.getKey())).isEqualTo(file.getValue());
        }
    }

    @Test
    void noEntryIsAppliedBeforeTheLinkAlsoAfterARestart() throws IOException {
        try (MemberStore parent = halted("b:1", null)) {
            assertThatThrownBy(() -> write(parent, 1)).hasMessageContaining("before shard 7 is linked");
            parent.state().flush();
        }
        try (MemberStore parent = MemberStore.open(machine, DATA)) {
            assertThat(parent.state().pendingSplit()).isEqualTo(new SplitMark(CHILD, null));
            assertThat(parent.state().linkChild(shards)).isTrue();
            parent.replay();
            assertThat(parent.state().appliedIndex()).isEqualTo(splitIndex + 1);
        }
        try (MemberStore child = MemberStore.open(machine, shards.path(CHILD))) {
            assertThat(child.contents()).isEqualTo(contents);
        }
    }

    @Test
    void aChildIsNeverLinkedTwice() throws IOException {
        try (MemberStore parent = halted("b:1", null)) {
            assertThat(parent.state().linkChild(shards)).isTrue();
        }
        try (MemberStore _ = MemberStore.open(machine, shards.path(CHILD))) {
            assertThatThrownBy(() -> shards.delete(CHILD)).isInstanceOf(FileSystem.LockedException.class);
        }
        shards.delete(CHILD);
        try (MemberStore parent = MemberStore.open(machine, DATA)) {
            assertThat(parent.state().linkChild(shards)).isFalse();
            write(parent, 1);
        }
        assertThat(machine.files().list(DATA.resolve("shards"))).containsExactly("7.linked");
    }

    @Test
    void anInstalledCheckpointAtTheSplitIsLinkedByTheMembersThatTheSplitNames() throws IOException {
        String other;
        try (MemberStore follower = MemberStore.open(machine, OTHER)) {
            other = follower.store().nodeId();
        }
        try (MemberStore parent = halted(other, voters(other))) {
            parent.state().flush();
            assertThat(parent.state().linkChild(shards)).isFalse();
            assertThat(machine.files().exists(DATA.resolve("shards"))).isFalse();
            ship(machine, parent, OTHER);
        }
        ShardDirectories theirs = new ShardDirectories(machine, OTHER);
        try (MemberStore follower = MemberStore.open(machine, OTHER)) {
            assertThat(follower.state().linkChild(theirs)).isTrue();
        }
        try (MemberStore child = MemberStore.open(machine, theirs.path(CHILD))) {
            assertThat(child.contents()).isEqualTo(contents);
            assertThat(members(child)).isEqualTo(voters(other));
        }
    }

    @Test
    void aCheckpointWithAPartOfTheNextEntryIsNotLinked() throws IOException {
        MemberStore.open(machine, OTHER).close();
        try (MemberStore parent = halted("b:1", null)) {
            parent.state().linkChild(shards);
            WriteBatch large = new WriteBatch();
            for (int i = 0; i < 400; i++) {
                large.put(ByteBuffer.allocate(250).putInt(i).array(), new byte[1]);
            }
            parent.write(large, TERM);
            while (parent.state().manifestState().isWhole()) {
                LockSupport.parkNanos(1_000_000); // The flusher writes the first half.
            }
            assertThat(parent.state().lastCheckpoint().appliedIndex()).isEqualTo(splitIndex);
            ship(machine, parent, OTHER);
        }
        try (MemberStore follower = MemberStore.open(machine, OTHER)) {
            assertThat(follower.state().pendingSplit()).isNull();
            assertThat(follower.state().isSharded()).isTrue();
        }
    }

    @Test
    void aNewReplicaTakesOnlyACheckpointOfItsShardAndOutlivesARebuildOfTheRoot() throws IOException {
        MemberStore.open(machine, OTHER).close();
        ShardDirectories theirs = new ShardDirectories(machine, OTHER);
        String member = theirs.create(CHILD, "b", MemberStore.INCARNATION);
        assertThatThrownBy(() -> theirs.create(CHILD, "b", MemberStore.INCARNATION))
                .hasMessageContaining("has a replica of shard 7 already");
        try (MemberStore empty = MemberStore.open(machine, theirs.path(CHILD));
                VoteFile vote = vote(machine, empty)) {
            assertThat(empty.state().shard()).isEqualTo(CHILD);
            assertThat(vote.term()).isZero();
        }
        try (MemberStore parent = halted("b:1", null)) {
            parent.state().linkChild(shards);
            assertThatThrownBy(() -> ship(machine, parent, theirs.path(CHILD)))
                    .hasMessage("a checkpoint of shard 0 cannot replace a replica of shard 7");
            try (MemberStore child = MemberStore.open(machine, shards.path(CHILD))) {
                ship(machine, child, theirs.path(CHILD));
            }
            StoreDirectory.renew(machine, OTHER, () -> new Founding("b", MemberStore.INCARNATION, false));
            ship(machine, parent, OTHER);
        }
        MemberStore.open(machine, OTHER).close();
        assertThat(theirs.list()).containsExactly(CHILD);
        try (MemberStore moved = MemberStore.open(machine, theirs.path(CHILD))) {
            assertThat(moved.store().nodeId()).isEqualTo(member).startsWith("b:");
            assertThat(moved.contents()).isEqualTo(contents);
        }
    }

    /** A disk after a crash, and whether the child's vote had been saved by then. */
    private record Crash(SimulatedDisk disk, boolean voted, IoCall call) {}

    /** Collects what a kill and a power cut would leave at each call that changes the disk. */
    private List<Crash> crashes(AtomicBoolean voted) {
        List<Crash> crashes = new ArrayList<>();
        RandomGenerator luck = Seeds.random(Seeds.first());
        CrashMode[] modes = CrashMode.values();
        SimulatedDisk disk = simulated.files().disk();
        simulated.files().watch(call -> {
            if (CallKind.CHANGES.contains(call.kind())) {
                crashes.add(new Crash(disk.copy(), voted.get(), call));
                crashes.add(new Crash(disk.afterPowerCut(luck, CrashMode.FORGET_UNSYNCED), voted.get(), call));
                crashes.add(new Crash(disk.afterPowerCut(luck, modes[luck.nextInt(modes.length)]), voted.get(), call));
            }
        });
        return crashes;
    }

    private static Environment restart(Crash crash) {
        return SimulatedEnvironment.on(new SimulatedFileSystem(crash.disk), 2).environment();
    }

    @Test
    void aCrashAtAnyCallLosesNoKeyAndNoVote() throws IOException {
        AtomicBoolean voted = new AtomicBoolean();
        List<Crash> crashes;
        try (MemberStore parent = halted("b:1", null)) {
            crashes = crashes(voted);
            parent.state().linkChild(shards);
            try (MemberStore child = MemberStore.open(machine, shards.path(CHILD));
                    VoteFile vote = vote(machine, child)) {
                vote.save(TERM + 1, "b:1");
                voted.set(true);
            }
            parent.write(new WriteBatch().deleteRange(KeyRange.all()), TERM);
            parent.state().flush();
            simulated.files().watch(call -> {});
        }
        for (int i = Seeds.offset(Seeds.stride()); i < crashes.size(); i += Seeds.stride()) {
            Crash crash = crashes.get(i);
            Environment again = restart(crash);
            ShardDirectories found = new ShardDirectories(again, DATA);
            assertThat(found.list().contains(CHILD) || !crash.voted)
                    .as("%s", crash.call)
                    .isTrue();
            try (MemberStore parent = MemberStore.open(again, DATA)) {
                parent.replay();
                if (parent.state().pendingSplit() != null) {
                    assertThat(parent.contents()).as("%s", crash.call).isEqualTo(contents);
                    assertThat(parent.state().linkChild(found)).isTrue();
                }
            }
            assertThat(found.list()).as("%s", crash.call).containsExactly(CHILD);
            try (MemberStore child = MemberStore.open(again, found.path(CHILD));
                    VoteFile vote = vote(again, child)) {
                assertThat(child.contents()).as("%s", crash.call).isEqualTo(contents);
                assertThat(vote.term()).isBetween(crash.voted ? TERM + 1 : TERM, TERM + 1);
                assertThat(vote.votedFor()).isEqualTo(vote.term() == TERM ? null : "b:1");
            }
        }
    }

    @Test
    void aCrashWhileAReplicaIsCreatedOrDeletedLeavesAllOfItOrNothing() throws IOException {
        List<Crash> crashes = crashes(new AtomicBoolean());
        String member = shards.create(CHILD, "a", MemberStore.INCARNATION);
        shards.delete(CHILD);
        for (int i = Seeds.offset(Seeds.stride()); i < crashes.size(); i += Seeds.stride()) {
            Crash crash = crashes.get(i);
            Environment again = restart(crash);
            ShardDirectories found = new ShardDirectories(again, DATA);
            String expected = found.list().isEmpty() ? found.create(CHILD, "a", MemberStore.INCARNATION) : member;
            assertThat(again.files().list(DATA.resolve("shards"))).containsExactly("7", "7.linked");
            try (MemberStore replica = MemberStore.open(again, found.path(CHILD))) {
                assertThat(replica.store().nodeId()).as("%s", crash.call).isEqualTo(expected);
                assertThat(replica.state().shard()).isEqualTo(CHILD);
            }
        }
    }

    @Test
    void aLinkThatFailsAtAnyCallCanBeRepeated() throws IOException {
        try (MemberStore parent = halted("b:1", null)) {
            parent.state().flush();
        }
        boolean failed = true;
        for (int call = 1 + Seeds.offset(Seeds.stride()); failed; call += Seeds.stride()) {
            SimulatedFileSystem files =
                    new SimulatedFileSystem(simulated.files().disk().copy());
            Environment again = SimulatedEnvironment.on(files, 2).environment();
            ShardDirectories found = new ShardDirectories(again, DATA);
            files.faults()
                    .failOnce(
                            FaultPlan.kinds(CallKind.CHANGES)
                                    .and(each -> each.kind() == CallKind.LINK
                                            || each.path().startsWith(DATA.resolve("shards"))),
                            call,
                            FaultPlan::diskFull);
            try (MemberStore parent = MemberStore.open(again, DATA)) {
                try {
                    parent.state().linkChild(found);
                    failed = false;
                    assertThat(call).isGreaterThan(15);
                } catch (IOException e) {
                    assertThat(parent.state().linkChild(found)).isTrue();
                }
            }
            Environment later = SimulatedEnvironment.on(files.afterPowerCut(random, CrashMode.FORGET_UNSYNCED), 3)
                    .environment();
            assertThat(new ShardDirectories(later, DATA).list()).containsExactly(CHILD);
            try (MemberStore child = MemberStore.open(later, found.path(CHILD))) {
                assertThat(child.contents()).as("call %d", call).isEqualTo(contents);
            }
        }
    }
}
