package dev.varve.backup.restore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.tasks.BackupCreation;
import dev.varve.backup.tasks.BackupRun;
import dev.varve.backup.tasks.Destination;
import dev.varve.backup.tasks.ShardedStores;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.StagedStore;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.files.StagedDirectories;
import dev.varve.storage.format.Frames;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedCrash;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Shard 2, which has the keys from "m" on, is staged on node n4. */
@Tag("proof")
@Timeout(600)
class ShardStagingTest {

    private static final Path DATA = Path.of("/data");
    private static final Path WORK = Path.of("/work");
    private static final StoreOptions SMALL = StoreOptions.defaults()
            .withSegmentBytes(1 << 20)
            .withMemtableBytes(1 << 20)
            .withCacheBytes(1 << 20);

    /** A value of this size stays in the log. */
    private static final String LARGE = "x".repeat(5000);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final ShardedStores cluster = new ShardedStores(machine.clock(), 2);
    private final Repository objects = new DirectoryRepository(machine.environment(), Path.of("/repository"));
    private final BackupRun run = new BackupRun(
            new Destination(objects, null, OptionalLong.empty()),
            List.of(cluster.members().getFirst()),
            new BackupRun.Schedule(Duration.ofDays(9), Duration.ofSeconds(10), null),
            WORK,
            new TaskContext(machine.environment(), machine.clock()::advance, ProgressListener.NONE));
    private SimulatedEnvironment node = node(ShardedStores.INCARNATION);

    ShardStagingTest() throws IOException {}

    @BeforeEach
    void backUp() throws IOException {
        machine.files().createDirectories(WORK);
        cluster.write(Map.of("a", "1", "z", "1"));
        cluster.enable();
        cluster.split("m");
        run.maintain();
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    private SimulatedEnvironment node(long incarnation) {
        SimulatedEnvironment member = new SimulatedEnvironment(new SimulatedFileSystem(), machine.clock(), 7);
        Store.member(DATA, SMALL, member.environment(), () -> new Founding("n4", incarnation, false))
                .close();
        return new SimulatedEnvironment(member.files(), machine.clock(), 8);
    }

    private void archive() throws IOException {
        machine.clock().advance(Duration.ofSeconds(10));
        for (int answers = 0; run.archive().isZero(); answers++) {
            assertThat(answers).isLessThan(100);
        }
    }

    private ShardStaging.Result stage(int shard) throws IOException {
        return ShardStaging.run(
                OpenRepository.open(objects, null), node.environment(), DATA, shard, ProgressListener.NONE);
    }

    private @Nullable ManifestState staged(int shard) throws IOException {
        return new StagedDirectories(node.environment(), DATA).state(shard);
    }

    private StagedStore open(int shard) throws IOException {
        return StagedStore.open(new StagedDirectories(node.environment(), DATA), requireNonNull(staged(shard)));
    }

    private @Nullable String value(int shard, String key) throws IOException {
        try (StagedStore copy = open(shard)) {
            StateMachine.Found found =
                    copy.store().state().get(Frames.USER, key.getBytes(UTF_8), Long.MAX_VALUE, false);
            return found == null ? null : new String(found.value(), UTF_8);
        }
    }

    @Test
    void theStoreHasItsWholeArchiveAlthoughTheClusterHasNotSettledIt() throws IOException {
        requireNonNull(cluster.begin(Map.of("b", "2", "o", "2"))).step();
        long last = cluster.write(Map.of("z", LARGE));
        archive();
        ShardStaging.Result result = stage(2);
        assertThat(result.node()).isEqualTo("n4");
        assertThat(result.moment().revision()).isGreaterThanOrEqualTo(last);
        assertThat(requireNonNull(staged(2)).identity().incarnation()).isEqualTo(ShardedStores.INCARNATION);
        assertThat(value(2, "z")).isEqualTo(LARGE);
        try (StagedStore copy = open(2)) {
            assertThat(SystemTable.ATTEMPTS.isEmpty(copy.store().state())).isFalse();
        }
        assertThat(new ShardDirectories(node.environment(), DATA).list()).isEmpty();
        assertThat(node.files().list(DATA.resolve("shards"))).containsExactly("2.staged");
    }

    @Test
    void shardsThatAreYoungerThanTheBackupComeFromTheirParents() throws IOException {
        cluster.split("t");
        cluster.write(Map.of("z", "2"));
        archive();
        assertThat(stage(3).shard()).isEqualTo(3);
        assertThat(value(3, "z")).isEqualTo("2");

        cluster.merge(1, 2);
        cluster.write(Map.of("n", "3"));
        archive();
        assertThat(stage(4).shard()).isEqualTo(4);
        assertThat(List.of(value(4, "a"), value(4, "n"))).containsExactly("1", "3");
        for (int partner : List.of(1, 2)) {
            assertThatThrownBy(() -> stage(partner)).hasMessageContainingAll("merged into shard 4", "--empty");
        }
        assertThat(node.files().list(DATA.resolve("shards"))).containsExactlyInAnyOrder("3.staged", "4.staged");
    }

    private List<Path> objectsIn(String folder) {
        return machine.files().disk().paths().stream()
                .filter(path -> path.startsWith(Path.of("/repository", folder)))
                .toList();
    }

    private void delete(List<Path> lost) throws IOException {
        assertThat(lost).isNotEmpty();
        for (Path object : lost) {
            machine.files().delete(object);
        }
    }

    @Test
    void aMissingPieceEndsTheStoreAndIsNamed() throws IOException {
        cluster.write(Map.of("z", "2"));
        archive();
        List<Path> kept = objectsIn("shards/2/log");
        cluster.write(Map.of("z", "3"));
        archive();
        List<Path> lost = objectsIn("shards/2/log").stream()
                .filter(piece -> !kept.contains(piece))
                .toList();
        cluster.write(Map.of("z", "4"));
        archive();
        assertThat(stage(2).gaps()).isEmpty();

        delete(lost);

        assertThat(stage(2).gaps()).singleElement().satisfies(gap -> {
            assertThat(gap.shard()).isEqualTo(2);
            assertThat(gap.until()).isAfter(gap.from());
        });
        assertThat(value(2, "z")).isEqualTo("2");
        assertThat(stage(1).gaps()).isEmpty();
    }

    @Test
    void aLaterBackupThatCannotBeRestoredIsNamed() throws IOException {
        List<Path> kept = objectsIn("shards/1/backups");
        machine.clock().advance(Duration.ofSeconds(10));
        cluster.write(Map.of("a", "2", "z", "2"));
        BackupCreation.create(
                new Destination(objects, null, OptionalLong.empty()),
                List.of(cluster.members().getFirst()),
                WORK,
                new TaskContext(machine.environment(), machine.clock()::advance, ProgressListener.NONE));
        assertThat(stage(2).gaps()).isEmpty();

        delete(objectsIn("shards/1/backups").stream()
                .filter(backup -> !kept.contains(backup))
                .toList());

        for (int shard : List.of(1, 2)) {
            assertThat(stage(shard).gaps()).extracting(ShardStaging.Gap::shard).containsExactly(shard);
        }
        assertThat(value(2, "z")).isEqualTo("1");
    }

    @Test
    void aWrongShardClusterOrDirectoryIsRefusedBeforeAnyFileIsWritten() throws IOException {
        assertThatThrownBy(() -> stage(3)).hasMessageContainingAll("no archive of shard 3", "does not know");
        assertThat(node.files().exists(DATA.resolve("shards"))).isFalse();
        node = node(5);
        assertThatThrownBy(() -> stage(2)).hasMessageContaining("no complete backup of this node's cluster");
        node = SimulatedEnvironment.create(3);
        assertThatThrownBy(() -> stage(2)).hasMessageContaining("must join the cluster first");
        assertThat(node.files().disk().paths()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aPowerCutOrAFailureAtAnyCallLeavesAWholeStoreOrNone(boolean cutsPower) throws IOException {
        stage(2);
        cluster.write(Map.of("z", LARGE));
        archive();
        SimulatedFileSystem before = node.files();
        Random random = new Random(Seeds.first());
        List<CrashMode> modes = List.of(CrashMode.values());
        int stride = Seeds.stride();
        for (int nth = 1 + Seeds.offset(stride); ; nth += stride) {
            SimulatedFileSystem disk = before.afterPowerCut(random, modes.getFirst());
            node = new SimulatedEnvironment(disk, machine.clock(), 100 + nth);
            int[] left = {nth};
            var calls = FaultPlan.kinds(CallKind.CHANGES).and(_ -> --left[0] == 0);
            var _ = cutsPower
                    ? disk.faults().crashAt(calls, 1, 0.5)
                    : disk.faults().failOnce(calls, 1, FaultPlan::inputOutputError);
            boolean isDone = false;
            try {
                stage(2);
                isDone = true;
            } catch (IOException | StoreException | SimulatedCrash e) {
                assertThat(left[0]).as("%s", e).isNotPositive();
            }
            node = new SimulatedEnvironment(
                    disk.afterPowerCut(random, modes.get(random.nextInt(modes.size()))), machine.clock(), -nth);
            if (isDone || staged(2) != null) {
                assertThat(value(2, "z")).as("call %d", nth).isIn(isDone ? List.of(LARGE) : List.of("1", LARGE));
            }
            stage(2);
            assertThat(value(2, "z")).as("the repetition after call %d", nth).isEqualTo(LARGE);
            assertThat(node.files().list(DATA.resolve("shards"))).containsExactly("2.staged");
            if (left[0] > 0) {
                return;
            }
        }
    }
}
