package dev.varve.commands.operations;

/**
 * The value of a key that exists.
 *
 * @param bytes the stored bytes, which nobody may modify
 * @param deadlineMicros when the key expires, in cluster time; 0 for never
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record StoredValue(byte[] bytes, long deadlineMicros) {

    /** Stands for bytes that nobody needs. */
    private static final byte[] NOT_READ = {};

    /** Returns a key that exists, and whose bytes nobody needs. */
    public static StoredValue withoutBytes(long deadlineMicros) {
        return new StoredValue(NOT_READ, deadlineMicros);
    }
}
