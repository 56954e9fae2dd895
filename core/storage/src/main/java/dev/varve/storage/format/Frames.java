package dev.varve.storage.format;

import java.nio.ByteBuffer;

/**
 * The layout of a frame. A frame holds one change and its own checksum, so that one value can be read and verified
 * alone.
 *
 * <pre>
 *  0  u32  CRC32C of the rest of the frame; salted with segment id and offset on disk, plain elsewhere
 *  4  u8   kind: see {@link FrameKind}
 *  5  u8   flags: 1 first frame of a client write, 2 deadline present, 4 and 8 codec (0 none, 1 LZ4, 2 zstd),
 *              16 attributes present, 32 the deadline is indexed, 64 origin present
 *  6  u16  keyspace: 0 user data, 1 system data, 2 rows, 3, 4 and 6 channels, 5 events; others are reserved
 *  8  u16  length of the key
 * 10  u32  length of the value as stored
 * 14 [u64] deadline in microseconds of cluster time, if flag 2: of a put, when the key ends; of a delete, the deadline
 *              at which the key has ended
 *    [u64] origin, if flag 64
 *    [u32] length of the value before compression, if it is compressed
 *         key
 *         attributes, if flag 16; they count as part of the value's length
 *         value
 * </pre>
 */
public final class Frames {

    /** Size of the fixed part in bytes. */
    public static final int HEADER_BYTES = 14;
    /** Flag: the first frame of a client write. */
    public static final int FIRST = 1;
    /** Flag: a deadline follows the fixed part. */
    public static final int EXPIRES = 2;
    /** Mask of the codec. */
    public static final int CODEC_MASK = 12;
    /** Flag of a put: the value starts with attributes. Such a value is the head of a collection. */
    public static final int ATTRIBUTES = 16;
    /** Flag of a user's string with a deadline: the key expires although it has no {@link DeadlineRow}. */
    public static final int INDEXED = 32;
    /** The flags of a put that its writer chooses, and that stay with the value wherever it is stored. */
    public static final int MARKS = ATTRIBUTES | INDEXED;
    /**
     * Flag of a put whose revision, as clients see it, comes from another shard. This <em>origin</em> is the commit
     * revision of a finish, or the revision before a merge. It is greater than 0, and may exceed the real revision.
     */
    public static final int ORIGIN = 64;
    /** Position of the codec's lowest bit in the flags. */
    static final int CODEC_SHIFT = 2;
    /** The codec bits of a value that is not compressed. */
    public static final int NO_CODEC = 0;
    /** The flags that a frame of the log may have. A frame with another flag is refused. */
    public static final int SUPPORTED_FLAGS = FIRST | EXPIRES | MARKS | ORIGIN;
    /** The flags that a frame of a value segment may have. */
    public static final int STORED_FLAGS = SUPPORTED_FLAGS | CODEC_MASK;

    /** The keyspace of user data. */
    public static final int USER = 0;
    /** The keyspace of system data. */
    public static final int SYSTEM = 1;
    /** The keyspace of the rows of collections: see {@link RowKeys}. */
    public static final int ROWS = 2;
    /** The keyspace of a message to a channel. */
    public static final int CHANNELS = 3;
    /** The keyspace of a message to a sharded channel. */
    public static final int SHARDED_CHANNELS = 4;

    /** The keyspace of a message that is a keyspace event. Its key is the key that it concerns. */
    public static final int EVENTS = 5;

    /** The keyspace of a message with a scope, which replaces 3 and 4 from level 10 on: see {@link ScopedChannel}. */
    public static final int SCOPED_CHANNELS = 6;

    private Frames() {}

    /**
     * True if the flags contain one that is not in {@code applied}, name a codec that this version does not know, or
     * index anything but the deadline of a string.
     */
    public static boolean areUnsupported(int flags, int applied) {
        return (flags & ~applied) != 0
                || (flags & CODEC_MASK) == CODEC_MASK
                || ((flags & INDEXED) != 0 && (flags & (EXPIRES | ATTRIBUTES)) != EXPIRES);
    }

    /** Adds {@link #EXPIRES} to flags if there is a deadline, that is, if it is not 0. */
    public static int withDeadline(int flags, long deadlineMicros) {
        return deadlineMicros == 0 ? flags : flags | EXPIRES;
    }

    /** Adds {@link #ORIGIN} to flags if there is an origin, that is, if it is not 0. */
    public static int withOrigin(int flags, long origin) {
        return origin == 0 ? flags : flags | ORIGIN;
    }

    /** Number of bytes between the fixed part and the key. */
    public static int extraBytes(int flags) {
        return ((flags & EXPIRES) != 0 ? 8 : 0) + ((flags & ORIGIN) != 0 ? 8 : 0) + ((flags & CODEC_MASK) != 0 ? 4 : 0);
    }

    /** True if the frame at {@code at} is the first of a client write. */
    public static boolean isFirst(ByteBuffer source, int at) {
        return (source.get(at + 5) & FIRST) != 0;
    }

    /** Length of the whole frame at {@code at}. Can be any number, even negative, if the bytes are not a frame. */
    public static long length(ByteBuffer source, int at) {
        return HEADER_BYTES
                + extraBytes(source.get(at + 5))
                + Short.toUnsignedInt(source.getShort(at + 8))
                + (long) source.getInt(at + 10);
    }
}
