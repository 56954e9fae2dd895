package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.util.List;

/**
 * The attributes with which the value of a head begins. The engine knows nothing else of heads.
 *
 * <pre>
 * attributes = (tag:u8 value:u8)* 0:u8            tag 1 is the type
 * </pre>
 */
public final class Attributes {

    public static final byte END = 0;
    public static final byte TYPE_TAG = 1;

    /** The type of a string that is stored in chunks. */
    public static final byte CHUNKED_TYPE = 6;

    /** No head of a chunked string is longer. */
    public static final int CHUNKED_BYTES_MAX = 48;

    /** The name of the type of a key that holds no collection. */
    public static final String STRING = "string";

    /** The names of the types, by their numbers. */
    private static final List<String> TYPES = List.of(STRING, "hash", "set", "list", "zset", "stream", STRING);

    private Attributes() {}

    /** Returns the name of the type of a head, as clients see it. */
    public static String typeName(byte[] head) {
        int type = type(ByteBuffer.wrap(head), 0, head.length);
        return type > 0 && type < TYPES.size() ? TYPES.get(type) : "unknown";
    }

    /** Returns whether a head belongs to a chunked string. */
    public static boolean isChunked(byte[] head) {
        return type(ByteBuffer.wrap(head), 0, head.length) == CHUNKED_TYPE;
    }

    /** Returns whether the current frame puts the head of a chunked string. */
    public static boolean isChunked(FrameCursor frame) {
        return frame.hasAttributes() && type(frame.payload(), frame.valueOffset(), frame.valueLength()) == CHUNKED_TYPE;
    }

    /** Returns the number of the type, or 0 if the head has none. */
    private static int type(ByteBuffer bytes, int offset, int length) {
        for (int at = offset; at + 1 < offset + length && bytes.get(at) != END; at += 2) {
            if (bytes.get(at) == TYPE_TAG) {
                return bytes.get(at + 1);
            }
        }
        return 0;
    }
}
