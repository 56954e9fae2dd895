package dev.varve.backup.restore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static java.util.function.Predicate.not;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.tasks.BackupCreation;
import dev.varve.backup.tasks.BackupRun;
import dev.varve.backup.tasks.Destination;
import dev.varve.backup.tasks.Drill;
import dev.varve.backup.tasks.ShardedStores;
import dev.varve.backup.tasks.ShardedStores.Merging.Step;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.GoneShards;
import dev.varve.sequencer.shards.PinRow;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserRow;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.ClockFile;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.NodeRestore;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.io.Environment;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import dev.varve.testkit.CheckedStore;
import dev.varve.testkit.SimulatedClock;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import dev.varve.testkit.StoredEntry;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Restores of a cluster with shards onto simulated machines, compared with the model of its writes. */
@Timeout(600)
class ClusterRestoreTest {

    private static final Path DATA = Path.of("/restored");
    private static final Path WORK = Path.of("/work");
    private static final Path REPOSITORY = Path.of("/repository");
    private static final List<String> NODES = List.of("x", "y");
    private static final StoreOptions SMALL =
            StoreOptions.defaults().withMemtableBytes(1 << 20).withCacheBytes(1 << 20);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedClock clock = machine.clock();
    private final ShardedStores cluster = new ShardedStores(clock, 2);
    private final Repository objects = new DirectoryRepository(machine.environment(), REPOSITORY);
    private final Destination destination = new Destination(objects, null, OptionalLong.empty());
    private final List<String> notes = new ArrayList<>();
    private final ProgressListener progress = new ProgressListener() {
        @Override
        public void note(String message) {
            notes.add(message);
        }
    };
    private final TaskContext context = new TaskContext(machine.environment(), clock::advance, ProgressListener.NONE);
    private final List<BackupSource> sources = List.of(cluster.members().getFirst());
    private final BackupRun run = new BackupRun(
            destination,
            sources,
            new BackupRun.Schedule(Duration.ofDays(9), Duration.ofSeconds(10), null),
            WORK,
            context);
    private int written;
    private long machines;

    ClusterRestoreTest() throws IOException {
        machine.files().createDirectories(WORK);
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    private Map<String, String> changes(String... keys) {
        String value = "v" + ++written;
        return Stream.of(keys).collect(Collectors.toMap(key -> key, _ -> value));
    }

    private long write() throws IOException {
        return cluster.write(changes("a" + written % 2, "n" + written % 3, "z" + written % 2));
    }

    /** Makes two shards and a backup, and begins the archive. */
    private void start() throws IOException {
        write();
        cluster.enable();
        cluster.split("m");
        write();
        run.maintain();
    }

    private void archive() throws IOException {
        clock.advance(Duration.ofSeconds(10));
        for (int answers = 0; run.archive().isZero(); answers++) {
            assertThat(answers).isLessThan(100);
        }
    }

    private OpenRepository repository() throws IOException {
        return OpenRepository.open(objects, null);
    }

    private static Moment revision(long revision) {
        return new Moment.AtRevision(ShardedStores.INCARNATION, revision);
    }

    private SimulatedEnvironment newMachine() {
        return new SimulatedEnvironment(new SimulatedFileSystem(), clock, 100 + machines++);
    }

    private @Nullable RestoreResult restore(SimulatedEnvironment target, RestoreOptions options, NewCluster nodes)
            throws IOException {
        return Restore.run(repository(), target.environment(), DATA, options, nodes, progress);
    }

    /** Restores two machines, checks their catalogue and their rows, and returns all their keys. */
    private Map<String, String> restore(Moment moment) throws IOException {
        Map<String, String> keys = new TreeMap<>();
        Set<Long> incarnations = new HashSet<>();
        Set<Descriptor> listed = new HashSet<>();
        Set<Descriptor> found = new HashSet<>();
        for (String node : NODES) {
            SimulatedEnvironment target = newMachine();
            RestoreResult result = restore(target, RestoreOptions.to(moment), new NewCluster(NODES, node, "id"));
            incarnations.add(requireNonNull(result).incarnation());
            for (Path path : NodeRestore.stores(target.environment(), DATA)) {
                try (Store store = Store.member(path, SMALL, target.environment(), () -> new Founding("", 0, false))) {
                    StateMachine state = store.state();
                    assertThat(store.incarnation()).isEqualTo(result.incarnation());
                    assertThat(SystemTable.ATTEMPTS.isEmpty(state)).isTrue();
                    assertThat(SystemTable.INTAKE.isEmpty(state)).isTrue();
                    SystemTable.SHARDS.values(state).forEach(row -> listed.add(RestoredRow.descriptorIn(row)));
                    SystemTable.DESCRIPTORS.values(state).stream()
                            .map(Descriptor::decode)
                            .filter(descriptor -> descriptor.id() == state.shard() && state.shard() != 0)
                            .forEach(found::add);
                    addKeys(store, keys);
                }
            }
        }
        assertThat(incarnations).hasSize(1);
        assertThat(listed).isNotEmpty().isEqualTo(found);
        return keys;
    }

    private static void addKeys(Store store, Map<String, String> keys) {
        for (StoredEntry entry : CheckedStore.contents(store, Order.ASCENDING)) {
            assertThat(keys.put(new String(entry.key(), UTF_8), new String(entry.value(), UTF_8)))
                    .as("a key in two stores")
                    .isNull();
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"KEEP", "EXTEND"})
    void aClockThatIsAheadNeitherSetsTheTimeOfAShardNorDeletesItsKeys(DeadlinePolicy policy) throws IOException {
        start();
        long deadline = Times.micros(clock.instant().plus(Duration.ofMinutes(30)));
        cluster.putExpiring("b", deadline);
        cluster.putExpiring("o", deadline);
        write();
        archive();
        archive();
        clock.setForward(Duration.ofHours(1));
        SimulatedEnvironment target = newMachine();

        RestoreResult result = restore(
                target,
                new RestoreOptions(Moment.LATEST, policy, UserPolicy.APPLY_REMOVALS),
                new NewCluster(NODES, "y", "id"));

        assertThat(requireNonNull(result).deletedKeys()).isEqualTo(policy == DeadlinePolicy.KEEP ? 1 : 0);
        Path path = NodeRestore.stores(target.environment(), DATA).getFirst();
        try (Store store = Store.member(path, SMALL, target.environment(), () -> new Founding("", 0, false))) {
            StateMachine state = store.state();
            byte[] key = (state.shard() == 1 ? "b" : "o").getBytes(UTF_8);
            long kept = requireNonNull(state.entry(Frames.USER, key, false)).deadlineMicros();
            assertThat(state.log().state().timeMicros()).isLessThan(deadline);
            assertThat(kept).isGreaterThanOrEqualTo(deadline);
            assertThat(state.entry(Frames.SYSTEM, DeadlineRow.of(kept, key), false))
                    .as("the row by which the cluster expires the key")
                    .isNotNull();
        }
    }

    @Test
    @Tag("proof")
    void aTimeIsRefusedUntilEveryShardIsArchivedUpToIt() throws IOException {
        start();
        ShardedStores.Spanning slow = requireNonNull(cluster.begin(changes("b", "o")));
        slow.step();
        slow.step();
        write();
        clock.advance(Duration.ofSeconds(1));
        Moment unsettled = new Moment.AtTime(clock.instant());
        archive();
        archive();
        assertThatThrownBy(() -> restore(unsettled)).hasMessageContainingAll("is after the end", "--to latest");

        slow.step();
        archive();
        archive();
        archive();
        clock.advance(Duration.ofHours(1));
        Moment idle = new Moment.AtTime(clock.instant());
        assertThatThrownBy(() -> restore(idle)).hasMessageContainingAll("is after the end", "--to latest");
        archive();
        assertThat(restore(idle)).isEqualTo(cluster.expected(Long.MAX_VALUE));
    }

    @Test
    @Tag("proof")
    void aTimeAfterAnEnablingWhoseLinkIsLostIsRefused() throws IOException {
        write();
        run.maintain();
        archive();
        cluster.enable();
        write();
        clock.advance(Duration.ofSeconds(1));
        Moment late = new Moment.AtTime(clock.instant());
        cluster.writeRows(0, userRow("ann admin #a"));
        archive();
        archive();
        for (Path link : objectsIn("shards/1/backups")) {
            machine.files().delete(link);
        }

        assertThatThrownBy(() -> restore(newMachine(), RestoreOptions.to(late), NewCluster.alone("x")))
                .hasMessageContaining("The latest moment that can be restored is");
    }

    private static FrameEncoder userRow(String text) {
        User user = RevocationsTest.user(text);
        return new FrameEncoder(0)
                .add(FrameKind.PUT, true, Frames.SYSTEM, UserRow.key(user.name()), UserRow.encode(user));
    }

    private List<String> usersAt(Moment moment) throws IOException {
        SimulatedEnvironment target = newMachine();
        restore(target, RestoreOptions.to(moment), new NewCluster(NODES, "x", "id"));
        Environment environment = target.environment();
        try (Store root = NodeRestore.awaitsStart(target.files(), DATA)
                ? Store.member(DATA.resolve("shards/0.restored"), SMALL, environment, () -> new Founding("", 0, false))
                : Store.open(DATA, SMALL, environment)) {
            return SystemTable.USERS.entries(root.state()).entrySet().stream()
                    .map(row -> RevocationsTest.describe(UserRow.decode(row.getKey(), row.getValue(), 0)))
                    .toList();
        }
    }

    @Test
    @Tag("proof")
    void theRootGetsLaterRemovalsOfUsersFromItsArchiveAndFromLaterBackups() throws IOException {
        cluster.writeRows(0, userRow("app write: #leaked"));
        long unsharded = write();
        run.maintain();
        start();
        long sharded = write();
        cluster.writeRows(0, userRow("app write: #new"));
        archive();
        archive();
        for (long revision : List.of(unsharded, sharded)) {
            assertThat(usersAt(revision(revision))).containsExactly("app write: #new");
        }

        cluster.writeRows(0, userRow("app read: #newer"));
        BackupCreation.create(destination, sources, WORK, context);
        for (long revision : List.of(unsharded, sharded)) {
            assertThat(usersAt(revision(revision))).containsExactly("app read: #newer");
        }
    }

    @Test
    void anUnfinishedBackupOfShardsIsNoGapInTheChangesOfUsers() throws IOException {
        cluster.writeRows(0, userRow("app write: #kept"));
        start();
        for (int i = 0; i < 3; i++) {
            cluster.writeRows(0, userRow("app write: #kept"));
        }
        BackupCreation.create(destination, sources, WORK, context);
        repository().objects().delete(repository().backupNames().getLast().object());

        assertThat(usersAt(Moment.LATEST)).containsExactly("app write: #kept");
    }

    @Test
    @Tag("proof")
    void onlyADrillRestoresMoreShardsOntoOneMachineThanAServerHolds() throws IOException {
        write();
        cluster.enable();
        for (int i = 0; i < NodeResources.REPLICAS_MAX; i++) {
            cluster.split("k" + (100 + i));
        }
        run.maintain();

        assertThatThrownBy(() -> Restore.run(repository(), newMachine().environment(), DATA, Moment.LATEST))
                .hasMessageContaining("Name at least 2 nodes in --nodes");
        assertThat(Restore.forDrill(repository(), newMachine().environment(), DATA, progress)
                        .share())
                .extracting(RestoreResult.Share::allShards)
                .isEqualTo(NodeResources.REPLICAS_MAX + 1);
    }

    @Test
    void aNodeGetsTheLagOfTheOldClusterBehindItsWallClock() throws IOException {
        start();
        cluster.putExpiring("b", Times.micros(clock.instant().plus(Duration.ofMinutes(30))));
        cluster.putExpiring("o", Times.micros(clock.instant().plus(Duration.ofMinutes(30))));
        cluster.pauseMachines(Duration.ofHours(8));
        for (int i = 0; i < 2; i++) {
            write();
            archive();
            archive();
        }
        SimulatedEnvironment target = newMachine();

        RestoreResult result = restore(target, RestoreOptions.to(Moment.LATEST), new NewCluster(NODES, "y", "id"));

        assertThat(requireNonNull(result).deletedKeys()).isZero();
        assertThat(Math.round(ClockFile.read(target.files(), DATA) / 60e6)).isEqualTo(8 * 60);
    }

    @Test
    @Tag("proof")
    void everyMomentIsWholeAlthoughFinishesComeLateAndShardsAreSplitAfterTheBackup() throws IOException {
        start();
        ShardedStores.Spanning slow = requireNonNull(cluster.begin(changes("b", "o")));
        slow.step();
        long prepared = write();
        slow.step();
        long decided = cluster.writes().lastKey();
        write();
        archive();
        assertThat(restore(Moment.LATEST)).as("the lowest settled revision").doesNotContainKey("b");

        slow.step();
        cluster.split("t");
        long split = write();
        cluster.split("w");
        cluster.split("a1");
        write();
        archive();
        archive();

        assertThat(restore(revision(decided))).containsKeys("b", "o").isEqualTo(cluster.expected(decided));
        for (long revision : List.of(prepared, decided - 1, split - 1, split)) {
            assertThat(restore(revision(revision))).as("at %d", revision).isEqualTo(cluster.expected(revision));
        }
        assertThat(restore(Moment.LATEST)).isEqualTo(cluster.expected(Long.MAX_VALUE));
        assertThat(notes).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    @Tag("proof")
    void aRestoreHasAWholeMergeOrNothingOfIt(int target) throws IOException {
        start();
        cluster.split("t");
        ShardedStores.Merging merging = requireNonNull(cluster.beginMerge(target, 3 - target));
        merging.upTo(Step.COPY);
        write();
        merging.upTo(Step.DECIDE);
        long beforeFinish = write();
        long merge = merging.finish();
        long afterFinish = write();
        archive();
        archive();

        for (long revision : List.of(merge - 1, merge, beforeFinish, afterFinish)) {
            assertThat(restore(revision(revision))).as("at %d", revision).isEqualTo(cluster.expected(revision));
        }
        cluster.delete(1);
        cluster.delete(2);
        Backup later =
                BackupCreation.create(destination, sources, WORK, context).backup();
        assertThat(restore(new Moment.OfBackup(later.name()))).isEqualTo(cluster.expected(afterFinish));
        assertThat(notes).isEmpty();
    }

    @Test
    @Tag("proof")
    void theCatalogueHasThePinsOfItsBoundariesAndFromLevel9OnTheGoneIds() throws IOException {
        start();
        cluster.split("t");
        cluster.pin("m");
        cluster.pin("t");
        long early = write();
        long merge = cluster.merge(1, 2);
        write();
        archive();
        archive();

        assertThat(pinsAndGoneIds(early)).containsExactly("m", "t");
        assertThat(pinsAndGoneIds(merge - 1)).containsExactly("m", "t", "[]");
        assertThat(pinsAndGoneIds(merge)).containsExactly("t", "[1-2]");
    }

    private List<String> pinsAndGoneIds(long revision) throws IOException {
        SimulatedEnvironment target = newMachine();
        restore(target, RestoreOptions.to(revision(revision)), new NewCluster(NODES, "x", "id"));
        List<String> found = new ArrayList<>();
        for (Path path : NodeRestore.stores(target.environment(), DATA)) {
            try (Store store = Store.member(path, SMALL, target.environment(), () -> new Founding("", 0, false));
                    RangeReader pins = SystemTable.PINS.rows(store.state())) {
                for (RangeItem pin = pins.next(); pin != null; pin = pins.next()) {
                    found.add(new String(PinRow.boundary(pin.key()), UTF_8));
                }
                StateMachine.Found gone = store.state().get(Frames.SYSTEM, GoneShards.key(), Long.MAX_VALUE, false);
                if (gone != null) {
                    found.add(GoneShards.decode(gone.value()).toString());
                }
            }
        }
        return found;
    }

    @Test
    @Tag("proof")
    void aTimeBeforeTheEnablingGivesOneStoreOnTheFirstNodeAndALaterOneGivesShards() throws IOException {
        write();
        run.maintain();
        long early = write();
        clock.advance(Duration.ofSeconds(1));
        Moment before = new Moment.AtTime(clock.instant());
        clock.advance(Duration.ofSeconds(1));
        write();
        cluster.enable();
        cluster.split("m");
        long late = write();
        clock.advance(Duration.ofSeconds(1));
        Moment after = new Moment.AtTime(clock.instant());
        clock.advance(Duration.ofSeconds(1));
        write();
        archive();
        archive();

        assertThat(restore(after)).isEqualTo(cluster.expected(late));
        for (Moment moment : List.of(before, revision(early))) {
            SimulatedEnvironment target = newMachine();
            assertThat(restore(target, RestoreOptions.to(moment), new NewCluster(NODES, "y", "id")))
                    .isNull();
            restore(target, RestoreOptions.to(moment), new NewCluster(NODES, "x", "id"));
            try (Store store = Store.open(DATA, SMALL, target.environment())) {
                Map<String, String> keys = new TreeMap<>();
                addKeys(store, keys);
                assertThat(keys).isEqualTo(cluster.expected(early));
            }
        }
    }

    @Test
    @Tag("proof")
    void machinesThatDisagreeGetDifferentIncarnations() throws IOException {
        start();
        long first = write();
        long second = write();
        archive();
        NewCluster nodes = new NewCluster(NODES, "y", "id");
        RestoreOptions options = RestoreOptions.to(revision(first));

        assertThat(Arrays.asList(
                        restore(newMachine(), options, nodes),
                        restore(newMachine(), RestoreOptions.to(revision(second)), nodes),
                        restore(
                                newMachine(),
                                new RestoreOptions(revision(first), DeadlinePolicy.DROP, UserPolicy.APPLY_REMOVALS),
                                nodes),
                        restore(newMachine(), options, new NewCluster(NODES, "y", "other")),
                        restore(newMachine(), options, new NewCluster(List.of("w", "y"), "y", "id"))))
                .map(result -> requireNonNull(result).incarnation())
                .doesNotHaveDuplicates();
    }

    @Test
    @Tag("proof")
    void aLostFileIsReplacedByAnOlderBackupAndALostPieceRefusesLatest() throws IOException {
        start();
        write();
        archive();
        Set<Path> older = Set.copyOf(objectsIn("shards/2/files"));
        Backup second =
                BackupCreation.create(destination, sources, WORK, context).backup();
        long last = write();
        archive();
        for (Path file : objectsIn("shards/2/files")) {
            if (!older.contains(file)) {
                machine.files().delete(file);
            }
        }

        assertThat(restore(Moment.LATEST)).isEqualTo(cluster.expected(last));
        assertThat(notes).isNotEmpty().allMatch(note -> note.matches(".*shards/2/files/.* older backup .*"));
        assertThatThrownBy(() -> restore(new Moment.OfBackup(second.name()))).hasMessageContaining("is missing");

        Set<Path> pieces = Set.copyOf(objectsIn("shards/1/log"));
        write();
        archive();
        List<Path> lost =
                objectsIn("shards/1/log").stream().filter(not(pieces::contains)).toList();
        write();
        archive();
        for (Path piece : lost) {
            machine.files().delete(piece);
        }
        assertThatThrownBy(() -> restore(Moment.LATEST)).hasMessageContaining("has later writes");
    }

    @Test
    void aRepositoryWithoutItsShardsAndAMomentOutsideItAreRefusedBeforeAnyFileIsWritten() throws IOException {
        start();
        SimulatedEnvironment target = newMachine();
        NewCluster alone = NewCluster.alone("x");

        assertThatThrownBy(() -> restore(target, RestoreOptions.to(revision(1)), alone))
                .hasMessageContaining("is before the first backup");
        assertThatThrownBy(() -> restore(target, RestoreOptions.to(new Moment.AtTime(Instant.EPOCH)), alone))
                .hasMessageContaining("is before the first backup");
        machine.files().rename(REPOSITORY.resolve("shards"), REPOSITORY.resolve("other"));
        assertThatThrownBy(() -> restore(target, RestoreOptions.to(Moment.LATEST), alone))
                .hasMessageContaining("Copy the whole repository");
        assertThat(target.files().disk().paths()).isEmpty();
    }

    @Test
    @Tag("proof")
    void aClusterThatWasRecoveredIsRestoredFromTheBackupThatFollows() throws IOException {
        start();
        List<ShardedStores.Survivor> survivors = List.of(cluster.cutOff(0), cluster.cutOff(2));
        write();
        archive();
        for (ShardedStores.Survivor survivor : survivors) {
            survivor.recover();
        }
        archive();
        run.maintain();
        cluster.split("t");
        long last = cluster.write(changes("a", "t"));
        archive();
        archive();

        assertThat(restore(Moment.LATEST)).isEqualTo(cluster.expected(last));
    }

    @Test
    void aMachineWithTooLittleHeapForItsShardsIsWarned() throws IOException {
        start();
        Environment large = newMachine().environment();
        Environment small = new Environment(large.files(), large.ticker(), large.wallClock(), large.random(), 20 << 20);

        Restore.run(repository(), small, DATA, RestoreOptions.to(Moment.LATEST), progress);

        assertThat(notes).singleElement().asString().contains("2 shards", "heap of 24 MiB");
    }

    private List<Path> objectsIn(String folder) {
        return machine.files().disk().paths().stream()
                .filter(path -> path.startsWith(REPOSITORY.resolve(folder)))
                .toList();
    }

    @Test
    @Tag("proof")
    void anUndoHasOneShardOfItsPrefixAtATime() throws IOException {
        start();
        cluster.split("n1");
        cluster.split("t");
        long revision = cluster.write(changes("m", "n0", "n1", "n2", "o", "z"));
        cluster.write(Map.of("n0", "", "n1", "", "n2", ""));
        archive();
        archive();
        SimulatedEnvironment target = newMachine();

        try (RestoredKeys keys = RestoredKeys.open(
                repository(),
                target.environment(),
                DATA,
                RestoreOptions.to(revision(revision)),
                new byte[] {'n'},
                progress)) {
            for (int pass = 0; pass < 2; pass++) {
                List<String> seen = new ArrayList<>();
                do {
                    seen.add(String.join(" ", target.files().list(DATA.resolve("shards"))));
                    for (RestoredKey key = keys.next(); key != null; key = keys.next()) {
                        seen.add(new String(key.key(), UTF_8));
                    }
                } while (keys.nextShard());
                assertThat(seen).containsExactly("2.restored", "n0", "3.restored", "n1", "n2");
                keys.rewind();
            }
        }
        CheckedStore.checkOpenFiles(target);
    }

    @Test
    @Tag("proof")
    void aDrillScrubsTheRootAndAllShards() throws IOException {
        start();

        Drill.Result drill =
                Drill.run(repository(), DATA, new TaskContext(newMachine().environment(), Pause.REAL, progress));

        assertThat(drill.summary().error()).isNull();
        assertThat(requireNonNull(drill.scrub()).files()).isGreaterThan(9);
    }
}
