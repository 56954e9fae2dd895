package dev.varve.redis;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.NumberedRead;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.StoredValue;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;

/**
 * Reads the type and the size of a key, and a string of at most {@code lengthMax} bytes. A longer string has no bytes,
 * and its negated length as the number. For a collection, the number is its size, and negative if it is large.
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record Inspect(byte[] key, int lengthMax) implements NumberedRead {

    static final byte KIND = 4;

    /** With this limit, no string is read. */
    static final int NO_BYTES = -1;

    interface Planner {

        /** Translates a command. {@code read} makes the operation that reads a key. */
        Plan plan(Arguments arguments, Function<byte[], Operation> read);
    }

    /** Creates the function of a command. */
    static PlanFunction function(Planner planner, int lengthMax) {
        return new PlanFunction(arguments -> planner.plan(arguments, key -> new Inspect(key, lengthMax)));
    }

    /** Returns the bytes of the string or the collection that was read; 0 if the key does not exist. */
    static long sizeOf(Result result) {
        byte[] value = result.value();
        if (value == null) {
            return 0;
        }
        return result.type() == KeyType.STRING && result.number() >= 0 ? value.length : Math.abs(result.number());
    }

    @Override
    public byte kind() {
        return KIND;
    }

    @Override
    public long first() {
        return lengthMax;
    }

    @Override
    public long second() {
        return 0;
    }

    @Override
    public List<byte[]> changedKeys() {
        return List.of();
    }

    @Override
    public List<byte[]> keysWithValue() {
        return List.of();
    }

    @Override
    public boolean onlyReads() {
        return true;
    }

    @Override
    public Result apply(KeyView view) {
        StoredValue found = view.get(key, lengthMax);
        if (found == null) {
            return Result.of(0);
        } else if (found.isString()) {
            return new Result(null, found.hasBytes() ? 0 : -found.length(), found.bytes());
        }
        Rows rows = Objects.requireNonNull(view.rows(key));
        return new Result(null, rows.isSmall() ? rows.sizeBytes() : -rows.sizeBytes(), new byte[0], rows.type());
    }
}
