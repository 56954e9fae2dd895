package dev.varve.storage.format;

import java.nio.ByteBuffer;

/**
 * The level of a cluster: a number that says which formats its nodes may write. Every version can read level 0. A row
 * of the system keyspace holds the level, so that all members agree on it. The manifest of each store holds it too, so
 * that a version that cannot read the level refuses the store. A single server counts as a cluster of one node.
 *
 * <p>This version writes at {@link #BASE} and above. The level rises by itself, and no request raises it. A feature
 * that writes what the last release would misread compares the level with its constant here. The levels up to
 * {@link #VERSION_0_5} are released, and get no further meaning. Those below it only describe stored data.
 *
 * <pre>
 * key   = 5:u8
 * value = level:u32     big-endian
 * </pre>
 */
public final class ClusterLevel {

    /** Allows to take rights from {@code anonymous}, secrets that expire, and jumps of cluster time. */
    public static final int USERS = 1;

    /** Allows keys with a deadline. */
    public static final int DEADLINES = 2;

    /** Allows Redis commands that the leader runs: collections, databases, channels and scripts. */
    public static final int REDIS = 5;

    /** Allows writes that exceed one batch: patches of collections, and writes in several records. */
    public static final int LARGE_WRITES = 6;

    /** Allows shards: revisions with gaps, and splits. A cluster that only has the level writes none of these. */
    public static final int SHARDS = 7;

    /** Allows the Redis commands that version 0.3 does not know, the rows that they write, and indexed deadlines. */
    public static final int MORE_REDIS = 8;

    /** Allows the commands, rows and messages that version 0.5.0 has added. */
    public static final int VERSION_0_5 = 9;

    /** Allows the formats and messages that version 0.7.0 adds. */
    public static final int VERSION_0_7 = 10;

    /** The lowest level at which this version writes. Older data rise to it before anything else is written. */
    public static final int BASE = VERSION_0_5;

    /** The highest level that this version can read. */
    public static final int HIGHEST = VERSION_0_7;

    private static final byte KIND = 5;

    private ClusterLevel() {}

    /** The oldest version of Varve that can read a level. */
    public static String oldestVersion(int level) {
        return switch (level) {
            case 0 -> "0.1.0";
            case 1, 2, 3 -> "0.2.0";
            case 4, 5 -> "0.3.0";
            case 6, 7, 8 -> "0.4.0";
            case VERSION_0_5 -> "0.5.0";
            case VERSION_0_7 -> "0.7.0";
            default -> throw new IllegalArgumentException("this version does not know level " + level);
        };
    }

    /** The frames of a client write that sets the level. */
    public static FrameEncoder row(int level) {
        return add(new FrameEncoder(Frames.HEADER_BYTES + 1 + Integer.BYTES), level);
    }

    /** Lets a client write set the level, too. */
    public static FrameEncoder add(FrameEncoder frames, int level) {
        byte[] value = ByteBuffer.allocate(Integer.BYTES).putInt(level).array();
        return frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, new byte[] {KIND}, value);
    }

    /** The level that the current frame of a cursor sets; 0 if it sets none. */
    public static int setBy(FrameCursor frame) {
        boolean sets = frame.keyspace() == Frames.SYSTEM
                && frame.kind() == FrameKind.PUT
                && frame.keyLength() == 1
                && frame.payload().get(frame.keyOffset()) == KIND
                && frame.valueLength() >= Integer.BYTES;
        return sets ? Integer.reverseBytes(frame.payload().getInt(frame.valueOffset())) : 0;
    }

    /** The level that a version must be able to read to apply the current frame of a cursor. */
    public static int neededBy(FrameCursor frame) {
        if (frame.kind() == FrameKind.STEP
                || (frame.keyspace() == Frames.SCOPED_CHANNELS && frame.kind() == FrameKind.MESSAGE)) {
            return VERSION_0_7;
        }
        if (frame.hasOrigin()) {
            return VERSION_0_5;
        }
        if (FrameKind.isOfShards(frame.kind())) {
            return SHARDS;
        }
        if (frame.kind() == FrameKind.PART || frame.kind() == FrameKind.COMMIT) {
            return LARGE_WRITES;
        }
        if (frame.keyspace() == Frames.EVENTS || frame.isIndexed()) {
            return MORE_REDIS;
        }
        if (frame.hasAttributes() || frame.keyspace() == Frames.ROWS || frame.kind() == FrameKind.MESSAGE) {
            return REDIS;
        }
        return frame.deadlineMicros() == 0 ? setBy(frame) : DEADLINES;
    }

    /**
     * Checks that this version can read a level.
     *
     * @param where what has the level, for the message
     */
    public static void check(int level, String where) throws UnsupportedVersionException {
        if (Integer.compareUnsigned(level, HIGHEST) > 0) {
            throw new UnsupportedVersionException(where + " needs a newer Varve: its cluster has level "
                    + Integer.toUnsignedString(level) + ", this program reads up to level " + HIGHEST);
        }
    }
}
