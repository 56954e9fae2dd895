package dev.varve.lua;

import org.jspecify.annotations.Nullable;

/** {@code function(arguments)} or {@code object:method(arguments)}. */
final class FunctionCall extends Expression {

    private final Expression target;
    private final @Nullable String method;
    private final Expression[] arguments;
    private final @Nullable Name callee;

    /** Whether the call is a statement. Set while the chunk is parsed. */
    boolean dropsResults;

    FunctionCall(int line, Expression target, @Nullable String method, Expression[] arguments) {
        super(line, join(arguments, target));
        this.target = target;
        this.method = method;
        this.arguments = arguments;
        this.callee = method == null ? target.name() : new Name(Name.METHOD, method);
    }

    @Override
    @Nullable
    Object evaluate(Frame frame) {
        int start = frame.stack.top;
        prepare(frame).call(frame, start);
        return frame.stack.popFrom(start);
    }

    @Override
    void push(Frame frame) {
        int start = frame.stack.top;
        prepare(frame).call(frame, start);
    }

    /** Pushes the arguments, and returns the function to call. */
    LuaFunction prepare(Frame frame) {
        int start = frame.stack.top;
        Object function = target.evaluate(frame);
        if (method != null) {
            frame.stack.push(function);
            frame.site = this;
            function = Operations.index(frame, function, method, target);
        }
        frame.stack.pin(function);
        pushAll(frame, arguments);
        frame.stack.pinned--;
        frame.site = this;
        return Operations.callable(frame, function, callee, start);
    }

    @Override
    @Nullable
    Name callee() {
        return callee;
    }
}
