package dev.varve.lua;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A node that has a value. This file also holds the expressions that only pass a value on. */
abstract class Expression extends Node {

    Expression(int line, Node... children) {
        super(line, children);
    }

    /** Returns the first value, and leaves the top of the stack where it was. */
    abstract @Nullable Object evaluate(Frame frame);

    /** Like {@link #evaluate}, while an earlier operand waits. */
    final @Nullable Object evaluateAfter(Frame frame, @Nullable Object operand) {
        if (operand instanceof Double) {
            return evaluate(frame);
        }
        frame.stack.pin(operand);
        Object value = evaluate(frame);
        frame.stack.pinned--;
        return value;
    }

    /** Evaluates the expression as a condition. */
    boolean holds(Frame frame) {
        return Values.isTrue(evaluate(frame));
    }

    /** Pushes all values. Only calls and {@code ...} can have none or several. */
    void push(Frame frame) {
        frame.stack.push(evaluate(frame));
    }

    /** Returns how a message names the value, or null. */
    @Nullable
    Name name() {
        return null;
    }

    /**
     * Returns the truth that Lua assumes when it looks for a {@link #name}, or null. Lua follows its bytecode for that,
     * and takes every jump. So it assumes that an operand of {@code and} is false, and an operand of {@code or} is
     * true, unless the operand has an assumed truth of its own.
     */
    @Nullable
    Boolean assumedTruth() {
        return null;
    }

    /** Pushes the first value of each expression, and all values of the last one. */
    static void pushAll(Frame frame, Expression[] list) {
        int last = list.length - 1;
        for (int i = 0; i < last; i++) {
            frame.stack.push(list[i].evaluate(frame));
        }
        if (last >= 0) {
            list[last].push(frame);
        }
    }

    static final class Constant extends Expression {
        final @Nullable Object value;

        Constant(@Nullable Object value) {
            super(0);
            this.value = value;
        }

        @Override
        @Nullable
        Object evaluate(Frame frame) {
            return value;
        }

        @Override
        Boolean assumedTruth() {
            return Values.isTrue(value);
        }
    }

    /** {@code ...}. */
    static final class Varargs extends Expression {
        Varargs() {
            super(0);
        }

        @Override
        @Nullable
        Object evaluate(Frame frame) {
            return frame.count == 0 ? null : frame.stack.slots[frame.base - frame.count];
        }

        @Override
        void push(Frame frame) {
            frame.stack.pushCopies(frame.base - frame.count, frame.count);
        }
    }

    /** Parentheses, which keep only the first value, and cannot be assigned to. */
    static final class Enclosed extends Expression {
        private final Expression inner;

        Enclosed(Expression inner) {
            super(0, inner);
            this.inner = inner;
        }

        @Override
        @Nullable
        Object evaluate(Frame frame) {
            return inner.evaluate(frame);
        }

        @Override
        boolean holds(Frame frame) {
            return inner.holds(frame);
        }

        @Override
        @Nullable
        Name name() {
            return inner.name();
        }

        @Override
        @Nullable
        Boolean assumedTruth() {
            return inner.assumedTruth();
        }
    }

    /** {@code and} or {@code or}. */
    static final class Choice extends Expression {
        private final boolean isOr;
        private final Expression left;
        private final Expression right;
        private final boolean assumesRight;
        private final @Nullable Boolean assumedTruth;

        private Choice(boolean isOr, Expression left, Expression right) {
            super(0, left, right);
            this.isOr = isOr;
            this.left = left;
            this.right = right;
            this.assumesRight = Objects.equals(left.assumedTruth(), !isOr);
            this.assumedTruth = assumesRight ? right.assumedTruth() : Boolean.valueOf(isOr);
        }

        static Expression of(boolean isOr, Expression left, Expression right) {
            return left instanceof Constant known && Values.isTrue(known.value) != isOr && right instanceof Constant
                    ? right
                    : new Choice(isOr, left, right);
        }

        @Override
        @Nullable
        Name name() {
            return assumesRight ? right.name() : null;
        }

        @Override
        @Nullable
        Boolean assumedTruth() {
            return assumedTruth;
        }

        @Override
        @Nullable
        Object evaluate(Frame frame) {
            Object first = left.evaluate(frame);
            return Values.isTrue(first) == isOr ? first : right.evaluate(frame);
        }

        @Override
        boolean holds(Frame frame) {
            return left.holds(frame) == isOr ? isOr : right.holds(frame);
        }
    }
}
