package dev.varve.cli;

import dev.varve.client.CollectionInfo;
import java.util.List;
import java.util.stream.Collectors;

/** Shows collections to people. Control characters in their strings are escaped. */
final class CollectionText {

    private static final int COLUMN_CHARS_MAX = 40;

    private CollectionText() {}

    /** Returns the type and size, such as {@code hash, 2 fields}. */
    static String summary(CollectionInfo collection) {
        boolean one = collection.size() == 1;
        String unit = switch (collection.type()) {
            case "hash" -> one ? "field" : "fields";
            case "string" -> one ? "byte" : "bytes";
            case "list" -> one ? "element" : "elements";
            case "stream" -> one ? "entry" : "entries";
            default -> one ? "member" : "members";
        };
        return collection.type() + ", " + collection.size() + " " + unit;
    }

    /** Returns the width of the first column for these items. */
    static int width(List<List<byte[]>> items) {
        return items.stream()
                .mapToInt(
                        item -> Printable.of(item.getFirst(), COLUMN_CHARS_MAX).length())
                .max()
                .orElse(0);
    }

    /** Returns the line of an item. */
    static String line(List<byte[]> item, int width) {
        String first = shown(item.getFirst());
        return item.size() == 1
                ? first
                : item.stream()
                        .skip(1)
                        .map(CollectionText::shown)
                        .collect(Collectors.joining(
                                "  ", first + " ".repeat(Math.max(0, width - first.length()) + 2), ""));
    }

    /** Quotation marks show where a string ends, if blanks could hide that. */
    private static String shown(byte[] string) {
        String text = Printable.of(string);
        boolean isUnclear = text.isEmpty() || text.startsWith(" ") || text.endsWith(" ") || text.contains("  ");
        return isUnclear ? '"' + text + '"' : text;
    }
}
