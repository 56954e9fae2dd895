package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.encryption.EncryptionKey;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Marker;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.source.BackupStatus;
import dev.varve.sequencer.users.Secret;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A backup that looks good is good: after races, in an emptied place, after a restore, and in a bucket that errs. */
class RepositorySafetyTest {

    private static final Duration HOUR = Duration.ofHours(1);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final Bucket bucket = new Bucket(machine.clock(), new Random(1), false);
    private final Scene scene = new Scene(machine, bucket, key());

    RepositorySafetyTest() throws IOException {
        scene.server.write(10);
    }

    @AfterEach
    void close() {
        scene.close();
    }

    private static EncryptionKey key() {
        Random random = new Random(1);
        return Objects.requireNonNull(EncryptionKey.parse(Secret.generate(random), random));
    }

    private BackupStatus status() {
        return Objects.requireNonNull(scene.node.status);
    }

    @ParameterizedTest
    @ValueSource(strings = {"directory", "conditional bucket", "plain bucket"})
    void firstBackupsThatStartTogetherAllRestore(String kind) throws IOException {
        for (int round = 0; round < 4 + Seeds.count(30); round++) {
            Repository objects = kind.equals("directory")
                    ? new DirectoryRepository(scene.context().environment(), Scene.REPOSITORY.resolve("r" + round))
                    : new Bucket(scene.clock, new Random(1), kind.startsWith("conditional"));
            WatchedRepository place = new WatchedRepository(objects, scene.clock);
            List<Backup> made = new ArrayList<>();
            Interleaving commands = new Interleaving();
            for (int i = 0; i < 3; i++) {
                commands.add(watcher -> made.add(create(place.watchedBy(watcher), watcher)));
            }
            assertThat(commands.run(Seeds.random(Seeds.first() + round), scene.clock))
                    .allSatisfy(failure -> assertThat(failure).hasMessageContaining("could not rewrite its lock"));
            for (Backup backup : made) {
                assertThat(Scene.restored(scene.open(place), new Moment.OfBackup(backup.name())))
                        .isEqualTo(Scene.expected(scene.server.model, 10));
            }
        }
    }

    private Backup create(Repository objects, WatchedRepository.Watcher watcher) throws IOException {
        TaskContext context = scene.context(duration -> {
            scene.clock.advance(duration);
            try {
                watcher.before("pause");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        return BackupCreation.create(scene.destination(objects), List.of(scene.node), Scene.WORK, context)
                .backup();
    }

    @Test
    void aDirectoryKeepsItsFirstMarkerAndTakesNothingWithoutOne() throws IOException {
        Repository directory = new DirectoryRepository(machine.environment(), Scene.REPOSITORY);
        machine.files().createDirectories(Scene.REPOSITORY);
        assertThatThrownBy(() -> directory.put("log/a/1/x", out -> {})).isInstanceOf(NoSuchFileException.class);
        directory.putIfAbsent(Marker.OBJECT, out -> out.write(1));
        directory.putIfAbsent(Marker.OBJECT, out -> out.write(2));
        assertThat(machine.files().list(Scene.REPOSITORY)).containsExactly(Marker.OBJECT);
        assertThat(machine.files().disk().bytes(Scene.REPOSITORY.resolve(Marker.OBJECT)))
                .containsExactly(1);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 2})
    void aRunNoticesWithinAMinuteThatItsRepositoryIsGoneAndContinuesWhenItReturns(int writes) throws IOException {
        BackupRun run = scene.startRun();
        scene.archive(run, 2, 2);
        NavigableMap<String, Bucket.Stored> unmounted = bucket.objects;
        bucket.empty();
        scene.archive(run, 5, writes);
        assertThat(status().archive()).isNull();
        assertThat(status().backup()).isNull();
        assertThat(status().periods()).isEmpty();
        assertThat(scene.notes).anyMatch(note -> note.contains("is gone"));
        assertThat(bucket.objects).isEmpty();

        bucket.objects = unmounted;
        scene.archive(run, 2, 2);
        assertThat(status().archive()).isNotNull();
        assertThat(scene.catalog().periods()).hasSize(1);
        scene.assertRestoresLatest();
    }

    @Test
    void aRunContinuesInARepositoryThatWasCreatedInThePlaceOfItsOwn() throws IOException {
        BackupRun run = scene.startRun();
        scene.archive(run, 2, 2);
        bucket.empty();
        var _ = scene.create();
        scene.archive(run, 6, 2);
        assertThat(scene.verify().damage()).isEmpty();
        assertThat(status().archive()).isNotNull();
        scene.assertRestoresLatest();
    }

    @ParameterizedTest
    @ValueSource(strings = {"backups/", "log/"})
    void aRunBacksUpAgainIfAFolderIsEmptied(String folder) throws IOException {
        BackupRun run = scene.startRun();
        scene.archive(run, 6, 2);
        bucket.deleteAll(scene.objects(folder));
        scene.archive(run, 6, 2);
        scene.assertRestoresLatest();
    }

    @Test
    void aBackupFailsIfItsRepositoryIsEmptiedAtItsEnd() {
        Repository emptied = scene.repository.watchedBy(call -> {
            if (call.startsWith("put backups/")) {
                bucket.empty();
            }
        });
        assertThatThrownBy(() -> scene.create(emptied, scene.node)).hasMessageContaining("is gone");
    }

    @Test
    void theRunOfAReplacedStoreEndsAndLatestIsTheAcceptedStore() throws IOException {
        BackupRun run = scene.startRun();
        scene.archive(run, 4, 2);
        try (Server next = new Server(scene.clock, 5)) {
            next.write(3);
            Backup accepted = accept(next);
            assertThatThrownBy(() -> scene.archive(run, 5, 1)).hasMessageContaining("which was replaced");
            assertThat(Scene.restored(scene.open(), Moment.LATEST)).isEqualTo(Scene.expected(next.model, 3));
            assertThatThrownBy(() -> accept(scene.server)).hasMessageContaining("which was replaced");

            var _ = BackupDeletion.delete(scene.open(), accepted.name(), scene.context());
            scene.assertRestores(scene.create().backup());
            scene.assertRestoresLatest();
        }
    }

    @Test
    void aBackupOfTheOldStoreThatEndsAfterTheAcceptanceIsNotTheLatest() throws IOException {
        var _ = scene.create();
        try (Server next = new Server(scene.clock, 5)) {
            next.write(3);
            scene.clock.setForward(HOUR);
            Repository slow = scene.repository.watchedBy(call -> {
                if (call.startsWith("put backups/")) {
                    scene.clock.setForward(HOUR.negated());
                    var _ = accept(next);
                    scene.clock.setForward(HOUR);
                }
            });
            var _ = scene.create(slow, scene.node);
            scene.clock.advance(Duration.ofDays(1));
            var _ = prune();
            assertThat(Scene.restored(scene.open(), Moment.LATEST)).isEqualTo(Scene.expected(next.model, 3));
        }
    }

    private Backup accept(Server server) throws IOException {
        Destination accepting = new Destination(scene.repository, key(), OptionalLong.of(server.store.incarnation()));
        return BackupCreation.create(accepting, List.of(server), Scene.WORK, scene.context())
                .backup();
    }

    private Prune.Result prune() throws IOException {
        return Prune.delete(scene.open(), HOUR, scene.context());
    }

    private Backup writeAndCreate() throws IOException {
        scene.server.write(5);
        scene.server.store.compact();
        return scene.create().backup();
    }

    @ParameterizedTest
    @ValueSource(strings = {"WRONG_404", "STALE_LIST"})
    void aPruneDeletesNothingThatIsNeededWhicheverRequestsErr(Bucket.Fault fault) throws IOException {
        scene.archive(scene.startRun(), 2, 2);
        var _ = writeAndCreate();
        List<String> needed = scene.objects("files/");
        List<BackupName> backups = scene.open().backupNames();
        for (int first = 1; first < 15; first++) {
            for (int count : new int[] {1, 3, 100}) {
                AtomicInteger request = new AtomicInteger(-first);
                bucket.strikes = each -> each == fault && request.incrementAndGet() >= 0 && request.get() < count;
                try {
                    var _ = prune();
                } catch (IOException e) {
                    assertThat(e)
                            .hasMessageFindingMatch(
                                    "does not (find it|list an object)|A backup is running|has deleted nothing");
                }
                bucket.strikes = each -> false;
                assertThat(scene.open().backupNames()).isEqualTo(backups);
                assertThat(scene.objects("files/")).isEqualTo(needed);
            }
        }
        scene.assertRestoresLatest();
    }

    @Test
    void aFullBucketIsPrunedWithoutALockUnlessABackupRuns() throws IOException {
        Backup old = scene.create().backup();
        var _ = writeAndCreate();
        scene.clock.advance(HOUR.multipliedBy(2));
        bucket.put("locks/backup-0123456789abcdef", out -> {});
        bucket.strikes = fault -> fault == Bucket.Fault.FULL;
        assertThatThrownBy(this::prune).hasMessageContainingAll("The bucket is full", "--no-lock");
        assertThatThrownBy(() -> Prune.deleteWithoutLock(scene.open(), HOUR, scene.context()))
                .hasMessageStartingWith("A backup is running");

        scene.clock.advance(Duration.ofMinutes(11));
        Prune.Result result = Prune.deleteWithoutLock(scene.open(), HOUR, scene.context());
        assertThat(result.backups()).containsExactly(old.name());
        assertThat(result.files()).isPositive();
        scene.assertRestoresLatest();
    }

    /** The repository's clock stays right. */
    private Backup createWithClockOff(int days) throws IOException {
        scene.server.write(5);
        scene.clock.setForward(Duration.ofDays(days));
        Repository corrected = scene.repository.watchedBy(call -> {
            if (call.startsWith("put locks/")) {
                scene.clock.setForward(Duration.ofDays(-days));
            }
        });
        return scene.create(corrected, scene.node).backup();
    }

    @ParameterizedTest
    @ValueSource(ints = {-400, 400})
    void aWrongClockMisleadsNeitherLatestNorTheStatusNorAPrune(int days) throws IOException {
        Backup first = scene.create().backup();
        scene.clock.advance(HOUR.multipliedBy(2));
        Instant before = scene.clock.instant();
        Backup wrong = createWithClockOff(days);
        scene.assertRestoresLatest();
        assertThat(StatusReport.of(scene.open()).backup()).isBetween(before, scene.clock.instant());
        assertThat(prune().kept()).containsExactly(first, wrong);
        assertThatThrownBy(() -> Scene.restored(scene.open(), new Moment.AtTime(before.minus(HOUR))))
                .hasMessageContaining("The nearest possible moment");

        Backup last = writeAndCreate();
        scene.assertRestoresLatest();
        assertThat(StatusReport.of(scene.open()).backup()).isEqualTo(last.time());
        scene.clock.advance(HOUR.multipliedBy(2));
        assertThat(prune().kept()).containsExactly(last);
    }

    @Test
    void oneBackupCanBeDeletedButNotTheLastOne() throws IOException {
        Backup first = scene.create().backup();
        Backup wrong = createWithClockOff(400);
        assertThat(BackupDeletion.preview(scene.open(), wrong.name())).hasSize(1);
        assertThat(scene.catalog().backups()).hasSize(2);
        var _ = BackupDeletion.delete(scene.open(), wrong.name(), scene.context());
        assertThat(scene.catalog().backups()).containsExactly(first);
        assertThat(prune().files()).isPositive();

        assertThatThrownBy(() -> BackupDeletion.delete(scene.open(), wrong.name(), scene.context()))
                .hasMessageContaining("has no backup");
        assertThatThrownBy(() -> BackupDeletion.delete(scene.open(), first.name(), scene.context()))
                .hasMessageContaining("No other backup can be restored");
        scene.assertRestores(first);
    }
}
