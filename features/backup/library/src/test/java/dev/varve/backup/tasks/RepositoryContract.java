package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Description;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.format.Marker;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.LogAnswer;
import dev.varve.storage.Durability;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.log.LogEntry;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedDisk;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The tests that every kind of repository passes. A subclass provides the repository, and perhaps a key. */
public abstract class RepositoryContract {

    private @Nullable Scene opened;

    /** Returns an empty repository. It may use the simulated machine. */
    protected abstract Repository newRepository(SimulatedEnvironment machine) throws IOException;

    /** Returns the cipher of the repository, or null. */
    protected @Nullable ObjectCipher cipher() throws IOException {
        return null;
    }

    /** Returns how often a random test repeats its step. A slow repository returns less. */
    protected int repetitions(int all) {
        return Seeds.count(all);
    }

    private Scene scene() throws IOException {
        SimulatedEnvironment machine = SimulatedEnvironment.create(Seeds.first());
        Scene scene = new Scene(machine, newRepository(machine), cipher());
        opened = scene;
        return scene;
    }

    @AfterEach
    void closeScene() {
        if (opened != null) {
            opened.close();
        }
    }

    @Test
    void objectsArePutListedReplacedAndDeleted() throws IOException {
        Repository repository = scene().repository;
        assertThat(repository.list("")).isEmpty();
        assertThatThrownBy(() -> repository.get("files/a")).isInstanceOf(NoSuchFileException.class);
        for (String name : List.of(Marker.OBJECT, "log/a/1/x", "log/a/1/y", "log/a/10/z", "log/ab/1/x")) {
            repository.put(name, out -> out.write(new byte[3]));
        }
        repository.put("log/a/1/x", out -> out.write(new byte[] {7}));
        assertThatThrownBy(() -> repository.put("log/a/1/x", out -> {
                    out.write(new byte[200_000]);
                    throw new BackupException("The contents fail.");
                }))
                .isInstanceOf(IOException.class);

        assertThat(repository.folders("")).containsExactly("log");
        assertThat(repository.folders("log/a")).containsExactlyInAnyOrder("1", "10");
        assertThat(repository.list("log")).isEmpty();
        assertThat(repository.list("log/a/1").stream().map(object -> object.name() + " " + object.sizeBytes()))
                .containsExactlyInAnyOrder("log/a/1/x 1", "log/a/1/y 3");
        assertThat(repository.isListed("log/a/1/x")).isTrue();
        repository.deleteAll(List.of("log/a/1/x", "log/a/1/never"));
        assertThat(repository.isListed("log/a/1/x")).isFalse();
        repository.delete("log/a/1/x");
        assertThat(repository.list("log/a/1"))
                .extracting(Repository.Listed::simpleName)
                .containsExactly("y");
    }

    @Test
    void firstBackupsThatStartTogetherShareOneRepository() throws IOException {
        Scene scene = scene();
        scene.server.write(10);
        Interleaving commands = new Interleaving();
        for (int i = 0; i < 3; i++) {
            commands.add(watcher -> create(scene, watcher));
        }
        for (int calls = 0; !commands.running().isEmpty(); calls++) {
            assertThat(calls).isLessThan(1_000);
            commands.running().forEach(Interleaving.Actor::step);
        }
        assertThat(commands.failures()).isEmpty();
        assertThat(scene.notes).filteredOn(note -> note.startsWith("Created")).hasSize(1);
        assertThat(scene.catalog().backups()).hasSize(3);
        assertThat(scene.verify().damage()).isEmpty();
        scene.assertRestoresLatest();
    }

    @Test
    void aBackupUnderEightWritersEqualsTheModel() throws Exception {
        Scene scene = scene();
        Map<Long, WriteBatch> written = new ConcurrentSkipListMap<>();
        Semaphore allowed = new Semaphore(0);
        Semaphore done = new Semaphore(0);
        AtomicBoolean stop = new AtomicBoolean();
        List<Backup> backups = new ArrayList<>();
        List<Future<?>> writers = new ArrayList<>();
        try (ExecutorService threads = Executors.newFixedThreadPool(8)) {
            for (int i = 0; i < 8; i++) {
                RandomGenerator random = Seeds.random(i);
                writers.add(threads.submit(() -> {
                    for (allowed.acquireUninterruptibly(); !stop.get(); allowed.acquireUninterruptibly()) {
                        WriteBatch batch = Server.batch(random);
                        Durability durability = random.nextBoolean() ? Durability.MAJORITY : Durability.ACCEPTED;
                        written.put(scene.server.store.write(batch, durability), batch);
                        done.release();
                    }
                }));
            }
            try {
                for (int i = 0; i < 4; i++) {
                    allowed.release(2_000);
                    assertThat(done.tryAcquire(300, 2, TimeUnit.MINUTES)).isTrue();
                    long acknowledged = Collections.max(written.keySet());
                    backups.add(scene.create().backup());
                    assertThat(backups.getLast().revision()).isGreaterThanOrEqualTo(acknowledged);
                }
            } finally {
                stop.set(true);
                allowed.release(8);
            }
        }
        for (Future<?> writer : writers) {
            writer.get();
        }
        written.values().forEach(scene.server.model::write);
        for (Backup backup : backups) {
            scene.assertRestores(backup);
        }
    }

    @Test
    void anEmptyStoreIsBackedUpAndItsLogArchived() throws IOException {
        Scene scene = scene();
        BackupRun run = scene.startRun();
        scene.assertRestoresLatest();
        scene.archive(run, 2, 3);
        assertThat(scene.catalog().periods()).hasSize(1);
        scene.assertRestoresLatest();
    }

    @Test
    void anInterruptedBackupDoesNotExistAndTheNextOneCopiesOnlyTheRest() throws IOException {
        Scene scene = scene();
        scene.server.write(900);
        AtomicInteger puts = new AtomicInteger();
        Repository failing = scene.repository.watchedBy(call -> {
            if (call.startsWith("put files/") && puts.incrementAndGet() == 2) {
                throw new IOException("the connection broke");
            }
        });
        assertThatThrownBy(() -> scene.create(failing, scene.node)).hasMessage("the connection broke");
        assertThat(scene.objects().keySet()).hasSize(2).contains(Marker.OBJECT);
        assertThat(scene.node.openHolds).isZero();

        List<String> there = scene.objects("files/");
        List<String> calls = new ArrayList<>();
        scene.assertRestores(
                scene.create(scene.repository.watchedBy(calls::add), scene.node).backup());
        assertThat(calls).doesNotContain("put " + there.getFirst());
    }

    @Test
    void aFlippedBitInAnyObjectIsFound() throws IOException {
        Scene scene = scene();
        scene.server.write(30);
        scene.archive(scene.startRun(), 3, 3);
        RandomGenerator random = Seeds.random(1);
        for (Map.Entry<String, Long> object : scene.objects().entrySet()) {
            for (int i = 0; i < repetitions(30); i++) {
                long bit = random.nextLong(8 * object.getValue());
                scene.flipBit(object.getKey(), bit);
                if (object.getKey().equals(Marker.OBJECT)) {
                    assertThatThrownBy(scene::verify).hasMessageContaining(Marker.OBJECT + " is damaged");
                } else {
                    assertThat(scene.verify().damage())
                            .extracting(DamagedObjectException::object)
                            .containsExactly(object.getKey());
                }
                assertThatThrownBy(scene::assertRestoresLatest).isInstanceOf(BackupException.class);
                scene.flipBit(object.getKey(), bit);
            }
        }
        assertThat(Verification.lastTime(scene.repository)).isNull();
        assertThat(scene.verify().damage()).isEmpty();
        assertThat(Verification.lastTime(scene.repository)).isNotNull();
    }

    @Test
    void randomRevisionsAndTimesEqualTheModel() throws IOException {
        Scene scene = scene();
        scene.server.write(20);
        BackupRun run = scene.startRun();
        for (int day = 0; day < 3; day++) {
            scene.archive(run, 8, 20);
            scene.clock.advance(Duration.ofDays(1));
        }
        assertThat(scene.catalog().periods()).hasSize(1);
        Period period = scene.catalog().periods().getFirst();
        assertThat(period.backups()).hasSize(3);
        assertThat(period.lastRevision()).isEqualTo(scene.server.model.revision());
        RandomGenerator random = Seeds.random(1);
        for (int i = 0; i < repetitions(100); i++) {
            long revision = random.nextLong(period.firstRevision() + 1, period.lastRevision() + 1);
            scene.assertRestores(new Moment.AtRevision(period.incarnation(), revision), revision);
            if (i % 5 == 0) {
                scene.assertRestores(scene.server.timeOf(revision).plusMillis(random.nextBoolean() ? 100 : -100));
            }
        }
    }

    @Test
    void eachRevisionInsideOneEntryEqualsTheModel() throws IOException {
        Scene scene = scene();
        scene.server.write(5);
        Backup backup = scene.create().backup();
        // Only the leader of a cluster puts several writes into one entry.
        FrameEncoder frames = new FrameEncoder(0);
        for (int write = 0; write < 4; write++) {
            byte[] key = Server.bytes("inside/" + write);
            byte[] deleted = Server.bytes("inside/" + (write - 2));
            frames.add(FrameKind.PUT, true, Frames.USER, key, key)
                    .add(FrameKind.DELETE, false, Frames.USER, deleted, new byte[0]);
            var _ = scene.server.model.write(new WriteBatch().put(key, key).delete(deleted));
        }
        EntryMark last = backup.checkpoint();
        LogEntry entry = new LogEntry(
                RecordType.WRITES, last.index() + 1, last.term(), last.timeMicros() + 1, 6, frames.payload());
        BackupSource leader = new BackupSource() {
            @Override
            public String address() {
                return "http://leader";
            }

            @Override
            public Hold hold() throws IOException {
                return scene.server.hold();
            }

            @Override
            public LogAnswer log(long afterIndex) {
                return new LogAnswer(
                        backup.incarnation(),
                        last,
                        List.of(entry),
                        true,
                        Times.micros(backup.time()) + 10,
                        backup.clusterMicros() + 10);
            }
        };
        var _ = scene.run(scene.repository, null, leader).archive();
        for (long revision = 5; revision <= 9; revision++) {
            scene.assertRestores(new Moment.AtRevision(backup.incarnation(), revision), revision);
        }
    }

    @Test
    void timesAreRightWithClusterTimeTwoHoursAhead() throws IOException {
        Scene scene = scene();
        Instant ahead = scene.clock.instant().plus(Duration.ofHours(2));
        var _ = ClusterTime.jumpFirst(scene.server.store.state(), Times.micros(ahead));
        scene.server.write(5);
        scene.archive(scene.startRun(), 3, 4);

        Period period = scene.catalog().periods().getFirst();
        assertThat(Times.ofMicros(period.backups().getFirst().clusterMicros())).isAfter(ahead);
        assertThat(period.to()).isBetween(scene.clock.instant().minusSeconds(1), scene.clock.instant());
        List<ArchivedChange> changes = new ArrayList<>();
        new ChangeSearch(ClusterCatalog.read(scene.open()), change -> true, ProgressListener.NONE)
                .between(Instant.MIN, Instant.MAX, changes::add);
        assertThat(changes).hasSizeGreaterThanOrEqualTo(12).allSatisfy(change -> {
            Instant written = scene.server.timeOf(change.revision());
            assertThat(change.time()).isBetween(written.minusMillis(100), written.plusMillis(100));
        });
        scene.assertRestores(scene.server.timeOf(11).plusMillis(100));
    }

    @Test
    void theArchiveHasNoGapWhileTheLeaderOrTheCommandIsKilled() throws IOException {
        Scene scene = scene();
        List<Node> nodes = List.of(scene.node, new Node("http://b", scene.server), new Node("http://c", scene.server));
        RandomGenerator random = Seeds.random(1);
        AtomicInteger callsLeft = new AtomicInteger(Integer.MAX_VALUE);
        Repository mortal = scene.repository.watchedBy(call -> {
            if (callsLeft.decrementAndGet() < 0) {
                throw new Interleaving.Killed();
            }
        });
        BackupRun run = scene.run(mortal, null, nodes.toArray(Node[]::new));
        Scene.step(run);
        for (int i = 0; i < 10 + repetitions(60); i++) {
            scene.server.write(3);
            if (random.nextBoolean()) {
                scene.server.kill(Duration.ofSeconds(5));
                Node leader = nodes.get(random.nextInt(3));
                nodes.forEach(node -> node.leads = node.equals(leader));
            }
            callsLeft.set(random.nextBoolean() ? random.nextInt(2) : Integer.MAX_VALUE);
            try {
                Scene.step(run);
            } catch (Interleaving.Killed e) {
                run = scene.run(mortal, null, nodes.toArray(Node[]::new));
            }
        }
        callsLeft.set(Integer.MAX_VALUE);
        Scene.step(run);
        assertThat(scene.catalog().periods()).hasSize(1);
        assertThat(scene.catalog().backups()).hasSize(1);
        assertThat(scene.verify().damage()).isEmpty();
        scene.assertRestoresLatest();
    }

    @Test
    void aServerThatIsResetToAnOldCopyBeginsANewTimeline() throws IOException {
        Scene scene = scene();
        scene.server.write(10);
        SimulatedDisk old = scene.server.copyDisk();
        BackupRun run = scene.startRun();
        scene.clock.advance(Duration.ofHours(1));
        scene.archive(run, 2, 5);
        Instant before = scene.server.timeOf(17).plusMillis(100);
        List<String> then = Scene.expected(scene.server.model, 17);

        scene.server.resetTo(old);
        scene.archive(run, 3, 15); // It uses the same indexes again.

        assertThat(scene.notes).anyMatch(note -> note.contains("has a gap") && note.contains("another history"));
        assertThat(scene.catalog().periods()).hasSize(2);
        assertThat(Scene.restored(scene.open(), new Moment.AtTime(before))).isEqualTo(then);
        scene.assertRestoresLatest();
    }

    @Test
    void aPruneKeepsEveryMomentOfItsTimeAndNothingElse() throws IOException {
        Scene scene = scene();
        BackupRun run = scene.startRun();
        for (int day = 0; day < 5; day++) {
            scene.clock.advance(Duration.ofHours(12));
            scene.archive(run, 1, 20);
            scene.server.store.compact();
            scene.clock.advance(Duration.ofHours(12));
            scene.archive(run, 1, 20);
        }
        List<Backup> backups = scene.catalog().backups();
        Map<String, Long> before = scene.objects();
        Duration keep = Duration.ofHours(40);

        Prune.Result preview = Prune.preview(scene.open(), keep, scene.context());
        assertThat(scene.objects()).isEqualTo(before);
        assertThat(Prune.delete(scene.open(), keep, scene.context())).isEqualTo(preview);

        assertThat(preview.kept())
                .isEqualTo(backups.subList(3, 6))
                .isEqualTo(scene.catalog().backups());
        assertThat(scene.objects("log/")).hasSize(4);
        Set<String> needed = new TreeSet<>();
        for (Backup backup : preview.kept()) {
            scene.open().description(backup.name()).files().forEach(file -> needed.add(file.object()));
        }
        assertThat(scene.objects("files/")).containsExactlyElementsOf(needed);
        scene.assertRestores(scene.clock.instant().minus(keep));
        scene.archive(run, 1, 3);
        scene.assertRestoresLatest();
        assertThat(scene.verify().damage()).isEmpty();
    }

    /** {@code -Dvarve.backup.restoreEvery=1} restores every backup after each interleaving, not only some. */
    @Test
    void everyListedBackupRestoresAfterRandomInterleavingsOfBackupsPrunesAndKills() throws IOException {
        Scene scene = scene();
        var _ = scene.create();
        RandomGenerator random = Seeds.random(scene.machine.seed());
        int rounds = repetitions(1_000);
        for (int round = 1; round <= rounds; round++) {
            // The same files must be needless at one time and needed later, or a prune could do no harm.
            if (random.nextInt(4) == 0) {
                scene.server.write(2);
            }
            Interleaving commands = new Interleaving();
            commands.add(watcher -> create(scene, watcher));
            commands.add(watcher -> prune(scene, watcher));
            commands.add(random.nextBoolean() ? watcher -> create(scene, watcher) : watcher -> prune(scene, watcher));
            assertThat(commands.run(random, scene.clock))
                    .allSatisfy(failure -> assertThat(failure)
                            .hasMessageFindingMatch("A backup is running|Another prune|could not rewrite its lock"));

            OpenRepository repository = scene.open();
            Set<BackupFile> stored = repository.files().keySet();
            assertThat(repository.backupNames()).isNotEmpty();
            for (BackupName name : repository.backupNames()) {
                Description description = repository.description(name);
                assertThat(stored.containsAll(description.files()))
                        .as("round %d", round)
                        .isTrue();
                if (round % Integer.getInteger("varve.backup.restoreEvery", 50) == 0 || round == rounds) {
                    scene.assertRestores(description.backup());
                }
            }
            scene.clock.advance(Duration.ofMinutes(random.nextInt(4) == 0 ? 1 : 11));
        }
    }

    private static void create(Scene scene, WatchedRepository.Watcher watcher) throws IOException {
        TaskContext context = scene.context(duration -> {
            scene.clock.advance(duration);
            try {
                // Random pauses take different numbers of steps. Otherwise commands would stay in lockstep.
                for (int step = 0; step <= duration.toMillisPart() / 20; step++) {
                    watcher.before("pause");
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        Destination destination = scene.destination(scene.repository.watchedBy(watcher));
        var _ = BackupCreation.create(destination, List.of(scene.node), Scene.WORK, context);
    }

    private static void prune(Scene scene, WatchedRepository.Watcher watcher) throws IOException {
        var _ = Prune.delete(scene.open(scene.repository.watchedBy(watcher)), Duration.ofMinutes(5), scene.context());
    }
}
