package dev.varve.sequencer;

import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.format.DeadlineRow;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Deletes some overdue fields of the hashes whose {@linkplain DeadlineRow deadline rows} are due. Each such hash gets a
 * later row, if it still has deadlines. The former row is then stale, and {@link EndKeys} deletes it. So a hash with
 * very many overdue fields takes turns with other keys.
 *
 * @param waits as for {@link EndKeys}
 */
record EndFields(List<byte[]> rows, boolean waits) implements Operation {

    /** The hashes of one command share this number. Writes of these hashes wait meanwhile. */
    private static final int FIELDS_MAX = 2000;

    /** A field has three rows, each with the key and a suffix of up to 301 bytes. */
    private static final int ROW_BYTES_MAX = 400;

    /** Returns whether a deadline row is the one that a hash has for its fields. */
    static boolean isFor(byte[] row, @Nullable Stored key) {
        try {
            return key != null
                    && key.isHead()
                    && key.value() != null
                    && Head.decode(key.value()).fieldsDueMicros() == DeadlineRow.deadlineMicros(row);
        } catch (StoreException e) {
            return false; // Damage is reported elsewhere.
        }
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
        keys.prior().needThread();
        for (byte[] row : rows) {
            byte[] key = DeadlineRow.key(row);
            Rows hash = !keys.isHalfFull() && isFor(row, keys.prior().peek(key)) ? view.rows(key) : null;
            if (hash != null) {
                long fitting = view.limits().writeBytesMax() / 4 / (3L * (2 * key.length + ROW_BYTES_MAX));
                long before = hash.count();
                HashRows.of(key, hash, view).deleteOverdue(Math.clamp(fitting, 1, FIELDS_MAX / rows.size()));
                if (hash.count() < before) {
                    view.emit(KeyEvent.HEXPIRED, key);
                }
            }
        }
        return Result.of(0);
    }
}
