package dev.varve.redis.script;

import dev.varve.lua.Frame;
import dev.varve.lua.LuaTable;
import org.jspecify.annotations.Nullable;

/** {@code cmsgpack.unpack} and its variants. As in Redis, binary strings and extensions are bad data. */
final class MessagePackDecoder {

    private static final int DEPTH_MAX = 1000;

    private final Frame frame;
    private final String data;
    private int position;

    private MessagePackDecoder(Frame frame, String data, int position) {
        this.frame = frame;
        this.data = data;
        this.position = position;
    }

    /**
     * Adds the values of the first argument. Unless both numbers are 0, the first result is the offset of the next
     * value, or -1 at the end.
     */
    static void unpack(Frame frame, long limit, long offset) {
        String data = frame.string(1);
        if (offset < 0 || limit < 0) {
            throw frame.error("Invalid request to unpack with offset of " + (int) offset + " and limit of "
                    + data.length() + ".");
        } else if (offset > data.length()) {
            throw frame.error("Start offset " + (int) offset + " greater than input length " + data.length() + ".");
        }
        boolean all = limit == 0 && offset == 0;
        MessagePackDecoder decoder = new MessagePackDecoder(frame, data, (int) offset);
        if (!all) {
            frame.add(null);
        }
        for (long count = 0; decoder.position < data.length() && (all || count < limit); count++) {
            if (!frame.hasRoomFor(1)) {
                throw frame.error(
                        "stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)");
            }
            frame.add(decoder.value(0));
        }
        if (!all) {
            frame.setFirstResult(decoder.position == data.length() ? -1.0 : (double) decoder.position);
        }
    }

    private @Nullable Object value(int depth) {
        frame.meter().spend(1);
        int tag = (int) unsigned(1);
        return switch (tag) {
            case 0xc0 -> null;
            case 0xc2, 0xc3 -> tag == 0xc3;
            case 0xca -> (double) Float.intBitsToFloat((int) unsigned(Float.BYTES));
            case 0xcb -> Double.longBitsToDouble(unsigned(Double.BYTES));
            case 0xcc, 0xcd, 0xce, 0xcf -> (double) unsigned(1 << (tag - 0xcc));
            case 0xd0, 0xd1, 0xd2, 0xd3 -> (double) signed(1 << (tag - 0xd0));
            case 0xd9, 0xda, 0xdb -> string(unsigned(1 << (tag - 0xd9)));
            case 0xdc, 0xdd -> table(unsigned(2 << (tag - 0xdc)), false, depth + 1);
            case 0xde, 0xdf -> table(unsigned(2 << (tag - 0xde)), true, depth + 1);
            default -> {
                if (tag < 0x80 || tag >= 0xe0) {
                    yield (double) (byte) tag;
                } else if (tag >= 0xc0) {
                    throw frame.error("Bad data format in input.");
                }
                yield tag >= 0xa0 ? string(tag & 0x1f) : table(tag & 0xf, tag < 0x90, depth + 1);
            }
        };
    }

    /** The table grows with its elements, so a false length allocates nothing. */
    private LuaTable table(long length, boolean isMap, int depth) {
        frame.meter().nest(depth, DEPTH_MAX, "the arrays and maps of MessagePack");
        LuaTable table = new LuaTable(frame.meter());
        for (long i = 1; i <= length; i++) {
            Object key = isMap ? value(depth) : (Object) (double) i;
            frame.rawSet(table, key, value(depth));
        }
        return table;
    }

    private String string(long length) {
        int start = skip(length);
        return frame.meter().substring(data, start, position);
    }

    private long signed(int bytes) {
        int unused = Long.SIZE - Byte.SIZE * bytes;
        return unsigned(bytes) << unused >> unused;
    }

    private long unsigned(int bytes) {
        long bits = 0;
        for (int i = skip(bytes); i < position; i++) {
            bits = bits << Byte.SIZE | data.charAt(i);
        }
        return bits;
    }

    /** Returns the position before the bytes. */
    private int skip(long bytes) {
        if (bytes > data.length() - position) {
            throw frame.error("Missing bytes in input.");
        }
        position += (int) bytes;
        return position - (int) bytes;
    }
}
