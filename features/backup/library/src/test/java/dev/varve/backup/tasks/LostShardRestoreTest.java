package dev.varve.backup.tasks;

import static dev.varve.backup.progress.ProgressListener.NONE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.protocol.ShardView;
import dev.varve.storage.Cursor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.StagedDirectories;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A restored shard has each key of its range that the repository has, and no other, whatever jobs lie in between. */
@Tag("proof")
@Timeout(600)
class LostShardRestoreTest {

    private static final Map<String, String> OLD = Map.of("a", "1", "h", "2", "p", "x".repeat(5000), "z", "4");

    /** What the repository has. The cut is an entry of the job. */
    enum Cut {
        /** A backup that begins at the cut. */
        BACKUP,

        /** That backup, and the log until the loss. */
        BACKUP_AND_LOG,

        /** A backup from before the job, and the log up to the cut. */
        LOG,

        /** The same, but only the log of the job's shard ends at the cut. */
        LOG_OF_SHARD,

        /** The same for its neighbour, which is the source of a merge. */
        LOG_OF_NEIGHBOUR
    }

    /** The shards 1, 2 and 3 begin at "", "g" and "t". */
    private static ShardLoss scene(boolean sharded) throws IOException {
        ShardLoss scene = new ShardLoss();
        scene.cluster.write(OLD);
        if (sharded) {
            scene.split(0, null).finish();
            scene.split(1, "g").finish();
            scene.split(2, "t").finish();
        }
        return scene;
    }

    private static Map<String, String> keys(Store store) {
        Map<String, String> keys = new TreeMap<>();
        try (Cursor all = store.range(KeyRange.all())) {
            while (all.next()) {
                keys.put(new String(all.key(), UTF_8), new String(all.value(), UTF_8));
            }
        }
        return keys;
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static void check(ShardLoss scene, int shard, Map<String, String> stored, String state) throws IOException {
        Descriptor descriptor = scene.cluster.descriptor(shard);
        Map<String, String> expected = new TreeMap<>(stored);
        expected.entrySet().removeIf(key -> key.getValue().isEmpty() || !descriptor.has(bytes(key.getKey())));
        try (Store store = scene.restore(shard)) {
            assertThat(keys(store)).as("shard %d, %s", shard, state).isEqualTo(expected);
            ShardView view = new ShardView(store);
            assertThat(view.trouble()).as(state).isNull();
            assertThat(view.descriptor()).as(state).isEqualTo(descriptor);
            assertThat(view.prepared().oldest()).as(state).isNull();
        }
    }

    static Stream<Arguments> jobsAndCuts() {
        return Stream.of(Job.Kind.values())
                .flatMap(kind -> Stream.of(Cut.values())
                        .filter(cut -> cut != Cut.LOG_OF_NEIGHBOUR || kind == Job.Kind.MERGE)
                        .map(cut -> Arguments.of(kind, cut)));
    }

    @ParameterizedTest
    @MethodSource("jobsAndCuts")
    void aRepositoryThatIsCutAtAnyEntryOfAJobRestoresItsShards(Job.Kind kind, Cut cut) throws IOException {
        boolean isLast = false;
        for (int entry = 0; !isLast; entry++) {
            try (ShardLoss scene = scene(kind != Job.Kind.ENABLE)) {
                isLast = new Trial(scene, kind, cut).run(entry);
            }
        }
    }

    /** One job on shard 2, or on the root. Clients write after each of its entries. */
    private static final class Trial {
        private final ShardLoss scene;
        private final ShardedStores cluster;
        private final Job.Kind kind;
        private final Cut cut;
        private final Map<String, String> stored = new TreeMap<>(OLD);
        private int round;

        Trial(ShardLoss scene, Job.Kind kind, Cut cut) {
            this.scene = scene;
            this.cluster = scene.cluster;
            this.kind = kind;
            this.cut = cut;
        }

        /** Returns whether the cut was after the last entry. */
        boolean run(int entries) throws IOException {
            if (cut != Cut.BACKUP && cut != Cut.BACKUP_AND_LOG) {
                scene.beginArchive();
            }
            List<Integer> results = begin();
            for (int i = 0; i < entries; i++) {
                step(_ -> true);
                if (cut != Cut.BACKUP && cut != Cut.BACKUP_AND_LOG) {
                    scene.archive();
                }
            }
            boolean isLast = scene.entries.isEmpty();
            IntPredicate isArchived = cut();
            while (!scene.entries.isEmpty()) {
                if (cut == Cut.BACKUP && entries == 0 && cluster.groups().containsAll(results)) {
                    check(scene, results.getLast(), stored, "lost after entry " + round);
                }
                step(isArchived);
                if (cut != Cut.BACKUP && cut != Cut.LOG) {
                    scene.archive();
                }
            }
            for (int shard : results) {
                check(scene, shard, stored, "cut after entry " + entries);
            }
            return isLast;
        }

        /** Returns the shards that the job leaves. */
        private List<Integer> begin() {
            return switch (kind) {
                case ENABLE -> {
                    scene.split(0, null);
                    yield List.of(1);
                }
                case SPLIT -> {
                    scene.split(2, "m");
                    yield List.of(2, 4);
                }
                case MERGE -> {
                    scene.merge(2, 3, "t");
                    yield List.of(4);
                }
                case MOVE, REFILL -> {
                    scene.move(kind, 2);
                    yield List.of(2);
                }
            };
        }

        /** Returns the shards whose later writes reach the repository. */
        private IntPredicate cut() throws IOException {
            List<Integer> begun = cluster.groups();
            return switch (cut) {
                case BACKUP -> {
                    scene.backUp();
                    yield _ -> false;
                }
                case BACKUP_AND_LOG -> {
                    scene.beginArchive();
                    yield _ -> true;
                }
                case LOG -> _ -> false;
                case LOG_OF_SHARD -> {
                    cluster.stalled = kind == Job.Kind.ENABLE ? 0 : 2;
                    yield shard -> shard != cluster.stalled && begun.contains(shard);
                }
                case LOG_OF_NEIGHBOUR -> {
                    cluster.stalled = 3;
                    yield _ -> true; // The target copies them.
                }
            };
        }

        private void step(IntPredicate isArchived) throws IOException {
            scene.entries.removeFirst().log();
            round++;
            for (String key : new TreeSet<>(OLD.keySet())) {
                Map<String, String> changes = Map.of(key + round, "new", key + (round - 2), "", key + "/", "v" + round);
                ShardedStores.Spanning write = cluster.begin(changes);
                if (write != null) {
                    write.decide();
                    if (isArchived.test(cluster.shardOf(key))) {
                        stored.putAll(changes);
                    }
                }
            }
        }
    }

    @Test
    void severalJobsMayFollowTheBackupAndOnlyShardsWithWantedKeysAreDownloaded() throws IOException {
        try (ShardLoss scene = scene(true)) {
            scene.backUp();
            scene.merge(3, 2, "t").finish();
            scene.merge(1, 4, "g").finish();
            check(scene, 5, OLD, "three shards");
            scene.split(5, "m").finish();
            check(scene, 5, OLD, "a shard and a half");
            check(scene, 6, OLD, "the rest");

            SimulatedFileSystem disk = scene.cluster.copyOfDisk();
            var _ = disk.faults()
                    .failOnce(
                            call -> call.path().startsWith("/data/shards/6.staging/1"), 1, FaultPlan::inputOutputError);
            assertThat(scene.stage(scene.node(disk), 6, NONE).archives()).containsExactly(2, 3);
            assertThatThrownBy(() -> scene.restore(4)).hasMessageContaining("does not know that shard");
        }
    }

    @Test
    void copiedKeysKeepTheirRevisionsDeadlinesAndRows() throws IOException {
        try (ShardLoss scene = scene(true)) {
            long deadline = Long.MAX_VALUE / 2;
            Map<String, Long> revisions = new TreeMap<>();
            for (String key : List.of("b", "i")) {
                FrameEncoder rows = new FrameEncoder(0);
                rows.put(true, Frames.USER, bytes(key), new byte[700_000], deadline, 0);
                rows.put(false, Frames.ROWS, RowKeys.prefix(bytes(key)), new byte[700_000], 0, 0);
                rows.put(false, Frames.SYSTEM, DeadlineRow.of(deadline, bytes(key)), new byte[0], 0, 0);
                revisions.put(key, scene.cluster.writeRows(scene.cluster.shardOf(key), rows));
            }
            scene.backUp();
            scene.merge(1, 2, "g").finish();

            try (Store store = scene.restore(4)) {
                StateMachine state = store.state();
                for (String key : revisions.keySet()) {
                    IndexEntry entry = requireNonNull(state.entry(Frames.USER, bytes(key), false));
                    assertThat(entry.reportedRevision()).isEqualTo(revisions.get(key));
                    assertThat(entry.deadlineMicros()).isEqualTo(deadline);
                    assertThat(state.entry(Frames.ROWS, RowKeys.prefix(bytes(key)), false))
                            .isNotNull();
                    assertThat(state.entry(Frames.SYSTEM, DeadlineRow.of(deadline, bytes(key)), false))
                            .isNotNull();
                }
            }
        }
    }

    @Test
    void aRangeThatTheStagedStoreOrTheRepositoryLacksIsNamed() throws IOException {
        try (ShardLoss scene = scene(true)) {
            scene.beginArchive();
            scene.split(2, "m").finish();
            scene.archive();
            scene.merge(2, 4, "m").finish();
            Environment node = scene.node(scene.cluster.copyOfDisk());
            scene.stage(node, 2, NONE);
            assertThat(scene.plan(node, 5).missing()).containsExactly(new KeyRange(bytes("m"), bytes("t")));

            OpenRepository child = OpenRepository.open(scene.objects, null).shard(4);
            child.objects().delete(Lineage.read(child).names().getFirst().object());
            assertThatThrownBy(() -> scene.restore(5)).hasMessageContaining("of shard 5 from 'm' to below 't'");
        }
    }

    @Test
    void aStagedStoreDoesNotProveThatARunningJobWasWritten() throws IOException {
        try (ShardLoss scene = scene(true)) {
            scene.backUp();
            scene.merge(2, 3, "t").entries.removeFirst().log();

            assertThatThrownBy(() -> scene.restore(4)).hasMessageContaining("no node knows that shard 4 was created");
        }
    }

    /** The property {@code varve.restore.stride} says at which calls it fails; 1 for all. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aPowerCutOrAFailureLeavesAllKeysOrAllowsARepetition(boolean cutsPower) throws IOException {
        try (ShardLoss scene = scene(true)) {
            scene.backUp();
            scene.merge(2, 3, "t").finish();
            Random random = new Random(Seeds.first());
            int stride = Integer.getInteger("varve.restore.stride", 7);
            AtomicInteger left = new AtomicInteger();
            for (int nth = 1 + Seeds.offset(stride); left.get() <= 0; nth += stride) {
                SimulatedFileSystem disk = scene.cluster.copyOfDisk();
                left.set(nth);
                var call = FaultPlan.kinds(CallKind.CHANGES).and(_ -> left.decrementAndGet() == 0);
                var _ = cutsPower
                        ? disk.faults().crashAt(call, 1, 0.5)
                        : disk.faults().failOnce(call, 1, FaultPlan::inputOutputError);
                Throwable failure = catchThrowable(() -> scene.stage(scene.node(disk), 4, NONE));
                assertThat(failure == null || left.get() <= 0).as("%s", failure).isTrue();

                CrashMode mode = List.of(CrashMode.values()).get(random.nextInt(CrashMode.values().length));
                Environment node = scene.node(disk.afterPowerCut(random, mode));
                if (failure != null && new StagedDirectories(node, ShardLoss.DATA).state(4) == null) {
                    scene.stage(node, 4, NONE);
                }
                try (Store store = scene.recover(node, 4)) {
                    assertThat(keys(store)).as("call %d", nth).containsOnlyKeys("h", "p", "z");
                }
            }
        }
    }
}
