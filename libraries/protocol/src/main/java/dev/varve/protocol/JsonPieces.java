package dev.varve.protocol;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Writes JSON into a sequence of buffers. It writes as much as fits and continues in the next buffer. Values are
 * encoded while they are written, so the JSON of a large value is never in memory as a whole.
 *
 * <p>Not thread-safe. Keeps references to the given arrays until they are written.
 */
final class JsonPieces {

    /** The minimum free space in a buffer for {@link #drain} to make progress. The longest escape is shorter. */
    static final int ROOM_BYTES_MIN = 8;

    /** The length of the escape of a control character that has no short one. */
    private static final int LONG_ESCAPE_BYTES = 6;

    private static final VarHandle LONGS = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
    private static final long ONES = 0x0101010101010101L;
    private static final long HIGH_BITS = 0x8080808080808080L;
    private static final long SEVEN_LETTERS = ONES * 'a' & ~0xffL;
    private static final byte[] NOTHING = new byte[0];
    private static final byte[] @Nullable [] ESCAPES = escapes();

    /** How to encode a piece. */
    private enum Coding {
        LITERAL,
        TEXT,
        BASE64,
        LONG_MEMBER
    }

    /** An entry has five pieces, and the brackets of the array come in addition. A power of two. */
    private static final int PIECES_MAX = 8;

    // The pieces form a ring in two arrays. A long range has millions of pieces, so there are no objects for them.
    private final Coding[] codings = new Coding[PIECES_MAX];
    private final byte[][] contents = new byte[PIECES_MAX][];
    private int first;
    private int count;

    /** The number of bytes of the first piece that are written. */
    private int position;

    /** An entry has at most one. */
    private @Nullable LongMember longMember;

    /** Adds bytes that already are JSON. */
    void literal(byte[] json) {
        add(Coding.LITERAL, json);
    }

    /**
     * Adds a member. If the bytes are UTF-8, it is a JSON string under the name in {@code text}. Otherwise it is
     * encoded in base64 under the name in {@code binary}.
     *
     * @param text the member up to the value, such as {@code "key":"} as bytes
     * @param binary the same for base64, such as {@code "key64":"} as bytes
     */
    void member(byte[] text, byte[] binary, byte[] bytes) {
        boolean isText = Utf8.isValid(bytes);
        literal(isText ? text : binary);
        content(isText, bytes);
    }

    /**
     * Like {@link #member}, but UTF-8 is also encoded in base64 if it {@linkplain JsonText#isBinary is binary}.
     *
     * @return false if the bytes are encoded in base64
     */
    boolean shortMember(byte[] text, byte[] binary, byte[] bytes) {
        boolean isText = Utf8.isValid(bytes) && !isBinary(bytes);
        literal(isText ? text : binary);
        content(isText, bytes);
        return isText;
    }

    /** Adds a member whose value is read in pieces. With {@code shortest} it is encoded like a {@link #shortMember}. */
    void longMember(byte[] text, byte[] binary, LongValue value, boolean shortest) {
        longMember = new LongMember(text, binary, value, shortest);
        add(Coding.LONG_MEMBER, NOTHING);
    }

    /** Adds bytes within a JSON string, with escapes or in base64. */
    void content(boolean isText, byte[] bytes) {
        add(isText ? Coding.TEXT : Coding.BASE64, bytes);
    }

    static boolean isBinary(byte[] text) {
        return leftAfterControls(addedByBase64(text.length), text, text.length) < 0;
    }

    static boolean isShorterInBase64(byte[] text) {
        return leftAfterEscapes(addedByBase64(text.length), text, text.length, 0) < 0;
    }

    static long addedByBase64(int length) {
        return (length + 2L) / 3 * 4 - length;
    }

    /** Subtracts the bytes that long escapes add to a text up to {@code end}. It stops once the result is negative. */
    static long leftAfterControls(long spareBytes, byte[] text, int end) {
        return leftAfterEscapes(spareBytes, text, end, LONG_ESCAPE_BYTES);
    }

    private static long leftAfterEscapes(long spareBytes, byte[] text, int end, int escapeBytesMin) {
        long left = spareBytes;
        int at = plainEnd(text, 0, end);
        while (at < end && left >= 0) {
            byte[] escape = ESCAPES[text[at] & 0xff];
            left -= escape == null || escape.length < escapeBytesMin ? 0 : escape.length - 1;
            at = plainEnd(text, at + 1, end);
        }
        return left;
    }

    /**
     * Writes an entry at once if nothing else waits, it fits, and neither its key nor its value needs an encoding. Most
     * entries are so, and this takes a third of the time that pieces take.
     *
     * @return false if nothing was written
     */
    boolean writePlain(byte[] begin, byte[] key, byte[] between, byte[] value, byte[] end, ByteBuffer out) {
        int markupBytes = begin.length + between.length + end.length;
        if (count > 0
                || value.length > out.remaining() - key.length - markupBytes
                || !isPlainAscii(key)
                || !isPlainAscii(value)) {
            return false;
        }
        out.put(begin).put(key).put(between).put(value).put(end);
        return true;
    }

    /**
     * Writes as much as fits.
     *
     * @return true if everything was written; false if the buffer is nearly full, or a long member needs more calls
     */
    boolean drain(ByteBuffer out) {
        while (count > 0) {
            byte[] bytes = contents[first];
            switch (codings[first]) {
                case LITERAL -> drainLiteral(bytes, bytes.length, out);
                case TEXT -> drainText(bytes, out);
                case BASE64 -> drainBase64(bytes, out);
                case LONG_MEMBER -> {
                    if (!Objects.requireNonNull(longMember).drain(out)) {
                        return false;
                    }
                }
            }
            if (position < bytes.length) {
                return false;
            }
            contents[first] = NOTHING;
            first = (first + 1) % PIECES_MAX;
            count--;
            position = 0;
        }
        return true;
    }

    private void add(Coding coding, byte[] bytes) {
        if (count == PIECES_MAX) {
            throw new IllegalStateException("more pieces than one entry has were added without a call of drain");
        }
        int last = (first + count) % PIECES_MAX;
        codings[last] = coding;
        contents[last] = bytes;
        count++;
    }

    private void drainLiteral(byte[] bytes, int end, ByteBuffer out) {
        int length = Math.min(end - position, out.remaining());
        out.put(bytes, position, length);
        position += length;
    }

    private void drainText(byte[] bytes, ByteBuffer out) {
        while (position < bytes.length) {
            int plainEnd = plainEnd(bytes, position, Math.min(bytes.length, position + out.remaining()));
            drainLiteral(bytes, plainEnd, out);
            byte[] escape = position < bytes.length ? ESCAPES[bytes[position] & 0xff] : null;
            if (escape == null || escape.length > out.remaining()) {
                return;
            }
            out.put(escape);
            position++;
        }
    }

    /** Returns the end of the bytes from {@code from} on that need no escape, at most {@code to}. */
    private static int plainEnd(byte[] bytes, int from, int to) {
        int at = from;
        while (at <= to - Long.BYTES && isPlain((long) LONGS.get(bytes, at))) {
            at += Long.BYTES;
        }
        while (at < to && ESCAPES[bytes[at] & 0xff] == null) {
            at++;
        }
        return at;
    }

    /** Returns true only if none of the eight bytes is a control character, a quotation mark or a backslash. */
    private static boolean isPlain(long eight) {
        long quote = eight ^ (ONES * '"');
        long backslash = eight ^ (ONES * '\\');
        long control = (eight - ONES * 0x20) & ~eight;
        return ((control | ((quote - ONES) & ~quote) | ((backslash - ONES) & ~backslash)) & HIGH_BITS) == 0;
    }

    /** Returns whether the bytes are ASCII, and none needs an escape. */
    private static boolean isPlainAscii(byte[] bytes) {
        long special = 0;
        int at = 0;
        for (; at <= bytes.length - Long.BYTES; at += Long.BYTES) {
            special |= special((long) LONGS.get(bytes, at));
        }
        for (; at < bytes.length; at++) {
            special |= special(SEVEN_LETTERS | (bytes[at] & 0xff));
        }
        return (special & HIGH_BITS) == 0;
    }

    /**
     * Returns eight bytes whose high bits are all 0 only if the given ones are ASCII and need no escape. A subtraction
     * borrows from the next byte only if it has set the high bit of its own.
     */
    private static long special(long eight) {
        return eight | (eight - ONES * 0x20) | ((eight ^ (ONES * '"')) - ONES) | ((eight ^ (ONES * '\\')) - ONES);
    }

    private void drainBase64(byte[] bytes, ByteBuffer out) {
        int end = Math.min(bytes.length, position + out.remaining() / 4 * 3);
        if (end > position) {
            out.put(Base64.getEncoder().encode(Arrays.copyOfRange(bytes, position, end)));
            position = end;
        }
    }

    private static byte[] @Nullable [] escapes() {
        byte[] @Nullable [] escapes = new byte[256][];
        for (int c = 0; c < 0x20; c++) {
            escapes[c] = ascii("\\u%04x".formatted(c));
        }
        escapes['\b'] = ascii("\\b");
        escapes['\f'] = ascii("\\f");
        escapes['\n'] = ascii("\\n");
        escapes['\r'] = ascii("\\r");
        escapes['\t'] = ascii("\\t");
        escapes['"'] = ascii("\\\"");
        escapes['\\'] = ascii("\\\\");
        return escapes;
    }

    static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }
}
