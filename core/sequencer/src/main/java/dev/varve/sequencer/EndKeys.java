package dev.varve.sequencer;

import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.Stored;
import dev.varve.storage.format.DeadlineRow;
import java.util.List;

/**
 * Deletes {@linkplain DeadlineRow deadline rows}: with its key if that has expired, and alone if the key is gone or has
 * another deadline. Each row is decided by itself, so a renewal in time wins. The operation stops at half the size
 * of a write, since deleting the rows of collections takes room too. The result counts the deadline rows that stay.
 *
 * @param waits if false, the operation names no keys and never waits. It then skips the keys on which commands are
 *     queued, and those that are not in memory
 * @param liveRevision {@link #STORED}, or else the rows only name strings that had these indexed deadlines at this
 *     revision. Those that have not changed since need no lookup
 */
record EndKeys(List<byte[]> rows, boolean waits, long liveRevision) implements Operation {

    private static final long STORED = -1;

    /** Ends rows that are stored. */
    EndKeys(List<byte[]> rows, boolean waits) {
        this(rows, waits, STORED);
    }

    @Override
    public List<byte[]> keys() {
        return waits ? rows.stream().map(DeadlineRow::key).toList() : List.of();
    }

    @Override
    public List<byte[]> keysWithValue() {
        return List.of();
    }

    @Override
    public boolean staysInShard() {
        return true;
    }

    @Override
    public Result apply(KeyView view) {
        WriteView keys = (WriteView) view;
        if (waits) {
            keys.prior().needThread();
        }
        boolean areStored = liveRevision == STORED;
        int staying = 0;
        for (byte[] row : rows) {
            byte[] key = DeadlineRow.key(row);
            long deadline = DeadlineRow.deadlineMicros(row);
            Stored known = areStored ? null : new Stored(0, deadline, false, 0, null);
            Stored stored = keys.isHalfFull() ? Stored.COLD : keys.prior().peek(key, known, liveRevision);
            boolean isOwn = stored != null && stored.deadlineMicros() == deadline;
            if (stored != null && isOwn && deadline <= view.times().clusterMicros()) {
                keys.expire(key, stored, areStored);
            } else if (isOwn || (stored != null && stored.isCold()) || (areStored && EndFields.isFor(row, stored))) {
                staying++;
            } else if (areStored && !keys.prior().isCopied(key)) {
                keys.deadlines().deleteRow(row);
            }
        }
        return Result.of(staying);
    }
}
