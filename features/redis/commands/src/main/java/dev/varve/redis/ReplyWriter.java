package dev.varve.redis;

import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Takes the reply to a command. Types that RESP2 lacks become those that Redis sends in their place. */
public interface ReplyWriter {

    /** Returns whether the receiver has asked for RESP3, in which some replies have another shape. */
    boolean isVersion3();

    /** Writes a short text without line ends. */
    void simple(String text);

    /** Like {@link #simple}, for the bytes that a script has chosen. They must have no line end. */
    void status(byte[] line);

    default void ok() {
        simple("OK");
    }

    /** Writes an error, which begins with a word in capitals. Clients tell errors apart by that word. */
    void error(String text);

    void integer(long number);

    /** Writes a score: a double in RESP3, its text in RESP2. */
    void decimal(double number);

    /** Writes a truth value: 1 or 0 in RESP2. */
    void bool(boolean yes);

    /** Writes a whole number of any size: its text in RESP2. */
    void bigNumber(byte[] digits);

    void bulk(byte[] bytes);

    default void bulk(String text) {
        bulk(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Writes a value, or nil if there is none. */
    default void bulkOrNil(byte @Nullable [] bytes) {
        if (bytes == null) {
            nil();
        } else {
            bulk(bytes);
        }
    }

    /** Writes text for people, with the three letters of its format. */
    void verbatim(String format, byte[] text);

    default void verbatim(String text) {
        verbatim("txt", text.getBytes(StandardCharsets.UTF_8));
    }

    /** Writes that there is no value. */
    void nil();

    /** Writes that there is no array. */
    void nilArray();

    /** Begins an array of so many elements. */
    void array(int length);

    /** Begins a set of so many elements. */
    void set(int length);

    /** Begins a map of so many pairs. */
    void map(int pairs);
}
