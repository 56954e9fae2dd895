package dev.varve.cli.insight;

import java.util.ArrayList;
import java.util.List;
import org.jline.utils.WCWidth;

/** Fits text into the columns of a terminal, where a character takes none, one or two. */
final class Widths {

    private static final String DOTS = "...";

    private Widths() {}

    static int of(String text) {
        return text.codePoints().map(Widths::of).sum();
    }

    private static int of(int codePoint) {
        return Math.max(0, WCWidth.wcwidth(codePoint));
    }

    /** Returns the text, or its start with dots. */
    static String cut(String text, int columns) {
        if (of(text) <= columns) {
            return text;
        }
        String dots = columns > DOTS.length() ? DOTS : "";
        int end = 0;
        int left = columns - dots.length();
        while (of(text.codePointAt(end)) <= left) {
            left -= of(text.codePointAt(end));
            end = text.offsetByCodePoints(end, 1);
        }
        return text.substring(0, end) + dots;
    }

    /** Breaks text at blanks, and indents all lines but the first. A word that is too long stays whole. */
    static List<String> wrap(String text, int columns) {
        List<String> lines = new ArrayList<>();
        StringBuilder line = new StringBuilder();
        for (String word : text.split(" ", -1)) {
            if (line.isEmpty()) {
                line.append(word);
            } else if (of(line.toString()) + 1 + of(word) <= columns) {
                line.append(' ').append(word);
            } else {
                lines.add(line.toString());
                line = new StringBuilder("  ").append(word);
            }
        }
        lines.add(line.toString());
        return lines;
    }
}
