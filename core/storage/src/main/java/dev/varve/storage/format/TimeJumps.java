package dev.varve.storage.format;

import java.nio.ByteBuffer;

/**
 * The row of the system keyspace with the sum of all jumps of cluster time. Remembered requests age by cluster time
 * less this sum, so that a jump does not make the store forget them.
 *
 * <pre>
 * key   = 6:u8
 * value = micros:u64    big-endian
 * </pre>
 */
public final class TimeJumps {

    private static final byte[] KEY = {6};

    private TimeJumps() {}

    /** Returns the key of the row. */
    public static byte[] key() {
        return KEY.clone();
    }

    /** Returns the sum in the value of the row, in microseconds. */
    public static long sum(byte[] value) {
        return ByteBuffer.wrap(value).getLong();
    }

    /**
     * Adds the row to the frames of an entry.
     *
     * @param first true if the row is a write of its own
     */
    public static void add(FrameEncoder frames, boolean first, long sumMicros) {
        byte[] value = ByteBuffer.allocate(Long.BYTES).putLong(sumMicros).array();
        frames.add(FrameKind.PUT, first, Frames.SYSTEM, KEY, value);
    }
}
