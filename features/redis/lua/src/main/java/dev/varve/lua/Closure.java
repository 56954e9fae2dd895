package dev.varve.lua;

import java.util.Objects;

/** A function of a script, with the variables that it has captured. */
final class Closure extends LuaFunction {

    private static final int CLOSURE_BYTES = 40;

    /** A reference to a cell, the cell, and the number that it may hold. */
    private static final int UPVALUE_BYTES = 36;

    private final Prototype code;
    private final boolean isShared;
    final Cell[] upvalues;

    Closure(Prototype code, Cell[] upvalues, boolean isShared) {
        this.code = code;
        this.upvalues = upvalues;
        this.isShared = isShared;
    }

    /** Returns the memory of a closure with this many upvalues. */
    static long bytes(int upvalues) {
        return CLOSURE_BYTES + (long) UPVALUE_BYTES * upvalues;
    }

    @Override
    boolean isShared() {
        return isShared;
    }

    @Override
    void addTo(Census census) {
        census.addBytes(bytes(upvalues.length));
        census.addAll(upvalues, upvalues.length);
    }

    @Override
    void call(Frame caller, int start) {
        int pinned = caller.stack.pinned;
        boolean fromBuiltin = caller.meter.inBuiltin;
        caller.meter.inBuiltin = false;
        caller.stack.pin(this);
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
                frame.closure = null;
                caller.stack.pinned = pinned;
                caller.meter.inBuiltin = fromBuiltin;
                return;
            }
            closure = Objects.requireNonNull(frame.closure);
            caller.stack.pinned = pinned + 1;
            caller.stack.pin(closure);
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
        stack.resize(frame.base + code.slots()); // Clears the values of earlier calls.
    }

    private static LuaTable argumentTable(Frame frame) {
        LuaTable table = new LuaTable(frame.meter, frame.count, 1);
        for (int i = 0; i < frame.count; i++) { // The table has room, so nothing is allocated.
            table.put(i + 1, frame.stack.slots[frame.base - frame.count + i]);
        }
        table.put("n", (double) frame.count);
        return table;
    }
}
