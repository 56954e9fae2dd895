package dev.varve.backup.restore;

import static dev.varve.backup.restore.ArchivedStore.DATA;
import static dev.varve.backup.restore.ArchivedStore.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Description;
import dev.varve.backup.format.IdleMark;
import dev.varve.backup.format.Marker;
import dev.varve.backup.format.Piece;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.ArchivedStore.Restored;
import dev.varve.backup.source.StoreSource;
import dev.varve.backup.tasks.BackupCreation;
import dev.varve.backup.tasks.Destination;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.Frames;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CheckedStore;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.IoCall;
import dev.varve.testkit.ModelStore;
import dev.varve.testkit.OperationGenerator;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Which state a restore reaches, and what it refuses. */
@Timeout(300)
class RestoreTest {

    private static final Duration MINUTE = Duration.ofMinutes(1);

    private final ArchivedStore source = new ArchivedStore();

    RestoreTest() throws IOException {}

    @AfterEach
    void close() {
        source.close();
    }

    /** Writes the keys a to f a minute apart, two in each piece. Returns a time shortly after each. */
    private List<Instant> writeSixKeys() throws IOException {
        source.put("0", "in the backup");
        source.start();
        List<Instant> times = new ArrayList<>();
        for (String key : List.of("a", "b", "c", "d", "e", "f")) {
            source.pass(MINUTE);
            source.put(key, key.repeat(1_000));
            source.pass(Duration.ofSeconds(1));
            times.add(source.now());
            if (times.size() % 2 == 0) {
                source.pass(Duration.ofSeconds(1));
                source.archive();
            }
        }
        return times;
    }

    private String keysWithOldUsers(Moment moment) throws IOException {
        assertThatThrownBy(() -> keys(moment)).hasMessageContainingAll("gap or damage", "--old-users");
        RestoreOptions old = new RestoreOptions(moment, DeadlinePolicy.KEEP, UserPolicy.OLD);
        try (Restored restored = source.restore(source.newMachine(), old)) {
            return String.join("", restored.keys());
        }
    }

    private String keys(Moment moment) throws IOException {
        try (Restored restored = source.restore(moment)) {
            return String.join("", restored.keys());
        }
    }

    /** Checks that a restore fails before it creates anything. */
    private void refused(Moment moment, String... parts) {
        SimulatedEnvironment target = source.newMachine();
        assertThatThrownBy(() -> source.restore(target, RestoreOptions.to(moment)))
                .isInstanceOf(IOException.class)
                .hasMessageContainingAll(parts);
        assertThat(target.files().calls(CallKind.CHANGES)).isZero();
    }

    @Test
    void randomRevisionsEqualTheModelAlsoInsideAnEntry() throws IOException {
        RandomGenerator random = Seeds.random(1);
        OperationGenerator generator = new OperationGenerator(random, 100, 2_000);
        ModelStore model = new ModelStore();
        source.start();
        Set<Long> entryEnds = new HashSet<>();
        for (int entry = 1; entry <= 120; entry++) {
            FrameEncoder frames = new FrameEncoder(0);
            for (int writes = 1 + random.nextInt(6); writes > 0; writes--) {
                WriteBatch batch = generator.batch();
                model.write(batch);
                FrameCursor each =
                        FrameCursor.plain(source.store.writer().encode(batch).payload());
                while (each.next()) {
                    frames.add(each.kind(), each.first(), Frames.USER, each.key(), each.value(), each.deadlineMicros());
                }
            }
            entryEnds.add(source.write(frames));
            source.pass(Duration.ofMillis(random.nextInt(2_000)));
            if (entry % 7 == 0 || entry == 120) {
                source.archive();
            }
            if (entry % 45 == 0) {
                source.backUp();
            }
        }
        List<Long> revisions = new ArrayList<>(List.of(0L, model.revision()));
        random.longs(Seeds.count(100), 1, model.revision()).forEach(revisions::add);
        assertThat(revisions).anyMatch(revision -> revision > 0 && !entryEnds.contains(revision));
        for (long revision : revisions) {
            try (Restored restored = source.restore(source.revision(revision))) {
                assertThat(restored.result().moment().revision()).isEqualTo(revision);
                assertThat(restored.store().revision()).isEqualTo(revision);
                assertThat(CheckedStore.texts(CheckedStore.contents(restored.store(), Order.ASCENDING)))
                        .isEqualTo(CheckedStore.texts(model.at(revision).range(KeyRange.all(), Order.ASCENDING)));
            }
        }
    }

    @Test
    void eachFormOfAMomentGivesItsState() throws IOException {
        List<Instant> times = writeSixKeys();
        Backup first = Catalog.read(source.repository()).backups().getFirst();
        Backup second = source.backUp();
        String revision = BackupName.revisionText(source.store.incarnation(), 4);

        assertThat(keys(Moment.parse("latest"))).isEqualTo("0abcdef");
        assertThat(keys(Moment.parse(first.name().toString()))).isEqualTo("0");
        assertThat(keys(Moment.parse(second.name().toString()))).isEqualTo("0abcdef");
        assertThat(keys(Moment.parse(revision))).isEqualTo("0abc");
        assertThat(keys(Moment.parse("before:" + revision))).isEqualTo("0ab");
        assertThat(keys(Moment.parse(times.get(2).toString()))).isEqualTo("0abc");
        assertThat(keys(new Moment.AtTime(times.get(2).minusSeconds(30)))).isEqualTo("0ab");
        assertThat(keys(new Moment.AtTime(first.time()))).isEqualTo("0");
    }

    @Test
    void aRestoreStartsFromTheNewestBackupBeforeTheMoment() throws IOException {
        writeSixKeys();
        Backup second = source.backUp();
        source.pass(MINUTE);
        long revision = source.put("g", "");
        Instant time = source.now().plusSeconds(1);
        source.pass(MINUTE);
        source.archive();
        for (Moment moment : List.of(Moment.LATEST, source.revision(revision), new Moment.AtTime(time))) {
            try (Restored restored = source.restore(moment)) {
                assertThat(restored.result().moment().backup()).isEqualTo(second.name());
                assertThat(restored.keys()).contains("g");
                assertThat(restored.notes()).isEmpty();
            }
        }
    }

    @Test
    void aBackupOfANodeWithASlowClockIsNotTakenForAnEarlierTime() throws IOException {
        List<Instant> times = writeSixKeys();
        Description made = source.repository().description(source.backUp().name());
        source.objects.delete(made.backup().name().object());
        Description slow = Description.of(
                made.state(),
                made.files(),
                "follower",
                Times.micros(times.get(1)),
                made.backup().clusterMicros());
        source.repository().write(slow.backup().name().object(), slow::writeTo);

        assertThat(keys(new Moment.AtTime(times.get(2)))).isEqualTo("0abc");
    }

    @Test
    void aTimeAfterTheEndIsRefusedWithTheLastMoment() throws IOException {
        writeSixKeys();
        String last =
                Times.show(Catalog.read(source.repository()).periods().getLast().to());
        source.pass(MINUTE);
        source.put("not archived", "");
        Moment late = new Moment.AtTime(source.now());

        refused(late, "is after the end of the repository", last, "--to latest");
        refused(source.revision(source.store.revision()), "is after the end of the repository", last, "--to latest");
        assertThatThrownBy(() -> RestoredKeys.open(
                        source.repository(),
                        source.newMachine().environment(),
                        DATA,
                        RestoreOptions.to(late),
                        new byte[0],
                        ProgressListener.NONE))
                .hasMessageContainingAll(last, "--to latest");
    }

    @Test
    void anIdleStoreIsRestoredUpToTheLastRoundOfItsArchiver() throws IOException {
        writeSixKeys();
        source.pass(MINUTE);
        Moment idle = new Moment.AtTime(source.now());
        source.pass(MINUTE);
        refused(idle, "is after the end");

        source.archive();
        source.pass(MINUTE);

        assertThat(keys(idle)).isEqualTo("0abcdef");
        String lastRound = Times.show(source.now().minus(MINUTE)).substring(0, "2026-01-01T00:00".length());
        refused(new Moment.AtTime(source.now()), "is after the end", lastRound);
    }

    @Test
    void theIdleMarkProvesNothingIfItIsDamagedOrTheWritesBeforeItAreMissing() throws IOException {
        source.start();
        source.put("a", "");
        source.archive();
        source.pass(MINUTE);
        Moment idle = new Moment.AtTime(source.now());
        source.archive();
        assertThat(keys(idle)).isEqualTo("a");

        source.objects.put(IdleMark.OBJECT, out -> out.write(1));
        refused(idle, "is after the end");

        source.pass(MINUTE);
        source.archive();
        assertThat(keys(idle)).isEqualTo("a");
        source.machine.files().delete(source.objectsIn("log").getLast());
        refused(idle, "is after the end");
    }

    @Test
    void aMomentThatTheRepositoryLacksIsRefusedWithTheNearestOnes() throws IOException {
        source.put("a", "");
        source.pass(Duration.ofNanos(300_000));
        Backup first = source.backUp();
        source.pass(MINUTE);
        source.put("b", "");
        source.put("c", "");
        Backup second = source.backUp();
        String one = "--to " + BackupName.revisionText(first.incarnation(), 1);
        String three = "--to " + BackupName.revisionText(first.incarnation(), 3);

        refused(new Moment.AtTime(first.time().plusSeconds(1)), "is in a gap", one, three);
        refused(source.revision(2), "is in a gap", one, three);
        refused(new Moment.AtTime(first.time().minusSeconds(1)), "is before the first backup", one);
        refused(source.revision(0), "is before the first backup", one);
        refused(source.revision(4), "is after the end", three);
        refused(new Moment.AtRevision(7, 1), "no backup of the incarnation 0000000000000007", three);
        refused(new Moment.OfBackup(new BackupName(second.time(), 7, 1)), "has no backup", "varve backup list");
        assertThat(keys(Moment.parse(Times.show(first.time())))).isEqualTo("a");
        assertThat(keys(Moment.parse(Times.show(first.time().plusMillis(1))))).isEqualTo("a");
    }

    @Test
    void aTimeThatTwoTimelinesCoverNeedsARevision() throws IOException {
        List<Instant> times = writeSixKeys();
        SimulatedEnvironment other = SimulatedEnvironment.create(2);
        other.clock().advance(Duration.between(other.clock().instant(), times.get(2)));
        other.files().createDirectories(Path.of("/work"));
        try (Store copy = Store.open(DATA, StoreOptions.defaults(), other.environment())) {
            copy.put(bytes("other"), bytes(""));
            BackupCreation.Result made = BackupCreation.create(
                    new Destination(source.objects, null, OptionalLong.of(copy.incarnation())),
                    List.of(new StoreSource(copy)),
                    Path.of("/work"),
                    new TaskContext(other.environment(), other.clock()::advance, ProgressListener.NONE));

            refused(new Moment.AtTime(made.backup().time()), "Several timelines", "Give a revision");
            assertThat(keys(new Moment.AtRevision(copy.incarnation(), 1))).isEqualTo("other");
            assertThat(keys(source.revision(4))).isEqualTo("0abc");
        }
    }

    @Test
    void aMissingFileIsFoundBeforeAnyDownload() throws IOException {
        writeSixKeys();
        Path file = source.objectsIn("files").getLast();
        source.machine.files().delete(file);
        refused(Moment.LATEST, file.getFileName() + " is missing", "varve backup verify");
    }

    @Test
    void anOlderBackupAndTheLogStandInForABackupThatLacksAFile() throws IOException {
        writeSixKeys();
        Backup first = Catalog.read(source.repository()).backups().getFirst();
        List<Path> ofFirst = source.objectsIn("files");
        Backup second = source.backUp();
        source.pass(MINUTE);
        long revision = source.put("g", "");
        Instant time = source.now().plusSeconds(1);
        source.pass(MINUTE);
        source.archive();
        Path file = source.objectsIn("files").stream()
                .filter(path -> !ofFirst.contains(path))
                .findFirst()
                .orElseThrow();
        source.machine.files().delete(file);

        for (Moment moment : List.of(Moment.LATEST, source.revision(revision), new Moment.AtTime(time))) {
            try (Restored restored = source.restore(moment)) {
                assertThat(String.join("", restored.keys())).isEqualTo("0abcdefg");
                assertThat(restored.notes())
                        .singleElement()
                        .asString()
                        .contains(
                                file.getFileName() + " is missing", first.name().toString());
            }
        }
        refused(new Moment.OfBackup(second.name()), file.getFileName() + " is missing");
    }

    @Test
    void latestGoesByRevisionsAndWarnsIfAnotherBackupHasALaterTime() throws IOException {
        source.put("a", "");
        Backup first = source.backUp();
        Description old = source.repository().description(first.name());
        source.pass(MINUTE);
        source.put("b", "");
        source.backUp();
        source.pass(MINUTE);
        Description stale = Description.of(
                old.state(),
                old.files(),
                "a follower that lags",
                Times.micros(source.now()),
                old.backup().clusterMicros());
        source.repository().write(stale.backup().name().object(), stale::writeTo);

        try (Restored restored = source.restore(Moment.LATEST)) {
            assertThat(restored.keys()).containsExactly("a", "b");
            assertThat(restored.notes())
                    .singleElement()
                    .asString()
                    .contains("--to " + BackupName.revisionText(first.incarnation(), first.revision()));
        }
    }

    @Test
    void anIdleMarkInAnEmptiedPlaceCountsAsRemains() throws IOException {
        source.put("a", "");
        source.backUp();
        source.objects.put(IdleMark.OBJECT, out -> out.write(1));
        source.objects.delete(Marker.OBJECT);

        assertThatThrownBy(() -> OpenRepository.requireEmpty(source.objects))
                .hasMessageContainingAll("remains of a repository", "Empty it completely");
    }

    @Test
    void theIdOfARepositoryIsNeverUsedAsAPath() throws IOException {
        writeSixKeys();
        source.repository().write(Marker.OBJECT, new Marker("/../../elsewhere", "")::writeTo);
        refused(Moment.LATEST, "varve-repository is damaged: its id is not valid");
    }

    @Test
    void latestDoesNotSilentlyStopAtAMissingPiece() throws IOException {
        writeSixKeys();
        List<Path> pieces = source.objectsIn("log");
        source.machine.files().delete(pieces.get(pieces.size() - 2));

        refused(Moment.LATEST, "missing or damaged", BackupName.revisionText(source.store.incarnation(), 3));
        assertThat(keysWithOldUsers(source.revision(3))).isEqualTo("0ab");
    }

    @Test
    void latestDoesNotSilentlySkipADamagedBackup() throws IOException {
        source.put("a", "");
        source.backUp();
        source.pass(MINUTE);
        source.put("b", "");
        Backup second = source.backUp();
        source.machine.files().disk().flipBit(source.objectsIn("backups").getLast(), 400);

        refused(Moment.LATEST, second.name() + " is damaged", "The latest moment that can be restored");
        refused(new Moment.OfBackup(second.name()), second.name() + " is damaged");
        assertThat(keysWithOldUsers(source.revision(1))).isEqualTo("a");
    }

    @Test
    void aDamagedObjectLeavesADirectoryThatNoServerOpensAndThatALaterRestoreTakes() throws IOException {
        writeSixKeys();
        for (String folder : List.of("files", "log")) {
            Path object = source.objectsIn(folder).getLast();
            long bit = source.machine.files().disk().sizeBytes(object) * 4;
            source.machine.files().disk().flipBit(object, bit);
            SimulatedEnvironment target = source.newMachine();
            assertThatThrownBy(() -> source.restore(target, RestoreOptions.to(Moment.LATEST)))
                    .hasMessageContaining(object.getFileName() + " is damaged");
            CheckedStore.checkOpenFiles(target);
            assertThatThrownBy(() -> Store.open(DATA, StoreOptions.defaults(), target.environment()))
                    .hasMessageContaining("is not finished");
            if (folder.equals("log")) {
                assertThat(keysWithOldUsers(source.revision(5))).isEqualTo("0abcd");
            }

            source.machine.files().disk().flipBit(object, bit);
            try (Restored restored = source.restore(target, RestoreOptions.to(Moment.LATEST))) {
                assertThat(restored.keys()).hasSize(7);
            }
        }
    }

    @Test
    void aBackupOfANewerLevelIsRefusedBeforeAnyDownload() throws IOException {
        writeSixKeys();
        String object = source.backUp().name().object();
        String json;
        try (InputStream in = source.repository().read(object)) {
            json = new String(in.readAllBytes(), UTF_8).replaceFirst("(\"level\" ?: ?)0", "$199");
        }
        source.repository().write(object, out -> out.write(bytes(json)));
        refused(Moment.LATEST, "needs a newer Varve", "level 99");
    }

    @Test
    void aLevelThatRisesOnlyInTheLogIsRefusedBeforeAnyDownload() throws IOException {
        writeSixKeys();
        long before = source.store.revision();
        source.write(ClusterLevel.row(ClusterLevel.HIGHEST));
        source.archive();
        OpenRepository repository = source.repository();
        Catalog catalog = Catalog.read(repository);
        Piece raising =
                repository.piece(catalog.periods().getLast().groups().getLast().last());
        PieceName name = raising.name();
        assertThat(name.level()).isEqualTo(ClusterLevel.HIGHEST);

        PieceName newer = new PieceName(
                name.timeline(),
                name.group(),
                name.firstIndex(),
                name.lastIndex(),
                name.lastRevision(),
                name.until(),
                99);
        repository.write(newer.object(), raising::writeTo);
        source.objects.delete(name.object());
        refused(
                Moment.LATEST,
                "needs a newer Varve",
                "level 99",
                BackupName.revisionText(source.store.incarnation(), before));
        assertThatThrownBy(() -> source.restore(source.revision(before))).hasMessageContaining("--old-users");
        RestoreOptions old = new RestoreOptions(source.revision(before), DeadlinePolicy.KEEP, UserPolicy.OLD);
        try (Restored restored = source.restore(source.newMachine(), old)) {
            assertThat(String.join("", restored.keys())).isEqualTo("0abcdef");
        }
    }

    @Test
    void aSmallDiskIsRefusedBeforeAnyDownloadAndAFullOneIsNamed() throws IOException {
        writeSixKeys();
        SimulatedEnvironment target = source.newMachine();
        target.files().setCapacityBytes(5 << 20);
        assertThatThrownBy(() -> source.restore(target, RestoreOptions.to(Moment.LATEST)))
                .hasMessageContaining("has 5 MiB free, but the restore needs at least 17 MiB");
        assertThat(target.files().calls(CallKind.CHANGES)).isZero();

        target.files().setCapacityBytes(SimulatedFileSystem.UNBOUNDED);
        target.files().faults().failFrom(FaultPlan.kinds(Set.of(CallKind.WRITE)), 1, FaultPlan::diskFull);
        assertThatThrownBy(() -> source.restore(target, RestoreOptions.to(Moment.LATEST)))
                .hasMessage("The disk of /store is full. Free some space, and repeat the command.");
    }

    @Test
    void anInterruptedRestoreContinuesWithoutDownloadingAgainAndNeverWritesToTheRepository() throws IOException {
        writeSixKeys();
        List<IoCall> calls = new CopyOnWriteArrayList<>();
        source.machine.files().watch(call -> {
            if (call.path().startsWith(ArchivedStore.REPOSITORY)) {
                calls.add(call);
            }
        });
        SimulatedEnvironment target = source.newMachine();
        ProgressListener interrupting = new ProgressListener() {
            @Override
            public void begin(String task, long total, Unit unit) {
                assertThat(total).isPositive();
                if (task.startsWith("Replaying")) {
                    Thread.currentThread().interrupt();
                }
            }
        };
        assertThatThrownBy(() -> Restore.run(
                        source.repository(),
                        target.environment(),
                        DATA,
                        RestoreOptions.to(Moment.LATEST),
                        interrupting))
                .isInstanceOf(InterruptedIOException.class);
        assertThat(Thread.interrupted()).isTrue();
        long downloads = downloads(calls);
        assertThat(downloads).isPositive();

        try (Restored restored = source.restore(target, RestoreOptions.to(Moment.LATEST))) {
            assertThat(restored.keys()).hasSize(7);
        }
        assertThat(downloads(calls)).isEqualTo(downloads);
        assertThat(calls).noneMatch(call -> CallKind.CHANGES.contains(call.kind()));
    }

    private static long downloads(List<IoCall> calls) {
        return calls.stream()
                .filter(call ->
                        call.kind() == CallKind.READ && call.path().toString().contains("/files/"))
                .count();
    }
}
