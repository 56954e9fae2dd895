package dev.varve.sharding.protocol;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.RangeSet;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sequencer.shards.Slice;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The keys and ranges of the {@linkplain PreparedRow prepared rows} in one replica. A spanning write may be committed
 * while such a key still has its former value, so a read that meets one must be repeated under a lock.
 *
 * <p>A reader notes the visible revision, reads, and then asks {@link #mayHave}. A row enters before it becomes
 * visible. It stays for a while after its finish, since a reader may have read before that. So the answer errs only
 * towards yes.
 *
 * <p>Thread-safe. The questions take no lock, and one comparison while no row is prepared.
 */
public final class PreparedKeys {

    /** Finished rows are kept up to this size. A reader that began before a dropped row ended gets yes. */
    private static final long FINISHED_BYTES_MAX = 256 << 10;

    private static final int KEY_OBJECT_BYTES = 64;

    /** A key of a row that is not finished has an array, and nodes in a list and in a skip list. */
    private static final int OPEN_KEY_BYTES = 96;

    /** Each reader looks at every range, so few of them are kept. */
    private static final int RANGE_BYTES = 8 << 10;

    /** {@link Moment#locked} lists so many keys of a row, and so many bytes of all rows. */
    private static final int LISTED_MAX = 256;

    private static final int LISTED_BYTES_MAX = 64 << 10;

    private static final long OPEN = Long.MAX_VALUE;

    /** Has all keys while the rows are not known. */
    private static final AttemptId UNKNOWN = new AttemptId(AttemptId.READ, 0, 0);

    /** A prepared row that has waited for so long for the outcome from its home. */
    public record Waiting(int home, Duration age) {}

    private static final class Row {
        final PreparedRow locks;
        final long addedNanos;

        /** A revision at which the finish is visible. */
        volatile long finished = OPEN;

        Row(PreparedRow locks, long addedNanos) {
            this.locks = locks;
            this.addedNanos = addedNanos;
        }

        long sizeBytes() {
            return (long) RANGE_BYTES * locks.ranges().size()
                    + locks.keys().stream()
                            .mapToLong(key -> KEY_OBJECT_BYTES + key.length)
                            .sum();
        }
    }

    private static long memoryOf(Row row) {
        long bytes = 0;
        for (byte[] key : row.locks.keys()) {
            bytes += OPEN_KEY_BYTES + key.length;
        }
        for (KeyRange range : row.locks.ranges()) {
            bytes += memoryOf(range);
        }
        return bytes;
    }

    private static long memoryOf(KeyRange range) {
        return (long) OPEN_KEY_BYTES + Descriptor.start(range).length + (range.end() == null ? 0 : range.end().length);
    }

    private static final class Waiter {
        final List<Row> rows;
        final Runnable then;

        Waiter(List<Row> rows, Runnable then) {
            this.rows = rows;
            this.then = then;
        }
    }

    private final LongSupplier ticker;

    /** The latest row of each key. Locks are exclusive, so the earlier rows of a key are finished. */
    private final ConcurrentNavigableMap<byte[], Row> byKey = new ConcurrentSkipListMap<>(Arrays::compareUnsigned);

    private final List<Row> withRanges = new CopyOnWriteArrayList<>();

    /** From this revision on no row was prepared; {@link #OPEN} while one is. */
    private volatile long clearSince;

    /** The latest finish of a row that is forgotten. It is written before the row is removed. */
    private volatile long forgotten;

    /** The oldest is first. */
    @GuardedBy("this")
    private final Map<AttemptId, Row> open = new LinkedHashMap<>();

    /** The rows whose finish is applied, but not visible yet. */
    @GuardedBy("this")
    private final List<Row> finishing = new ArrayList<>();

    private volatile boolean finishes;

    @GuardedBy("this")
    private final Deque<Row> finished = new ArrayDeque<>();

    @GuardedBy("this")
    private long finishedBytes;

    @GuardedBy("this")
    private final Set<Waiter> waiters = new LinkedHashSet<>();

    /** The memory of the open rows. Written under the lock. */
    private volatile long openBytes;

    @GuardedBy("this")
    private @Nullable Account memory;

    /** The open row that freezes the source of a merge, or null. Written under the lock. */
    private volatile @Nullable Row freeze;

    public PreparedKeys(LongSupplier ticker) {
        this.ticker = ticker;
    }

    // ---- For readers ----

    /**
     * Returns false only if no prepared row has had a key since a revision.
     *
     * @param before the revision that was visible before the read began
     */
    public boolean mayHave(byte[] key, long before) {
        if (clearSince <= before) {
            return false;
        }
        Row row = byKey.get(key);
        if (row != null && row.finished > before) {
            return true;
        }
        return (!withRanges.isEmpty() && rangesMayHave(KeyRange.closed(key, key), before)) || forgotten > before;
    }

    /** Like {@link #mayHave(byte[], long)}, for any key of a range. */
    public boolean mayHave(KeyRange range, long before) {
        if (clearSince <= before || range.isEmpty()) {
            return false;
        }
        byte[] start = Descriptor.start(range);
        for (Row row : (range.end() == null ? byKey.tailMap(start) : byKey.subMap(start, range.end())).values()) {
            if (row.finished > before) {
                return true;
            }
        }
        return rangesMayHave(range, before) || forgotten > before;
    }

    private boolean rangesMayHave(KeyRange range, long before) {
        return withRanges.stream()
                .anyMatch(row ->
                        row.finished > before && row.locks.ranges().stream().anyMatch(range::overlaps));
    }

    /**
     * Waits for the finish of the rows that are prepared by now, and have a key of a range.
     *
     * @param then runs within this call, or on the thread that applies entries. It must be quick
     * @return cancels the wait. The caller must run it at its deadline, since a row can stay for any time
     */
    public Runnable await(KeyRange range, Runnable then) {
        return await(List.of(range), then);
    }

    /** Like the other method, for the rows that have a key of any of some ranges. */
    public Runnable await(List<KeyRange> ranges, Runnable then) {
        return await(row -> ranges.stream().anyMatch(row.locks::overlaps), then);
    }

    private Runnable await(Predicate<Row> isAwaited, Runnable then) {
        synchronized (this) {
            List<Row> rows = open.values().stream().filter(isAwaited).toList();
            if (!rows.isEmpty()) {
                Waiter waiter = new Waiter(rows, then);
                waiters.add(waiter);
                return () -> cancel(waiter);
            }
        }
        then.run();
        return () -> {};
    }

    /** Returns the rows that are prepared now. */
    public synchronized Moment now() {
        return new Moment(Set.copyOf(open.values()));
    }

    /** The rows that were prepared at one moment. */
    public final class Moment {

        private final Set<Row> rows;

        private Moment(Set<Row> rows) {
            this.rows = rows;
        }

        /** Like {@link PreparedKeys#await(KeyRange, Runnable)}, for those of the rows that are younger than an age. */
        public Runnable awaitYounger(Duration age, Runnable then) {
            long sinceNanos = ticker.getAsLong() - age.toNanos();
            return await(row -> rows.contains(row) && row.addedNanos - sinceNanos > 0, then);
        }

        /** Returns the keys and ranges of the rows that are not finished yet, or one range around many. */
        public List<KeyRange> locked() {
            List<KeyRange> parts = new ArrayList<>();
            for (Row row : rows) {
                if (row.finished == OPEN) {
                    List<byte[]> keys = row.locks.keys();
                    if (keys.size() > LISTED_MAX) {
                        parts.add(KeyRange.closed(keys.getFirst(), keys.getLast()));
                    } else {
                        keys.forEach(key -> parts.add(KeyRange.closed(key, key)));
                    }
                    parts.addAll(row.locks.ranges());
                }
            }
            List<KeyRange> union = new RangeSet(parts).ranges();
            return union.stream().mapToLong(PreparedKeys::memoryOf).sum() <= LISTED_BYTES_MAX
                    ? union
                    : List.of(new KeyRange(
                            union.getFirst().start(), union.getLast().end()));
        }
    }

    private synchronized void cancel(Waiter waiter) {
        waiters.remove(waiter);
    }

    /**
     * Returns the descriptor with which this source of a merge will retire, or null if it is not frozen. The revision
     * of a frozen source can pass that of its merge, so nobody may rely on it. Takes no lock.
     */
    public @Nullable Descriptor frozen() {
        Row row = freeze;
        return row == null ? null : row.locks.retired();
    }

    /** Returns the attempt that has frozen this source of a merge, or null. Takes no lock. */
    public @Nullable AttemptId frozenBy() {
        Row row = freeze;
        return row == null ? null : row.locks.attempt();
    }

    /** Counts the keys of prepared rows in an account from now on. A replica cannot refuse them. */
    synchronized void chargeTo(Account account) {
        memory = account;
        count(0);
    }

    /** Returns the number of prepared rows. */
    public synchronized int count() {
        return open.size();
    }

    /** Returns the oldest prepared row, or null. Its age counts from when this replica has applied or loaded it. */
    public synchronized @Nullable Waiting oldest() {
        return open.values().stream()
                .filter(row -> !row.locks.attempt().equals(UNKNOWN))
                .findFirst()
                .map(row ->
                        new Waiting(row.locks.attempt().home(), Duration.ofNanos(ticker.getAsLong() - row.addedNanos)))
                .orElse(null);
    }

    // ---- For the thread that applies entries ----

    /** Enters a row that the store has. */
    public synchronized void add(PreparedRow locks) {
        Row row = new Row(
                new PreparedRow(locks.attempt(), locks.keys(), locks.ranges(), Slice.EMPTY, locks.retired()),
                ticker.getAsLong());
        if (open.putIfAbsent(locks.attempt(), row) == null) { // An entry may be applied again.
            clearSince = OPEN;
            if (locks.retired() != null) {
                freeze = row;
            }
            count(memoryOf(row));
            locks.keys().forEach(key -> byKey.put(key, row));
            if (!locks.ranges().isEmpty()) {
                withRanges.add(row);
            }
        }
    }

    @GuardedBy("this")
    private void count(long bytes) {
        long before = openBytes;
        openBytes = before + bytes;
        if (memory != null) { // In steps, so that small transactions do not reach the allocator.
            memory.settle(openBytes / Allocator.LARGE_BYTES * Allocator.LARGE_BYTES);
        }
    }

    /** Looks at a frame that is about to be applied. */
    @SuppressWarnings("exports") // FrameCursor is exported only to some modules.
    public void applying(FrameCursor frame) {
        if (frame.keyspace() != Frames.SYSTEM
                || frame.keyLength() == 0
                || frame.payload().get(frame.keyOffset()) != PreparedRow.KIND) {
            return;
        }
        byte[] key = frame.key();
        if (frame.kind() == FrameKind.DELETE) {
            finish(AttemptId.ofKey(key));
        } else if (frame.kind() == FrameKind.PUT) {
            try {
                add(PreparedRow.decodeLocks(key, frame.payload().slice(frame.valueOffset(), frame.valueLength())));
            } catch (StoreException e) {
                addAllKeys(AttemptId.ofKey(key));
            }
        }
    }

    private void addAllKeys(AttemptId attempt) {
        add(new PreparedRow(attempt, List.of(), List.of(KeyRange.all()), Slice.EMPTY));
    }

    /** Takes every key as prepared, or ends that at the next {@link #published}. */
    void setUnknown(boolean unknown) {
        if (unknown) {
            addAllKeys(UNKNOWN);
        } else {
            finish(UNKNOWN);
        }
    }

    private synchronized void finish(AttemptId attempt) {
        Row row = open.get(attempt);
        if (row != null) {
            finishing.add(row);
            finishes = true;
        }
    }

    /** Called when all applied frames are visible, up to a revision. */
    public void published(long revision) {
        if (finishes) {
            endFinishing(revision).forEach(waiter -> waiter.then.run());
        }
    }

    /** Returns the waiters that wait no longer. */
    private synchronized List<Waiter> endFinishing(long revision) {
        for (Row row : finishing) {
            if (open.remove(row.locks.attempt(), row)) {
                row.finished = revision;
                if (row.equals(freeze)) {
                    freeze = null;
                }
                count(-memoryOf(row));
                finished.add(row);
                finishedBytes += row.sizeBytes();
            }
        }
        finishing.clear();
        finishes = false;
        clearSince = open.isEmpty() ? revision : OPEN;
        while (finishedBytes > FINISHED_BYTES_MAX) {
            forget(finished.remove());
        }
        List<Waiter> served = waiters.stream()
                .filter(waiter -> waiter.rows.stream().allMatch(row -> row.finished != OPEN))
                .toList();
        served.forEach(waiters::remove);
        return served;
    }

    @GuardedBy("this")
    private void forget(Row row) {
        forgotten = row.finished;
        finishedBytes -= row.sizeBytes();
        row.locks.keys().forEach(key -> byKey.remove(key, row));
        withRanges.remove(row);
    }
}
