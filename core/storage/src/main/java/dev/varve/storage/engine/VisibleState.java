package dev.varve.storage.engine;

import dev.varve.storage.index.BloomFilter;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.KeyCache;
import dev.varve.storage.io.Misses;
import dev.varve.storage.io.ReadThreads;
import dev.varve.storage.log.ReadMode;
import dev.varve.storage.versions.LogValueReader;
import dev.varve.storage.versions.OldestReader;
import dev.varve.storage.versions.RangeCover;
import dev.varve.storage.versions.RangeLengths;
import dev.varve.storage.versions.RangeReader;
import dev.varve.storage.versions.SnapshotRegistry;
import dev.varve.storage.versions.ValueFetcher;
import dev.varve.storage.versions.ValuePart;
import dev.varve.storage.versions.Version;
import dev.varve.storage.versions.VersionSet;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntUnaryOperator;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * What readers see: everything up to the visible revision, or up to a registered one.
 *
 * <p>Thread safety: one thread at a time calls {@link #publish}; any thread reads.
 */
final class VisibleState implements Closeable {

    /** A caller that must not wait gets no larger value. It has reserved no memory, and copying takes time, too. */
    private static final int RESIDENT_BYTES_MAX = 64 << 10;

    /** More keys would leave the processor's cache before they are read. */
    private static final int EXPECTED_MAX = 256;

    /** Reading this many bytes of values is about as much work as a lookup. */
    private static final int LOAD_BYTES = 4 << 10;

    private final VersionSet versions;
    private final SnapshotRegistry snapshots;
    private final LogValueReader values;
    private final KeyCache keys;
    private final ValueFetcher fetcher;
    private final RangeLengths rangeLengths = new RangeLengths();
    private final AtomicLong peekedBlocks = new AtomicLong();
    private final LongAdder largeValueBytes = new LongAdder();

    /** The last revision that readers see. Invariant: everything up to it has been applied. */
    private volatile long revision;

    /** The threads that wait for the next write. */
    private final Set<Thread> waiting = ConcurrentHashMap.newKeySet();

    /** True if there may be such threads. Each sets it before it looks at the revision. */
    private volatile boolean awaited;

    VisibleState(
            VersionSet versions,
            SnapshotRegistry snapshots,
            LogValueReader values,
            KeyCache keys,
            ReadThreads threads) {
        this.versions = versions;
        this.snapshots = snapshots;
        this.values = values;
        this.keys = keys;
        this.fetcher = new ValueFetcher(values, threads);
    }

    /** Makes everything up to a revision visible. */
    void publish(long applied) {
        revision = applied;
        wake();
    }

    private void wake() {
        if (awaited) {
            awaited = false;
            waiting.forEach(LockSupport::unpark);
        }
    }

    /** See {@link AppliedWrites#await}. */
    void await(long after, long nanos) throws InterruptedException {
        Thread thread = Thread.currentThread();
        waiting.add(thread);
        try {
            awaited = true;
            if (revision <= after) {
                LockSupport.parkNanos(this, nanos);
            }
        } finally {
            waiting.remove(thread);
        }
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    long revision() {
        return revision;
    }

    /** An acquired version, and a visible revision that it has completely. */
    record View(Version version, long revision) {}

    /** Acquires the current version. The caller must {@link #release} the result. */
    View acquire() {
        while (true) {
            Version version = versions.acquire();
            long visible = revision;
            if (version.equals(versions.current())) {
                return new View(version, visible);
            }
            versions.release(version); // What is visible by now may be in the next version only.
        }
    }

    void release(View view) {
        versions.release(view.version);
    }

    /**
     * See {@link StateMachine#read}.
     *
     * <p>The method is long on purpose: the JVM then compiles it once, and not again inside each of its callers.
     *
     * @param held the view to read; null for the current one
     * @param misses receives the block that the lookup lacks. With it, the result is the entry without a pointed value
     */
    @Nullable
    IndexEntry read(
            @Nullable View held,
            int keyspace,
            byte[] key,
            long maxRevision,
            ReadMode mode,
            Predicate<IndexEntry> wantsValue,
            @Nullable Misses misses)
            throws IOException {
        byte[] indexKey = IndexKey.of(keyspace, key);
        long hash = BloomFilter.hash(indexKey, indexKey.length);
        Version seen = held == null ? versions.current() : held.version;
        long visible = held == null ? revision : held.revision;
        IndexEntry entry = keys.get(indexKey, hash, Math.min(maxRevision, visible), seen.number(), wantsValue);
        if (entry != null && (entry.kind() != EntryKind.POINTER || !wantsValue.test(entry))) {
            requireKept(maxRevision);
            return entry.isTombstone() ? null : entry;
        }
        View view = held == null ? acquire() : held;
        try {
            if (entry == null || !view.version.equals(seen)) {
                entry = find(
                        view.version,
                        indexKey,
                        hash,
                        Math.min(maxRevision, view.revision),
                        mode != ReadMode.DEVICE,
                        misses);
                // The cache takes only results of the visible revision.
                if (maxRevision >= view.revision && (entry == null || !entry.isCold())) {
                    boolean wanted = entry != null && !entry.isTombstone() && wantsValue.test(entry);
                    keys.offer(indexKey, hash, entry, wanted, view.revision, view.version.number());
                }
            }
            requireKept(maxRevision);
            if (entry == null || entry.isTombstone()) {
                return null;
            }
            return misses == null ? withValue(key, entry, mode, wantsValue) : entry;
        } finally {
            if (held == null) {
                release(view);
            }
        }
    }

    /** See {@link StateMachine#peek}. */
    @Nullable
    IndexEntry peek(int keyspace, byte[] key) throws IOException {
        return inBackground(view -> Optional.ofNullable(find(view, IndexKey.of(keyspace, key))))
                .orElse(null);
    }

    /** Work with a view. */
    interface Reading<T, E extends Exception> {
        T read(View view) throws E;
    }

    /** Reads the current view. The blocks that this needs do not count as use of the store. */
    <T, E extends Exception> T inBackground(Reading<T, E> reading) throws E {
        long before = keys.blocks().lookups();
        View view = acquire();
        try {
            return reading.read(view);
        } finally {
            release(view);
            peekedBlocks.addAndGet(keys.blocks().lookups() - before);
        }
    }

    /** Returns the entry of a key that exists in a view, or null. The key does not become hot. */
    static @Nullable IndexEntry find(View view, byte[] indexKey) throws IOException {
        long hash = BloomFilter.hash(indexKey, indexKey.length);
        IndexEntry entry = find(view.version, indexKey, hash, view.revision, false, null);
        return entry == null || entry.isTombstone() ? null : entry;
    }

    /** See {@link StateMachine#existedResident}. */
    @Nullable
    Boolean existedResident(int keyspace, byte[] key, long applied) {
        byte[] indexKey = IndexKey.of(keyspace, key);
        Version version = versions.acquire();
        try {
            IndexEntry entry =
                    find(version, indexKey, BloomFilter.hash(indexKey, indexKey.length), applied, true, null);
            return (entry != null && entry.isCold()) ? null : Boolean.valueOf(entry != null && !entry.isTombstone());
        } catch (IOException e) {
            return null; // The next reader of the key reports the damage.
        } finally {
            versions.release(version);
        }
    }

    /** See {@link StateMachine#oldestReadRevision}. */
    long oldestRead() {
        long visible = revision; // Read first, so that no snapshot falls between the two.
        return Math.min(visible, snapshots.oldest(this::revision));
    }

    long passedEntries() {
        return rangeLengths.passedEntries();
    }

    /** The lookups of keys so far, less the lookups of blocks {@linkplain #inBackground in the background}. */
    long lookups() {
        return keys.lookups() - peekedBlocks.get();
    }

    /** The load of reading large values and ranges so far, counted in lookups. */
    long valueLoad() {
        return (largeValueBytes.sum() + fetcher.fetchedBytes()) / LOAD_BYTES;
    }

    /** See {@link StateMachine#expect}. */
    void expect(int keyspace, List<byte[]> coming) {
        long[] hashes = new long[Math.min(coming.size(), EXPECTED_MAX)];
        for (int i = 0; i < hashes.length; i++) {
            byte[] indexKey = IndexKey.of(keyspace, coming.get(i));
            hashes[i] = BloomFilter.hash(indexKey, indexKey.length);
        }
        keys.prefetch(hashes, hashes.length);
    }

    /** See {@link StateMachine#prefetch}. */
    int prefetch(int keyspace, List<byte[]> coming, long maxRevision, @Nullable IntUnaryOperator lengthMax) {
        View view = acquire();
        try {
            Prefetch prefetch = new Prefetch(this, view, keyspace, coming, maxRevision);
            if (!prefetch.loadBlocks()) {
                return 0;
            }
            return lengthMax == null ? coming.size() : prefetch.loadValues(values, lengthMax);
        } finally {
            release(view);
        }
    }

    private void requireKept(long maxRevision) throws IOException {
        if (maxRevision != Long.MAX_VALUE) {
            snapshots.requireKept(maxRevision);
        }
    }

    /** Follows the pointer of an entry if its value is wanted. The caller holds a version that has the entry. */
    private IndexEntry withValue(byte[] key, IndexEntry entry, ReadMode mode, Predicate<IndexEntry> wantsValue)
            throws IOException {
        if (entry.isCold() || entry.value() != null || !wantsValue.test(entry)) {
            return entry;
        }
        ValuePart part = wantsValue instanceof ValuePart wanted ? wanted : null;
        if (mode == ReadMode.MEMORY && (part == null ? entry.valueLength() : part.length()) > RESIDENT_BYTES_MAX) {
            return IndexEntry.COLD;
        }
        IndexEntry found;
        if (part == null) {
            byte[] whole = values.read(key, entry, mode);
            found = whole == null ? null : entry.withValue(whole);
        } else {
            found = values.readPart(key, entry, part, mode);
        }
        if (found == null) {
            return mode == ReadMode.MEMORY ? IndexEntry.COLD : IndexEntry.COLD_VALUE;
        }
        byte[] value = found.value();
        if (value != null && value.length >= LOAD_BYTES) {
            largeValueBytes.add(value.length);
        }
        return found;
    }

    private static @Nullable IndexEntry find(
            Version version, byte[] indexKey, long hash, long maxRevision, boolean resident, @Nullable Misses misses)
            throws IOException {
        IndexEntry entry = newest(version, indexKey, hash, maxRevision, resident, misses);
        RangeCover ranges = version.ranges();
        if (entry == null || ranges.isEmpty() || entry.isCold()) {
            return entry;
        }
        long tombstone = ranges.hiding(indexKey, entry.revision(), maxRevision, resident);
        if (tombstone == RangeCover.COLD) {
            return IndexEntry.COLD;
        }
        return tombstone > 0 ? null : entry;
    }

    private static @Nullable IndexEntry newest(
            Version version, byte[] indexKey, long hash, long maxRevision, boolean resident, @Nullable Misses misses)
            throws IOException {
        IndexEntry entry = version.active().get(indexKey, hash, maxRevision);
        for (int i = 0; entry == null && i < version.frozen().size(); i++) {
            entry = version.frozen().get(i).memtable().get(indexKey, hash, maxRevision);
        }
        return entry != null ? entry : version.tables().get(indexKey, hash, maxRevision, resident, misses);
    }

    /** Registers the visible revision. */
    long openSnapshot() {
        return snapshots.register(() -> revision);
    }

    /** See {@link StateMachine#openSnapshotAt}. */
    boolean openSnapshotAt(long coming) {
        return snapshots.registerAhead(coming, () -> revision);
    }

    void releaseSnapshot(long registered) {
        snapshots.release(registered);
    }

    /** See {@link SnapshotRegistry#oldestReader}. */
    @Nullable
    OldestReader oldestReader() {
        return snapshots.oldestReader(revision);
    }

    /** How many registrations there are. */
    int snapshots() {
        return snapshots.size();
    }

    /**
     * A cursor as of a registered revision, which it registers once more.
     *
     * @param withValues false to leave out the values that are not in the index
     */
    RangeReader range(
            byte @Nullable [] start, byte @Nullable [] end, boolean ascending, long registered, boolean withValues) {
        snapshots.registerAgain(registered);
        return new RangeReader(
                versions,
                withValues ? fetcher : items -> true,
                start,
                end,
                ascending,
                registered,
                snapshots,
                rangeLengths);
    }

    /** Wakes the threads that wait for a write, and releases the memory of cursors. */
    @Override
    public void close() throws IOException {
        versions.deletedStretches().close();
        wake();
    }
}
