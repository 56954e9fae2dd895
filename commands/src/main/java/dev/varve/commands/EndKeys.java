package dev.varve.commands;

import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import java.util.List;

/**
 * Deletes {@linkplain DeadlineRow deadline rows}: with its key if that has expired, and alone if the key is gone or has
 * another deadline. Each row is decided by itself, so a renewal in time wins. The result counts the rows that stay.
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
    public Result apply(KeyView view) {
        WriteView keys = (WriteView) view;
        if (waits) {
            keys.prior().needThread();
        }
        int staying = 0;
        for (byte[] row : rows) {
            byte[] key = DeadlineRow.key(row);
            long deadline = DeadlineRow.deadlineMicros(row);
            long stored = keys.prior().storedDeadline(key);
            if (stored == deadline && deadline <= view.times().clusterMicros()) {
                keys.expire(key, deadline);
            } else if (stored == deadline || stored == PriorState.UNKNOWN) {
                staying++;
            } else {
                keys.deleteRow(row);
            }
        }
        return Result.of(staying);
    }
}
