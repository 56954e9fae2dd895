package dev.varve.sharding.replicas;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.Trim;
import dev.varve.sharding.replicas.LostShards.Rebirth;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.LostRevisions;
import dev.varve.storage.engine.StagedStore;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.files.StagedDirectories;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.UserRows;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.LogState;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedCrash;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Node a has the archive of shard 1, which has the keys below "m", and has begun to copy those of shard 2. */
class LostShardsTest {

    private static final Path DATA = Path.of("/data");
    private static final StoreOptions SIZES = StoreOptions.defaults()
            .withSegmentBytes(1 << 20)
            .withMemtableBytes(1 << 20)
            .withCacheBytes(1 << 20);
    private static final List<String> OLD = List.of("b:1");
    private static final Descriptor ROOT = Descriptor.UNSHARDED.split(null, 1, OLD);
    private static final Descriptor LOWER = last(ROOT).split(bytes("m"), 2, OLD);
    private static final Descriptor UPPER = last(LOWER);
    private static final Descriptor SPLIT = LOWER.split(bytes("g"), 3, OLD);
    private static final AttemptId ATTEMPT = new AttemptId(1, 1, 1);
    private static final long ARCHIVED_MICROS = 1_700_000_000_000_000L;
    private static final long NOW_MICROS = ARCHIVED_MICROS + 3_600_000_000L;
    private static final byte[] VALUE = new byte[5000];

    private final Random random = new Random(Seeds.first());
    private SimulatedFileSystem disk = new SimulatedFileSystem();

    LostShardsTest() throws IOException {
        StagedDirectories staged = new StagedDirectories(environment(), DATA);
        try (StagedStore archive = StagedStore.empty(staged, 1, environment(), ARCHIVED_MICROS)) {
            FrameEncoder rows = UPPER.addTo(LOWER.addTo(ROOT.addTo(ClusterLevel.row(ClusterLevel.MORE_REDIS))));
            new Intake(new MergePlan(1, 3, LOWER.version(), UPPER, 0), true, Intake.Position.START, 0, 0).addTo(rows);
            byte[] decision = new DecisionRow(ATTEMPT, List.of(2)).encode();
            rows.add(FrameKind.PUT, false, Frames.SYSTEM, DecisionRow.key(ATTEMPT), decision);
            Stream.of("a", "h", "z").forEach(key -> rows.add(FrameKind.PUT, false, Frames.USER, bytes(key), VALUE));
            archive.store().write(rows);
            archive.store().stage(staged, 1, 5);
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static Descriptor last(Descriptor parent) {
        return parent.first(parent.children().getLast());
    }

    private Environment environment() {
        return new Environment(disk, Ticker.system(), InstantSource.system(), random);
    }

    private ShardDirectories shards() {
        return new ShardDirectories(environment(), DATA);
    }

    private LostShards lost() {
        return new LostShards(environment(), shards());
    }

    private void enter(Rebirth order, int level) throws IOException {
        lost().enter(order, new LostShards.Root("a", 5, level, 9, NOW_MICROS, 7));
    }

    private Store open(int shard) {
        return Store.member(shards().path(shard), SIZES, environment(), () -> new Founding("", 0, false));
    }

    private static List<String> keys(Store store) {
        return Stream.of("a", "h", "z")
                .filter(key -> store.get(bytes(key)) != null)
                .toList();
    }

    private static StateMachine.Found row(Store store, byte[] key) throws IOException {
        return requireNonNull(store.state().get(Frames.SYSTEM, key, Long.MAX_VALUE, false));
    }

    @Test
    void theReplicaGetsTheNewestDescriptorAndBeginsItsLogAtTheClusterTime() throws IOException {
        LostShards.Archive archive = requireNonNull(lost().archive(1));
        assertThat(archive.descriptor()).isEqualTo(LOWER);
        assertThat(archive.lastMicros()).isBetween(ARCHIVED_MICROS, NOW_MICROS - 1);
        enter(new Rebirth(SPLIT, ROOT, 2, 1), ClusterLevel.MORE_REDIS);
        assertThat(disk.list(DATA.resolve("shards"))).containsExactlyInAnyOrder("1", "1.linked");
        try (Store store = open(1)) {
            StateMachine state = store.state();
            assertThat(keys(store)).containsExactly("a");
            assertThat(List.of(store.incarnation(), state.log().state().lastTerm()))
                    .containsExactly(5L, Epochs.firstTerm(2));
            assertThat(state.clusterLevel()).isEqualTo(ClusterLevel.MORE_REDIS);
            assertThat(Descriptor.decode(row(store, Descriptor.key(1)).value())).isEqualTo(SPLIT);
            assertThat(state.entry(Frames.SYSTEM, Intake.key(), false)).isNull();
            assertThat(row(store, DecisionRow.key(ATTEMPT)).revision()).isEqualTo(1);
            assertThat(ByteBuffer.wrap(row(store, new byte[] {UserRows.KIND}).value())
                            .getLong())
                    .isEqualTo(7);
            assertThat(row(store, Descriptor.key(3)).revision())
                    .as("the start of the log, and the split that the archive lacks")
                    .isEqualTo(state.log().firstRevision(state.log().lastIndex()) - 1)
                    .isEqualTo(NOW_MICROS);
            assertThat(state.log().firstIndex()).isEqualTo(state.log().lastIndex());
            assertThat(state.settledRevision()).isLessThan(NOW_MICROS);
        }
    }

    @Test
    void aReaderCannotResumeBetweenTheArchiveAndTheRestore() throws IOException {
        enter(new Rebirth(SPLIT, ROOT, 2, 1), ClusterLevel.VERSION_0_7);
        enter(new Rebirth(UPPER, null, 1, 0), ClusterLevel.VERSION_0_7);
        for (int shard : List.of(1, 2)) {
            try (Store store = open(shard)) {
                assertThatThrownBy(() -> store.changes(NOW_MICROS - 2)).hasMessageContaining("may have been lost");
                assertThat(LostRevisions.contain(store.state(), NOW_MICROS - 2)).isTrue();
                assertThat(LostRevisions.contain(store.state(), store.revision()))
                        .isFalse();
                store.changes(store.revision()).close();
            }
        }
    }

    @Test
    void aChildGetsItsPartOfItsParentsArchiveWhichStaysForTheParent() throws IOException {
        enter(new Rebirth(last(SPLIT), SPLIT, 1, 1), ClusterLevel.MORE_REDIS);
        enter(new Rebirth(SPLIT, ROOT, 1, 1), ClusterLevel.MORE_REDIS);
        try (Store child = open(3);
                Store parent = open(1)) {
            assertThat(keys(child)).containsExactly("h");
            assertThat(keys(parent)).containsExactly("a");
            assertThat(child.state().entry(Frames.SYSTEM, DecisionRow.key(ATTEMPT), false))
                    .isNull();
        }
        assertThatThrownBy(() -> enter(new Rebirth(SPLIT, ROOT, 2, 1), 8)).hasMessageContaining("no longer has");
        assertThat(shards().list()).containsExactly(1, 3);
    }

    @Test
    void aMergedShardGetsTheArchiveOfItsTargetWithoutTheUnfinishedCopy() throws IOException {
        Merge merge = LOWER.mergeWith(UPPER, 3);
        enter(new Rebirth(merge.first(), LOWER.retiredAsTarget(merge, OLD), 1, 1), ClusterLevel.VERSION_0_5);
        try (Store store = open(3)) {
            assertThat(keys(store)).containsExactly("a", "h");
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.VERSION_0_5);
        }
        assertThat(lost().archive(1)).isNull();
    }

    @Test
    void anEmptyShardHasBegunAtRevision1EvenIfItsParentIsGone() throws IOException {
        enter(new Rebirth(UPPER, null, 1, 0), ClusterLevel.MORE_REDIS);
        try (Store store = open(2)) {
            assertThat(keys(store)).isEmpty();
            assertThat(row(store, Descriptor.key(1)).revision()).isEqualTo(1);
            assertThat(Descriptor.decode(row(store, Descriptor.key(1)).value()).newer(LOWER))
                    .isEqualTo(LOWER);
            assertThat(store.state().log().state().timeMicros())
                    .as("not the time of this machine")
                    .isBetween(NOW_MICROS, NOW_MICROS + 3_600_000_000L);
        }
    }

    @ParameterizedTest
    @Tag("proof")
    @CsvSource({"true, 1", "false, 1", "true, 0", "false, 0"})
    void aPowerCutOrAFailureAtAnyCallLeavesTheWholeReplicaOrAllowsARepetition(boolean cutsPower, int archive)
            throws IOException {
        String old = shards().create(1, "a", 5);
        Rebirth order = new Rebirth(LOWER, ROOT, 1, archive);
        AtomicBoolean isDone = new AtomicBoolean();
        atEachCall(
                cutsPower,
                () -> {
                    isDone.set(false);
                    enter(order, ClusterLevel.MORE_REDIS);
                    isDone.set(true);
                    open(1).close();
                },
                () -> {
                    if (!hasEntered(old, archive)) {
                        assertThat(isDone).as("a confirmed replica stays").isFalse();
                        enter(order, ClusterLevel.MORE_REDIS);
                        assertThat(hasEntered(old, archive)).isTrue();
                    }
                });
    }

    /** The donor's log has a write in the entry of the split, and then the trim. It has applied neither. */
    @Tag("proof")
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aDonorKeepsItsLogThroughAPowerCutOrAFailureAtAnyCall(boolean cutsPower) throws IOException {
        enter(new Rebirth(LOWER, ROOT, 1, 1), ClusterLevel.MORE_REDIS);
        FrameEncoder split = new FrameEncoder(0)
                .add(FrameKind.PUT, true, Frames.USER, bytes("i"), VALUE)
                .add(FrameKind.PUT, true, Frames.SYSTEM, Descriptor.key(1), SPLIT.encode());
        try (Store donor = open(1)) {
            for (FrameEncoder write : List.of(split, Trim.addTo(new FrameEncoder(0), SPLIT))) {
                LogState end = donor.state().log().state();
                var _ = donor.state()
                        .log()
                        .append(List.of(new LogEntry(
                                RecordType.WRITES,
                                end.lastIndex() + 1,
                                end.lastTerm(),
                                end.timeMicros(),
                                end.nextRevision(),
                                write.payload())));
            }
        }
        Step stage = () -> {
            try (Store donor = open(1)) {
                Donor.stage(donor, last(SPLIT), new StagedDirectories(environment(), DATA));
            }
        };

        atEachCall(cutsPower, stage, () -> {
            stage.run();
            enter(new Rebirth(last(SPLIT), SPLIT, 2, 3), ClusterLevel.MORE_REDIS);
            try (Store child = open(3)) {
                assertThat(keys(child)).containsExactly("h");
                assertThat(child.get(bytes("i"))).isNotNull();
            }
        });
    }

    private interface Step {
        void run() throws IOException;
    }

    /** Lets each call of a step fail in turn, cuts the power, and runs the check. */
    private void atEachCall(boolean cutsPower, Step step, Step check) throws IOException {
        SimulatedFileSystem before = disk;
        List<CrashMode> modes = List.of(CrashMode.values());
        int stride = Seeds.stride();
        for (int nth = 1 + Seeds.offset(stride); ; nth += stride) {
            disk = before.afterPowerCut(random, modes.getFirst());
            int[] left = {nth};
            var calls = FaultPlan.kinds(CallKind.CHANGES).and(_ -> --left[0] == 0);
            var _ = cutsPower
                    ? disk.faults().crashAt(calls, 1, 0.5)
                    : disk.faults().failOnce(calls, 1, FaultPlan::inputOutputError);
            try {
                step.run();
            } catch (IOException | StoreException | SimulatedCrash e) {
                assertThat(left[0]).as("%s", e).isNotPositive();
            }
            disk = disk.afterPowerCut(random, modes.get(random.nextInt(modes.size())));
            assertThatCode(check::run).as("after a fault at call %d", nth).doesNotThrowAnyException();
            if (left[0] > 0) {
                return;
            }
        }
    }

    private boolean hasEntered(String old, int archive) throws IOException {
        if (shards().list().isEmpty()) {
            return false;
        }
        try (Store store = open(1)) {
            if (store.nodeId().equals(old)) {
                return false;
            }
            assertThat(store.state().log().state().lastTerm()).isEqualTo(Epochs.firstTerm(1));
            assertThat(keys(store)).isEqualTo(archive == 0 ? List.of() : List.of("a", "h"));
            return true;
        }
    }
}
