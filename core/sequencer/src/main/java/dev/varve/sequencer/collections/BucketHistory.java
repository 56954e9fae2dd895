package dev.varve.sequencer.collections;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The counts of some stored rows after the last applied write, and the latest changes of these rows. A reader undoes
 * the changes that its revision lacks. Buckets that it has counted are brought up to date by the same changes. Not
 * thread-safe.
 */
final class BucketHistory {

    /**
     * A row that was added (1) or removed (-1), or a range whose rows have changed in an unknown way.
     *
     * @param to the exclusive end of the range; null for a row
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    record Change(long revision, byte[] from, byte @Nullable [] to, int rows) {

        /** @param direction 1 to make the change, -1 to undo it */
        private Buckets applyTo(Buckets buckets, int direction) {
            return to == null ? buckets.add(from, direction * rows) : buckets.forget(from, to);
        }

        private int memoryBytes() {
            return Buckets.OBJECT_BYTES
                    + Buckets.ARRAY_BYTES
                    + from.length
                    + (to == null ? 0 : Buckets.ARRAY_BYTES + to.length);
        }
    }

    /** Old changes are looked for after so many new ones, and when their number has doubled. */
    private static final int TRIM_CHANGES = 32;

    private Buckets newest;
    private List<Change> changes = new ArrayList<>();
    private long changeBytes;
    private int trimAt = TRIM_CHANGES;

    /** Invariant: after {@link #beginAfter}, the list has all changes of later revisions. */
    private long since;

    BucketHistory(byte kind) {
        newest = Buckets.gap(kind);
    }

    static Buckets redo(Buckets buckets, List<Change> changes) {
        Buckets result = buckets;
        for (Change change : changes) {
            result = change.applyTo(result, 1);
        }
        return result;
    }

    static Buckets undo(Buckets buckets, List<Change> changes) {
        Buckets result = buckets;
        for (Change change : changes.reversed()) {
            result = change.applyTo(result, -1);
        }
        return result;
    }

    Buckets newest() {
        return newest;
    }

    /** Notes that changes up to a revision may be missing. */
    void beginAfter(long revision) {
        since = Math.max(since, revision);
    }

    void add(Change change) {
        newest = change.applyTo(newest, 1);
        changes.add(change);
        changeBytes += change.memoryBytes();
    }

    /** Takes over buckets that are up to date. */
    void enter(Buckets counted) {
        newest = newest.with(counted);
    }

    /** Returns a view of the changes after a revision, or null if some are missing. */
    @Nullable
    List<Change> after(long revision) {
        return revision < since ? null : changes.subList(indexAfter(revision), changes.size());
    }

    private int indexAfter(long revision) {
        int low = 0;
        int high = changes.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (changes.get(middle).revision <= revision) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Returns whether {@link #trim} is due. */
    boolean isLong(long bytesMax) {
        return changes.size() >= trimAt || changeBytes > bytesMax;
    }

    /** Drops the changes that no reader lacks. If the others exceed a size, drops the older ones down to half of it. */
    void trim(long oldestRead, long bytesMax) {
        int dropped = indexAfter(oldestRead);
        for (int i = 0; i < dropped; i++) {
            changeBytes -= changes.get(i).memoryBytes();
        }
        long keptBytes = changeBytes > bytesMax ? bytesMax / 2 : changeBytes;
        while (changeBytes > keptBytes) {
            changeBytes -= changes.get(dropped++).memoryBytes();
        }
        if (dropped > 0) {
            beginAfter(changes.get(dropped - 1).revision);
            changes = new ArrayList<>(changes.subList(dropped, changes.size()));
        }
        trimAt = 2 * changes.size() + TRIM_CHANGES;
    }

    long memoryBytes() {
        return newest.memoryBytes + changeBytes;
    }
}
