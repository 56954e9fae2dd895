package dev.varve.lua;

import java.util.Arrays;

/** A node that has effects. This file also holds all statements but the loops. */
abstract class Statement extends Node {

    /** How a statement ends. */
    enum Exit {
        NORMAL,
        BREAK,
        /** The results are on the stack, above the local variables. */
        RETURN,
        /** The arguments are on the stack, above the local variables, and {@link Frame#closure} is the callee. */
        TAIL_CALL
    }

    Statement(int line, Node... children) {
        super(line, children);
    }

    abstract Exit run(Frame frame);

    static final class Block extends Statement {
        private final Statement[] statements;

        Block(Statement... statements) {
            super(0, statements);
            this.statements = statements;
        }

        @Override
        Exit run(Frame frame) {
            for (Statement statement : statements) {
                Exit exit = statement.run(frame);
                if (exit != Exit.NORMAL) {
                    return exit;
                }
            }
            return Exit.NORMAL;
        }
    }

    /** {@code local a, b = values}. */
    static final class Declaration extends Statement {
        private final int slot;
        private final int count;
        private final Expression[] values;

        Declaration(int slot, int count, Expression... values) {
            super(0, values);
            this.slot = slot;
            this.count = count;
            this.values = values;
        }

        @Override
        Exit run(Frame frame) {
            ValueStack stack = frame.stack;
            if (count == 1 && values.length == 1) {
                stack.slots[frame.base + slot] = null; // The value of the loop's last round is out of reach.
                Object value = values[0].evaluate(frame);
                stack.slots[frame.base + slot] = value;
            } else {
                int start = stack.top;
                Arrays.fill(stack.slots, frame.base + slot, frame.base + slot + count, null);
                Expression.pushAll(frame, values);
                frame.meter.scan(count);
                stack.resize(start + count);
                System.arraycopy(stack.slots, start, stack.slots, frame.base + slot, count);
                stack.top = start;
            }
            return Exit.NORMAL;
        }
    }

    /** {@code variable = value}. */
    static final class Assignment extends Statement {
        private final Variable target;
        private final Expression value;

        Assignment(int line, Variable target, Expression value) {
            super(line, target, value);
            this.target = target;
            this.value = value;
        }

        @Override
        Exit run(Frame frame) {
            if (!(target instanceof Variable.Field)) {
                Object result = value.evaluate(frame);
                frame.site = this;
                target.assign(frame, null, null, result);
                return Exit.NORMAL;
            }
            ValueStack stack = frame.stack;
            Object owner = target.owner(frame);
            stack.pin(owner);
            Object key = target.key(frame);
            stack.pin(key);
            Object result = value.evaluate(frame);
            stack.pin(result);
            frame.site = this;
            target.assign(frame, owner, key, result);
            stack.pinned -= 3;
            return Exit.NORMAL;
        }
    }

    /** {@code a, b = values}. It evaluates everything first, and then assigns from the right. */
    static final class MultipleAssignment extends Statement {
        private final Variable[] targets;
        private final Expression[] values;

        MultipleAssignment(int line, Variable[] targets, Expression[] values) {
            super(line, join(targets, values));
            this.targets = targets;
            this.values = values;
        }

        @Override
        Exit run(Frame frame) {
            ValueStack stack = frame.stack;
            int start = stack.top;
            for (Variable target : targets) {
                stack.push(target.owner(frame));
                stack.push(target.key(frame));
            }
            int results = stack.top;
            Expression.pushAll(frame, values);
            stack.resize(results + targets.length);
            frame.site = this;
            for (int i = targets.length - 1; i >= 0; i--) {
                int place = start + 2 * i;
                targets[i].assign(frame, stack.slots[place], stack.slots[place + 1], stack.slots[results + i]);
            }
            stack.top = start;
            return Exit.NORMAL;
        }
    }

    /** A call whose results are dropped. */
    static final class Invocation extends Statement {
        private final FunctionCall call;

        Invocation(FunctionCall call) {
            super(0, call);
            this.call = call;
            call.dropsResults = true;
        }

        @Override
        Exit run(Frame frame) {
            call.evaluate(frame);
            return Exit.NORMAL;
        }
    }

    /** {@code if}. A branch beyond the conditions is the {@code else}. */
    static final class If extends Statement {
        private final Expression[] conditions;
        private final Statement[] branches;

        If(Expression[] conditions, Statement[] branches) {
            super(0, join(conditions, branches));
            this.conditions = conditions;
            this.branches = branches;
        }

        @Override
        Exit run(Frame frame) {
            int chosen = 0;
            while (chosen < conditions.length && !conditions[chosen].holds(frame)) {
                chosen++;
            }
            return chosen < branches.length ? branches[chosen].run(frame) : Exit.NORMAL;
        }
    }

    static final class Return extends Statement {
        private final Expression[] values;

        Return(Expression[] values) {
            super(0, values);
            this.values = values;
        }

        @Override
        Exit run(Frame frame) {
            if (values.length == 1 && values[0] instanceof FunctionCall call) {
                int start = frame.stack.top;
                LuaFunction function = call.prepare(frame);
                if (function instanceof Closure closure) {
                    frame.closure = closure;
                    return Exit.TAIL_CALL;
                }
                function.call(frame, start);
            } else {
                Expression.pushAll(frame, values);
            }
            return Exit.RETURN;
        }
    }

    static final class Break extends Statement {
        Break() {
            super(0);
        }

        @Override
        Exit run(Frame frame) {
            return Exit.BREAK;
        }
    }
}
