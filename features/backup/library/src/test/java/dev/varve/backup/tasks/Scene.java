package dev.varve.backup.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.format.Backup;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.Restore;
import dev.varve.backup.restore.RestoreOptions;
import dev.varve.backup.source.BackupSource;
import dev.varve.storage.Cursor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.ModelStore;
import dev.varve.testkit.SimulatedClock;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.StoredEntry;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/** A server, a repository and the machine of the commands, with one simulated clock. */
final class Scene implements AutoCloseable {

    static final Path WORK = Path.of("/tmp");
    static final Path REPOSITORY = Path.of("/repository");

    final SimulatedEnvironment machine;
    final SimulatedClock clock;
    final Server server;
    final Node node;
    final WatchedRepository repository;
    final List<String> notes = new CopyOnWriteArrayList<>();
    private final @Nullable ObjectCipher cipher;
    private final Environment environment;

    Scene(long seed) throws IOException {
        this(SimulatedEnvironment.create(seed));
    }

    private Scene(SimulatedEnvironment machine) throws IOException {
        this(machine, new DirectoryRepository(machine.environment(), REPOSITORY), null);
    }

    Scene(SimulatedEnvironment machine, Repository repository, @Nullable ObjectCipher cipher) throws IOException {
        this.machine = machine;
        this.clock = machine.clock();
        this.environment = machine.environment();
        this.server = new Server(clock, machine.seed() + 1_000);
        this.node = new Node("http://a", server);
        this.repository = new WatchedRepository(repository, clock);
        this.cipher = cipher;
        machine.files().createDirectories(WORK);
    }

    TaskContext context() {
        return context(clock::advance);
    }

    TaskContext context(Pause pause) {
        return new TaskContext(environment, pause, new ProgressListener() {
            @Override
            public void note(String message) {
                notes.add(message);
            }
        });
    }

    Destination destination(Repository objects) {
        return new Destination(objects, cipher, OptionalLong.empty());
    }

    OpenRepository open() throws IOException {
        return open(repository);
    }

    OpenRepository open(Repository objects) throws IOException {
        return OpenRepository.open(objects, cipher);
    }

    Catalog catalog() throws IOException {
        return Catalog.read(open());
    }

    BackupCreation.Result create() throws IOException {
        return create(repository, node);
    }

    BackupCreation.Result create(Repository objects, BackupSource... sources) throws IOException {
        return BackupCreation.create(destination(objects), List.of(sources), WORK, context());
    }

    /** Returns a run with a backup a day. */
    BackupRun run(Repository objects, @Nullable Duration keep, BackupSource... sources) {
        BackupRun.Schedule schedule = new BackupRun.Schedule(Duration.ofDays(1), Duration.ofSeconds(10), keep);
        return new BackupRun(destination(objects), List.of(sources), schedule, WORK, context());
    }

    /** Returns a run that has taken its first step. */
    BackupRun startRun() throws IOException {
        BackupRun run = run(repository, null, node);
        step(run);
        return run;
    }

    /** Lets each job of a run do what is due. */
    static void step(BackupRun run) throws IOException {
        for (int answers = 0; run.archive().isZero(); answers++) {
            assertThat(answers).isLessThan(100);
        }
        run.maintain();
        var _ = run.report();
    }

    /** Writes some batches and archives them as one piece, several times. */
    void archive(BackupRun run, int pieces, int batches) throws IOException {
        for (int i = 0; i < pieces; i++) {
            server.write(batches);
            clock.advance(Duration.ofSeconds(10));
            step(run);
        }
    }

    Verification.Result verify() throws IOException {
        return Verification.verify(open(), ProgressListener.NONE);
    }

    /** Lists all objects with their sizes. */
    NavigableMap<String, Long> objects() throws IOException {
        NavigableMap<String, Long> objects = new TreeMap<>();
        Deque<String> folders = new ArrayDeque<>(List.of(""));
        while (!folders.isEmpty()) {
            String folder = folders.removeFirst();
            repository.list(folder).forEach(object -> objects.put(object.name(), object.sizeBytes()));
            repository.folders(folder).forEach(name -> folders.add(folder.isEmpty() ? name : folder + "/" + name));
        }
        return objects;
    }

    List<String> objects(String prefix) throws IOException {
        return objects().keySet().stream()
                .filter(name -> name.startsWith(prefix))
                .toList();
    }

    byte[] bytes(String object) throws IOException {
        try (InputStream in = repository.get(object)) {
            return in.readAllBytes();
        }
    }

    void flipBit(String object, long bit) throws IOException {
        byte[] bytes = bytes(object);
        bytes[(int) (bit / 8)] ^= (byte) (1 << (bit % 8));
        repository.put(object, out -> out.write(bytes));
    }

    /** Restores a moment on a new disk, and returns its entries. */
    static List<String> restored(OpenRepository repository, Moment moment) throws IOException {
        return restored(repository, RestoreOptions.to(moment));
    }

    static List<String> restored(OpenRepository repository, RestoreOptions options) throws IOException {
        Environment target = SimulatedEnvironment.create(7).environment();
        var _ = Restore.run(repository, target, Server.DATA, options, ProgressListener.NONE);
        List<String> entries = new ArrayList<>();
        try (Store store = Store.open(Server.DATA, Server.OPTIONS, target);
                Cursor cursor = store.range(KeyRange.all())) {
            while (cursor.next()) {
                entries.add(text(StoredEntry.of(cursor)));
            }
        }
        return entries;
    }

    static List<String> expected(ModelStore model, long revision) {
        return model.at(revision).range(KeyRange.all(), Order.ASCENDING).stream()
                .map(Scene::text)
                .toList();
    }

    private static String text(StoredEntry entry) {
        return new String(entry.key(), UTF_8) + " = " + entry.value().length + " bytes with hash "
                + Arrays.hashCode(entry.value()) + " at " + entry.revision();
    }

    void assertRestores(Moment moment, long revision) throws IOException {
        assertThat(restored(open(), moment))
                .as("%s, revision %d", moment, revision)
                .isEqualTo(expected(server.model, revision));
    }

    void assertRestores(Backup backup) throws IOException {
        assertRestores(new Moment.OfBackup(backup.name()), backup.revision());
    }

    void assertRestores(Instant time) throws IOException {
        assertRestores(new Moment.AtTime(time), server.revisionAt(time));
    }

    void assertRestoresLatest() throws IOException {
        assertRestores(Moment.LATEST, server.model.revision());
    }

    @Override
    public void close() {
        server.close();
    }
}
