package dev.varve.storage.index;

import dev.varve.storage.format.BlockHandle;
import dev.varve.storage.format.VarInt;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.IntFunction;

/**
 * Collects the indexed deadlines of a table that is being written, and sorts them into its <em>records</em>. A record
 * says that there are entries with a deadline between a restart of a data block and the next one. So records are in the
 * order of deadlines, and then of keys.
 *
 * <pre>
 * key     := u64 deadline, u40 offset of the data block, u8 number of the restart      big-endian
 * payload := varint length of the data block
 * </pre>
 *
 * <p>Not thread-safe.
 */
final class DeadlineRecords {

    static final int KEY_BYTES = Long.BYTES + Short.BYTES + Integer.BYTES;

    /** The usual size of a record in its block. */
    private static final int RECORD_BYTES = 16;

    private long[] deadlines = {};

    /** The number of each entry's block, and of its restart in the lowest byte. */
    private int[] places = {};

    private int count;

    /** Receives the records in their order. */
    interface Target {
        void add(byte[] key, ByteBuffer payload) throws IOException;
    }

    static byte[] key(long deadlineMicros, long blockOffset, int restart) {
        long place = blockOffset << Byte.SIZE | restart;
        return ByteBuffer.allocate(KEY_BYTES)
                .putLong(deadlineMicros)
                .putShort((short) (place >>> Integer.SIZE))
                .putInt((int) place)
                .array();
    }

    static long deadlineMicros(byte[] key) {
        return ByteBuffer.wrap(key).getLong(0);
    }

    static int restart(byte[] key) {
        return Byte.toUnsignedInt(key[KEY_BYTES - 1]);
    }

    static long blockOffset(byte[] key) {
        return (ByteBuffer.wrap(key).getLong(KEY_BYTES - Long.BYTES) >>> Byte.SIZE) & ((1L << 40) - 1);
    }

    /** @throws IllegalArgumentException or {@link java.nio.BufferUnderflowException} if the payload is malformed */
    static BlockHandle block(byte[] key, ByteBuffer payload) {
        return new BlockHandle(blockOffset(key), VarInt.getInt(payload, Integer.MAX_VALUE));
    }

    /** Notes an entry by the numbers of its data block and of its restart there. A block has fewer than 256. */
    void add(long deadlineMicros, int block, int restart) {
        if (count == deadlines.length) {
            deadlines = Arrays.copyOf(deadlines, 1024 + count + count / 2);
            places = Arrays.copyOf(places, deadlines.length);
        }
        deadlines[count] = deadlineMicros;
        places[count++] = Math.toIntExact((long) block << Byte.SIZE | restart);
    }

    /** Returns about how much the records will take in the file. They take half as much again in memory. */
    long sizeBytes() {
        return (long) RECORD_BYTES * count;
    }

    /**
     * Passes the records on. Called once.
     *
     * @param blocks returns the handle of the data block with a number
     */
    DeadlineSpan finish(IntFunction<BlockHandle> blocks, Target target) throws IOException {
        if (count == 0) {
            return DeadlineSpan.NONE;
        }
        long[] sorted = Arrays.copyOf(deadlines, count);
        Arrays.sort(sorted);
        long[] records = deadlines; // The rank of a deadline and a place fit into one number.
        for (int i = 0; i < count; i++) {
            records[i] = (long) Arrays.binarySearch(sorted, deadlines[i]) << Integer.SIZE | places[i];
        }
        Arrays.sort(records, 0, count);
        ByteBuffer payload = ByteBuffer.allocate(Long.BYTES);
        for (int i = 0; i < count; i++) {
            if (i == 0 || records[i] != records[i - 1]) {
                BlockHandle block = blocks.apply((int) records[i] >>> Byte.SIZE);
                VarInt.put(payload.clear(), block.length());
                long deadline = sorted[(int) (records[i] >>> Integer.SIZE)];
                target.add(key(deadline, block.offset(), (int) records[i] & 0xff), payload.flip());
            }
        }
        return new DeadlineSpan(count, sorted[0], sorted[count - 1]);
    }
}
