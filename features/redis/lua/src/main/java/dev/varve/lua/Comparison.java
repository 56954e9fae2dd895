package dev.varve.lua;

import org.jspecify.annotations.Nullable;

/** An expression whose value is true or false. */
abstract class Comparison extends Expression {

    Comparison(int line, Node... children) {
        super(line, children);
    }

    @Override
    final Object evaluate(Frame frame) {
        return holds(frame);
    }

    @Override
    abstract boolean holds(Frame frame);

    /** {@code not}. */
    static final class Not extends Comparison {
        private final Expression operand;

        private Not(Expression operand) {
            super(0, operand);
            this.operand = operand;
        }

        static Expression of(Expression operand) {
            return operand instanceof Constant known ? new Constant(!Values.isTrue(known.value)) : new Not(operand);
        }

        @Override
        @Nullable
        Boolean assumedTruth() {
            Boolean truth = operand.assumedTruth();
            return truth == null ? null : !truth;
        }

        @Override
        boolean holds(Frame frame) {
            return !operand.holds(frame);
        }
    }

    /** {@code ==} or {@code ~=}. */
    static final class Equality extends Comparison {
        private final boolean expected;
        private final Expression left;
        private final Expression right;

        Equality(int line, boolean expected, Expression left, Expression right) {
            super(line, left, right);
            this.expected = expected;
            this.left = left;
            this.right = right;
        }

        @Override
        boolean holds(Frame frame) {
            Object first = left.evaluate(frame);
            Object second = right.evaluateAfter(frame, first);
            if (first instanceof LuaTable a && second instanceof LuaTable b) {
                frame.site = this;
                return Operations.isEqual(frame, a, b) == expected;
            }
            return Values.rawEqual(first, second, frame.meter) == expected;
        }
    }

    /** {@code <} or {@code <=}; if it is swapped, {@code >} or {@code >=}. */
    static final class Order extends Comparison {
        private final boolean swapped;
        private final boolean orEqual;
        private final Expression left;
        private final Expression right;

        Order(int line, boolean swapped, boolean orEqual, Expression left, Expression right) {
            super(line, left, right);
            this.swapped = swapped;
            this.orEqual = orEqual;
            this.left = left;
            this.right = right;
        }

        @Override
        boolean holds(Frame frame) {
            Object first = left.evaluate(frame);
            Object second = right.evaluateAfter(frame, first);
            frame.site = this;
            return Operations.isOrdered(frame, swapped ? second : first, swapped ? first : second, orEqual);
        }
    }
}
