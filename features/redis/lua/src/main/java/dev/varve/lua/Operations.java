package dev.varve.lua;

import org.jspecify.annotations.Nullable;

/**
 * The general cases of Lua's operators: conversions, metamethods and errors. A node handles the common case itself, and
 * sets {@link Frame#site} before it comes here. An expression that is passed in only names a value in a message.
 */
final class Operations {

    /** The longest chain of tables that are each other's {@code __index} or {@code __newindex}. */
    private static final int CHAIN_MAX = 100;

    private Operations() {}

    static @Nullable Object index(
            Frame frame, @Nullable Object object, @Nullable Object key, @Nullable Expression source) {
        Object current = object;
        for (int link = 0; link < CHAIN_MAX; link++) {
            Object value = current instanceof LuaTable table ? table.get(key) : null;
            Object handler = value == null ? frame.metamethod(current, "__index") : null;
            if (handler == null) {
                if (current instanceof LuaTable) {
                    return value;
                }
                throw wrongType(frame, "index", current, link == 0 ? source : null);
            } else if (handler instanceof LuaFunction) {
                frame.stack.pin(object);
                Object result = frame.call(handler, current, key);
                frame.stack.pinned--;
                return result;
            }
            frame.meter.spend(1);
            current = handler;
        }
        throw frame.failure("loop in gettable");
    }

    static void assign(
            Frame frame,
            @Nullable Object object,
            @Nullable Object key,
            @Nullable Object value,
            @Nullable Expression source) {
        Object current = object;
        for (int link = 0; link < CHAIN_MAX; link++) {
            if (!(current instanceof LuaTable table)) {
                throw wrongType(frame, "index", current, link == 0 ? source : null);
            }
            Object handler = frame.metamethod(table, "__newindex");
            if (handler == null || table.get(key) != null) {
                frame.rawSet(table, key, value);
                return;
            } else if (handler instanceof LuaFunction) {
                frame.call(handler, table, key, value);
                return;
            }
            frame.meter.spend(1);
            current = handler;
        }
        throw frame.failure("loop in settable");
    }

    /** Returns the function to call for a value. A value with {@code __call} becomes the first argument. */
    static LuaFunction callable(Frame frame, @Nullable Object value, @Nullable Name name, int start) {
        if (value instanceof LuaFunction function) {
            return function;
        } else if (frame.metamethod(value, "__call") instanceof LuaFunction handler) {
            frame.stack.insert(start, value);
            return handler;
        }
        throw wrongType(frame, "call", value, name);
    }

    static @Nullable Object compute(
            Frame frame,
            Arithmetic.Operator operator,
            @Nullable Object left,
            @Nullable Object right,
            Expression leftSource,
            Expression rightSource) {
        Double a = Values.number(left, frame.meter);
        Double b = Values.number(right, frame.meter);
        if (a != null && b != null) {
            return operator.apply(a, b);
        }
        Object handler = eitherMetamethod(frame, left, right, operator.event);
        if (handler == null) {
            throw wrongType(
                    frame, "perform arithmetic on", a == null ? left : right, a == null ? leftSource : rightSource);
        }
        return frame.call(handler, left, right);
    }

    static @Nullable Object concatenate(
            Frame frame, @Nullable Object left, @Nullable Object right, Expression leftSource, Expression rightSource) {
        String a = Values.string(left, frame.meter);
        String b = Values.string(right, frame.meter);
        if (a != null && b != null) {
            frame.meter.allocateString((long) a.length() + b.length());
            return a.concat(b);
        }
        Object handler = eitherMetamethod(frame, left, right, "__concat");
        if (handler == null) {
            throw wrongType(frame, "concatenate", a == null ? left : right, a == null ? leftSource : rightSource);
        }
        return frame.call(handler, left, right);
    }

    static boolean isEqual(Frame frame, LuaTable left, LuaTable right) {
        if (left.equals(right)) {
            return true;
        }
        Object handler = commonMetamethod(frame, left, right, "__eq");
        return handler != null && Values.isTrue(frame.call(handler, left, right));
    }

    /** Returns {@code left < right}, or {@code left <= right}. */
    static boolean isOrdered(Frame frame, @Nullable Object left, @Nullable Object right, boolean orEqual) {
        if (left instanceof Double a && right instanceof Double b) {
            return orEqual ? a <= b : a < b;
        } else if (left instanceof String a && right instanceof String b) {
            frame.meter.copy(Math.min(a.length(), b.length()));
            return a.compareTo(b) < (orEqual ? 1 : 0);
        }
        String leftType = Values.type(left);
        String rightType = Values.type(right);
        if (!leftType.equals(rightType)) {
            throw frame.failure("attempt to compare " + leftType + " with " + rightType);
        }
        Object handler = commonMetamethod(frame, left, right, orEqual ? "__le" : "__lt");
        if (handler != null) {
            return Values.isTrue(frame.call(handler, left, right));
        }
        Object opposite = orEqual ? commonMetamethod(frame, left, right, "__lt") : null;
        if (opposite == null) {
            throw frame.failure("attempt to compare two " + leftType + " values");
        }
        return !Values.isTrue(frame.call(opposite, right, left));
    }

    private static @Nullable Object eitherMetamethod(
            Frame frame, @Nullable Object left, @Nullable Object right, String event) {
        Object handler = frame.metamethod(left, event);
        return handler == null ? frame.metamethod(right, event) : handler;
    }

    private static @Nullable Object commonMetamethod(
            Frame frame, @Nullable Object left, @Nullable Object right, String event) {
        Object handler = frame.metamethod(left, event);
        return Values.rawEqual(handler, frame.metamethod(right, event), frame.meter) ? handler : null;
    }

    static LuaError wrongType(Frame frame, String action, @Nullable Object value, @Nullable Expression source) {
        return wrongType(frame, action, value, source == null ? null : source.name());
    }

    private static LuaError wrongType(Frame frame, String action, @Nullable Object value, @Nullable Name name) {
        String type = "a " + Values.type(value) + " value";
        return frame.failure("attempt to " + action + " "
                + (name == null ? type : name.kind() + " '" + name.text() + "' (" + type + ")"));
    }
}
