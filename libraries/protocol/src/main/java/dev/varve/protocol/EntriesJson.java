package dev.varve.protocol;

import java.nio.ByteBuffer;

/**
 * Encodes entries as JSON into buffers of any size: an array for a range, or one object for a single value. A key or
 * value in UTF-8 becomes a string under {@code key} or {@code value}. Any other is encoded in base64 under
 * {@code key64} or {@code value64}.
 *
 * <p>Call {@link #beginArray}, {@link #entry} for each entry, and {@link #endArray}. After each of these calls, call
 * {@link #drain} until it returns true. Not thread-safe.
 */
public final class EntriesJson {

    /** The minimum free space in a buffer for {@link #drain} to make progress. */
    public static final int ROOM_BYTES_MIN = JsonPieces.ROOM_BYTES_MIN;

    /** The names of the members of an entry. Those with 64 have a value in base64. */
    public static final String KEY = "key";

    public static final String KEY64 = "key64";
    public static final String VALUE = "value";
    public static final String VALUE64 = "value64";

    private static final byte[] ARRAY_BEGIN = JsonPieces.ascii("[");
    private static final byte[] ARRAY_END = JsonPieces.ascii("]");
    static final byte[] FIRST_KEY = memberBegin("{", KEY);
    static final byte[] FIRST_KEY64 = memberBegin("{", KEY64);
    static final byte[] NEXT_KEY = memberBegin(",{", KEY);
    static final byte[] NEXT_KEY64 = memberBegin(",{", KEY64);
    static final byte[] VALUE_OF_KEY = memberBegin("\",", VALUE);
    static final byte[] VALUE64_OF_KEY = memberBegin("\",", VALUE64);
    private static final byte[] ONLY_VALUE = memberBegin("{", VALUE);
    private static final byte[] ONLY_VALUE64 = memberBegin("{", VALUE64);
    static final byte[] OBJECT_END = JsonPieces.ascii("\"}");

    private final JsonPieces pieces = new JsonPieces();
    private boolean first = true;

    static byte[] memberBegin(String before, String name) {
        return JsonPieces.ascii(before + '"' + name + "\":\"");
    }

    /** Adds the start of an array. */
    public void beginArray() {
        pieces.literal(ARRAY_BEGIN);
    }

    /**
     * Adds one entry of the array. Writes it to {@code out} at once if it fits and needs no encoding. Otherwise
     * {@link #drain} does.
     */
    public void entry(byte[] key, byte[] value, ByteBuffer out) {
        byte[] keyBegin = first ? FIRST_KEY : NEXT_KEY;
        if (!pieces.writePlain(keyBegin, key, VALUE_OF_KEY, value, OBJECT_END, out)) {
            pieces.member(keyBegin, first ? FIRST_KEY64 : NEXT_KEY64, key);
            pieces.member(VALUE_OF_KEY, VALUE64_OF_KEY, value);
            pieces.literal(OBJECT_END);
        }
        first = false;
    }

    /** Adds an entry whose value {@link #drain} reads in pieces. */
    public void longEntry(byte[] key, LongValue value) {
        pieces.member(first ? FIRST_KEY : NEXT_KEY, first ? FIRST_KEY64 : NEXT_KEY64, key);
        pieces.longMember(VALUE_OF_KEY, VALUE64_OF_KEY, value, false);
        pieces.literal(OBJECT_END);
        first = false;
    }

    /** Adds the end of the array. */
    public void endArray() {
        pieces.literal(ARRAY_END);
    }

    /** Adds an object that contains only a value. */
    public void value(byte[] value) {
        pieces.member(ONLY_VALUE, ONLY_VALUE64, value);
        pieces.literal(OBJECT_END);
    }

    /** Like {@link #value}, for a value that {@link #drain} reads in pieces. */
    public void longValue(LongValue value) {
        pieces.longMember(ONLY_VALUE, ONLY_VALUE64, value, false);
        pieces.literal(OBJECT_END);
    }

    /**
     * Writes as much of the added JSON as fits.
     *
     * @return true if everything was written; false if the buffer is full, or a long value needs more calls
     */
    public boolean drain(ByteBuffer out) {
        return pieces.drain(out);
    }
}
