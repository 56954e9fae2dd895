package dev.varve.service;

import dev.varve.sequencer.collections.Buckets;
import dev.varve.sequencer.collections.CachedChunks;
import dev.varve.sequencer.collections.CountRequest;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.collections.ReadCosts;
import dev.varve.sequencer.collections.RowSource;
import dev.varve.sequencer.collections.StoredRows;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.NodeLimits;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.ScanLimit;
import dev.varve.sequencer.operations.SharedObjects;
import dev.varve.sequencer.operations.StoredValue;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.ReadableRanges;
import dev.varve.service.ReadStop.Need;
import dev.varve.storage.KeyRange;
import dev.varve.storage.MomentKeys;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.memory.Allocator;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The view of operations that only read: over one revision, or over the newest state. Only the newest state can change
 * between two reads, and it must not between a head and its rows. Not thread-safe.
 */
final class ReadView implements KeyView, ReadCosts, KeyRows.Owner {

    /** The budget of a read on the thread of its request: about a millisecond, in reads from memory. */
    private static final int QUICK_STEPS = 2000;

    /** Copying so many bytes takes about as long as a step. */
    private static final int STEP_BYTES = 256;

    /** What an answer takes for a value besides its bytes. */
    static final int VALUE_BYTES = 16;

    /** The view keeps the counts for ranks of this many collections, and as many chunked strings. */
    private static final int KEPT_MAX = 16;

    private final Reading reading;
    private final Caller caller;
    private final StoredKeys keys;
    private final @Nullable Snapshot snapshot;
    private final @Nullable SpanningKeys spanning;
    private final boolean isFixed;
    private final boolean resident;
    private final LongPredicate fits;

    /** The store's revision before the first read. */
    private final long revision;

    /** The latest deadline that may have passed; -1 until a key has one. Keys of one revision share it. */
    private long latestMicros = -1;

    /** The seed of the random numbers, which may be that of an earlier attempt; 0 until one is needed. */
    long seed;

    private long valueBytes;
    private long heldBytes;

    /** Whether the view charges large arrays. One that reads only from memory has none. */
    boolean charges;

    /** Null until the read meets a large array. */
    @Nullable
    ReadMemory memory;

    private long stepsLeft = QUICK_STEPS;
    private @Nullable ScanLimit scans;
    private long diskNanos;
    private long diskSinceNanos;
    private @Nullable RandomGenerator random;
    private @Nullable SharedObjects shared;
    private @Nullable OverdueFields fields;

    /** The strings that operations have borrowed, so that each is read and counted once. Null if none. */
    private @Nullable Map<byte[], StoredValue> borrowed;

    /** The key that was read last if it is a collection, since its type and its rows are asked for separately. */
    private byte @Nullable [] headKey;

    private @Nullable Stored head;

    /** The collection that was opened last at a snapshot. */
    private Map.@Nullable Entry<byte[], KeyRows> opened;

    /** The earlier ones that have counts. Fetching these again would take longer with each write. Null if none. */
    private @Nullable Map<byte[], KeyRows> ranked;

    /** The chunked strings that operations have opened, with their caches. Null if none. */
    private @Nullable Map<byte[], ChunkedString> strings;

    /** The key that the present operation has looked up last. It may ask for its type first, and then for its value. */
    private byte @Nullable [] countedKey;

    private int hits;
    private int misses;

    /** Without given keys, the view reads the newest state. */
    private ReadView(
            Reading reading,
            @Nullable StoredKeys fixed,
            @Nullable Snapshot snapshot,
            boolean resident,
            LongPredicate fits) {
        this.snapshot = snapshot;
        this.spanning = fixed instanceof SpanningKeys ofShards ? ofShards : null;
        this.reading = reading;
        this.caller = reading.caller.current();
        this.keys = fixed == null ? reading.store.reader().newest() : fixed;
        this.isFixed = fixed != null;
        this.resident = resident;
        this.fits = fits;
        this.revision = isFixed ? 0 : reading.store.revision();
    }

    /**
     * Creates a view that never waits for the disk, and so has no scans.
     *
     * @param moment null to read the newest state
     * @param fits tells whether there is memory for values of this size
     */
    static ReadView resident(Reading reading, @Nullable MomentKeys moment, LongPredicate fits) {
        return new ReadView(reading, moment, null, true, fits);
    }

    /**
     * Like {@link #resident}, for a thread that may wait for the disk.
     *
     * @param keys those of the snapshot, or {@link SpanningKeys}, whose shards have judged the deadlines; null to read
     *     the newest state
     */
    static ReadView waiting(
            Reading reading, @Nullable Snapshot snapshot, @Nullable StoredKeys keys, LongPredicate fits) {
        return new ReadView(reading, keys, snapshot, false, fits);
    }

    /** Returns the user whose rights the view checks. */
    Caller caller() {
        return caller;
    }

    /** Returns the memory for the answer so far. A reply takes the place of the values in it. */
    long bytes() {
        return Math.max(Math.max(valueBytes, rowBytes()), heldBytes);
    }

    @Override
    public @Nullable StoredValue get(byte[] key, int lengthMax) {
        StoredValue value = lookUp(key, lengthMax);
        if (value == null || !value.isChunked() || value.length() > lengthMax) {
            return value;
        }
        ChunkedString string = Objects.requireNonNull(chunks(key));
        if (reading.downloads()) {
            ChunkedString.requireWithin(limits(), string.length());
        } else {
            ChunkedString.requireWhole(limits(), reading.allocator(), string.length());
        }
        countArray(value.length());
        valueBytes += VALUE_BYTES + value.length();
        requireMemory();
        return new StoredValue(string.read(0, value.length()), value.deadlineMicros());
    }

    private @Nullable StoredValue lookUp(byte[] key, int lengthMax) {
        int chargedBytes = charges ? Math.min(lengthMax, Allocator.LARGE_BYTES - 1) : lengthMax;
        Stored found = read(key, chargedBytes);
        while (found != null && !found.isHead() && found.length() > chargedBytes && found.length() <= lengthMax) {
            chargedBytes = found.length(); // The index knows the length, so a large value is charged before it is read.
            memory().countValue(chargedBytes);
            valueBytes += (long) VALUE_BYTES + chargedBytes;
            requireMemory();
            valueBytes -= (long) VALUE_BYTES + chargedBytes;
            found = read(key, chargedBytes);
        }
        if (found == null) {
            return null;
        }
        Head collection = Head.of(found);
        byte[] value = found.value();
        if (collection != null) {
            return collection.value(found.deadlineMicros());
        } else if (value == null || value.length > lengthMax) {
            return StoredValue.withoutBytes(found.length(), found.deadlineMicros());
        }
        valueBytes += VALUE_BYTES + value.length;
        requireMemory();
        return new StoredValue(value, found.deadlineMicros());
    }

    @Override
    public @Nullable StoredValue borrow(byte[] key, int lengthMax) {
        StoredValue value = borrowed == null ? null : borrowed.get(key);
        if (value != null) {
            spend(1);
            count(key, true);
            return value;
        }
        value = lookUp(key, lengthMax);
        if (value != null && value.hasBytes() && value.length() > STEP_BYTES && isFixed) {
            borrowed = borrowed == null ? new TreeMap<>(Arrays::compareUnsigned) : borrowed;
            borrowed.put(key, value);
        }
        return value;
    }

    @Override
    public byte[] part(byte[] key, int from, int to) {
        caller.require(Permission.READ, key);
        spend(1, to - from);
        Stored part = borrowed != null && borrowed.containsKey(key) ? null : keys.part(key, from, to, resident);
        StoredValue whole = part == null ? borrow(key) : null;
        if (!isFixed) {
            requireOneRevision();
        }
        return part == null
                ? Arrays.copyOfRange(Objects.requireNonNull(whole).bytes(), from, to)
                : Objects.requireNonNull(
                        Objects.requireNonNull(checked(key, part)).value());
    }

    @Override
    public long revision(byte[] key) {
        caller.require(Permission.READ, key);
        Stored found = checked(key, keys.find(key, resident));
        return found == null ? 0 : found.revision();
    }

    @Override
    public long readRevision(byte[] key) {
        long seen = snapshot != null ? snapshot.revision() : keys instanceof MomentKeys moment ? moment.revision() : 0;
        if (spanning != null || seen == 0) {
            return 0;
        }
        // A read of one key may have passed a prepared row, which can commit at a lower revision.
        return reading.mayShow(KeyRange.closed(key, key)) ? seen : reading.revision(key, 0);
    }

    private @Nullable Stored read(byte[] key, int lengthMax) {
        spend(1);
        if (Arrays.equals(key, headKey)) {
            count(key, true);
            return head;
        }
        caller.require(Permission.READ, key);
        Stored found = checked(key, keys.key(key, lengthMax, resident));
        count(key, found != null);
        if (found != null) {
            reading.noteRead(key);
        }
        if (found != null && found.isHead()) {
            headKey = key;
            head = found;
        }
        return found;
    }

    private void count(byte[] key, boolean found) {
        if (!Arrays.equals(key, countedKey)) {
            countedKey = key;
            hits += found ? 1 : 0;
            misses += found ? 0 : 1;
        }
    }

    /** Notes that the next operation begins. */
    void nextOperation() {
        countedKey = null;
    }

    /** The number of keys that the operations have found. */
    int hits() {
        return hits;
    }

    int misses() {
        return misses;
    }

    private @Nullable Stored checked(byte[] key, @Nullable Stored found) {
        if (spanning == null && !reading.mayShow(key)) {
            throw ReadStop.atKey(key);
        } else if (found != null && found.isCold()) {
            throw new ReadStop(Need.DISK);
        } else if (found != null) {
            requireTime(found.deadlineMicros());
        }
        return found;
    }

    private void requireTime(long deadlineMicros) {
        if (deadlineMicros == 0 || spanning != null || (isFixed && !resident && reading.hasTime())) {
            return;
        }
        if (latestMicros < 0 || !isFixed) {
            latestMicros = reading.latestMicros();
        }
        if (deadlineMicros <= latestMicros) {
            throw new ReadStop(Need.TIME);
        }
    }

    @Override
    public @Nullable Rows rows(byte[] key) {
        Head found = Head.of(read(key, -1));
        return found == null || found.isChunked() ? null : open(key, found);
    }

    @Override
    public @Nullable ChunkedString chunks(byte[] key) {
        Head found = Head.of(read(key, -1));
        if (found == null || !found.isChunked()) {
            return null;
        } else if (!isFixed) {
            return new ChunkedString(open(key, found));
        }
        strings = (strings == null || strings.size() > KEPT_MAX) ? new TreeMap<>(Arrays::compare) : strings;
        return strings.computeIfAbsent(key, _ -> {
            RowSource stored = CachedChunks.over(key, found, new StoredRows(keys, this), this::tryCache);
            return new ChunkedString(KeyRows.open(key, found, stored, Thresholds.DEFAULTS, this, this));
        });
    }

    /** Counts the memory of a cache. Returns false if the values would then take over half a batch. */
    private boolean tryCache(long bytes) {
        boolean isSmall = valueBytes + bytes <= reading.store.options().maxBatchBytes() / 2;
        valueBytes += isSmall ? bytes : 0;
        requireMemory();
        return isSmall;
    }

    private Rows open(byte[] key, Head found) {
        KeyRows rows = ranked(key);
        if (rows == null) {
            RowSource stored = new StoredRows(keys, this);
            rows = KeyRows.open(key, found, isFixed ? stored : ofOneRevision(stored), Thresholds.DEFAULTS, this, this);
        }
        opened = snapshot == null && spanning == null ? null : Map.entry(key, rows);
        return rows;
    }

    /** Returns a collection if an earlier operation has asked for its ranks. */
    private @Nullable KeyRows ranked(byte[] key) {
        if (opened != null && opened.getValue().hasCounts()) {
            ranked = (ranked == null || ranked.size() > KEPT_MAX) ? new TreeMap<>(Arrays::compare) : ranked;
            ranked.put(opened.getKey(), opened.getValue());
        }
        return ranked == null ? null : ranked.get(key);
    }

    @Override
    public @Nullable Buckets counts(CountRequest request) {
        if (spanning == null && snapshot == null) {
            throw new ReadStop(Need.SNAPSHOT);
        }
        try {
            return spanning != null
                    ? spanning.counts(request, tenant(), this)
                    : reading.replica
                            .counts()
                            .ofSnapshot(request, Objects.requireNonNull(snapshot), tenant(), this, () -> {
                                if (reading.renewsSnapshot()) {
                                    throw new ReadStop(Need.SNAPSHOT);
                                }
                            });
        } catch (StoreException e) {
            if (e.kind() == StoreException.Kind.CORRUPTION) {
                return null; // The operation then counts the rows itself, and can get them from another replica.
            }
            throw e;
        }
    }

    /** Stops operations on the newest state if that has changed since their first read. */
    private void requireOneRevision() {
        if (reading.store.revision() != revision) {
            throw new ReadStop(Need.SNAPSHOT);
        }
    }

    /** Stops the operations before they see a row that is newer than its head. */
    private RowSource ofOneRevision(RowSource newest) {
        return new RowSource() {
            @Override
            public @Nullable Stored row(byte[] rowKey, boolean withValue) {
                Stored row = newest.row(rowKey, withValue);
                requireOneRevision();
                return row;
            }

            @Override
            public boolean scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
                throw new ReadStop(Need.SNAPSHOT);
            }
        };
    }

    @Override
    public void scanKeys(List<KeyRange> ranges, KeyVisitor visitor) {
        needThread();
        spend(caller.user().rights().size());
        ScanLimit limit = scans == null ? new ScanLimit() : scans;
        scans = limit;
        KeyVisitor counting = visitor.counting(key -> {
            spend(1);
            limit.count(key);
        });
        List<KeyRange> readable = ranges.stream()
                .flatMap(range -> ReadableRanges.of(caller.user(), range).stream())
                .toList();
        for (KeyRange range : spanning == null ? readable : spanning.claim(readable)) {
            if (!scan(range, counting)) {
                return;
            }
        }
    }

    /** Returns whether the visitor wants to go on. */
    private boolean scan(KeyRange range, KeyVisitor visitor) {
        try (StoredCursor cursor = keys.keys(range, Order.ASCENDING, false).pausing()) {
            if (spanning == null && !reading.mayShow(range)) {
                throw new ReadStop(Need.SHARDS);
            }
            while (StoredRows.next(cursor, this)) {
                requireTime(cursor.deadlineMicros());
                if (!StoredRows.show(cursor, visitor)) {
                    return false;
                }
            }
            return true;
        }
    }

    // ---- Limits ----

    @Override
    public void spend(int steps) {
        spend(steps, 0);
    }

    @Override
    public void spend(int steps, long bytes) {
        stepsLeft -= steps + bytes / STEP_BYTES;
        if (stepsLeft < 0) {
            needThread();
            reading.requireTime();
            stepsLeft = QUICK_STEPS;
        }
    }

    @Override
    public void needThread() {
        if (resident) {
            throw new ReadStop(Need.THREAD);
        }
    }

    @Override
    public void beforeDisk() {
        if (resident) {
            throw new ReadStop(Need.DISK);
        }
        diskSinceNanos = reading.nanos();
    }

    @Override
    public void afterDisk() {
        diskNanos += reading.nanos() - diskSinceNanos;
    }

    @Override
    public long heldBytes() {
        return heldBytes;
    }

    @Override
    public long diskNanos() {
        return diskNanos;
    }

    @Override
    public void hold(long bytes) {
        heldBytes = Math.max(0, heldBytes + Math.min(bytes, Integer.MAX_VALUE));
        countArray(bytes);
        requireMemory();
    }

    @Override
    public void holdScratch(long bytes) {
        if (charges && memory().setScratch(bytes)) {
            requireMemory();
        } else if (bytes > 0) {
            needThread();
        }
    }

    @Override
    public void beforeArray(long bytes) {
        if (charges) {
            memory().countRow(bytes);
            requireMemory();
        }
    }

    private void countArray(long bytes) {
        if (charges && bytes >= Allocator.LARGE_BYTES) {
            memory().countArray(bytes);
        }
    }

    private ReadMemory memory() {
        memory = memory == null ? new ReadMemory(reading.allocator()) : memory;
        return memory;
    }

    private long rowBytes() {
        return memory == null ? 0 : memory.rowBytes();
    }

    private void requireMemory() {
        if (!fits.test(bytes())) {
            throw new ReadStop(Need.MEMORY);
        }
        long partsBytes = heldBytes == 0 ? 0 : Math.max(valueBytes, heldBytes);
        if (charges
                && (memory != null || partsBytes >= Allocator.LARGE_BYTES)
                && !memory().tryHold(partsBytes, Math.max(Allocator.sizeOf(bytes()), reading.heldBytes()))) {
            throw new ReadStop(Need.WORK_MEMORY);
        }
    }

    /** Returns whether the operations build a reply, whose size nobody knows in advance. */
    boolean holdsReply() {
        return heldBytes > Math.max(valueBytes, rowBytes());
    }

    @Override
    public RandomGenerator random() {
        if (random == null) {
            seed = seed == 0 ? reading.nanos() : seed;
            random = new SplittableRandom(seed);
        }
        return random;
    }

    @Override
    public Tenant tenant() {
        return caller.tenant();
    }

    @Override
    public <T> T shared(Class<T> type, Supplier<T> initial) {
        T object = SharedObjects.find(shared, type);
        if (object == null) {
            object = initial.get();
            shared = new SharedObjects(object, shared);
        }
        return object;
    }

    @Override
    public Times times() {
        return reading.replica.times();
    }

    @Override
    public boolean hasPassed(byte[] key, long deadlineMicros) {
        if (spanning != null) {
            return spanning.hasPassed(key, deadlineMicros);
        } else if (snapshot != null && reading.hasTime()) {
            fields = fields == null ? new OverdueFields(reading, snapshot) : fields;
            return fields.hasPassed(deadlineMicros);
        }
        requireTime(deadlineMicros);
        return false;
    }

    @Override
    public ValueLimits limits() {
        ValueLimits own = NodeLimits.of(reading.store).own();
        return reading.downloads()
                ? new ValueLimits(
                        Math.min(own.valueBytesMax(), ReadRequest.ASSEMBLED_BYTES_MAX),
                        own.writeBytesMax(),
                        own.stringBytesMax())
                : own;
    }

    @Override
    public void put(byte[] key, byte[] value, long deadlineMicros) {
        throw onlyReads();
    }

    @Override
    public void write(byte[] key, int offset, byte[] bytes) {
        throw onlyReads();
    }

    @Override
    public void delete(byte[] key) {
        throw onlyReads();
    }

    @Override
    public void setDeadline(byte[] key, long deadlineMicros) {
        throw onlyReads();
    }

    @Override
    public void copyKey(byte[] from, byte[] to) {
        throw onlyReads();
    }

    @Override
    public void deleteKeys(KeyRange range) {
        throw onlyReads();
    }

    @Override
    public Rows create(byte[] key, KeyType type) {
        throw onlyReads();
    }

    @Override
    public int publish(byte[] channel, byte[] message, boolean sharded, int database) {
        throw onlyReads();
    }

    @Override
    public byte[] copy(byte[] value, int length) {
        throw onlyReads();
    }

    @Override
    public void beforeChange() {
        throw onlyReads();
    }

    @Override
    public void afterChange() {}

    /** A user who may write nothing has all scripts run as reads, and learns here that one needs more. */
    private IllegalStateException onlyReads() {
        reading.caller.require(Permission.WRITE);
        return new IllegalStateException("an operation changes a key, and has announced that it only reads");
    }
}
