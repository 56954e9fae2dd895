package dev.varve.lua;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** An expression that can be assigned to. */
abstract class Variable extends Expression {

    Variable(int line, Node... children) {
        super(line, children);
    }

    /** Evaluates the table of a field. An assignment does that before it evaluates the values. */
    @Nullable
    Object owner(Frame frame) {
        return null;
    }

    /** Evaluates the key of a field. */
    @Nullable
    Object key(Frame frame) {
        return null;
    }

    /** Stores a value. The caller has set {@link Frame#site}. */
    abstract void assign(Frame frame, @Nullable Object owner, @Nullable Object key, @Nullable Object value);

    static final class Local extends Variable {
        private final int slot;
        private final String text;

        Local(int slot, String text) {
            super(0);
            this.slot = slot;
            this.text = text;
        }

        @Override
        @Nullable
        Object evaluate(Frame frame) {
            Object value = frame.stack.slots[frame.base + slot];
            return value instanceof Cell cell ? cell.value : value;
        }

        @Override
        void assign(Frame frame, @Nullable Object owner, @Nullable Object key, @Nullable Object value) {
            if (frame.stack.slots[frame.base + slot] instanceof Cell cell) {
                cell.value = value;
            } else {
                frame.stack.slots[frame.base + slot] = value;
            }
        }

        @Override
        Name name() {
            return new Name("local", text);
        }
    }

    /** A local variable of an enclosing function. */
    static final class Upvalue extends Variable {
        private final int index;
        private final String text;

        Upvalue(int index, String text) {
            super(0);
            this.index = index;
            this.text = text;
        }

        @Override
        @Nullable
        Object evaluate(Frame frame) {
            return Objects.requireNonNull(frame.closure).upvalues[index].value;
        }

        @Override
        void assign(Frame frame, @Nullable Object owner, @Nullable Object key, @Nullable Object value) {
            Objects.requireNonNull(frame.closure).upvalues[index].value = value;
        }

        @Override
        Name name() {
            return new Name("upvalue", text);
        }
    }

    /** A global variable. Globals never change, so the compiler has looked it up. */
    static final class Global extends Variable {
        private final String text;
        private final @Nullable Object known;

        Global(int line, String text, Globals globals) {
            super(line);
            this.text = text;
            this.known = globals.table.get(text);
        }

        @Override
        @Nullable
        Object evaluate(Frame frame) {
            if (known != null) {
                return known;
            }
            frame.site = this;
            return frame.index(frame.chunk.globals.table, text);
        }

        @Override
        void assign(Frame frame, @Nullable Object owner, @Nullable Object key, @Nullable Object value) {
            frame.rawSet(frame.chunk.globals.table, text, value);
        }

        @Override
        Name name() {
            return new Name("global", text);
        }
    }

    /** {@code object[key]} or {@code object.name}. */
    static final class Field extends Variable {
        private final Expression object;
        private final Expression key;

        Field(int line, Expression object, Expression key) {
            super(line, object, key);
            this.object = object;
            this.key = key;
        }

        @Override
        @Nullable
        Object evaluate(Frame frame) {
            Object owner = object.evaluate(frame);
            Object index = key.evaluateAfter(frame, owner);
            if (owner instanceof LuaTable table) {
                Object value = table.get(index);
                if (value != null || table.metatable() == null) {
                    return value;
                }
            }
            frame.site = this;
            return Operations.index(frame, owner, index, object);
        }

        @Override
        @Nullable
        Object owner(Frame frame) {
            return object.evaluate(frame);
        }

        @Override
        @Nullable
        Object key(Frame frame) {
            return key.evaluate(frame);
        }

        @Override
        void assign(Frame frame, @Nullable Object owner, @Nullable Object index, @Nullable Object value) {
            Operations.assign(frame, owner, index, value, object);
        }

        @Override
        Name name() {
            return new Name("field", key instanceof Constant known && known.value instanceof String text ? text : "?");
        }
    }
}
