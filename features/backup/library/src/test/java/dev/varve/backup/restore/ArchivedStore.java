package dev.varve.backup.restore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.format.Backup;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.StoreSource;
import dev.varve.backup.tasks.BackupCreation;
import dev.varve.backup.tasks.BackupRun;
import dev.varve.backup.tasks.Destination;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.storage.Durability;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.io.Environment;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import dev.varve.testkit.CheckedStore;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A store on a simulated machine whose backups and log go to a repository. The test decides when. */
final class ArchivedStore implements AutoCloseable {

    static final Path DATA = CheckedStore.DIRECTORY;
    static final Path REPOSITORY = Path.of("/repository");

    private static final Path WORK = Path.of("/work");
    private static final byte[] NOTHING = {};

    final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    final Store store;
    final Repository objects;

    private final TaskContext context;
    private final Destination destination;
    private final BackupRun run;
    private long restores;

    ArchivedStore() throws IOException {
        Environment environment = machine.environment();
        machine.files().createDirectories(WORK);
        store = Store.open(
                DATA,
                StoreOptions.defaults()
                        .withSegmentBytes(256 << 10)
                        .withMemtableBytes(64 << 10)
                        .withLogRetentionBytes(64 << 20),
                environment);
        objects = new DirectoryRepository(environment, REPOSITORY);
        context = new TaskContext(environment, machine.clock()::advance, ProgressListener.NONE);
        destination = new Destination(objects, null, OptionalLong.empty());
        BackupRun.Schedule schedule = new BackupRun.Schedule(Duration.ofDays(1_000), Duration.ofSeconds(10), null);
        run = new BackupRun(destination, List.of(new StoreSource(store)), schedule, WORK, context);
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    /** Makes the first backup, and begins a timeline. */
    void start() throws IOException {
        run.maintain();
    }

    Backup backUp() throws IOException {
        return BackupCreation.create(destination, List.of(new StoreSource(store)), WORK, context)
                .backup();
    }

    /** Stores the new entries as one piece. */
    void archive() throws IOException {
        var _ = run.archive();
    }

    Instant now() {
        return machine.clock().instant();
    }

    void pass(Duration duration) {
        machine.clock().advance(duration);
    }

    /** Writes one entry, which may have several writes and system rows. */
    long write(FrameEncoder frames) {
        return write(store, frames);
    }

    static long write(Store store, FrameEncoder frames) {
        CompletableFuture<@Nullable StoreException> done = new CompletableFuture<>();
        store.writer()
                .prepare(new WriteBatch(), frames, Durability.LEADER, (_, failure) -> done.complete(failure))
                .submit();
        assertThat(done.join()).isNull();
        return store.revision();
    }

    long put(String key, String value) {
        return store.put(bytes(key), bytes(value));
    }

    long putRow(byte[] key, byte[] value) {
        return write(new FrameEncoder(0).add(FrameKind.PUT, true, Frames.SYSTEM, key, value));
    }

    /** Puts a key with a deadline and its row, as a server does. Returns the deadline. */
    long putFor(String key, Duration ttl) {
        long deadline = store.state().log().clock().micros() + ttl.toNanos() / 1_000;
        write(new FrameEncoder(0)
                .add(FrameKind.PUT, true, Frames.USER, bytes(key), bytes(key.repeat(100)), deadline)
                .add(FrameKind.PUT, false, Frames.SYSTEM, DeadlineRow.of(deadline, bytes(key)), NOTHING));
        return deadline;
    }

    /** Puts a key with an indexed deadline, which has no row. */
    void putIndexedFor(String key, Duration ttl) {
        long deadline = store.state().log().clock().micros() + ttl.toNanos() / 1_000;
        write(new FrameEncoder(0).put(true, Frames.USER, bytes(key), bytes(key.repeat(100)), deadline, Frames.INDEXED));
    }

    /** Puts the head of a set with a deadline and its deadline row, and one row of the set. Returns that row's key. */
    byte[] putSetFor(String key, Duration ttl) {
        long deadline = store.state().log().clock().micros() + ttl.toNanos() / 1_000;
        byte[] row = RowKeys.prefix(bytes(key));
        write(new FrameEncoder(0)
                .put(true, Frames.USER, bytes(key), bytes("head".repeat(100)), deadline, true)
                .add(FrameKind.PUT, false, Frames.ROWS, row, NOTHING)
                .add(FrameKind.PUT, false, Frames.SYSTEM, DeadlineRow.of(deadline, bytes(key)), NOTHING));
        return row;
    }

    Moment revision(long revision) {
        return new Moment.AtRevision(store.incarnation(), revision);
    }

    OpenRepository repository() throws IOException {
        return OpenRepository.open(objects, null);
    }

    /** Returns the files of the repository in a folder, sorted. */
    List<Path> objectsIn(String folder) {
        return machine.files().disk().paths().stream()
                .filter(path -> path.startsWith(REPOSITORY.resolve(folder)))
                .sorted()
                .toList();
    }

    /** Returns another machine with an empty disk and the same clock. */
    SimulatedEnvironment newMachine() {
        return new SimulatedEnvironment(new SimulatedFileSystem(), machine.clock(), 100 + restores++);
    }

    /** A restored store, opened as a server opens it. */
    record Restored(RestoreResult result, List<String> notes, Store store) implements AutoCloseable {

        List<String> keys() {
            return CheckedStore.contents(store, Order.ASCENDING).stream()
                    .map(entry -> new String(entry.key(), UTF_8))
                    .toList();
        }

        /** The keys of all rows of the system keyspace. */
        List<byte[]> rows() throws IOException {
            StateMachine state = store.state();
            long revision = state.openSnapshot();
            List<byte[]> rows = new ArrayList<>();
            try (RangeReader reader =
                    state.index(IndexKey.of(Frames.SYSTEM, NOTHING), IndexKey.endOf(Frames.SYSTEM), true, revision)) {
                for (RangeItem row = reader.next(); row != null; row = reader.next()) {
                    rows.add(row.key());
                }
            }
            state.releaseSnapshot(revision);
            return rows;
        }

        @Override
        public void close() {
            store.close();
        }
    }

    Restored restore(Moment moment) throws IOException {
        return restore(newMachine(), RestoreOptions.to(moment));
    }

    Restored restore(SimulatedEnvironment target, RestoreOptions options) throws IOException {
        List<String> notes = new ArrayList<>();
        RestoreResult result = Restore.run(repository(), target.environment(), DATA, options, new ProgressListener() {
            @Override
            public void note(String message) {
                notes.add(message);
            }
        });
        return new Restored(result, notes, Store.open(DATA, StoreOptions.defaults(), target.environment()));
    }

    @Override
    public void close() {
        store.close();
    }
}
