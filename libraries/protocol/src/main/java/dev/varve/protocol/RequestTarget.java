package dev.varve.protocol;

import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The target of a request: a path, and a query that {@link QueryParameters} parses. Immutable.
 *
 * @param text the target as it is sent
 */
public record RequestTarget(String text) {

    private static final String HEX = "0123456789ABCDEF";

    /** Adds a parameter. Does nothing if the value is null. */
    public RequestTarget with(String name, byte @Nullable [] value) {
        return value == null
                ? this
                : new RequestTarget(text + (text.indexOf('?') < 0 ? '?' : '&') + name + '=' + encode(value));
    }

    /** Adds a parameter whose value is text. Does nothing if the value is null. */
    public RequestTarget with(String name, @Nullable String value) {
        return with(name, value == null ? null : value.getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Percent-encodes every byte except the unreserved characters of RFC 3986. The result is pure ASCII and at most
     * three times as long.
     */
    public static String encode(byte[] bytes) {
        StringBuilder encoded = new StringBuilder(bytes.length + 16);
        for (byte b : bytes) {
            if (isUnreserved(b)) {
                encoded.append((char) b);
            } else {
                encoded.append('%').append(HEX.charAt((b >> 4) & 0xF)).append(HEX.charAt(b & 0xF));
            }
        }
        return encoded.toString();
    }

    /** Returns whether a character never needs an escape (RFC 3986, 2.3). */
    public static boolean isUnreserved(int c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || "-._~".indexOf(c) >= 0;
    }

    @Override
    public String toString() {
        return text;
    }
}
