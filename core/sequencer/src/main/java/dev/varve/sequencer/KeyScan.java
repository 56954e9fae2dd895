package dev.varve.sequencer;

import dev.varve.sequencer.collections.StoredRows;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView.KeyVisitor;
import dev.varve.sequencer.operations.ScanLimit;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoredCursor;
import java.util.Arrays;
import java.util.Iterator;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Visits the committed keys of ranges with the changes of one command. The command holds the ranges. A scan costs
 * only what it passes, however many keys the command has changed. Not thread-safe.
 */
final class KeyScan {

    /** The changes of the command. */
    interface Changes {

        /** Returns whether the command has changed or deleted a key, so that its committed state does not count. */
        boolean hides(byte[] key);

        /** Returns the type of a key that the command has changed, or null if it does not exist. */
        @Nullable
        KeyType type(byte[] key);
    }

    private final PriorState prior;
    private final Changes changes;
    private final ScanLimit limit = new ScanLimit();

    /** The changed keys that may exist. */
    private final NavigableSet<byte[]> written = new TreeSet<>(Arrays::compareUnsigned);

    KeyScan(PriorState prior, Changes changes) {
        this.prior = prior;
        this.changes = changes;
    }

    /** Notes that the command has changed a key. */
    void changed(byte[] key, boolean exists) {
        if (exists) {
            written.add(key);
        } else {
            written.remove(key);
        }
    }

    /** Notes that the command has deleted a range that is not empty. */
    void deleted(KeyRange range) {
        keysIn(written, range).clear();
    }

    /** Returns a view of the keys in a range that is not empty. */
    static NavigableSet<byte[]> keysIn(NavigableSet<byte[]> keys, KeyRange range) {
        NavigableSet<byte[]> from = range.start() == null ? keys : keys.tailSet(range.start(), true);
        return range.end() == null ? from : from.headSet(range.end(), false);
    }

    /** Returns false if the visitor wants no more keys. */
    boolean visit(KeyRange range, KeyVisitor visitor) {
        if (range.isEmpty()) {
            return true;
        }
        Iterator<byte[]> own = keysIn(written, range).iterator();
        byte[] next = own.hasNext() ? own.next() : null;
        long absent = 0;
        try (StoredCursor cursor = prior.scan(range).pausing()) {
            while (true) {
                byte[] key = StoredRows.next(cursor, prior) ? cursor.key() : null;
                boolean isOwn = false;
                while (next != null && (key == null || Arrays.compareUnsigned(next, key) <= 0)) {
                    isOwn = Arrays.equals(next, key);
                    count(next);
                    KeyType type = changes.type(next);
                    if (type != null && !visitor.visit(next, () -> type)) {
                        return false;
                    }
                    next = own.hasNext() ? own.next() : null;
                }
                if (key == null) {
                    return true;
                } else if (!isOwn) {
                    count(key);
                    boolean isAbsent = !cursor.isPause() && (changes.hides(key) || prior.isGone(cursor));
                    boolean goesOn = isAbsent
                            ? ++absent % StoredCursor.PAUSE_KEYS != 0 || visitor.pause(key)
                            : StoredRows.show(cursor, visitor);
                    if (!goesOn) {
                        return false;
                    }
                }
            }
        }
    }

    private void count(byte[] key) {
        prior.spend(1, 0);
        limit.count(key);
    }
}
