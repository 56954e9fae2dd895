package dev.varve.storage.format;

import java.nio.ByteBuffer;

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

    private Attributes() {}

    /** Returns whether a head belongs to a chunked string. */
    public static boolean isChunked(byte[] head) {
        return isChunked(ByteBuffer.wrap(head), 0, head.length);
    }

    /** Returns whether the current frame puts the head of a chunked string. */
    public static boolean isChunked(FrameCursor frame) {
        return frame.hasAttributes() && isChunked(frame.payload(), frame.valueOffset(), frame.valueLength());
    }

    private static boolean isChunked(ByteBuffer bytes, int offset, int length) {
        for (int at = offset; at + 1 < offset + length && bytes.get(at) != END; at += 2) {
            if (bytes.get(at) == TYPE_TAG) {
                return bytes.get(at + 1) == CHUNKED_TYPE;
            }
        }
        return false;
    }
}
