package dev.varve.storage;

import static java.util.Objects.requireNonNull;

import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.engine.AppliedWrites;
import dev.varve.storage.engine.KeySample;
import dev.varve.storage.engine.LogCompactedException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Attributes;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RevisionGap;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.KeyCache;
import dev.varve.storage.io.ScanGuard;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntUnaryOperator;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads the keys of users, as of now or as of a registered revision. Programs read through {@link Store}. Thread-safe.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public final class StoreReader {

    /** Stands for the newest visible revision. */
    static final long NOW = Long.MAX_VALUE;

    /** The chunked strings of one write in {@link Changes} may together have the size of this many largest ones. */
    private static final long CHANGED_VALUES_MAX = 16;

    /** Hides no key. */
    static final Expired NONE = new Expired() {
        @Override
        public boolean hasPassed(long deadlineMicros, long revision) {
            return false;
        }

        @Override
        public boolean isSurelyAhead(long deadlineMicros) {
            return true;
        }
    };

    /** Judges the deadlines that the reads of a snapshot meet. */
    @FunctionalInterface
    public interface Expired {
        /** Returns whether a deadline has passed as of a registered revision. May read the disk. */
        boolean hasPassed(long deadlineMicros, long revision);

        /** Returns true only if a deadline has not passed. Never waits for the disk. */
        default boolean isSurelyAhead(long deadlineMicros) {
            return false;
        }
    }

    private final Path directory;
    private final StateMachine state;
    private final StoreCounters counters;
    private final AtomicBoolean closed;
    private final StoredKeys newest = new StoredKeyReader(this, null, null);

    /** Null if a chunked string cannot be read here. The server reads its chunks by itself. */
    private volatile @Nullable ChunkedStrings chunked;

    /** The limit for a chunked string in {@link Changes}. */
    private volatile int changedBytesMax;

    /** @param closed true as soon as the store is being closed */
    StoreReader(Path directory, StateMachine state, StoreCounters counters, AtomicBoolean closed) {
        this.directory = directory;
        this.state = state;
        this.counters = counters;
        this.closed = closed;
    }

    /** Reads a state that belongs to no {@link Store}, such as that of an unfinished restore. */
    @SuppressWarnings("exports") // The state is exported to the modules of the server only.
    public static StoreReader of(Path directory, StateMachine state) {
        return new StoreReader(directory, state, new StoreCounters(), new AtomicBoolean());
    }

    /**
     * Makes point reads, cursors and changes show chunked strings like others. Must be called before these are used.
     *
     * @param changedBytesMax the limit for a chunked string in {@link Changes}
     */
    public void assembleWith(ChunkedStrings strings, int changedBytesMax) {
        this.changedBytesMax = changedBytesMax;
        this.chunked = strings;
    }

    void requireOpen() {
        if (closed.get()) {
            throw new StoreException(Kind.CLOSED, "the store in " + directory + " has been closed");
        }
    }

    /** Reads keys of every type and rows, as of now. Hides no key that has expired. */
    public StoredKeys newest() {
        return newest;
    }

    /** Returns a reader like {@link #newest()} for one thread, which {@linkplain StoredKeys#reportMisses reports}. */
    public StoredKeys newest(Miss.Listener listener) {
        return new StoredKeyReader(this, null, listener);
    }

    /** Returns a reader like {@link #newest()} for one write. */
    public EarlyKeys early() {
        return new EarlyKeys(this, state);
    }

    /** See {@link StateMachine#read}. */
    @Nullable
    IndexEntry entry(int keyspace, byte[] key, long revision, boolean resident, Predicate<IndexEntry> wantsValue) {
        requireOpen();
        try {
            return state.read(keyspace, key, revision, resident, wantsValue);
        } catch (IOException e) {
            throw failure(e);
        }
    }

    /** See {@link StateMachine#tryRead}. */
    @Nullable
    IndexEntry tryEntry(int keyspace, byte[] key, long revision, Predicate<IndexEntry> wantsValue) {
        requireOpen();
        return state.tryRead(keyspace, key, revision, wantsValue);
    }

    /** See {@link StateMachine#prefetch}. */
    int prefetch(int keyspace, List<byte[]> keys, long revision, @Nullable IntUnaryOperator lengthMax) {
        requireOpen();
        return state.prefetch(keyspace, keys, revision, lengthMax);
    }

    /** See {@link StoredKeys#expect}. */
    void expect(List<byte[]> keys) {
        state.expect(Frames.USER, keys);
    }

    /** Starts point reads that all see the revision that is visible now. The caller must close the result soon. */
    public MomentKeys moment() {
        requireOpen();
        return new MomentKeys(this, state.moment());
    }

    /** See {@link MomentKeys}. */
    @Nullable
    Stored read(
            StateMachine.Moment moment, int keyspace, byte[] key, boolean resident, Predicate<IndexEntry> wantsValue) {
        requireOpen();
        try {
            return stored(keyspace, moment.read(keyspace, key, resident, wantsValue), wantsValue);
        } catch (IOException e) {
            throw failure(e);
        }
    }

    @Nullable
    Stored stored(int keyspace, @Nullable IndexEntry entry, Predicate<IndexEntry> wantsValue) {
        if (entry != null && entry.isCold()) {
            return Stored.COLD;
        }
        boolean wanted = entry != null && wantsValue.test(entry);
        if (keyspace == Frames.USER && (wanted || entry == null)) {
            counters.read();
        }
        return entry == null
                ? null
                : new Stored(
                        entry.reportedRevision(),
                        entry.deadlineMicros(),
                        entry.attributes(),
                        entry.valueLength(),
                        wanted ? entry.value() : null);
    }

    /** The metrics of the cache of hot keys. */
    public KeyCacheStats keyCache() {
        KeyCache.Figures figures = state.keyCache();
        return new KeyCacheStats(figures.hits(), figures.misses(), figures.bytes());
    }

    /** Returns the reader of a head's string, or throws if there is none. */
    private ChunkedStrings requireString(byte[] head) {
        ChunkedStrings strings = chunked;
        if (strings == null && Attributes.isChunked(head)) {
            throw unreadableString();
        } else if (strings == null || strings.length(head) < 0) {
            throw StoreException.wrongType(
                    "the key holds a collection, which has no single value; read it with a Redis client");
        }
        return strings;
    }

    /** Returns the error of a plain store for the value of a chunked string. */
    static StoreException unreadableString() {
        return StoreException.wrongType(
                "the key holds a large string that a server has stored in chunks; open the store as an EmbeddedStore");
    }

    /** Reads as of a revision that the caller keeps registered. */
    StoredKeys asOf(long revision) {
        return new StoreSnapshot(this, revision, NONE, _ -> {}).stored();
    }

    /** Reads a key again in a snapshot, since a head and its chunks must be of one revision. */
    private Lookup assembled(byte[] key) {
        try (StoreSnapshot now = register(NONE)) {
            Stored indexed = now.stored().find(key, false);
            return indexed == null
                    ? Lookup.ABSENT
                    : new Lookup(Lookup.State.FOUND, now.getEntry(key), indexed.deadlineMicros());
        }
    }

    /**
     * Returns the changes of a write, with a put of the value in place of each chunked string.
     *
     * @throws CompactedException if the value of such a string is no longer kept, or exceeds the limit
     */
    private List<Event> withValues(List<Event> events, long revision) {
        ChunkedStrings strings = chunked;
        if (strings == null) {
            return events;
        }
        List<Event> complete = new ArrayList<>(events);
        long bytes = 0;
        for (int i = 0; i < events.size(); i++) {
            if (events.get(i) instanceof Event.Head(byte[] key, byte[] head) && strings.length(head) >= 0) {
                bytes += strings.length(head);
                boolean fits = strings.length(head) <= changedBytesMax && bytes <= CHANGED_VALUES_MAX * changedBytesMax;
                Snapshot past = snapshotOfEdit(revision);
                try (Snapshot read = past == null ? register(NONE) : past) {
                    Stored indexed = StoredKeys.of(read).find(key, false);
                    if (indexed == null || indexed.revision() != revision || !fits) {
                        throw new CompactedException(
                                "the log has only a part of a large string of revision " + revision + ", whose value"
                                        + " is no longer kept or exceeds maxValueBytes; read the keys again",
                                revision,
                                null);
                    }
                    complete.set(i, new Event.Plain(new Change.Put(key, strings.read(StoredKeys.of(read), key, head))));
                }
            }
        }
        return complete;
    }

    /** The entry of a key, or null if there is none. */
    @Nullable
    Entry entry(byte[] key, long revision, Expired expired) {
        requireNonNull(key, "key");
        requireOpen();
        counters.read();
        try {
            StateMachine.Found found = state.get(Frames.USER, key, revision, false);
            if (found == null || hasExpired(key, found.deadlineMicros(), revision, expired)) {
                return null;
            }
            if (found.attributes()) {
                ChunkedStrings strings = requireString(found.value());
                return revision == NOW
                        ? assembled(key).entry()
                        : new Entry(key, strings.read(asOf(revision), key, found.value()), found.revision());
            }
            return new Entry(key, found.value(), found.revision());
        } catch (IOException e) {
            throw failure(e);
        }
    }

    /**
     * The entry of a key as of now, with its deadline.
     *
     * @param resident true to answer {@link Lookup#COLD} instead of waiting for the disk
     */
    public Lookup lookup(byte[] key, boolean resident) {
        requireNonNull(key, "key");
        requireOpen();
        try {
            StateMachine.Found found = state.get(Frames.USER, key, NOW, resident);
            if (found != null && found.isCold()) {
                return Lookup.COLD;
            }
            counters.read();
            if (found != null && found.attributes()) {
                var _ = requireString(found.value());
                return resident ? Lookup.COLD : assembled(key);
            }
            return found == null
                    ? Lookup.ABSENT
                    : new Lookup(
                            Lookup.State.FOUND,
                            new Entry(key, found.value(), found.revision()),
                            found.deadlineMicros());
        } catch (IOException e) {
            throw failure(e);
        }
    }

    /**
     * Revision and deadline of a key as of now.
     *
     * @param resident true to return null instead of waiting for the disk
     */
    public @Nullable KeyVersion version(byte[] key, boolean resident) {
        IndexEntry entry = indexEntry(key, resident);
        if (entry == null) {
            return KeyVersion.ABSENT;
        }
        return entry.isCold() ? null : new KeyVersion(entry.reportedRevision(), entry.deadlineMicros());
    }

    /** The length in bytes of the value of a key, or 0 if there is no such key. */
    public int valueLength(byte[] key) {
        IndexEntry entry = entry(Frames.USER, requireNonNull(key, "key"), NOW, false, IndexEntry::attributes);
        if (entry != null && entry.attributes()) {
            byte[] head = requireNonNull(entry.value());
            return requireString(head).length(head);
        }
        return entry == null ? 0 : entry.valueLength();
    }

    private @Nullable IndexEntry indexEntry(byte[] key, boolean resident) {
        requireNonNull(key, "key");
        requireOpen();
        try {
            return state.entry(Frames.USER, key, resident);
        } catch (IOException e) {
            throw failure(e);
        }
    }

    /** Walks a range as of now. */
    Cursor range(KeyRange range, Order order) {
        requireOpen();
        long revision = state.openSnapshot();
        try {
            return range(range, order, revision, true, NONE);
        } finally {
            state.releaseSnapshot(revision);
        }
    }

    /**
     * Walks the keys of a range as of a registered revision.
     *
     * @param withValues false to read no values
     */
    Cursor range(KeyRange range, Order order, long revision, boolean withValues, Expired expired) {
        RangeReader entries = entries(Frames.USER, range, order, revision, withValues, expired);
        return new AssemblingCursor(entries, this, chunked, withValues);
    }

    /** Walks all keys or rows of a range as of a registered revision. */
    StoredCursor walk(int keyspace, KeyRange range, Order order, long revision, boolean readAhead, Expired expired) {
        RangeReader entries = entries(keyspace, range, order, revision, readAhead, expired);
        return cursor(keyspace, entries);
    }

    /** See {@link StoredKeys#guardedRows}. */
    StoredCursor guardedRows(KeyRange range, Order order, ScanGuard guard) {
        try (StoreSnapshot now = register(NONE)) {
            RangeReader entries = entries(Frames.ROWS, range, order, now.revision(), false, NONE);
            return cursor(Frames.ROWS, entries.guardedBy(guard));
        }
    }

    private StoredCursor cursor(int keyspace, RangeReader entries) {
        return new StoreCursor(
                keyspace == Frames.ROWS ? entries.startingSmall() : entries,
                item -> item.isFetched() ? item.value() : value(keyspace, item.key(), entries),
                this::requireOpen,
                this::failure);
    }

    private RangeReader entries(
            int keyspace, KeyRange range, Order order, long revision, boolean withValues, Expired expired) {
        byte[] start = IndexKey.of(keyspace, range.start() == null ? new byte[0] : range.start());
        byte[] end = range.end() == null ? IndexKey.endOf(keyspace) : IndexKey.of(keyspace, range.end());
        boolean ascending = order == Order.ASCENDING;
        RangeReader entries = withValues
                ? state.range(start, end, ascending, revision)
                : state.index(start, end, ascending, revision);
        return entries.skipping(item -> expired.hasPassed(item.entry().deadlineMicros(), revision)
                && expires(item.key(), item.entry(), revision));
    }

    /** Reads the value of a cursor's current entry. After a miss it prefetches the values of the next entries. */
    private byte[] value(int keyspace, byte[] key, RangeReader entries) {
        long revision = entries.revision();
        if (entries.mayPrefetch()) {
            IndexEntry entry = tryEntry(keyspace, key, revision, _ -> true);
            byte[] value = entry == null ? null : entry.value();
            if (value != null) {
                return value;
            }
            var _ = prefetch(keyspace, entries.keysToPrefetch(ReadBatch.WINDOW_KEYS), revision, _ -> Integer.MAX_VALUE);
        }
        return value(keyspace, key, revision);
    }

    /** Reads the value of an entry that a cursor has found. It looks again, since the value may have moved. */
    byte[] value(int keyspace, byte[] key, long revision) {
        requireOpen();
        try {
            return requireNonNull(state.get(keyspace, key, revision, false), "a key of a registered revision is gone")
                    .value();
        } catch (IOException e) {
            throw failure(e);
        }
    }

    /** Like {@link KeySample#read}, with the failures of other reads. */
    @SuppressWarnings("exports") // The sample is exported to the modules of the server only.
    public boolean read(KeySample sample, int entries) {
        requireOpen();
        try {
            return sample.read(entries);
        } catch (IOException e) {
            throw failure(e);
        }
    }

    /** Returns whether a key with this deadline, 0 for none, has expired. May wait for the disk. */
    boolean hasExpired(byte[] key, long deadlineMicros, long revision, Expired expired) {
        if (deadlineMicros == 0 || !expired.hasPassed(deadlineMicros, revision)) {
            return false;
        }
        IndexEntry entry = entry(Frames.USER, key, revision, false, _ -> false);
        return entry != null && expires(key, entry, revision);
    }

    /** Returns whether a snapshot of this store would hide a key with this entry. May wait for the disk. */
    @SuppressWarnings("exports") // The index is exported to the modules of the server only.
    public boolean hides(Snapshot snapshot, byte[] key, IndexEntry entry) {
        return entry.deadlineMicros() != 0
                && ((StoreSnapshot) snapshot).expired().hasPassed(entry.deadlineMicros(), snapshot.revision())
                && expires(key, entry, snapshot.revision());
    }

    /** Returns whether a key expires at its deadline, as of a registered revision. May wait for the disk. */
    private boolean expires(byte[] key, IndexEntry entry, long revision) {
        try {
            return entry.isSureToExpire()
                    || state.get(Frames.SYSTEM, DeadlineRow.of(entry.deadlineMicros(), key), revision, false) != null;
        } catch (IOException e) {
            throw failure(e);
        }
    }

    /** Registers the newest visible revision. Its reads hide the keys that have expired. */
    public Snapshot snapshot(Expired expired) {
        return register(expired);
    }

    /**
     * Registers a past revision at which a chunked string was edited, and {@linkplain #holdEdits holds} it. Its reads
     * hide no key that has expired.
     *
     * @return null if that revision is no longer kept, or not visible yet
     */
    public @Nullable Snapshot snapshotOfEdit(long revision) {
        requireOpen();
        holdEdits(revision);
        return revision <= state.visibleRevision() && state.editHistory().register(revision)
                ? new StoreSnapshot(this, revision, NONE, state::releaseSnapshot)
                : null;
    }

    /** Keeps the edits of chunked strings from a revision on for ten more seconds, within a limit of 1 GiB of log. */
    public void holdEdits(long revision) {
        state.editHistory().hold(revision);
    }

    StoreSnapshot register(Expired expired) {
        requireOpen();
        return new StoreSnapshot(this, state.openSnapshot(), expired, state::releaseSnapshot);
    }

    /** Like {@link Store#changes}. The {@link Changes#events} also have the messages of the accepted channels. */
    public Changes changes(long after, Predicate<byte[]> keys, Predicate<byte[]> channels) {
        requireOpen();
        long visible = state.visibleRevision();
        if (after < 0) {
            throw new StoreException(Kind.INVALID_ARGUMENT, "the changes cannot begin behind revision " + after);
        }
        RevisionGap gap = state.gaps().around(after);
        if (after > visible || gap != null) {
            throw new CompactedException(
                    "the store does not have revision " + after + "; its write may have been lost, as by a recovery",
                    gap == null ? visible : gap.end(),
                    null);
        }
        if (chunked != null) {
            holdEdits(after);
        }
        AppliedWrites writes = state.writes();
        Changes changes =
                new Changes(writes, after, keys, channels, this::withValues, this::requireOpen, this::failure);
        try {
            long oldest = writes.oldest();
            if (after < oldest) {
                throw new LogCompactedException(after, oldest);
            }
            return changes;
        } catch (IOException e) {
            changes.close();
            throw failure(e);
        }
    }

    StoreException failure(IOException e) {
        requireOpen(); // The read failed because the files are closed, not because they are damaged.
        if (e instanceof CorruptionException damage) {
            state.damages().met(damage);
        }
        return StoreFailures.failure("the read failed", e);
    }
}
