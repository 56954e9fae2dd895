package dev.varve.lua;

import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A table in braces. */
final class TableConstructor extends Expression {

    /** Null for an item without a key. */
    private final @Nullable Expression[] keys;

    private final Expression[] values;
    private final int keyed;

    TableConstructor(int line, @Nullable Expression[] keys, Expression[] values) {
        Node[] given = Arrays.stream(keys).filter(Objects::nonNull).toArray(Node[]::new);
        super(line, join(values, given));
        this.keys = keys;
        this.values = values;
        this.keyed = given.length;
    }

    @Override
    Object evaluate(Frame frame) {
        ValueStack stack = frame.stack;
        int start = stack.top;
        LuaTable table = new LuaTable(frame.meter, values.length - keyed, keyed);
        stack.pin(table);
        for (int i = 0; i < values.length; i++) {
            if (keys[i] != null) {
                int entry = stack.top;
                stack.push(keys[i].evaluate(frame));
                stack.push(values[i].evaluate(frame));
                frame.site = this;
                frame.rawSet(table, stack.slots[entry], stack.slots[entry + 1]);
                stack.top = entry;
            } else if (i == values.length - 1) {
                values[i].push(frame);
            } else {
                stack.push(values[i].evaluate(frame));
            }
        }
        table.reserveElements(stack.top - start);
        for (int slot = start; slot < stack.top; slot++) {
            table.put(slot - start + 1, stack.slots[slot]);
        }
        stack.top = start;
        stack.pinned--;
        return table;
    }
}
