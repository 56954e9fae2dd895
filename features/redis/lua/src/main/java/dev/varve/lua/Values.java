package dev.varve.lua;

import org.jspecify.annotations.Nullable;

/**
 * The types of Lua's values. A value is null, a {@link Boolean}, a {@link Double}, a {@link String} with one character
 * for each byte, a {@link LuaTable} or a {@link LuaFunction}. Any other object is userdata.
 */
public final class Values {

    private Values() {}

    /** Returns whether a condition holds: for all values but nil and false. */
    public static boolean isTrue(@Nullable Object value) {
        return value instanceof Boolean truth ? truth : value != null;
    }

    /** Returns what Lua's function {@code type} returns. */
    public static String type(@Nullable Object value) {
        return switch (value) {
            case null -> "nil";
            case String _ -> "string";
            case Double _ -> "number";
            case LuaTable _ -> "table";
            case Boolean _ -> "boolean";
            case LuaFunction _ -> "function";
            default -> "userdata";
        };
    }

    /** Returns a number, or the number that a string spells; otherwise null. */
    public static @Nullable Double number(@Nullable Object value, Meter meter) {
        if (value instanceof String text) {
            meter.scan(text.length());
            return NumberParser.parse(text);
        }
        return value instanceof Double number ? number : null;
    }

    /** Returns a string, or the text of a number; otherwise null. */
    public static @Nullable String string(@Nullable Object value, Meter meter) {
        if (value instanceof Double number) {
            String text = NumberFormats.general(number, NumberFormats.PRECISION, meter);
            meter.allocateString(text.length());
            return text;
        }
        return value instanceof String text ? text : null;
    }

    /** Drops the fraction, as C does on x86: a number that does not fit becomes the smallest one. */
    public static long truncate(double number) {
        return number < 0x1p63 ? (long) number : Long.MIN_VALUE;
    }

    /** Converts to an unsigned number of 64 bits, as C does on x86. */
    public static long truncateUnsigned(double number) {
        return number >= 0x1p63 ? truncate(number - 0x1p63) ^ Long.MIN_VALUE : truncate(number);
    }

    /** Returns the double that is nearest to an unsigned number of 64 bits. */
    public static double fromUnsigned(long bits) {
        return bits >= 0 ? (double) bits : 2.0 * (double) ((bits >>> 1) | (bits & 1));
    }

    /** Raises to a power as C does, where 1 to any power is 1. */
    public static double power(double base, double exponent) {
        return base == 1 || (base == -1 && Double.isInfinite(exponent)) ? 1 : Math.pow(base, exponent);
    }

    /** Returns the part of a string before its first zero byte, which is all that a function of C sees. */
    public static String beforeZero(String text, Meter meter) {
        meter.copy(text.length());
        int zero = text.indexOf(0);
        return zero < 0 ? text : meter.substring(text, 0, zero);
    }

    /** Compares two values without metamethods. */
    public static boolean rawEqual(@Nullable Object left, @Nullable Object right, Meter meter) {
        if (left instanceof Double a) {
            return right instanceof Double b && a.doubleValue() == b.doubleValue();
        } else if (left instanceof String a && right instanceof String b) {
            meter.copy(a.length() == b.length() ? a.length() : 0);
            return a.equals(b);
        }
        return left == null ? right == null : left.equals(right);
    }
}
