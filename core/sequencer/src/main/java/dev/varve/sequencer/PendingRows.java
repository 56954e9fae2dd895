package dev.varve.sequencer;

import dev.varve.sequencer.collections.RowChanges;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The rows that the pending writes of one key have changed. Guarded by the sequencer's lock.
 *
 * <p>A slow run reads the rows without the lock, and without a copy. It owns the key, so no write enters meanwhile.
 * Writes that end meanwhile stay until the next use of the key. Their rows are then both here and in the applied state,
 * so the run sees them wherever it looks.
 */
final class PendingRows {

    private final RowChanges rows = new RowChanges();

    /** The last pending write that deletes a range of rows, or null. Readers of rows wait for its end. */
    private @Nullable RowChanges trim;

    /** The writes that have ended since a slow run got the rows; null if none has them. */
    private @Nullable List<RowChanges> endedWhileLent;

    void enter(RowChanges write) {
        takeBack();
        rows.enter(write);
        trim = write.deletesRanges() ? write : trim;
    }

    @SuppressWarnings("ReferenceEquality")
    void forget(RowChanges write) {
        trim = trim == write ? null : trim;
        if (endedWhileLent == null) {
            rows.forget(write);
        } else {
            endedWhileLent.add(write);
        }
    }

    /** Returns whether a pending write deletes a range of rows. */
    boolean awaitsTrim() {
        return trim != null;
    }

    /** Returns the rows for a run that may use the key. No earlier run reads them any more. */
    RowChanges use(boolean slow) {
        takeBack();
        endedWhileLent = slow ? new ArrayList<>(0) : null;
        return rows;
    }

    private void takeBack() {
        if (endedWhileLent != null) {
            endedWhileLent.forEach(rows::forget);
            endedWhileLent = null;
        }
    }
}
