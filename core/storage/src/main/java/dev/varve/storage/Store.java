package dev.varve.storage;

import static java.util.Objects.requireNonNull;

import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.StateOpening;
import dev.varve.storage.files.Founder;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.SegmentSet;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * An ordered key/value store in a directory of this machine; the package's documentation introduces it.
 *
 * <p>Thread-safe. Methods throw {@link StoreException}, and no other exception, for errors at run time. Virtual threads
 * may call blocking methods.
 *
 * <p>No read sees a key after the deadline that a server or an {@code EmbeddedStore} has given it. Only these two
 * delete such a key. Until then, {@link Changes} reports its last put as a {@link Change.Expire}.
 *
 * <p>A store that a server has written may have keys that hold collections of Redis clients. Such a key has a revision
 * and can be replaced or deleted, but has no value. Reading its value throws an exception that
 * {@linkplain StoreException#isWrongType says so}. {@link Cursor#type} and {@link Changes#collections} show its type.
 *
 * <p>Only an {@code EmbeddedStore} reads a string that a server has stored in chunks. Here a cursor shows its key.
 * Reading its value throws that exception, and so does {@link Changes#changes} for a write that has changed it.
 */
// Some types are exported to the modules of the server and to tests only. Error Prone does not know @hidden on methods.
@SuppressWarnings({"exports", "InvalidBlockTag"})
public class Store implements AutoCloseable {

    private final Path directory;
    private final StoreOptions options;
    private final StoreCounters counters = new StoreCounters();
    private final StateMachine state;
    private final StoreReader reader;
    private final StoreWriter writer;
    private final AtomicBoolean closed = new AtomicBoolean();
    private final long openNanos;

    /**
     * Opens a store for a subclass. All other methods write through {@link #write} and {@link #submit}.
     *
     * @hidden
     */
    protected Store(Path directory, StoreOptions options, Environment environment) {
        this(directory.toAbsolutePath(), options, environment, null, resources(directory, options, environment));
    }

    private Store(
            Path directory,
            StoreOptions options,
            Environment environment,
            @Nullable Founder founder,
            NodeResources resources) {
        long begin = environment.ticker().nanos();
        this.directory = directory;
        this.options = options;
        StateOptions sizes = sizes(options);
        try {
            this.state = founder == null
                    ? StateOpening.standalone(environment, directory, sizes, counters, resources)
                    : StateOpening.member(environment, directory, sizes, founder, counters, resources);
            this.reader = new StoreReader(directory, state, counters, closed);
            try {
                this.writer = new StoreWriter(options, state, counters, founder != null, reader::requireOpen);
            } catch (RuntimeException | Error e) {
                state.close();
                throw e;
            }
        } catch (IOException e) {
            throw StoreFailures.opening(directory, e);
        }
        this.openNanos = environment.ticker().nanos() - begin;
    }

    private static StateOptions sizes(StoreOptions options) {
        return new StateOptions(
                options.segmentBytes(),
                options.segmentBytesMax(),
                options.memtableBytes(),
                options.checkpointBytes(),
                options.checkpointRecords(),
                options.inlineValueBytes(),
                options.compression().codec(),
                options.cacheBytes(),
                options.snapshotAge().toNanos(),
                options.logRetentionBytes());
    }

    /**
     * Creates the resources that the stores of a node share. The options of a lone store then hold for all of them
     * together.
     *
     * @param root the directory of the root's store
     * @hidden
     */
    public static NodeResources resources(Path root, StoreOptions options, Environment environment) {
        return new NodeResources(environment, root, sizes(options));
    }

    /**
     * Opens the store in a directory. Creates the directory and the store if there are none.
     *
     * @throws StoreException with kind {@code LOCKED}, {@code UNUSABLE_DIRECTORY}, {@code UNSUPPORTED_VERSION},
     *     {@code CORRUPTION}, {@code DISK_FULL}, or {@code INVALID_ARGUMENT} if this machine does not support the
     *     compression
     */
    public static Store open(Path directory, StoreOptions options) {
        return openPlain(directory, options.withDefaultRetention(), Environment.system());
    }

    /**
     * Like {@link #open(Path, StoreOptions)}, with the given files, clock and threads.
     *
     * @hidden
     */
    public static Store openPlain(Path directory, StoreOptions options, Environment environment) {
        return new PlainStore(directory, options, environment);
    }

    /**
     * Opens a store for the modules of the server. It hides no key that has expired, and the thread that commits runs
     * its callbacks.
     *
     * @hidden
     */
    public static Store open(Path directory, StoreOptions options, Environment environment) {
        return new Store(directory, options, environment);
    }

    /**
     * Opens one of the stores of a node.
     *
     * @hidden
     */
    public static Store open(Path directory, StoreOptions options, Environment environment, NodeResources resources) {
        return new Store(directory.toAbsolutePath(), options, environment, null, resources);
    }

    /**
     * Opens the store of a member of a Raft group, or creates one as the founder says. It is read like any other store.
     * The group appends to its log and applies what is committed, through {@link #state}.
     *
     * @hidden
     */
    public static Store member(Path directory, StoreOptions options, Environment environment, Founder founder) {
        return member(directory, options, environment, founder, resources(directory, options, environment));
    }

    /**
     * Opens the store of a member as one of the stores of a node.
     *
     * @hidden
     */
    public static Store member(
            Path directory, StoreOptions options, Environment environment, Founder founder, NodeResources resources) {
        return new Store(directory.toAbsolutePath(), options, environment, founder, resources);
    }

    /**
     * The log and the state, for the modules of the server.
     *
     * @hidden
     */
    public StateMachine state() {
        return state;
    }

    /**
     * Reads what is stored, whatever a subclass hides, for the modules of the server.
     *
     * @hidden
     */
    public StoreReader reader() {
        return reader;
    }

    /**
     * Writes in several steps, for the modules of the server.
     *
     * @hidden
     */
    public StoreWriter writer() {
        return writer;
    }

    // ---------------------------------------------------------------------------------------------------- writing

    /** Sets a value, durably; returns the revision of the write. */
    public long put(byte[] key, byte[] value) {
        return put(key, value, Durability.MAJORITY);
    }

    /** Sets a value; returns the revision of the write. */
    public long put(byte[] key, byte[] value, Durability durability) {
        return write(new WriteBatch().put(key, value), durability);
    }

    /** Removes a key, durably, whether it exists or not; returns the revision of the write. */
    public long delete(byte[] key) {
        return delete(key, Durability.MAJORITY);
    }

    /** Removes a key, whether it exists or not; returns the revision of the write. */
    public long delete(byte[] key, Durability durability) {
        return write(new WriteBatch().delete(key), durability);
    }

    /** Removes every key of a range, durably; see {@link #deleteRange(KeyRange, Durability)}. */
    public long deleteRange(KeyRange range) {
        return deleteRange(range, Durability.MAJORITY);
    }

    /**
     * Removes every key of a range; returns the revision of the write. This writes one record to the log, and takes the
     * same time for any number of keys. Later merges of tables free their space.
     */
    public long deleteRange(KeyRange range, Durability durability) {
        return write(new WriteBatch().deleteRange(range), durability);
    }

    /**
     * Makes the changes of a batch atomically, and waits until they are visible and as durable as asked; returns their
     * revision.
     */
    public long write(WriteBatch batch, Durability durability) {
        return writer.write(batch, durability);
    }

    /**
     * Like {@link #write}, without waiting. The future fails with a {@link StoreException}. Its dependent stages run
     * like a {@link WriteCallback}, unless they have an executor ({@code thenAcceptAsync}).
     */
    public CompletableFuture<Long> writeAsync(WriteBatch batch, Durability durability) {
        CompletableFuture<Long> future = newFuture();
        submit(batch, durability, (revision, failure) -> {
            if (failure == null) {
                future.complete(revision);
            } else {
                future.completeExceptionally(failure);
            }
        });
        return future;
    }

    /**
     * Returns the future for the result of a write.
     *
     * @hidden
     */
    protected <T> CompletableFuture<T> newFuture() {
        return new CompletableFuture<>();
    }

    /**
     * Returns the refusal of a submitted write while too many callbacks wait.
     *
     * @hidden
     */
    protected static StoreException callbacksBehind() {
        return new StoreException(
                StoreException.Kind.OVERLOADED,
                "too many callbacks of earlier writes have not run yet; try again later, or make them quicker");
    }

    /**
     * Like {@link #write}, without waiting: the callback gets the result. Writes are logged in the order of the calls.
     * If the write is refused at once, the callback runs within this call. Otherwise a thread of the store runs it,
     * when the write is visible or has failed.
     */
    public void submit(WriteBatch batch, Durability durability, WriteCallback callback) {
        PreparedWrite write;
        try {
            write = writer.prepare(batch, durability, callback);
        } catch (StoreException e) {
            callback.completed(-1, e);
            return;
        }
        write.submit();
    }

    /** True if the disk is so full that puts are refused. */
    public boolean needsSpace() {
        return state.lacksSpace();
    }

    /**
     * How many more bytes of log the disk can take before a write is refused. Each write takes the bytes of its keys
     * and values, and some 70 bytes more. Asks the file system each time.
     */
    public long logRoom() {
        return state.logRoom();
    }

    // ---------------------------------------------------------------------------------------------------- reading

    /** The value of a key, or null if there is none. */
    public byte @Nullable [] get(byte[] key) {
        Entry entry = getEntry(key);
        return entry == null ? null : entry.value();
    }

    /**
     * The entry of a key, or null if there is none. May read the disk: about one access for a value that is not in
     * memory.
     */
    public @Nullable Entry getEntry(byte[] key) {
        return reader.entry(key, StoreReader.NOW, StoreReader.NONE);
    }

    /**
     * The values of some keys as of one revision, in the order of the keys. A missing key has null. On Linux, the keys
     * that are not in memory are read from the disk together, which is several times as fast as a {@link #get} of each.
     *
     * @throws StoreException if {@link #get} would fail for one of the keys
     */
    public List<byte @Nullable []> getAll(List<byte[]> keys) {
        List<byte[]> named = List.copyOf(keys);
        List<byte @Nullable []> values = new ArrayList<>(named.size());
        try (Snapshot now = snapshot()) {
            StoredKeys stored = StoredKeys.of(now);
            stored.reportMisses(ReadBatch.withValues(named));
            for (byte[] key : named) {
                Stored found = stored.key(key, Integer.MAX_VALUE, false);
                values.add(found == null ? null : found.isHead() ? stringOf(now, key, found) : found.value());
            }
        }
        return values;
    }

    /**
     * Reads a key of a snapshot whose entry is a head. Only a chunked string has a value then.
     *
     * @hidden
     */
    protected byte @Nullable [] stringOf(Snapshot snapshot, byte[] key, Stored head) {
        return snapshot.get(key);
    }

    /** Like {@link #getEntry}, with the deadline of the key. The answer is never {@link Lookup#COLD}. */
    public Lookup find(byte[] key) {
        return reader.lookup(key, false);
    }

    /** Like {@link #find}, but never waits for the disk. A value of more than 64 KiB is always {@link Lookup#COLD}. */
    public Lookup lookup(byte[] key) {
        return reader.lookup(key, true);
    }

    /**
     * The revision of the write that last set a key, or 0 if there is no such key. Does not read the value, so it needs
     * no access to the disk if the index block of the key is in memory.
     */
    public long keyRevision(byte[] key) {
        return keyVersion(key).revision();
    }

    /** Like {@link #keyRevision}, but never waits for the disk: empty if the answer may need it. */
    public OptionalLong lookupKeyRevision(byte[] key) {
        KeyVersion version = reader.version(key, true);
        return version == null ? OptionalLong.empty() : OptionalLong.of(version.revision());
    }

    /** Like {@link #keyRevision}, with the deadline of the key. */
    public KeyVersion keyVersion(byte[] key) {
        return requireNonNull(reader.version(key, false));
    }

    /** Like {@link #keyVersion}, but never waits for the disk: empty if the answer may need it. */
    public Optional<KeyVersion> lookupKeyVersion(byte[] key) {
        return Optional.ofNullable(reader.version(key, true));
    }

    /** The length in bytes of the value of a key, or 0 if there is no such key. Does not read the value. */
    public int valueLength(byte[] key) {
        return reader.valueLength(key);
    }

    /** Walks a range in ascending order as of now. */
    public Cursor range(KeyRange range) {
        return range(range, Order.ASCENDING);
    }

    /** Walks a range as of now. */
    public Cursor range(KeyRange range, Order order) {
        return reader.range(range, order);
    }

    /** The store as of now, for reading. */
    public Snapshot snapshot() {
        return reader.snapshot(StoreReader.NONE);
    }

    /**
     * Follows the changes behind a revision, such as {@link Cursor#snapshotRevision}. The log must still have them: see
     * {@link StoreOptions#logRetentionBytes}.
     *
     * @param after the first write that is reported follows this one; {@link #revision} for those to come
     * @throws CompactedException if the log no longer has the next change, or if the store has lost the write of that
     *     revision: by a power cut before its fsync, or because the directory is an older copy
     */
    public Changes changes(long after) {
        return changes(after, key -> true);
    }

    /** Like {@link #changes(long)}, for the keys that a predicate accepts. All deleted ranges are reported. */
    public Changes changes(long after, Predicate<byte[]> keys) {
        return reader.changes(after, keys, channel -> false);
    }

    // ---------------------------------------------------------------------------------------------------- the rest

    /**
     * Revision of the last visible write; 0 if nothing was ever written. The first write after reopening a store skips
     * many revisions, so that no revision of a lost write returns.
     */
    public long revision() {
        return state.visibleRevision();
    }

    /**
     * The incarnation: a positive number, drawn when the store was created. Revisions of different incarnations do not
     * compare.
     */
    public long incarnation() {
        return state.manifestState().identity().incarnation();
    }

    /** The name of this node in its Raft group. */
    public String nodeId() {
        return state.manifestState().identity().nodeId();
    }

    /** When the store was created, by the wall clock, in milliseconds since 1970. */
    public long createdMillis() {
        return state.manifestState().identity().createdMicros() / 1000;
    }

    /** The absolute directory. */
    public Path directory() {
        return directory;
    }

    /** The options with which the store was opened. */
    public StoreOptions options() {
        return options;
    }

    /** Whether the store takes writes. */
    public Health health() {
        return closed.get() ? new Health(Health.State.CLOSED, "the store has been closed") : writer.health();
    }

    /** Counters and sizes of the store. */
    public StoreStats stats() {
        SegmentSet segments = state.log().segments();
        return counters.stats(
                state.visibleRevision(),
                writer.pendingSize(),
                segments.ofLog().size(),
                segments.logBytes(),
                state.sizes(),
                state.cache(),
                state.log().recovered().records(),
                openNanos,
                state.log().recovered().cutBytes());
    }

    /** Counters of the log. Unlike {@link #stats}, this never waits for a flush or merge. */
    public LogStats logStats() {
        return new LogStats(
                counters.writes(),
                writer.pendingSize().bytes(),
                state.log().segments().logBytes());
    }

    /**
     * Starts to read all files of the store and to verify every checksum, unless that is running already; see
     * {@link #scrubStatus}.
     */
    public void beginScrub() {
        reader.requireOpen();
        state.scrubber().begin();
    }

    /**
     * Reads all files of the store, verifies every checksum, and waits for that. Calling this is optional: the store
     * does it an hour after it was opened, and then every week.
     */
    public ScrubStatus scrub() {
        reader.requireOpen();
        state.scrubber().await(state.scrubber().begin());
        return scrubStatus();
    }

    /** The known damage to the files, and the progress of the scrub. */
    public ScrubStatus scrubStatus() {
        return ScrubStatus.of(state.scrubber().progress(), state.damages());
    }

    /** Calls a listener for each measured event, until the store is closed. */
    public void addListener(StoreListener listener) {
        counters.addListener(listener);
    }

    /**
     * Flushes the memtables to tables, so that the next opening has little to replay. Calling this is optional: the
     * store flushes by itself.
     */
    public void flush() {
        reader.requireOpen();
        writer.flush();
    }

    /**
     * Flushes the memtables and waits until no table is due to be merged. Calling this is optional: the store merges in
     * the background.
     */
    public void compact() {
        flush();
        try {
            state.awaitMerged();
        } catch (IOException e) {
            throw StoreFailures.failure("the tables stay as they were", e);
        }
    }

    /**
     * Makes a backup: a copy in another directory, which can be opened as a store of its own. It holds every write that
     * is visible when this is called. Later writes to either store never reach the other. Reads and writes go on
     * meanwhile.
     *
     * <p>On the same file system both stores share files (hard links), so the copy takes little time and space. On
     * another one the files are copied.
     *
     * <p>The copy is a new incarnation. Its revisions continue from those of this store, but later revisions of the two
     * do not compare.
     *
     * @param target a directory that is empty or does not exist; it appears when the copy is complete and durable
     * @return the last revision in the copy
     * @throws StoreException with kind {@code UNUSABLE_DIRECTORY} or {@code LOCKED} if the directory cannot be used,
     *     {@code DISK_FULL} if there is no space for it, or {@code CORRUPTION} or {@code IO}; then no copy is left, as
     *     far as it can be removed
     */
    public long checkpoint(Path target) {
        reader.requireOpen();
        writer.requireOwnLog(); // A copy of a member's store would belong to the group as well.
        Path absolute = target.toAbsolutePath().normalize();
        try {
            return state.copyTo(absolute);
        } catch (IOException e) {
            throw StoreFailures.copying(absolute, e);
        }
    }

    /**
     * Waits for the writes that have been taken, marks the log as complete, and closes the files. Open cursors and
     * snapshots cannot be used any more. Closing twice does nothing.
     */
    @Override
    public void close() {
        if (!closed.compareAndSet(false, true)) {
            return;
        }
        try {
            writer.close();
            state.checkDirectory();
            if (state.failure() == null) {
                state.closeInOrder();
            }
        } catch (IOException e) {
            throw StoreFailures.writing(e);
        } finally {
            closeFiles();
        }
    }

    private void closeFiles() {
        try {
            state.close();
        } catch (IOException e) {
            throw StoreFailures.failure("the files could not be closed", e);
        }
    }
}
