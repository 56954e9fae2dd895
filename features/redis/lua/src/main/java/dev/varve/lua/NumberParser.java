package dev.varve.lua;

import org.jspecify.annotations.Nullable;

/** Reads numbers as C's {@code strtod} does: decimal, hexadecimal, {@code inf} and {@code nan}. */
public final class NumberParser {

    /** A whole number with so many digits is exact as a double. */
    private static final int EXACT_DIGITS = 15;

    private NumberParser() {}

    /** Returns the number that a string spells between optional white space, or null. */
    static @Nullable Double parse(String text) {
        int start = skipSpace(text, 0);
        int end = end(text, start);
        return end > start && at(text, skipSpace(text, end)) == 0 ? value(text, start, end) : null;
    }

    /** Returns the index of the first character from an index on that is not white space. */
    public static int skipSpace(String text, int from) {
        int index = from;
        while (at(text, index) == ' ' || (at(text, index) >= '\t' && at(text, index) <= '\r')) {
            index++;
        }
        return index;
    }

    /** Returns the end of the longest number that begins at an index, or that index if there is none. */
    public static int end(String text, int start) {
        int first = skipSign(text, start);
        if (has(text, first, "inf")) {
            return first + (has(text, first, "infinity") ? 8 : 3);
        } else if (has(text, first, "nan")) {
            return first + 3;
        }
        int hexEnd = has(text, first, "0x") ? endOfDigits(text, first + 2, 16, 'p') : -1;
        return hexEnd >= 0 ? hexEnd : Math.max(start, endOfDigits(text, first, 10, 'e'));
    }

    /** Returns the end of digits with an optional point and exponent, or -1 if there is no digit. */
    private static int endOfDigits(String text, int from, int radix, char exponent) {
        int point = skipDigits(text, from, radix);
        int end = at(text, point) == '.' ? skipDigits(text, point + 1, radix) : point;
        if (point == from && end <= from + 1) {
            return -1;
        } else if ((at(text, end) | 0x20) != exponent) {
            return end;
        }
        int power = skipSign(text, end + 1);
        int powerEnd = skipDigits(text, power, 10);
        return powerEnd > power ? powerEnd : end;
    }

    /** Returns the number between two indexes. The second one is a result of {@link #end}. */
    public static double value(String text, int start, int end) {
        int first = skipSign(text, start);
        double magnitude;
        if (end - first <= EXACT_DIGITS && skipDigits(text, first, 10) == end) {
            magnitude = (double) Long.parseLong(text, first, end, 10);
        } else if (has(text, first, "inf")) {
            magnitude = Double.POSITIVE_INFINITY;
        } else if (has(text, first, "nan")) {
            magnitude = Double.NaN;
        } else {
            String digits = text.substring(first, end);
            boolean lacksExponent = has(digits, 0, "0x") && digits.indexOf('p') < 0 && digits.indexOf('P') < 0;
            magnitude = Double.parseDouble(lacksExponent ? digits + "p0" : digits);
        }
        return text.charAt(start) == '-' ? -magnitude : magnitude;
    }

    private static int skipSign(String text, int index) {
        return at(text, index) == '-' || at(text, index) == '+' ? index + 1 : index;
    }

    private static int skipDigits(String text, int from, int radix) {
        int index = from;
        while (Character.digit(at(text, index), radix) >= 0) {
            index++;
        }
        return index;
    }

    private static boolean has(String text, int index, String word) {
        return (at(text, index) | 0x20) == word.charAt(0) && text.regionMatches(true, index, word, 0, word.length());
    }

    private static char at(String text, int index) {
        return index < text.length() ? text.charAt(index) : 0;
    }
}
