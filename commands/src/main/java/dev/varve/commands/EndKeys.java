package dev.varve.commands;

import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.storage.Stored;
import java.util.List;

/**
 * Deletes {@linkplain DeadlineRow deadline rows}: with its key if that has expired, and alone if the key is gone or has
 * another deadline. Each row is decided by itself, so a renewal in time wins. The operation stops at half the size
 * of a write, since deleting the rows of collections takes room too. The result counts the deadline rows that stay.
 *
 * @param waits if false, the operation names no keys and never waits. It then skips the keys on which commands are
 *     queued, and those that are not in memory
 */
record EndKeys(List<byte[]> rows, boolean waits) implements Operation {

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
        int staying = 0;
        for (byte[] row : rows) {
            byte[] key = DeadlineRow.key(row);
            long deadline = DeadlineRow.deadlineMicros(row);
            Stored stored = keys.isHalfFull() ? Stored.COLD : keys.prior().peek(key);
            boolean isOwn = stored != null && stored.deadlineMicros() == deadline;
            if (stored != null && isOwn && deadline <= view.times().clusterMicros()) {
                keys.expire(key, stored);
            } else if (isOwn || (stored != null && stored.isCold()) || EndFields.isFor(row, stored)) {
                staying++;
            } else {
                keys.deadlines().deleteRow(row);
            }
        }
        return Result.of(staying);
    }
}
