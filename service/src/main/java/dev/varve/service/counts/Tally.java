package dev.varve.service.counts;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.Consistency;
import dev.varve.commands.OverdueKeys;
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

    /** Reading a change from the log takes about as long as counting so many keys. */
    private static final int KEYS_PER_CHANGE = 4;

    /** So many bytes of the log count as a change. */
    private static final int CHANGE_BYTES = 1024;

    /** A sample reads about so many keys, however many there are. */
    private static final long SAMPLED_KEYS = 2_000_000;

    private final Store store;
    private final OverdueKeys overdue;
    private final List<KeyRange> ranges;
    private final WriteVisitor writes = new Writes();

    private Count count;
    private KeySpread spread = KeySpread.UNKNOWN;

    /** The count knows of all writes up to this revision. */
    private long revision;

    /** The state to which the running update brings the count; null between updates. */
    private @Nullable Snapshot target;

    private long targetMicros;

    /** Null unless the update reads the log. */
    private @Nullable Changes log;

    private long changesLeft;

    /** @param ranges in order, without overlaps */
    public Tally(Store store, OverdueKeys overdue, List<KeyRange> ranges) {
        this.store = store;
        this.overdue = overdue;
        this.ranges = ranges;
        this.count = new ExactCount(ranges);
    }

    /**
     * Takes one step of an update, and begins one if none is running. May wait for the disk.
     *
     * @return the keys as of the first step or later; null if the update needs another step
     * @throws StoreException if the keys cannot be read. The next step begins a new update
     */
    public @Nullable KeyCount step() {
        try {
            if (target == null) {
                begin();
            }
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

    /** Returns where the keys of the last result lie. */
    public KeySpread spread() {
        return spread;
    }

    /** Ends the running update, and forgets the count. */
    public void abandon() {
        release();
        count = new ExactCount(ranges);
    }

    private void begin() {
        targetMicros = overdue.latestMicros(Consistency.STALE);
        target = overdue.snapshot(store, Consistency.STALE);
        changesLeft = Math.min(count.result().keys(), SAMPLED_KEYS) / KEYS_PER_CHANGE;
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
        boolean isLarge = result.keys() > Count.EXACT_KEYS_MAX;
        release();
        if (isLarge && count instanceof ExactCount) {
            count = new SampledCount(store, ranges);
            return null;
        }
        spread = count.spread();
        if (!isLarge && count instanceof SampledCount) {
            count = new ExactCount(ranges); // The sample has skipped nothing, so its result is exact.
        }
        return result;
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
