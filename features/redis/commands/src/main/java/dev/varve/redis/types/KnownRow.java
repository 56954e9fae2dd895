package dev.varve.redis.types;

import dev.varve.sequencer.operations.Rows;
import java.util.Objects;

/** A row that is known to exist. It is read only on demand, and without a scan. */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record KnownRow(Rows rows, byte[] suffix) implements Rows.Row {

    @Override
    public int length() {
        return rows.length(suffix);
    }

    @Override
    public byte[] value() {
        return Objects.requireNonNull(rows.get(suffix), "a row of the collection is missing");
    }
}
