package dev.varve.sequencer.collections;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.collections.BucketHistory.Change;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.versions.RowListener;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The counts of the stored rows whose ranks commands have asked for: {@code docs/design/redis.md}. One object belongs
 * to one open store, and all its readers and writers share it. The stores of a node share the memory.
 *
 * <p>Counts exist for the rows of one generation whose suffixes begin with the same byte. Commands count the rows that
 * they need, each at its snapshot. The thread that applies entries keeps the counts up to date. It never waits for the
 * disk or for a scan: if memory does not show whether a row existed, its bucket becomes a gap.
 *
 * <p>Thread-safe. No read of the store happens under the lock, which is that of the node.
 */
public final class StoredCounts {

    /** The counts may take the memory budget of the node divided by this, up to a size. */
    private static final int HEAP_DIVISOR = 16;

    private static final long CAPACITY_BYTES_MAX = 1 << 30;

    /** A collection gets larger buckets if its counts would exceed the capacity divided by this. */
    private static final int COLLECTION_DIVISOR = 2;

    /** The latest changes of a collection may take the capacity divided by this. */
    private static final int HISTORY_DIVISOR = 8;

    /** No counted suffix is longer, while values may be. */
    private static final int SUFFIX_BYTES_MAX = 300;

    /** Memory is charged in such units, so that few changes touch the budget. One covers the fixed objects. */
    private static final int UNIT_BYTES = 512;

    /** Further rows of one entry are not looked up, since other keys wait for the entry. */
    private static final int LOOKUPS_MAX = 16 << 10;

    /** Counts that were idle for this time are evicted first, regardless of their tenant. */
    private static final long IDLE_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Store store;
    private final StateMachine state;
    private final Memory memory;
    private final FairBudget budget;
    private final RowListener listener = new Listener();

    /** By the beginning of the row keys. Changed under the lock. */
    private final ConcurrentNavigableMap<byte[], Counted> counted =
            new ConcurrentSkipListMap<>(Arrays::compareUnsigned);

    /** The counts of all stores of a node. Its monitor is the lock. */
    private static final class Memory {

        final FairBudget budget;

        /** The least recently used come first. */
        @GuardedBy("this")
        final SequencedSet<Counted> byUse = new LinkedHashSet<>();

        @GuardedBy("this")
        final Map<Tenant, SequencedSet<Counted>> byTenant = new HashMap<>();

        Memory(long capacityBytes) {
            this.budget = new FairBudget(capacityBytes, 0);
        }
    }

    /** The rows with one prefix. The lock guards the history and the charge. */
    private static final class Counted {
        final byte[] prefix;
        final BucketHistory history;

        /** The counts of the same store. */
        final Map<byte[], Counted> ofStore;

        /** Held while rows are counted, so that two commands do not count the same ones. */
        final ReentrantLock counting = new ReentrantLock();

        /** Whether the history knows from which revision on it is complete. */
        volatile boolean hasBegun;

        /** The tenant that has used the counts last, and is charged for them; null once they are dropped. */
        @Nullable
        Tenant tenant;

        long chargedBytes;
        long usedNanos;

        Counted(byte[] prefix, Map<byte[], Counted> ofStore) {
            this.ofStore = ofStore;
            this.prefix = prefix;
            this.history = new BucketHistory(prefix[prefix.length - 1]);
        }

        boolean has(byte[] rowKey) {
            return rowKey.length >= prefix.length && Arrays.equals(prefix, 0, prefix.length, rowKey, 0, prefix.length);
        }

        byte[] suffix(byte[] rowKey) {
            return Arrays.copyOfRange(rowKey, prefix.length - 1, rowKey.length);
        }
    }

    public StoredCounts(Store store) {
        this(store, store.state().resources().shared(Memory.class, () -> {
            long heapBytes = store.state().environment().heapBytes();
            return new Memory(Math.min(CAPACITY_BYTES_MAX, heapBytes / HEAP_DIVISOR));
        }));
    }

    StoredCounts(Store store, long capacityBytes) {
        this(store, new Memory(capacityBytes));
    }

    private StoredCounts(Store store, Memory memory) {
        this.store = store;
        this.state = store.state();
        this.memory = memory;
        this.budget = memory.budget;
    }

    /** Returns the memory of all counts of the node. */
    public long usedBytes() {
        return budget.used();
    }

    /** Drops the counts of this store, so that other stores get their memory. */
    public void clear() {
        counted.values().forEach(this::drop);
    }

    // ---- For commands ----

    /**
     * Returns the counts of a gap as of a snapshot, or null if there are none.
     *
     * @param tooOld runs if only a newer snapshot would get counts
     */
    public @Nullable Buckets ofSnapshot(
            CountRequest request, Snapshot snapshot, Tenant tenant, ReadCosts costs, Runnable tooOld) {
        Counted rows = use(request, tenant, costs);
        Buckets buckets = rows == null ? null : fill(rows, request, snapshot, costs);
        if (rows != null && buckets == null && request.rowsWanted() > 0) {
            tooOld.run();
        }
        return buckets;
    }

    /**
     * Returns the counts of a gap for a write that owns the key, or null if there are none.
     *
     * @param pending the rows of earlier writes, which may be committed at any time; null if there are none
     */
    public @Nullable Buckets ofWrite(
            CountRequest request, @Nullable RowChanges pending, Tenant tenant, ReadCosts costs) {
        Counted rows = use(request, tenant, costs);
        if (rows == null) {
            return null;
        }
        try (Snapshot snapshot = store.reader().snapshot((_, _) -> false)) {
            Buckets buckets = fill(rows, request, snapshot, costs);
            return buckets == null || pending == null
                    ? buckets
                    : pending.count(buckets, request.generation(), source(snapshot, costs), costs);
        }
    }

    private static RowSource source(Snapshot snapshot, ReadCosts costs) {
        return new StoredRows(StoredKeys.of(snapshot), costs);
    }

    /** Returns the counts that a request concerns. Creates them if the request wants rows to be counted. */
    private @Nullable Counted use(CountRequest request, Tenant tenant, ReadCosts costs) {
        byte[] prefix = request.generation().rowKey(new byte[] {request.from()[0]});
        if (request.rowsWanted() == 0 && !counted.containsKey(prefix)) {
            return null;
        }
        costs.needThread();
        Counted rows;
        synchronized (memory) {
            rows = counted.computeIfAbsent(prefix, _ -> new Counted(prefix, counted));
            if (!tenant.equals(rows.tenant)) {
                release(rows);
                rows.tenant = tenant;
            }
            rows.usedNanos = state.environment().ticker().nanos();
            memory.byUse.addLast(rows);
            memory.byTenant.computeIfAbsent(tenant, _ -> new LinkedHashSet<>()).addLast(rows);
            charge(rows);
        }
        if (!rows.hasBegun) {
            begin(rows);
        }
        return rows;
    }

    private void begin(Counted rows) {
        rows.counting.lock();
        try {
            if (!rows.hasBegun) {
                long revision = state.listenToRows(listener);
                synchronized (memory) {
                    rows.history.beginAfter(revision);
                }
                rows.hasBegun = true;
            }
        } finally {
            rows.counting.unlock();
        }
    }

    /** Returns the counts of the request's gap, with at least the first bucket that it wants; or null. */
    private @Nullable Buckets fill(Counted rows, CountRequest request, Snapshot snapshot, ReadCosts costs) {
        Buckets gap = request.gap();
        Buckets known = around(rows, gap, snapshot.revision(), costs);
        if (known != null && request.rowsWanted() > 0 && !request.firstIn(known).isCounted) {
            costs.beforeDisk(); // The holder of the lock may be waiting for the disk.
            rows.counting.lock();
            try {
                costs.afterDisk();
                known = around(rows, gap, snapshot.revision(), costs);
                if (known != null && !request.firstIn(known).isCounted) {
                    Buckets more =
                            request.count(source(snapshot, costs), request.firstIn(known), bucketRows(request), costs);
                    enter(rows, more, snapshot.revision());
                    known = known.with(more);
                }
            } finally {
                rows.counting.unlock();
            }
        }
        return known == null ? null : known.slice(gap.from, gap.to);
    }

    private int bucketRows(CountRequest request) {
        long suffixBytes = request.collectionBytes() / Math.max(1, request.collectionRows());
        long bucketBytes = 2 * Buckets.OBJECT_BYTES + Buckets.ARRAY_BYTES + Math.min(suffixBytes, SUFFIX_BYTES_MAX);
        long bucketsMax = Math.max(1, budget.capacity() / COLLECTION_DIVISOR / bucketBytes);
        return Math.clamp(request.collectionRows() / bucketsMax, request.bucketRows(), Integer.MAX_VALUE);
    }

    /** Returns the buckets that touch a gap, as of a revision; null if the history does not lead there. */
    private @Nullable Buckets around(Counted rows, Buckets gap, long revision, ReadCosts costs) {
        Buckets newest;
        List<Change> later;
        synchronized (memory) {
            newest = rows.history.newest();
            later = copyAfter(rows, revision);
        }
        if (later == null) {
            return null;
        }
        costs.spend(1 + later.size(), 0);
        byte[] from = newest.first(gap.from, gap.to, false).from;
        return BucketHistory.undo(newest.slice(from, newest.first(gap.from, gap.to, true).to), later);
    }

    /** Shares buckets that were counted as of a revision. Most later changes are made outside the lock. */
    private void enter(Counted rows, Buckets buckets, long revision) {
        List<Change> later = copyAfter(rows, revision);
        if (later == null) {
            return;
        }
        Buckets newer = BucketHistory.redo(buckets, later);
        synchronized (memory) {
            List<Change> all = rows.history.after(revision);
            if (all != null && rows.tenant != null) {
                rows.history.enter(BucketHistory.redo(newer, all.subList(later.size(), all.size())));
                charge(rows);
            }
        }
    }

    private @Nullable List<Change> copyAfter(Counted rows, long revision) {
        synchronized (memory) {
            List<Change> later = rows.tenant == null ? null : rows.history.after(revision);
            return later == null ? null : List.copyOf(later);
        }
    }

    // ---- Memory ----

    /** Charges the present size of some counts, and evicts counts until all fit. */
    @GuardedBy("memory")
    private void charge(Counted rows) {
        long historyBytesMax = budget.capacity() / HISTORY_DIVISOR;
        if (rows.history.isLong(historyBytesMax)) {
            rows.history.trim(state.oldestReadRevision(), historyBytesMax);
        }
        long bytes = UNIT_BYTES * (1 + Math.ceilDiv(rows.prefix.length + rows.history.memoryBytes(), UNIT_BYTES));
        long more = bytes - rows.chargedBytes;
        rows.chargedBytes = bytes;
        if (more < 0) {
            budget.release(Objects.requireNonNull(rows.tenant), -more);
        } else if (more > 0) {
            budget.charge(Objects.requireNonNull(rows.tenant), more);
            while (budget.used() > budget.capacity()) {
                drop(victim());
            }
        }
    }

    @GuardedBy("memory")
    private Counted victim() {
        Counted oldest = memory.byUse.getFirst();
        return state.environment().ticker().nanos() - oldest.usedNanos > IDLE_NANOS
                ? oldest
                : Objects.requireNonNull(memory.byTenant.get(budget.heaviest())).getFirst();
    }

    private void drop(Counted rows) {
        synchronized (memory) {
            release(rows);
            memory.byUse.remove(rows);
            rows.ofStore.remove(rows.prefix, rows);
        }
    }

    @GuardedBy("memory")
    private void release(Counted rows) {
        Tenant tenant = rows.tenant;
        if (tenant != null) {
            budget.release(tenant, rows.chargedBytes);
            memory.byTenant.computeIfPresent(tenant, (_, all) -> all.remove(rows) && all.isEmpty() ? null : all);
        }
        rows.tenant = null;
        rows.chargedBytes = 0;
    }

    // ---- For the thread that applies entries ----

    private void add(Counted rows, Change change) {
        synchronized (memory) {
            if (rows.tenant != null) {
                rows.history.add(change);
                charge(rows);
            }
        }
    }

    private final class Listener implements RowListener {
        private long lastRevision;
        private int lookups;

        @Override
        public void entry(long firstRevision) {
            if (firstRevision <= lastRevision) { // Some changes would count twice.
                clear();
            }
            lookups = 0;
        }

        @Override
        public void row(FrameCursor frame, long revision) {
            if (counted.isEmpty()) {
                return;
            }
            byte[] rowKey = frame.key();
            Map.Entry<byte[], Counted> below = counted.floorEntry(rowKey);
            if (below == null || !below.getValue().has(rowKey)) {
                return;
            }
            lastRevision = revision;
            byte[] suffix = below.getValue().suffix(rowKey);
            Boolean existed = ++lookups > LOOKUPS_MAX ? null : state.existedResident(Frames.ROWS, rowKey, revision - 1);
            boolean exists = frame.kind() == FrameKind.PUT;
            if (existed == null) {
                add(below.getValue(), new Change(revision, suffix, KeyRange.successor(suffix), 0));
            } else if (existed != exists) {
                add(below.getValue(), new Change(revision, suffix, null, exists ? 1 : -1));
            }
        }

        @Override
        public void range(byte[] from, byte[] to, long revision) {
            Map.Entry<byte[], Counted> below = counted.floorEntry(from);
            byte[] start = below != null && below.getValue().has(from) ? below.getKey() : from;
            for (Counted rows : (to.length == 0 ? counted.tailMap(start) : counted.subMap(start, to)).values()) {
                lastRevision = revision;
                Buckets all = Buckets.gap(rows.prefix[rows.prefix.length - 1]);
                byte[] low = rows.has(from) ? rows.suffix(from) : all.from;
                byte[] high = rows.has(to) ? rows.suffix(to) : all.to;
                if (all.isWithin(low, high)) {
                    drop(rows);
                } else {
                    add(rows, new Change(revision, low, high, 0));
                }
            }
        }
    }
}
