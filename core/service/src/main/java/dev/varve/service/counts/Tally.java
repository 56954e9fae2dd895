package dev.varve.service.counts;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.OverdueKeys;
import dev.varve.storage.Changes;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteVisitor;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the number of keys in some ranges of a store. Writes do nothing for it. Each update reads their keys from the
 * log instead, unless counting again is cheaper. Between two updates it holds nothing of the store. Not thread-safe,
 * but one thread may take over from another.
 */
public final class Tally {

    /** {@code DBSIZE} is exact up to this number. */
    public static final long EXACT_KEYS = 10_000_000;

    /** Up to this number, an exact count takes no longer than an estimate. */
    public static final long FEW_KEYS = 100_000;

    /** The memory that a tally may take unless it is {@linkplain #limitTo given more}. */
    public static final long SMALL_BYTES = 128 << 10;

    /**
     * The state that an update counts. It must be closed, unless an update has begun with it.
     *
     * @param micros the latest deadline that has passed
     * @param isGiven whether the reader has chosen that time, which may then be earlier than that of the last moment
     */
    public record Moment(long micros, boolean isGiven, Snapshot snapshot) {}

    /** Reading a change from the log takes about as long as counting so many keys. */
    private static final int KEYS_PER_CHANGE = 4;

    /** So many bytes of the log count as a change. */
    private static final int CHANGE_BYTES = 1024;

    /** A sample reads about so many keys, however many there are. */
    private static final long SAMPLED_KEYS = 2_000_000;

    private final Store store;
    private final OverdueKeys overdue;
    private final List<KeyRange> ranges;
    private final long exactKeys;
    private long bytesMax = SMALL_BYTES;
    private final WriteVisitor writes = new Writes();

    private Count count;

    /** The count knows of all writes up to this revision. */
    private long revision;

    /** The state to which the running update brings the count; null between updates. */
    private @Nullable Snapshot target;

    private long targetMicros;

    /** How often the running update has replaced an estimate by an exact count. */
    private int refinements;

    /** Null unless the update reads the log. */
    private @Nullable Changes log;

    private long changesLeft;

    /**
     * @param ranges in order, without overlaps
     * @param exactKeys results up to this number are exact, and of one moment. Larger ones may be estimates
     */
    public Tally(Store store, OverdueKeys overdue, List<KeyRange> ranges, long exactKeys) {
        this.store = store;
        this.overdue = overdue;
        this.ranges = ranges;
        this.exactKeys = exactKeys;
        this.count = exactUpTo(FEW_KEYS); // An estimate tells whether reading further is worthwhile.
    }

    /** Returns the highest estimate for which there may be no more than some keys. It is within 5 %. */
    public static long estimateMax(long keys) {
        return keys + keys * 6 / 100;
    }

    /** The count gives up only where no estimate leads back to it. */
    private ExactCount exactUpTo(long keys) {
        return new ExactCount(ranges, estimateMax(estimateMax(keys)));
    }

    /** Returns the present state. Any thread may call this. */
    public Moment now() {
        return new Moment(overdue.latestMicros(Consistency.STALE), false, overdue.snapshot(store, Consistency.STALE));
    }

    /** Like {@link #now}, with the deadlines up to a time as passed; see {@link OverdueKeys#snapshotAt}. */
    public Moment at(long micros) {
        return new Moment(micros, true, OverdueKeys.snapshotAt(store, micros));
    }

    /**
     * Takes one step of the update that has begun. May wait for the disk.
     *
     * @return the keys at its moment; null if the update needs another step
     * @throws StoreException if the keys cannot be read. That ends the update
     */
    public @Nullable KeyCount step() {
        try {
            if (log != null) {
                readLog(log);
            } else if (!count.step()) {
                return end();
            }
            return null;
        } catch (RuntimeException | Error e) {
            abandon();
            throw e;
        }
    }

    /** Returns where the keys of the last result lie. Called between updates. */
    public KeySpread spread() {
        return count.spread();
    }

    /** Returns the memory that grows with the keys. */
    public long sizeBytes() {
        return count.sizeBytes();
    }

    /** Limits that memory. With less memory, each change makes the tally read more keys again. */
    public void limitTo(long bytes) {
        bytesMax = bytes;
        count.limitTo(bytes);
    }

    /** Ends the running update, and forgets the count. */
    public void abandon() {
        release();
        count = exactUpTo(FEW_KEYS);
    }

    /** Begins an update. Its moment must not be earlier than that of the last one. */
    public void begin(Moment moment) {
        if (moment.isGiven && moment.micros < targetMicros) {
            abandon(); // The count lacks keys that have expired since.
        }
        targetMicros = moment.micros;
        target = moment.snapshot;
        refinements = 0;
        long keys = count.result().keys();
        changesLeft = (count instanceof ExactCount ? keys : Math.min(keys, SAMPLED_KEYS)) / KEYS_PER_CHANGE;
        long missed = target.revision() - revision;
        // The revisions of a shard have gaps, so only reading the log shows how many writes were missed.
        if (missed > 0 && (missed <= changesLeft || store.state().isSharded())) {
            try {
                log = store.reader().changes(revision, _ -> false, _ -> false);
                return;
            } catch (StoreException e) {
                // The log has been truncated.
            }
        }
        beginCount(missed == 0);
    }

    private void readLog(Changes changes) {
        long last = requireNonNull(target).revision();
        boolean goesOn = true;
        try {
            for (long pause = changesLeft - Count.STEP_ENTRIES;
                    goesOn && changesLeft > pause && changes.position() < last; ) {
                changesLeft -= 1 + changes.bytesAhead() / CHANGE_BYTES;
                goesOn = changesLeft >= 0 && changes.visitNext(writes);
            }
        } catch (StoreException e) {
            goesOn = false; // The keys may be readable although this part of the log is gone or damaged.
        }
        boolean knowsAll = changes.position() >= last;
        if (knowsAll || !goesOn || !count.wantsChanges()) {
            changes.close();
            log = null;
            beginCount(knowsAll);
        }
    }

    private void beginCount(boolean knowsChanges) {
        if (!knowsChanges) {
            count.changedAll();
        }
        revision = requireNonNull(target).revision();
        count.begin(StoredKeys.of(target), targetMicros);
    }

    /** Returns null if the number of keys needs the other kind of count. */
    private @Nullable KeyCount end() {
        KeyCount result = count.result();
        if (count instanceof ExactCount exact && exact.hasGivenUp()) {
            return countAgain(new SampledCount(store, ranges, estimateMax(exactKeys)));
        } else if (count instanceof SampledCount && result.keys() <= estimateMax(exactKeys)) {
            // A sample shows the newest state, which may have far fewer keys than the moment. So the limit grows.
            return countAgain(exactUpTo(exactKeys << refinements++));
        }
        release();
        return result;
    }

    private @Nullable KeyCount countAgain(Count other) {
        count.close();
        count = other;
        count.limitTo(bytesMax);
        beginCount(false);
        return null;
    }

    private void release() {
        count.close();
        if (log != null) {
            log.close();
            log = null;
        }
        if (target != null) {
            target.close();
            target = null;
        }
    }

    static boolean contains(List<KeyRange> ranges, byte[] key) {
        for (KeyRange range : ranges) {
            if (range.contains(key)) {
                return true;
            }
        }
        return false;
    }

    /** Passes the changes within the ranges to the count. */
    private final class Writes implements WriteVisitor {

        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
            changed(key);
        }

        @Override
        public void delete(byte[] key, boolean expired) {
            changed(key);
        }

        private void changed(byte[] key) {
            changesLeft--;
            if (contains(ranges, key)) {
                count.changed(key);
            }
        }

        @Override
        public void deleteRange(KeyRange range) {
            changesLeft--;
            if (ranges.stream().anyMatch(range::overlaps)) {
                count.deleted(range);
            }
        }

        @Override
        public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {}
    }
}
