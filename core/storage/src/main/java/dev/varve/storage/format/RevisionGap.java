package dev.varve.storage.format;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Revisions that a log has skipped, because clients may have seen them on writes that are lost. A row of the system
 * keyspace records the gap, in the first write after it. Needs {@link ClusterLevel#VERSION_0_7}.
 *
 * <pre>
 * key   = 39:u8 end:u64             big-endian
 * value = start:u64 recovery:u64
 * </pre>
 *
 * @param start the last revision before the gap
 * @param end the first position after the gap. The next write has a higher revision
 * @param recovery identifies the last {@linkplain #recovery(long, int, int) recovery} of a shard, or is
 *     {@link #RESTART}
 */
public record RevisionGap(long start, long end, long recovery) {

    /** Stands in place of a recovery, in a store that has had none. */
    public static final long RESTART = 0;

    /** The first byte of the keys. */
    public static final byte KIND = 39;

    private static final int KEY_BYTES = 1 + Long.BYTES;
    private static final int VALUE_BYTES = 2 * Long.BYTES;

    /** Identifies a recovery. The epoch would not do, since children and restored shards inherit the rows. */
    public static long recovery(long incarnation, int shard, int epoch) {
        return incarnation ^ ((long) shard << Integer.SIZE | epoch);
    }

    /** Returns the gap of a row, or null if the row is of another kind. */
    public static @Nullable RevisionGap of(byte[] key, byte[] value) {
        if (key.length != KEY_BYTES || key[0] != KIND || value.length < VALUE_BYTES) {
            return null;
        }
        ByteBuffer fields = ByteBuffer.wrap(value);
        return new RevisionGap(fields.getLong(), ByteBuffer.wrap(key).getLong(1), fields.getLong());
    }

    /** Returns whether a revision lies in the gap. */
    public boolean contains(long revision) {
        return start < revision && revision < end;
    }

    public byte[] key() {
        return ByteBuffer.allocate(KEY_BYTES).put(KIND).putLong(end).array();
    }

    /**
     * Adds the row to the frames of an entry.
     *
     * @param first true if the row begins a write
     */
    public void addTo(FrameEncoder frames, boolean first) {
        byte[] value = ByteBuffer.allocate(VALUE_BYTES)
                .putLong(start)
                .putLong(recovery)
                .array();
        frames.add(FrameKind.PUT, first, Frames.SYSTEM, key(), value);
    }
}
