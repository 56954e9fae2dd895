package dev.varve.lua;

import java.util.Objects;

/** {@code function ... end}. Each evaluation creates a closure. */
final class FunctionDefinition extends Expression {

    private final Prototype code;

    FunctionDefinition(Prototype code) {
        super(0);
        this.code = code;
    }

    @Override
    Object evaluate(Frame frame) {
        int[] captures = code.captures();
        frame.meter.allocate(Closure.bytes(captures.length));
        Cell[] upvalues = new Cell[captures.length];
        for (int i = 0; i < captures.length; i++) {
            upvalues[i] = captures[i] >= 0
                    ? capture(frame.stack, frame.base + captures[i])
                    : Objects.requireNonNull(frame.closure).upvalues[~captures[i]];
        }
        return new Closure(code, upvalues, false);
    }

    private static Cell capture(ValueStack stack, int slot) {
        Cell cell = stack.slots[slot] instanceof Cell captured ? captured : new Cell(stack.slots[slot]);
        stack.slots[slot] = cell;
        return cell;
    }
}
