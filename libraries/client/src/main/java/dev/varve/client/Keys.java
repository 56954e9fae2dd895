package dev.varve.client;

import static java.util.Objects.requireNonNull;

import java.util.HexFormat;

/** Formats keys for people. */
public final class Keys {

    private static final int SHOWN_CHARS_MAX = 120;

    private Keys() {}

    /**
     * Returns the key in quotes if it is text without control characters, otherwise in hexadecimal. Long keys are
     * shortened.
     */
    public static String show(byte[] key) {
        String text = EntryJson.utf8(key);
        if (text == null || text.codePoints().anyMatch(Character::isISOControl)) {
            return shorten("0x" + HexFormat.of().formatHex(key));
        }
        return '\'' + shorten(text) + '\'';
    }

    /** Returns the key if it can be one. */
    static byte[] require(byte[] key) {
        if (requireNonNull(key, "key").length == 0) {
            throw new IllegalArgumentException("a key must have at least one byte");
        }
        return key;
    }

    private static String shorten(String text) {
        return text.length() <= SHOWN_CHARS_MAX ? text : text.substring(0, SHOWN_CHARS_MAX) + "...";
    }
}
