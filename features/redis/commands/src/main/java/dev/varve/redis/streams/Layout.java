package dev.varve.redis.streams;

import dev.varve.redis.types.Names;
import dev.varve.storage.format.VarInt;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The suffixes of a stream's rows, and the names in them.
 *
 * <pre>
 * entry     1 id
 * group     2 group
 * consumer  3 length:u16 group consumer
 * pending   4 length:u16 group id
 * </pre>
 *
 * A long name is {@linkplain Names shortened} in the suffix, and the value of the row begins with the whole name.
 */
public final class Layout {

    public static final byte ENTRY = 1;
    public static final byte GROUP = 2;
    public static final byte CONSUMER = 3;
    public static final byte PENDING = 4;

    /** The kind, and the length of the group's name. */
    private static final int GROUP_OFFSET = 1 + Short.BYTES;

    private Layout() {}

    static byte[] concat(byte[] prefix, byte[] rest) {
        byte[] suffix = Arrays.copyOf(prefix, prefix.length + rest.length);
        System.arraycopy(rest, 0, suffix, prefix.length, rest.length);
        return suffix;
    }

    static byte[] concat(byte[] prefix, StreamId id) {
        return id.writeTo(ByteBuffer.allocate(prefix.length + StreamId.BYTES).put(prefix))
                .array();
    }

    /** Returns the first possible suffix after this one. */
    static byte[] after(byte[] suffix) {
        return Arrays.copyOf(suffix, suffix.length + 1);
    }

    /** Returns the first suffix after all that begin with a prefix. */
    static byte[] end(byte[] prefix) {
        int last = prefix.length - 1;
        while (prefix[last] == (byte) 0xff) {
            last--;
        }
        byte[] end = Arrays.copyOf(prefix, last + 1);
        end[last]++;
        return end;
    }

    /** Returns the prefix of a group's consumers or pending entries. */
    static byte[] prefix(byte kind, byte[] shortGroup) {
        return ByteBuffer.allocate(GROUP_OFFSET + shortGroup.length)
                .put(kind)
                .putShort((short) shortGroup.length)
                .put(shortGroup)
                .array();
    }

    /** Returns the length of that prefix in a suffix. */
    static int prefixLength(byte[] suffix) {
        return GROUP_OFFSET + ByteBuffer.wrap(suffix).getShort(1);
    }

    /** Reads the name of the group from the row of a consumer or a pending entry. */
    static byte[] groupName(byte[] suffix, ByteBuffer value) {
        return name(suffix, GROUP_OFFSET, prefixLength(suffix), value);
    }

    /** Reads a name from a part of a suffix, or from the value if the name is long. */
    static byte[] name(byte[] suffix, int from, int to, ByteBuffer value) {
        return to - from > Names.SHORT_BYTES_MAX ? get(value) : Arrays.copyOfRange(suffix, from, to);
    }

    /** Begins the value of a row with the long ones among the names in its suffix, and leaves room for more bytes. */
    static ByteBuffer value(int moreBytes, byte[]... names) {
        int length = moreBytes;
        for (byte[] name : names) {
            length += Names.isLong(name) ? sizeOf(name) : 0;
        }
        ByteBuffer value = ByteBuffer.allocate(length);
        for (byte[] name : names) {
            if (Names.isLong(name)) {
                put(value, name);
            }
        }
        return value;
    }

    /** Returns a {@link #value} that has been filled. */
    @SuppressWarnings("ByteBufferBackingArray") // That method has allocated it.
    static byte[] bytes(ByteBuffer value) {
        assert !value.hasRemaining();
        return value.array();
    }

    /** Returns the size of bytes after their length. */
    static int sizeOf(byte[] bytes) {
        return bytes.length + (Integer.SIZE - Integer.numberOfLeadingZeros(bytes.length | 1) + 6) / 7;
    }

    static void put(ByteBuffer target, byte[] bytes) {
        VarInt.put(target, bytes.length);
        target.put(bytes);
    }

    static byte[] get(ByteBuffer source) {
        byte[] bytes = new byte[VarInt.getInt(source, source.remaining())];
        source.get(bytes);
        return bytes;
    }
}
