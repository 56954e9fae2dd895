package dev.varve.lua.library;

import dev.varve.lua.Builtin;
import dev.varve.lua.Frame;
import dev.varve.lua.LuaTable;
import dev.varve.lua.Values;
import java.util.function.DoubleBinaryOperator;
import java.util.function.DoubleUnaryOperator;

/** The library {@code math}, without {@code random} and {@code randomseed}: those need a state of the run. */
final class MathLibrary {

    private static final double RADIANS_PER_DEGREE = Math.PI / 180;

    private MathLibrary() {}

    static LuaTable create() {
        LuaTable math = new LuaTable();
        math.put("abs", unary(Math::abs));
        math.put("acos", unary(Math::acos));
        math.put("asin", unary(Math::asin));
        math.put("atan", unary(Math::atan));
        math.put("atan2", binary(Math::atan2));
        math.put("ceil", unary(Math::ceil));
        math.put("cos", unary(Math::cos));
        math.put("cosh", unary(Math::cosh));
        math.put("deg", unary(x -> x / RADIANS_PER_DEGREE));
        math.put("exp", unary(Math::exp));
        math.put("floor", unary(Math::floor));
        math.put("fmod", binary((x, y) -> x % y));
        math.put("frexp", Builtin.many(MathLibrary::splitExponent));
        math.put("huge", Double.POSITIVE_INFINITY);
        math.put("ldexp", Builtin.number(frame -> Math.scalb(frame.number(1), (int) frame.integer(2))));
        math.put("log", unary(Math::log));
        math.put("log10", unary(Math::log10));
        math.put("max", fold((best, x) -> x > best ? x : best));
        math.put("min", fold((best, x) -> x < best ? x : best));
        math.put("mod", math.get("fmod"));
        math.put("modf", Builtin.many(MathLibrary::splitFraction));
        math.put("pi", Math.PI);
        math.put("pow", binary(Values::power));
        math.put("rad", unary(x -> x * RADIANS_PER_DEGREE));
        math.put("sin", unary(Math::sin));
        math.put("sinh", unary(Math::sinh));
        math.put("sqrt", unary(Math::sqrt));
        math.put("tan", unary(Math::tan));
        math.put("tanh", unary(Math::tanh));
        return math;
    }

    private static Builtin unary(DoubleUnaryOperator function) {
        return Builtin.number(frame -> function.applyAsDouble(frame.number(1)));
    }

    private static Builtin binary(DoubleBinaryOperator function) {
        return Builtin.number(frame -> function.applyAsDouble(frame.number(1), frame.number(2)));
    }

    private static Builtin fold(DoubleBinaryOperator function) {
        return Builtin.number(frame -> {
            double result = frame.number(1);
            for (int i = 2; i <= frame.count(); i++) {
                result = function.applyAsDouble(result, frame.number(i));
            }
            return result;
        });
    }

    private static void splitExponent(Frame frame) {
        double number = frame.number(1);
        int exponent = 0;
        if (number != 0 && Double.isFinite(number)) {
            boolean subnormal = Math.abs(number) < Double.MIN_NORMAL;
            exponent = 1 + (subnormal ? Math.getExponent(number * 0x1p64) - 64 : Math.getExponent(number));
        }
        frame.add(Math.scalb(number, -exponent));
        frame.add(exponent);
    }

    private static void splitFraction(Frame frame) {
        double number = frame.number(1);
        double whole = number < 0 ? Math.ceil(number) : Math.floor(number);
        frame.add(whole);
        frame.add(Math.copySign(Double.isInfinite(number) ? 0 : number - whole, number));
    }
}
