package dev.varve.redis;

import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/** Encodes replies in RESP2 or RESP3. A subclass keeps the bytes. Not thread-safe. */
public abstract class RespEncoder implements ReplyWriter {

    private static final byte[] OK = ascii("+OK\r\n");
    private static final byte[] NIL_2 = ascii("$-1\r\n");
    private static final byte[] NIL_3 = ascii("_\r\n");
    private static final byte[] NIL_ARRAY_2 = ascii("*-1\r\n");
    private static final byte[] END = ascii("\r\n");

    /** What precedes a short string, by its length. */
    private static final byte[][] BULK_HEADS = IntStream.rangeClosed(0, 1024)
            .mapToObj(length -> ascii("$" + length + "\r\n"))
            .toArray(byte[][]::new);

    private static final Pattern CONTROLS = Pattern.compile("[\\p{Cc}\\p{Zl}\\p{Zp}]");

    private final boolean version3;

    /** @param version3 whether the client has asked for RESP3 */
    protected RespEncoder(boolean version3) {
        this.version3 = version3;
    }

    /** Appends bytes that are encoded already. */
    public abstract void encoded(byte[] bytes);

    protected abstract void put(char character);

    private static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    @Override
    public final boolean isVersion3() {
        return version3;
    }

    @Override
    public final void ok() {
        encoded(OK);
    }

    @Override
    public final void simple(String text) {
        line('+', text);
    }

    @Override
    public final void status(byte[] line) {
        line('+', line);
    }

    @Override
    public final void error(String text) {
        line('-', text);
    }

    private void line(char type, String text) {
        // A line end would begin another reply, and programs print errors to terminals as they are.
        line(type, CONTROLS.matcher(text).replaceAll(" ").getBytes(StandardCharsets.UTF_8));
    }

    private void line(char type, byte[] text) {
        put(type);
        encoded(text);
        end();
    }

    @Override
    public final void integer(long number) {
        head(':', number);
    }

    @Override
    public final void decimal(double number) {
        textOr(',', Doubles.bytes(number));
    }

    @Override
    public final void bigNumber(byte[] digits) {
        textOr('(', digits);
    }

    private void textOr(char type, byte[] text) {
        if (version3) {
            line(type, text);
        } else {
            bulk(text);
        }
    }

    @Override
    public final void bool(boolean yes) {
        if (version3) {
            put('#');
            put(yes ? 't' : 'f');
            end();
        } else {
            integer(yes ? 1 : 0);
        }
    }

    @Override
    public final void bulk(byte[] bytes) {
        if (bytes.length < BULK_HEADS.length) {
            encoded(BULK_HEADS[bytes.length]);
        } else {
            head('$', bytes.length);
        }
        encoded(bytes);
        end();
    }

    @Override
    public final void verbatim(String format, byte[] text) {
        if (version3) {
            head('=', text.length + 4L);
            encoded(ascii((format + "   ").substring(0, 3) + ":"));
            encoded(text);
            end();
        } else {
            bulk(text);
        }
    }

    @Override
    public final void nil() {
        encoded(version3 ? NIL_3 : NIL_2);
    }

    @Override
    public final void nilArray() {
        encoded(version3 ? NIL_3 : NIL_ARRAY_2);
    }

    @Override
    public final void array(int length) {
        head('*', length);
    }

    @Override
    public final void set(int length) {
        head(version3 ? '~' : '*', length);
    }

    /** Begins a message of so many elements that answers no command. */
    public final void push(int length) {
        head(version3 ? '>' : '*', length);
    }

    @Override
    public final void map(int pairs) {
        head(version3 ? '%' : '*', version3 ? pairs : 2L * pairs);
    }

    private void head(char type, long number) {
        put(type);
        if (number >= 0 && number < 10) {
            put((char) ('0' + number));
        } else {
            encoded(ascii(Long.toString(number)));
        }
        end();
    }

    private void end() {
        encoded(END);
    }
}
