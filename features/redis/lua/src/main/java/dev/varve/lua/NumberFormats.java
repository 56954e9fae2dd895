package dev.varve.lua;

import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;

/** Writes numbers as C's {@code printf} does. It rounds the exact binary value, which Java's formatter does not. */
public final class NumberFormats {

    /** The significant digits with which Lua writes a number. */
    public static final int PRECISION = 14;

    /** The work of exact arithmetic on a number near 1. */
    private static final int STEPS = 20;

    private NumberFormats() {}

    /** Writes {@code %.*g}. */
    public static String general(double number, int precision, Meter meter) {
        long whole = (long) number;
        if ((double) whole == number && precision >= PRECISION && Math.abs(number) < 1e14) {
            return whole == 0 && 1 / number < 0 ? "-0" : Long.toString(whole);
        }
        return format('g', number, precision, false, meter);
    }

    /**
     * Writes a number, with a sign only if it is negative.
     *
     * @param conversion {@code e}, {@code f} or {@code g}
     * @param alternate the flag {@code #}: the point and trailing zeros stay
     */
    public static String format(char conversion, double number, int precision, boolean alternate, Meter meter) {
        String sign = Double.doubleToRawLongBits(number) < 0 ? "-" : "";
        if (!Double.isFinite(number)) {
            return sign + (Double.isNaN(number) ? "nan" : "inf");
        }
        meter.spend(STEPS + precision + (number == 0 ? 0 : Math.abs(Math.getExponent(number))));
        BigDecimal exact = new BigDecimal(Math.abs(number));
        return sign
                + switch (conversion) {
                    case 'f' -> fixed(exact, precision, alternate);
                    case 'e' -> scientific(round(exact, precision + 1), precision, alternate);
                    default -> shorter(exact, Math.max(precision, 1), alternate);
                };
    }

    private static String shorter(BigDecimal exact, int digits, boolean alternate) {
        BigDecimal rounded = round(exact, digits).stripTrailingZeros();
        int exponent = exponent(rounded);
        // glibc keeps no zeros if only the rounding has made the number too long for the fixed form.
        boolean carried = exponent == digits && exponent(exact) < digits;
        int shown = alternate && !carried ? digits : rounded.precision();
        return exponent < -4 || exponent >= digits
                ? scientific(rounded, shown - 1, alternate)
                : fixed(rounded, Math.max(0, shown - 1 - exponent), alternate);
    }

    private static String scientific(BigDecimal rounded, int decimals, boolean alternate) {
        int exponent = exponent(rounded);
        return fixed(rounded.scaleByPowerOfTen(-exponent), decimals, alternate)
                + (exponent < 0 ? "e-" : "e+")
                + (Math.abs(exponent) < 10 ? "0" : "")
                + Math.abs(exponent);
    }

    private static String fixed(BigDecimal number, int decimals, boolean alternate) {
        return number.setScale(decimals, RoundingMode.HALF_EVEN).toPlainString()
                + (alternate && decimals == 0 ? "." : "");
    }

    private static BigDecimal round(BigDecimal exact, int digits) {
        return exact.round(new MathContext(digits, RoundingMode.HALF_EVEN));
    }

    private static int exponent(BigDecimal number) {
        return number.precision() - number.scale() - 1;
    }
}
