package dev.varve.lua;

import org.jspecify.annotations.Nullable;

/** A statement that repeats its body. Each round counts as work. */
abstract class Loop extends Statement {

    private final Statement body;

    Loop(int line, Statement body, Expression... expressions) {
        super(line, join(expressions, body));
        this.body = body;
    }

    /** Runs the body once. Returns how the loop ends, or null if it goes on. */
    final @Nullable Exit round(Frame frame) {
        frame.meter.spend(steps());
        Exit exit = body.run(frame);
        return exit == Exit.NORMAL ? null : exit == Exit.BREAK ? Exit.NORMAL : exit;
    }

    static final class While extends Loop {
        private final Expression condition;

        While(Expression condition, Statement body) {
            super(0, body, condition);
            this.condition = condition;
        }

        @Override
        Exit run(Frame frame) {
            Exit exit = null;
            while (exit == null && condition.holds(frame)) {
                exit = round(frame);
            }
            return exit == null ? Exit.NORMAL : exit;
        }
    }

    static final class Repeat extends Loop {
        private final Expression condition;

        Repeat(Statement body, Expression condition) {
            super(0, body, condition);
            this.condition = condition;
        }

        @Override
        Exit run(Frame frame) {
            Exit exit;
            do {
                exit = round(frame);
            } while (exit == null && !condition.holds(frame));
            return exit == null ? Exit.NORMAL : exit;
        }
    }

    /** {@code for variable = first, limit, step}. */
    static final class NumericFor extends Loop {
        private final int slot;
        private final Expression first;
        private final Expression limit;
        private final Expression step;

        NumericFor(int line, int slot, Expression first, Expression limit, Expression step, Statement body) {
            super(line, body, first, limit, step);
            this.slot = slot;
            this.first = first;
            this.limit = limit;
            this.step = step;
        }

        @Override
        Exit run(Frame frame) {
            ValueStack stack = frame.stack;
            int start = stack.top;
            stack.push(first.evaluate(frame));
            stack.push(limit.evaluate(frame));
            stack.push(step.evaluate(frame));
            double from = number(frame, stack.slots[start], "initial value");
            double to = number(frame, stack.slots[start + 1], "limit");
            double by = number(frame, stack.slots[start + 2], "step");
            stack.top = start;
            Exit exit = null;
            // Lua subtracts the step before the first round, which can round the first value.
            for (double i = from - by + by; exit == null && (by > 0 ? i <= to : i >= to); i += by) {
                frame.stack.slots[frame.base + slot] = i;
                exit = round(frame);
            }
            return exit == null ? Exit.NORMAL : exit;
        }

        private double number(Frame frame, @Nullable Object value, String role) {
            Double number = Values.number(value, frame.meter);
            if (number == null) {
                frame.site = this;
                throw frame.failure("'for' " + role + " must be a number");
            }
            return number;
        }
    }

    /** {@code for a, b in generator, state, control}. */
    static final class GenericFor extends Loop {
        private static final Name GENERATOR = new Name("local", "(for generator)");

        private final int slot;
        private final int count;
        private final Expression[] values;

        GenericFor(int line, int slot, int count, Expression[] values, Statement body) {
            super(line, body, values);
            this.slot = slot;
            this.count = count;
            this.values = values;
        }

        @Override
        Exit run(Frame frame) {
            ValueStack stack = frame.stack;
            int start = stack.top;
            Expression.pushAll(frame, values);
            stack.resize(start + 3);
            Object generator = stack.slots[start];
            Object state = stack.slots[start + 1];
            Object control = stack.slots[start + 2];
            stack.top = start;
            stack.pin(generator);
            stack.pin(state);
            stack.pin(control);
            while (true) {
                stack.push(state);
                stack.push(control);
                frame.site = this;
                Operations.callable(frame, generator, null, start).call(frame, start);
                stack.resize(start + count);
                frame.meter.copy(8L * count);
                System.arraycopy(stack.slots, start, stack.slots, frame.base + slot, count);
                control = stack.popFrom(start);
                stack.pinned--;
                stack.pin(control);
                Exit exit = control == null ? Exit.NORMAL : round(frame);
                if (exit != null) {
                    stack.pinned -= 3;
                    return exit;
                }
            }
        }

        @Override
        Name callee() {
            return GENERATOR;
        }
    }
}
