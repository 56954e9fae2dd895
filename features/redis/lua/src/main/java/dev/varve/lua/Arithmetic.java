package dev.varve.lua;

import org.jspecify.annotations.Nullable;

/** An operator on numbers. */
final class Arithmetic extends Expression {

    enum Operator {
        ADD("__add"),
        SUBTRACT("__sub"),
        MULTIPLY("__mul"),
        DIVIDE("__div"),
        MODULO("__mod"),
        POWER("__pow"),
        /** Has one operand, which a metamethod gets twice. */
        NEGATE("__unm");

        final String event;

        Operator(String event) {
            this.event = event;
        }

        double apply(double a, double b) {
            return switch (this) {
                case ADD -> a + b;
                case SUBTRACT -> a - b;
                case MULTIPLY -> a * b;
                case DIVIDE -> a / b;
                case MODULO -> a - Math.floor(a / b) * b;
                case POWER -> Values.power(a, b);
                case NEGATE -> -a;
            };
        }
    }

    private final Operator operator;
    private final Expression left;
    private final Expression right;

    private Arithmetic(int line, Operator operator, Expression left, Expression right) {
        super(line, left, right);
        this.operator = operator;
        this.left = left;
        this.right = right;
    }

    /** Returns the operation, or its result where Lua's compiler computes that. */
    static Expression of(int line, Operator operator, Expression left, Expression right) {
        if (left instanceof Constant first
                && first.value instanceof Double a
                && right instanceof Constant second
                && second.value instanceof Double b
                && (operator != Operator.DIVIDE || b != 0)
                && !Double.isNaN(operator.apply(a, b))) {
            return new Constant(operator.apply(a, b));
        }
        return new Arithmetic(line, operator, left, right);
    }

    static Expression negation(int line, Expression operand) {
        return operand instanceof Constant known && known.value instanceof Double number
                ? new Constant(-number)
                : new Arithmetic(line, Operator.NEGATE, operand, new Constant(null));
    }

    @Override
    @Nullable
    Object evaluate(Frame frame) {
        Object first = left.evaluate(frame);
        Object second = operator == Operator.NEGATE ? first : right.evaluateAfter(frame, first);
        if (first instanceof Double a && second instanceof Double b) {
            return operator.apply(a, b);
        }
        frame.site = this;
        return Operations.compute(frame, operator, first, second, left, right);
    }
}
