package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The key of a message in {@link Frames#SCOPED_CHANNELS}. The <em>scope</em> of a message says which right has allowed
 * it, and so who receives it: {@link #BY_NAME}, or a set of Redis databases, in which bit n stands for database n.
 *
 * <pre>
 * key = bits:u16 channel     big-endian. Bit 0 is set for a sharded channel. The other bits are the scope
 * </pre>
 */
public final class ScopedChannel {

    /** The bytes of a key before the channel. */
    public static final int PREFIX_BYTES = Short.BYTES;

    /** The scope of a message that a right on the channel's own name has allowed. */
    public static final int BY_NAME = 0;

    /** Stands for the scope of a message that has none, because it was written below level 10. */
    public static final int UNSCOPED = -1;

    /** The highest database that a scope can have. The lowest is 1. */
    public static final int DATABASE_MAX = Short.SIZE - 1;

    private static final int SHARDED = 1;

    private ScopedChannel() {}

    public static byte[] key(byte[] channel, boolean sharded, int scope) {
        return ByteBuffer.allocate(PREFIX_BYTES + channel.length)
                .putChar((char) (scope | (sharded ? SHARDED : 0)))
                .put(channel)
                .array();
    }

    public static byte[] channel(byte[] key) {
        return Arrays.copyOfRange(key, PREFIX_BYTES, key.length);
    }

    public static boolean isSharded(byte[] key) {
        return (bits(key) & SHARDED) != 0;
    }

    public static int scope(byte[] key) {
        return bits(key) & ~SHARDED;
    }

    private static int bits(byte[] key) {
        return ByteBuffer.wrap(key).getChar();
    }
}
