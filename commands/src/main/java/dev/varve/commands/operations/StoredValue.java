package dev.varve.commands.operations;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The value of a key that exists.
 *
 * @param bytes the stored bytes, which nobody may modify
 * @param deadlineMicros when the key expires, in cluster time; 0 for never
 */
public record StoredValue(byte[] bytes, long deadlineMicros) {

    /** Stands for bytes that nobody needs. */
    static final byte[] NOT_READ = {};

    /** Returns a key that exists, and whose bytes nobody needs. */
    public static StoredValue withoutBytes(long deadlineMicros) {
        return new StoredValue(NOT_READ, deadlineMicros);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof StoredValue value
                && deadlineMicros == value.deadlineMicros
                && Arrays.equals(bytes, value.bytes);
    }

    @Override
    public int hashCode() {
        return 31 * Arrays.hashCode(bytes) + Long.hashCode(deadlineMicros);
    }
}
