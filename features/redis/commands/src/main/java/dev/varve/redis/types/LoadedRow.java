package dev.varve.redis.types;

import dev.varve.sequencer.operations.Rows;

/** A row whose value is in memory. It stays valid after the scan that has found it. */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record LoadedRow(byte[] suffix, byte[] value) implements Rows.Row {

    @Override
    public int length() {
        return value.length;
    }
}
