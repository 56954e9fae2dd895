package dev.varve.cli;

import dev.varve.client.EntryJson;
import java.io.IOException;
import java.util.Locale;

/** Shows bytes on a terminal that would take some of them for its own commands. */
final class HexDump {

    private static final int LINE_BYTES = 16;
    private static final int SHOWN_BYTES_MAX = 1024;

    private HexDump() {}

    /** Whether a terminal shows these bytes as they are: UTF-8 whose only control characters are tabs and line ends. */
    static boolean isText(byte[] bytes) {
        String text = EntryJson.utf8(bytes);
        return text != null
                && text.replace("\r\n", "\n")
                        .codePoints()
                        .noneMatch(c -> Character.isISOControl(c) && c != '\n' && c != '\t');
    }

    /** Prints how many bytes there are, and the first of them, as {@code hexdump -C} does. */
    static void print(Console console, byte[] bytes) throws IOException {
        int shown = Math.min(bytes.length, SHOWN_BYTES_MAX);
        console.println("(not text, " + bytes.length + " bytes"
                + (shown < bytes.length ? "; the first " + shown + " follow. -o json or -o raw prints all" : "") + ")");
        for (int at = 0; at < shown; at += LINE_BYTES) {
            StringBuilder line = new StringBuilder(String.format(Locale.ROOT, "%08x ", at));
            StringBuilder text = new StringBuilder();
            for (int i = at; i < at + LINE_BYTES; i++) {
                line.append(i % (LINE_BYTES / 2) == 0 ? " " : "")
                        .append(i < shown ? String.format(Locale.ROOT, "%02x ", bytes[i]) : "   ");
                if (i < shown) {
                    text.append(bytes[i] >= ' ' && bytes[i] < 0x7F ? (char) bytes[i] : '.');
                }
            }
            console.println(line + " |" + text + "|");
        }
    }
}
