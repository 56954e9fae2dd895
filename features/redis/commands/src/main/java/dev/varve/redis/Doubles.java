package dev.varve.redis;

import dev.varve.sequencer.operations.Numbers;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Floating-point numbers as text, in the forms that Redis accepts and writes. */
public final class Doubles {

    /** Bounds the time to parse a number. The exact text of a double has fewer than 1,100 characters. */
    private static final int CHARACTERS_MAX = 5 << 10;

    /** A decimal of this length is neither too large nor too small for a double. */
    private static final int SHORT_CHARACTERS_MAX = 30;

    /** Whole numbers up to this size are written without an exponent. */
    private static final double WHOLE_MAX = 0x1p62;

    /** What C's {@code strtod} accepts, without NaN. */
    private static final Pattern NUMBER = Pattern.compile(
            "[+-]?(?:(?<infinite>inf(?:inity)?)"
                    + "|0x(?<hex>[0-9a-f]++\\.?[0-9a-f]*+|\\.[0-9a-f]++)(?<power>p[+-]?[0-9]++)?"
                    + "|(?<decimal>[0-9]++\\.?[0-9]*+|\\.[0-9]++)(?:e[+-]?[0-9]++)?)",
            Pattern.CASE_INSENSITIVE);

    private Doubles() {}

    /**
     * Returns the number that a text stands for, or null. It accepts decimal and hexadecimal numbers, and {@code inf}.
     * It refuses NaN, spaces, and numbers that are too large or too small for a double.
     */
    public static @Nullable Double parse(byte[] text) {
        Long whole = Numbers.parse(text);
        if (whole != null) {
            return whole.doubleValue();
        } else if (isShortDecimal(text)) {
            return Double.valueOf(new String(text, StandardCharsets.ISO_8859_1));
        }
        return text.length > CHARACTERS_MAX ? null : parse(new String(text, StandardCharsets.ISO_8859_1), true);
    }

    /** Returns whether a text has only a few digits and at most one point between them, as most scores do. */
    private static boolean isShortDecimal(byte[] text) {
        boolean hasPoint = false;
        for (int i = 0; i < text.length; i++) {
            if (text[i] == '.' && !hasPoint && i > 0) {
                hasPoint = true;
            } else if (text[i] < '0' || text[i] > '9') {
                return false;
            }
        }
        return text.length > 0 && text.length <= SHORT_CHARACTERS_MAX;
    }

    /**
     * Parses as Redis parses the ends of a range and the weights of {@code SORT}: the text may begin with spaces, a
     * zero byte ends it, and an empty text is 0.
     *
     * @param from the index of the first character
     * @param checksRange whether to refuse a number that would be rounded to infinity or to zero
     */
    static @Nullable Double parseLeniently(byte[] text, int from, boolean checksRange) {
        if (text.length > CHARACTERS_MAX) {
            return null;
        } else if (from == 0 && isShortDecimal(text)) {
            return parse(text); // It needs no regular expression.
        }
        int end = from;
        while (end < text.length && text[end] != 0) {
            end++;
        }
        if (end == from) {
            return 0.0;
        }
        int start = from;
        while (start < end && (text[start] == ' ' || (text[start] >= '\t' && text[start] <= '\r'))) {
            start++;
        }
        return parse(new String(text, start, end - start, StandardCharsets.ISO_8859_1), checksRange);
    }

    private static @Nullable Double parse(String text, boolean checksRange) {
        Matcher parts = NUMBER.matcher(text);
        if (!parts.matches()) {
            return null;
        } else if (parts.group("infinite") != null) {
            return text.charAt(0) == '-' ? Double.NEGATIVE_INFINITY : Double.POSITIVE_INFINITY;
        }
        String hex = parts.group("hex");
        double number = Double.parseDouble(hex != null && parts.group("power") == null ? text + "p0" : text);
        String digits = hex == null ? parts.group("decimal") : hex;
        boolean outOfRange =
                Double.isInfinite(number) || (number == 0 && digits.chars().anyMatch(digit -> digit > '0'));
        return checksRange && outOfRange ? null : number;
    }

    /** Returns the shortest text that stands for a number, laid out as Redis 7.2 writes scores. */
    public static String text(double number) {
        if (Double.isNaN(number)) {
            return "nan";
        }
        String sign = Math.copySign(1, number) < 0 ? "-" : "";
        double size = Math.abs(number);
        if (Double.isInfinite(size)) {
            return sign + "inf";
        } else if (size <= WHOLE_MAX && size == Math.rint(size)) {
            return sign + (long) size;
        }
        // Java writes at least two digits, so its text for the smallest number is not the shortest.
        BigDecimal decimal = size == Double.MIN_VALUE
                ? new BigDecimal("5e-324")
                : BigDecimal.valueOf(size).stripTrailingZeros();
        int scale = decimal.scale();
        int exponent = decimal.precision() - 1 - scale;
        if (scale <= 0 ? scale > -8 : scale < 7 || Math.abs(exponent) < 4) {
            return sign + decimal.toPlainString();
        }
        String digits = decimal.unscaledValue().toString();
        String fraction = digits.length() == 1 ? "" : "." + digits.substring(1);
        return sign + digits.charAt(0) + fraction + (exponent < 0 ? "e" : "e+") + exponent;
    }

    /** Returns {@link #text} as bytes. */
    public static byte[] bytes(double number) {
        return text(number).getBytes(StandardCharsets.ISO_8859_1);
    }
}
