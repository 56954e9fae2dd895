package dev.varve.sequencer.operations;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Numbers as decimal text, in the forms that Redis accepts and writes. */
public final class Numbers {

    static final int LONG_CHARACTERS_MAX = 20;

    /** Decimal fractions are rounded to so many digits behind the point. */
    private static final int FRACTION_DIGITS = 17;

    /** Larger exponents are refused: their plain text would take gigabytes. Redis has the same bound. */
    private static final int EXPONENT_MAX = 4932;

    /** No longer text counts as a decimal fraction. */
    public static final int DECIMAL_CHARACTERS_MAX = 5 << 10;

    private Numbers() {}

    /**
     * Returns the whole number that a text stands for, or null. Only the usual form counts: no plus, no leading zeros,
     * no spaces.
     */
    public static @Nullable Long parse(byte[] text) {
        int length = text.length;
        if (length == 0 || length > LONG_CHARACTERS_MAX) {
            return null;
        }
        boolean negative = text[0] == '-';
        int first = negative ? 1 : 0;
        if (first == length || (text[first] == '0' && length > 1)) {
            return null;
        }
        long number = 0; // Counted downwards, since the smallest number has no positive counterpart.
        for (int i = first; i < length; i++) {
            int digit = text[i] - '0';
            if (digit < 0 || digit > 9 || number < (Long.MIN_VALUE + digit) / 10) {
                return null;
            }
            number = 10 * number - digit;
        }
        if (negative) {
            return number;
        }
        return number == Long.MIN_VALUE ? null : -number;
    }

    /** Returns the text of a whole number. */
    public static byte[] text(long number) {
        return Long.toString(number).getBytes(StandardCharsets.ISO_8859_1);
    }

    /** Returns the decimal fraction that a text stands for, or null. */
    public static @Nullable BigDecimal parseDecimal(byte[] text) {
        if (text.length == 0 || text.length > DECIMAL_CHARACTERS_MAX) {
            return null;
        }
        for (byte character : text) { // BigDecimal also accepts digits of other scripts.
            if (character <= ' ' || character > '~') {
                return null;
            }
        }
        try {
            BigDecimal number = new BigDecimal(new String(text, StandardCharsets.ISO_8859_1));
            return isWithinBounds(number) ? number : null;
        } catch (NumberFormatException e) {
            return null;
        }
    }

    /** Returns the text of a decimal fraction without an exponent, or null if the number is too large. */
    public static byte @Nullable [] text(BigDecimal number) {
        if (!isWithinBounds(number)) {
            return null;
        }
        BigDecimal rounded =
                number.setScale(FRACTION_DIGITS, RoundingMode.HALF_EVEN).stripTrailingZeros();
        return rounded.toPlainString().getBytes(StandardCharsets.ISO_8859_1);
    }

    private static boolean isWithinBounds(BigDecimal number) {
        return Math.abs((long) number.scale()) <= 2 * EXPONENT_MAX
                && (long) number.precision() - number.scale() <= EXPONENT_MAX;
    }
}
