package dev.varve.lua;

import java.util.function.Consumer;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;

/** A function that is written in Java. It reads its arguments from a {@link Frame}, which it must not keep. */
public final class Builtin extends LuaFunction {

    /** What a call adds to the depth, for the frames of Java below a function that it calls in turn. */
    private static final int HEIGHT = 4;

    /** A function with one result. */
    @FunctionalInterface
    public interface Single {
        @Nullable
        Object apply(Frame frame);
    }

    private final Consumer<Frame> body;

    /** The memory of a function that a run has created, without the values that it uses; otherwise 0. */
    private final int bytes;

    private final Object[] used;

    private Builtin(Consumer<Frame> body) {
        this(body, 0, new Object[0]);
    }

    private Builtin(Consumer<Frame> body, int bytes, Object[] used) {
        this.body = body;
        this.bytes = bytes;
        this.used = used;
    }

    /** Returns a copy for one run, which has allocated some bytes for it. It refers to these values of Lua. */
    public Builtin holding(int allocatedBytes, Object... values) {
        return new Builtin(body, allocatedBytes, values);
    }

    @Override
    boolean isShared() {
        return bytes == 0;
    }

    @Override
    void addTo(Census census) {
        census.addBytes(bytes);
        census.addAll(used, used.length);
    }

    /** Returns a function with one result. */
    public static Builtin of(Single body) {
        return new Builtin(frame -> frame.add(body.apply(frame)));
    }

    /** Returns a function whose result is a number. */
    public static Builtin number(ToDoubleFunction<Frame> body) {
        return new Builtin(frame -> frame.add(body.applyAsDouble(frame)));
    }

    /** Returns a function that {@linkplain Frame#add(Object) adds} any number of results. */
    public static Builtin many(Consumer<Frame> body) {
        return new Builtin(body);
    }

    @Override
    void call(Frame caller, int start) {
        Frame frame = caller.enter(HEIGHT);
        ValueStack stack = frame.stack;
        frame.closure = null;
        frame.tailCalls = 0;
        frame.base = start;
        frame.count = stack.top - start;
        frame.meter.scan(frame.count);
        int pinned = stack.pinned;
        boolean fromBuiltin = frame.meter.inBuiltin;
        frame.outerBytes = frame.meter.builtinBytes;
        frame.meter.inBuiltin = true;
        stack.pin(this);
        body.accept(frame);
        stack.pinned = pinned;
        frame.meter.inBuiltin = fromBuiltin;
        frame.meter.builtinBytes = frame.outerBytes;
        stack.moveDown(start + frame.count, start);
    }
}
