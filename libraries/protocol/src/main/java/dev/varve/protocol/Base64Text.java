package dev.varve.protocol;

import java.nio.charset.StandardCharsets;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/** Decodes base64 as clients send it: in the standard or the URL-safe alphabet, with or without padding. */
final class Base64Text {

    private Base64Text() {}

    /** Returns the decoded bytes, or null if the text is not base64. */
    static byte @Nullable [] decode(String text) {
        return decode(text.getBytes(StandardCharsets.ISO_8859_1)); // Other characters become a question mark.
    }

    /** Returns the decoded bytes, or null if the text is not base64. Changes the array, as it may be large. */
    static byte @Nullable [] decode(byte[] text) {
        for (int i = 0; i < text.length; i++) {
            if (text[i] == '-') {
                text[i] = '+';
            } else if (text[i] == '_') {
                text[i] = '/';
            }
        }
        try {
            return Base64.getDecoder().decode(text);
        } catch (IllegalArgumentException e) {
            return null;
        }
    }
}
