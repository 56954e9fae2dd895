package dev.varve.server.resp;

import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;

/**
 * Encodes replies in RESP2 or RESP3. Types that RESP2 lacks become those that Redis sends in their place. Not
 * thread-safe.
 */
final class RespWriter {

    private static final byte[] OK = ascii("+OK\r\n");
    private static final byte[] NIL_2 = ascii("$-1\r\n");
    private static final byte[] NIL_3 = ascii("_\r\n");
    private static final byte[] NIL_ARRAY_2 = ascii("*-1\r\n");
    private static final int DIGITS_MAX = 20;
    private static final Pattern CONTROLS = Pattern.compile("[\\p{Cc}\\p{Zl}\\p{Zp}]");

    private final ByteBuf out;
    private final boolean version3;

    /** @param version3 whether the client has asked for RESP3 */
    RespWriter(ByteBuf out, boolean version3) {
        this.out = out;
        this.version3 = version3;
    }

    private static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    void ok() {
        out.writeBytes(OK);
    }

    /** Writes a short text without line ends. */
    void simple(String text) {
        line('+', text);
    }

    /** @param text begins with a word in capitals, by which clients tell errors apart */
    void error(String text) {
        line('-', text);
    }

    private void line(char type, String text) {
        out.writeByte(type);
        // A line end would begin another reply, and programs print errors to terminals as they are.
        out.writeCharSequence(CONTROLS.matcher(text).replaceAll(" "), StandardCharsets.UTF_8);
        end();
    }

    void integer(long number) {
        head(':', number);
    }

    void bulk(byte[] bytes) {
        bulkHead(bytes.length);
        out.writeBytes(bytes);
        end();
    }

    void bulk(String text) {
        bulk(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Begins a string of bytes, which the caller writes and {@linkplain #end ends}. */
    void bulkHead(int length) {
        head('$', length);
    }

    /** Writes the end of a line, or of a string of bytes. */
    void end() {
        out.writeByte('\r').writeByte('\n');
    }

    /** Writes text for people. */
    void verbatim(String text) {
        if (version3) {
            byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
            head('=', bytes.length + 4);
            out.writeBytes(ascii("txt:")).writeBytes(bytes);
            end();
        } else {
            bulk(text);
        }
    }

    /** Writes that there is no value. */
    void nil() {
        out.writeBytes(version3 ? NIL_3 : NIL_2);
    }

    /** Writes that there is no array, such as the result of a transaction that was not carried out. */
    void nilArray() {
        out.writeBytes(version3 ? NIL_3 : NIL_ARRAY_2);
    }

    /** Begins an array of so many elements. */
    void array(int length) {
        head('*', length);
    }

    /** Begins a set of so many elements. */
    void set(int length) {
        head(version3 ? '~' : '*', length);
    }

    /** Begins a map of so many pairs. */
    void map(int pairs) {
        if (version3) {
            head('%', pairs);
        } else {
            head('*', 2L * pairs);
        }
    }

    private void head(char type, long number) {
        out.ensureWritable(1 + DIGITS_MAX + 2);
        out.writeByte(type);
        if (number >= 0 && number < 10) {
            out.writeByte('0' + (int) number);
        } else {
            out.writeCharSequence(Long.toString(number), StandardCharsets.US_ASCII);
        }
        end();
    }
}
