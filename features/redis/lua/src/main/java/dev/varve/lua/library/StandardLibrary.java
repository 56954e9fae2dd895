package dev.varve.lua.library;

import dev.varve.lua.Builtin;
import dev.varve.lua.Frame;
import dev.varve.lua.LuaError;
import dev.varve.lua.LuaTable;
import dev.varve.lua.Meter;
import dev.varve.lua.NumberParser;
import dev.varve.lua.Values;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/** The basic functions of Lua 5.1, without those that load code, print, or change environments. */
public final class StandardLibrary {

    private static final Builtin NEXT = Builtin.many(StandardLibrary::next);
    private static final Builtin NEXT_ELEMENT = Builtin.many(StandardLibrary::nextElement);

    private StandardLibrary() {}

    /** Returns a new table with the basic functions, {@code string}, {@code table} and {@code math}. */
    public static LuaTable create() {
        LuaTable globals = new LuaTable();
        globals.put("_G", globals);
        globals.put("_VERSION", "Lua 5.1");
        globals.put("assert", Builtin.many(StandardLibrary::check));
        globals.put("collectgarbage", Builtin.of(StandardLibrary::collectGarbage));
        globals.put("error", Builtin.many(StandardLibrary::error));
        globals.put("gcinfo", Builtin.number(frame -> Math.floor(kibibytes(frame))));
        globals.put("getmetatable", Builtin.of(StandardLibrary::getMetatable));
        globals.put("ipairs", Builtin.many(frame -> iterate(frame, NEXT_ELEMENT, 0.0)));
        globals.put("next", NEXT);
        globals.put("pairs", Builtin.many(frame -> iterate(frame, NEXT, null)));
        globals.put("pcall", Builtin.many(StandardLibrary::protectedCall));
        globals.put("rawequal", Builtin.of(frame -> Values.rawEqual(frame.any(1), frame.any(2), frame.meter())));
        globals.put("rawget", Builtin.of(frame -> frame.table(1).get(frame.any(2))));
        globals.put("rawset", Builtin.of(StandardLibrary::rawSet));
        globals.put("select", Builtin.many(StandardLibrary::select));
        globals.put("setmetatable", Builtin.of(StandardLibrary::setMetatable));
        globals.put("tonumber", Builtin.of(StandardLibrary::toNumber));
        globals.put("tostring", Builtin.of(StandardLibrary::toText));
        globals.put("type", Builtin.of(frame -> Values.type(frame.any(1))));
        globals.put("unpack", Builtin.many(StandardLibrary::unpack));
        globals.put("xpcall", Builtin.many(StandardLibrary::handledCall));
        globals.put("math", MathLibrary.create());
        globals.put("string", StringLibrary.create());
        globals.put("table", TableLibrary.create());
        return globals;
    }

    // ---- Errors ----

    private static void check(Frame frame) {
        if (!Values.isTrue(frame.any(1))) {
            throw frame.error(frame.get(2) == null ? "assertion failed!" : frame.string(2));
        }
        addArguments(frame, 1);
    }

    private static void error(Frame frame) {
        int level = (int) frame.integer(2, 1);
        String message = level > 0 ? Values.string(frame.get(1), frame.meter()) : null;
        throw message == null ? frame.raise(frame.get(1)) : frame.error(level, message);
    }

    private static void protectedCall(Frame frame) {
        LuaError error = frame.tryCall(frame.any(1), 2);
        if (error != null) {
            frame.add(false);
            frame.add(error.value());
        }
    }

    private static void handledCall(Frame frame) {
        Object handler = frame.any(2);
        LuaError error = frame.tryCall(frame.get(1), frame.count() + 1);
        if (error != null) {
            frame.add(false);
            frame.add(frame.callOrElse(handler, error.value(), "error in error handling"));
        }
    }

    // ---- Tables ----

    private static void iterate(Frame frame, Builtin generator, @Nullable Object control) {
        frame.add(generator);
        frame.add(frame.table(1));
        frame.add(control);
    }

    private static void next(Frame frame) {
        LuaTable table = frame.table(1);
        Object key = frame.get(2);
        int position = key == null ? LuaTable.NO_POSITION : table.position(key);
        if (key != null && position == LuaTable.NO_POSITION) {
            throw frame.failure("invalid key to 'next'");
        }
        position = table.next(position);
        if (position == LuaTable.NO_POSITION) {
            frame.add(null);
        } else {
            frame.add(table.keyAt(position));
            frame.add(table.valueAt(position));
        }
    }

    private static void nextElement(Frame frame) {
        int index = (int) frame.integer(2) + 1;
        Object value = frame.table(1).get(index);
        if (value != null) {
            frame.add(index);
            frame.add(value);
        }
    }

    private static Object rawSet(Frame frame) {
        LuaTable table = frame.table(1);
        frame.rawSet(table, frame.any(2), frame.any(3));
        return table;
    }

    private static @Nullable Object getMetatable(Frame frame) {
        Object substitute = frame.metamethod(frame.any(1), "__metatable");
        return substitute == null ? frame.metatable(frame.get(1)) : substitute;
    }

    private static Object setMetatable(Frame frame) {
        LuaTable table = frame.table(1);
        if (frame.count() < 2 || !(frame.get(2) == null || frame.get(2) instanceof LuaTable)) {
            throw frame.badArgument(2, "nil or table expected");
        } else if (frame.metamethod(table, "__metatable") != null) {
            throw frame.error("cannot change a protected metatable");
        }
        frame.requireWritable(table);
        table.setMetatable((LuaTable) frame.get(2));
        return table;
    }

    // ---- Lists of values ----

    private static void select(Frame frame) {
        if (frame.get(1) instanceof String text && text.startsWith("#")) {
            frame.add(frame.count() - 1);
            return;
        }
        int index = (int) frame.integer(1);
        int first = index < 0 ? frame.count() + index : Math.min(index, frame.count());
        if (first < 1) {
            throw frame.badArgument(1, "index out of range");
        }
        addArguments(frame, first + 1);
    }

    private static void addArguments(Frame frame, int first) {
        for (int i = first; i <= frame.count(); i++) {
            frame.add(frame.get(i));
        }
    }

    private static void unpack(Frame frame) {
        LuaTable table = frame.table(1);
        long first = (int) frame.integer(2, 1);
        long last = frame.get(3) == null ? table.length() : (int) frame.integer(3);
        if (first <= last && !frame.hasRoomFor(last - first + 1)) {
            throw frame.error("too many results to unpack");
        }
        frame.meter().scan(Math.max(0, last - first));
        for (long i = first; i <= last; i++) {
            frame.add(table.get((int) i));
        }
    }

    // ---- Conversions ----

    private static @Nullable Object toNumber(Frame frame) {
        int radix = (int) frame.integer(2, 10);
        if (radix == 10) {
            return Values.number(frame.any(1), frame.meter());
        }
        String text = Values.beforeZero(frame.string(1), frame.meter());
        if (radix < Character.MIN_RADIX || radix > Character.MAX_RADIX) {
            throw frame.badArgument(2, "base out of range");
        }
        frame.meter().scan(text.length());
        return unsigned(text, radix);
    }

    /** Reads a number as C's {@code strtoul} does: a minus wraps around, and an overflow gives the largest number. */
    private static @Nullable Double unsigned(String text, int radix) {
        int first = NumberParser.skipSpace(text, 0);
        boolean negative = text.startsWith("-", first);
        first += negative || text.startsWith("+", first) ? 1 : 0;
        first += radix == 16 && text.regionMatches(true, first, "0x", 0, 2) ? 2 : 0;
        int end = first;
        while (end < text.length() && Character.digit(text.charAt(end), radix) >= 0) {
            end++;
        }
        if (end == first || NumberParser.skipSpace(text, end) < text.length()) {
            return null;
        }
        long number = 0;
        for (int i = first; i < end; i++) {
            long next = number * radix + Character.digit(text.charAt(i), radix);
            if (Math.unsignedMultiplyHigh(number, radix) != 0 || Long.compareUnsigned(next, number * radix) < 0) {
                return 0x1p64;
            }
            number = next;
        }
        return Values.fromUnsigned(negative ? -number : number);
    }

    private static @Nullable Object toText(Frame frame) {
        Object value = frame.any(1);
        Object handler = frame.metamethod(value, "__tostring");
        return handler == null ? text(value, frame.meter()) : frame.call(handler, value);
    }

    /** Returns what {@code tostring} returns for a value without a metatable. */
    public static String text(@Nullable Object value, Meter meter) {
        String text = Values.string(value, meter);
        if (text != null) {
            return text;
        } else if (value == null || value instanceof Boolean) {
            return value == null ? "nil" : value.toString();
        }
        String type = Values.type(value);
        meter.allocateString(20);
        return type.equals("userdata")
                ? "userdata: (nil)"
                : type + ": 0x" + HexFormat.of().toHexDigits(System.identityHashCode(value));
    }

    // ---- Memory ----

    /** Java collects the garbage. So {@code collect} only lowers the {@code count}, and the others have no effect. */
    private static Object collectGarbage(Frame frame) {
        int option = frame.get(1) == null
                ? 0
                : frame.option(1, "collect", "count", "step", "stop", "restart", "setpause", "setstepmul");
        return switch (option) {
            case 0 -> {
                frame.meter().collect();
                yield 0.0;
            }
            case 1 -> kibibytes(frame);
            case 2 -> true;
            default -> 0.0;
        };
    }

    private static double kibibytes(Frame frame) {
        return frame.meter().allocatedBytes() / 1024.0;
    }
}
