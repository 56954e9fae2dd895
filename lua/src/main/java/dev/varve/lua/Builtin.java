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

    private Builtin(Consumer<Frame> body) {
        this.body = body;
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
        body.accept(frame);
        stack.moveDown(start + frame.count, start);
    }
}
