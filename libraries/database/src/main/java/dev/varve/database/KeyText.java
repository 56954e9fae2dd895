package dev.varve.database;

import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The stored form of a {@link Key}: text whose UTF-8 sorts as the parts do. {@code docs/formats/keys.md} describes it.
 * Each part is a letter for its type, {@code =}, a body, and {@code !}, which sorts below every character of a body.
 *
 * <pre>
 * b  bytes    lower-case hexadecimal
 * i  integer  a letter for the number of digits, from a upwards, and the digits. A negative one has a letter from Z
 *             downwards, and 9 - d for each digit d
 * s  string   each character up to % as %XX
 * t  instant  the seconds since 1970 as an integer, a point, and nine digits of nanoseconds
 * u  UUID     its usual text
 * </pre>
 */
final class KeyText {

    static final char END = '!';

    private static final char ESCAPE = '%';
    private static final HexFormat HEX = HexFormat.of();
    private static final HexFormat UPPER_HEX = HEX.withUpperCase();
    private static final int NANO_DIGITS = 9;

    private KeyText() {}

    static String write(List<Object> parts) {
        StringBuilder text = new StringBuilder();
        for (Object part : parts) {
            text.append(
                            switch (part) {
                                case byte[] bytes -> "b=" + HEX.formatHex(bytes);
                                case Long number -> "i=" + integer(number);
                                case String string -> "s=" + escape(string);
                                case Instant time -> "t=" + instant(time);
                                default -> "u=" + part;
                            })
                    .append(END);
        }
        return text.toString();
    }

    private static String integer(long number) {
        String digits = Long.toString(number).substring(number < 0 ? 1 : 0);
        return number < 0
                ? (char) ('Z' + 1 - digits.length()) + complement(digits)
                : (char) ('a' - 1 + digits.length()) + digits;
    }

    private static String complement(String digits) {
        StringBuilder other = new StringBuilder();
        digits.chars().forEach(digit -> other.append((char) ('0' + '9' - digit)));
        return other.toString();
    }

    private static String instant(Instant time) {
        long seconds = time.getEpochSecond();
        String nanos = Integer.toString(time.getNano());
        return integer(seconds) + '.' + "0".repeat(NANO_DIGITS - nanos.length()) + nanos;
    }

    private static String escape(String string) {
        StringBuilder text = new StringBuilder();
        Texts.requireWellFormed(string).chars().forEach(c -> {
            if (c <= ESCAPE) {
                UPPER_HEX.toHexDigits(text.append(ESCAPE), (byte) c);
            } else {
                text.append((char) c);
            }
        });
        return text.toString();
    }

    /** Accepts only what {@link #write} returns, so that each key has one text. */
    static List<Object> read(String text) {
        List<Object> parts = new ArrayList<>();
        try {
            int at = 0;
            while (at < text.length()) {
                int end = text.indexOf(END, at);
                parts.add(part(text.charAt(at), text.substring(at + 2, end)));
                at = end + 1;
            }
        } catch (IllegalArgumentException | IndexOutOfBoundsException | DateTimeException | ArithmeticException e) {
            throw malformed(text, e);
        }
        if (!write(parts).equals(text)) {
            throw malformed(text, null);
        }
        return parts;
    }

    private static IllegalArgumentException malformed(String text, @Nullable Exception cause) {
        return new IllegalArgumentException("'" + text + "' is not the text of a key, such as s=open!i=b42!", cause);
    }

    private static Object part(char type, String body) {
        return switch (type) {
            case 'b' -> HEX.parseHex(body);
            case 'i' -> parseInteger(body);
            case 's' -> unescape(body);
            case 't' -> {
                int point = body.indexOf('.');
                yield Instant.ofEpochSecond(
                        parseInteger(body.substring(0, point)), Long.parseLong(body.substring(point + 1)));
            }
            default -> UUID.fromString(body);
        };
    }

    private static long parseInteger(String body) {
        return Long.parseLong(body.charAt(0) < 'a' ? '-' + complement(body.substring(1)) : body.substring(1));
    }

    private static String unescape(String body) {
        StringBuilder string = new StringBuilder();
        int at = 0;
        while (at < body.length()) {
            boolean escaped = body.charAt(at) == ESCAPE;
            string.append(escaped ? (char) HexFormat.fromHexDigits(body, at + 1, at + 3) : body.charAt(at));
            at += escaped ? 3 : 1;
        }
        return string.toString();
    }
}
