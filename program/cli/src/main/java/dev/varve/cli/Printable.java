package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.EntryJson;
import java.util.Arrays;
import java.util.HexFormat;

/** Shows keys and values to people: text with its control characters escaped, and other bytes in hexadecimal. */
public final class Printable {

    private Printable() {}

    /** Shows all the bytes. */
    public static String of(byte[] bytes) {
        return of(bytes, Integer.MAX_VALUE);
    }

    /** Shows a name, such as that of a user or a node. */
    public static String of(String name) {
        return escape(name);
    }

    /** Shows a message as one line. Its backslashes stay, since it may quote a key that is escaped already. */
    public static String line(String message) {
        return escape(message.replaceAll("\\s*\n\\s*", " ")).replace("\\\\", "\\");
    }

    /** Escapes the characters that JSON allows in a string, but that a terminal would obey. */
    public static String json(String json) {
        StringBuilder escaped = new StringBuilder(json.length());
        for (int i = 0; i < json.length(); i++) {
            char c = json.charAt(i);
            if (c >= 0x7F && isControl(c)) {
                escaped.append("\\u%04x".formatted((int) c));
            } else {
                escaped.append(c);
            }
        }
        return escaped.toString();
    }

    /** Returns whether a terminal would obey the character instead of showing it. */
    public static boolean isControl(int codePoint) {
        return Character.isISOControl(codePoint) || breaksOrReorders(codePoint);
    }

    /** Shows the start of the bytes, followed by dots if there are more. */
    static String of(byte[] bytes, int charsMax) {
        byte[] head = Arrays.copyOf(bytes, (int) Math.min(bytes.length, 4L * charsMax));
        String text =
                EntryJson.utf8(bytes) == null ? "0x" + HexFormat.of().formatHex(head) : escape(new String(head, UTF_8));
        return text.length() <= charsMax ? text : text.substring(0, charsMax) + "...";
    }

    private static String escape(String text) {
        StringBuilder escaped = new StringBuilder(text.length());
        text.codePoints().forEach(c -> {
            switch (c) {
                case '\n' -> escaped.append("\\n");
                case '\r' -> escaped.append("\\r");
                case '\t' -> escaped.append("\\t");
                case '\\' -> escaped.append("\\\\");
                default -> {
                    if (Character.isISOControl(c)) {
                        escaped.append("\\x%02x".formatted(c));
                    } else if (breaksOrReorders(c)) {
                        escaped.append("\\u{%x}".formatted(c));
                    } else {
                        escaped.appendCodePoint(c);
                    }
                }
            }
        });
        return escaped.toString();
    }

    /** True for Unicode's separators of lines and paragraphs, and its controls of the direction of text. */
    private static boolean breaksOrReorders(int c) {
        return (c >= 0x2028 && c <= 0x202E) || (c >= 0x2066 && c <= 0x2069);
    }
}
