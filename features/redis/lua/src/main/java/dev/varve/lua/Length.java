package dev.varve.lua;

/** The operator {@code #}. Lua 5.1 ignores {@code __len} for tables and strings. */
final class Length extends Expression {

    private final Expression operand;

    Length(int line, Expression operand) {
        super(line, operand);
        this.operand = operand;
    }

    @Override
    Object evaluate(Frame frame) {
        Object value = operand.evaluate(frame);
        if (value instanceof LuaTable table) {
            frame.meter.spend(1);
            return (double) table.length();
        } else if (value instanceof String text) {
            return (double) text.length();
        }
        frame.site = this;
        throw Operations.wrongType(frame, "get length of", value, operand);
    }
}
