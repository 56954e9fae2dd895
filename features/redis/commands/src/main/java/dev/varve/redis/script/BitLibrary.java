package dev.varve.redis.script;

import dev.varve.lua.Builtin;
import dev.varve.lua.Frame;
import dev.varve.lua.LuaTable;
import java.util.HexFormat;
import java.util.function.IntBinaryOperator;

/** The library {@code bit}: operations on signed numbers of 32 bits. */
final class BitLibrary {

    /** Adding this number rounds a double, and leaves the result in the lowest bits of its mantissa. */
    private static final double ROUNDING = 0x1.8p52;

    private BitLibrary() {}

    static LuaTable create() {
        LuaTable bit = new LuaTable();
        bit.put("tobit", Builtin.number(frame -> bits(frame, 1)));
        bit.put("bnot", Builtin.number(frame -> ~bits(frame, 1)));
        bit.put("bswap", Builtin.number(frame -> Integer.reverseBytes(bits(frame, 1))));
        bit.put("band", fold((a, b) -> a & b));
        bit.put("bor", fold((a, b) -> a | b));
        bit.put("bxor", fold((a, b) -> a ^ b));
        bit.put("lshift", binary((a, n) -> a << n));
        bit.put("rshift", binary((a, n) -> a >>> n));
        bit.put("arshift", binary((a, n) -> a >> n));
        bit.put("rol", binary(Integer::rotateLeft));
        bit.put("ror", binary(Integer::rotateRight));
        bit.put("tohex", Builtin.of(BitLibrary::hexadecimal));
        return bit;
    }

    private static int bits(Frame frame, int argument) {
        return (int) Double.doubleToRawLongBits(frame.number(argument) + ROUNDING);
    }

    private static Builtin binary(IntBinaryOperator operator) {
        return Builtin.number(frame -> operator.applyAsInt(bits(frame, 1), bits(frame, 2)));
    }

    private static Builtin fold(IntBinaryOperator operator) {
        return Builtin.number(frame -> {
            int result = bits(frame, 1);
            for (int i = frame.count(); i > 1; i--) {
                result = operator.applyAsInt(result, bits(frame, i));
            }
            return result;
        });
    }

    /** A negative number of digits asks for capitals. */
    private static String hexadecimal(Frame frame) {
        int number = bits(frame, 1);
        long digits = frame.count() < 2 ? 8 : bits(frame, 2);
        HexFormat format = digits < 0 ? HexFormat.of().withUpperCase() : HexFormat.of();
        frame.meter().allocateString(8);
        return format.toHexDigits(number, (int) Math.min(8, Math.abs(digits)));
    }
}
