package dev.varve.lua;

import java.util.Objects;

/** A function of a script, with the variables that it has captured. */
final class Closure extends LuaFunction {

    private final Prototype code;
    final Cell[] upvalues;

    Closure(Prototype code, Cell[] upvalues) {
        this.code = code;
        this.upvalues = upvalues;
    }

    @Override
    void call(Frame caller, int start) {
        Closure closure = this;
        for (int tailCalls = 0; ; tailCalls++) {
            Statement body = closure.code.body();
            Frame frame = caller.enter(1 + body.height);
            frame.closure = closure;
            frame.tailCalls = tailCalls;
            frame.meter.spend(body.steps());
            closure.takeArguments(frame, start);
            int results = frame.stack.top;
            Statement.Exit exit = body.run(frame);
            frame.stack.moveDown(results, start);
            if (exit != Statement.Exit.TAIL_CALL) {
                return;
            }
            closure = Objects.requireNonNull(frame.closure);
        }
    }

    private void takeArguments(Frame frame, int start) {
        ValueStack stack = frame.stack;
        int parameters = code.parameters();
        if (code.varargs() == Prototype.Varargs.DROPPED) {
            stack.resize(start + parameters);
            frame.base = start;
        } else { // The further arguments stay where they are, just below the variables.
            stack.resize(Math.max(stack.top, start + parameters));
            frame.base = stack.top;
            frame.count = stack.top - start - parameters;
            stack.pushCopies(start, parameters);
            stack.push(code.varargs() == Prototype.Varargs.IN_TABLE ? argumentTable(frame) : null);
        }
        stack.reserve(frame.base + code.slots());
        stack.top = frame.base + code.slots();
    }

    private static LuaTable argumentTable(Frame frame) {
        LuaTable table = new LuaTable(frame.meter, frame.count, 1);
        for (int i = 0; i < frame.count; i++) {
            table.put(i + 1, frame.stack.slots[frame.base - frame.count + i]);
        }
        table.put("n", (double) frame.count);
        return table;
    }
}
