package dev.varve.lua;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A chain of the operator {@code ..}. It creates one string, however many parts it has. */
final class Concatenation extends Expression {

    private final Expression[] parts;

    private Concatenation(int line, Expression[] parts) {
        super(line, parts);
        this.parts = parts;
    }

    static Concatenation of(int line, Expression left, Expression right) {
        Expression[] rest = right instanceof Concatenation chain ? chain.parts : new Expression[] {right};
        Expression[] parts = new Expression[1 + rest.length];
        parts[0] = left;
        System.arraycopy(rest, 0, parts, 1, rest.length);
        return new Concatenation(line, parts);
    }

    @Override
    @Nullable
    Object evaluate(Frame frame) {
        ValueStack stack = frame.stack;
        int start = stack.top;
        boolean plain = parts.length > 2;
        for (Expression part : parts) {
            Object value = part.evaluate(frame);
            plain &= value instanceof String || value instanceof Double;
            stack.push(value);
        }
        Object result = plain ? joined(frame, start) : folded(frame, start);
        stack.top = start;
        return result;
    }

    private String joined(Frame frame, int start) {
        String[] texts = new String[parts.length];
        long length = 0;
        for (int i = 0; i < texts.length; i++) {
            texts[i] = Objects.requireNonNull(Values.string(frame.stack.slots[start + i], frame.meter));
            length += texts[i].length();
        }
        frame.meter.allocateString(length);
        return String.join("", texts);
    }

    /** Concatenates in pairs from the right, which is the order that metamethods see. */
    private @Nullable Object folded(Frame frame, int start) {
        int last = parts.length - 1;
        Object result = frame.stack.slots[start + last];
        frame.site = this;
        for (int i = last - 1; i >= 0; i--) {
            result = Operations.concatenate(frame, frame.stack.slots[start + i], result, parts[i], parts[i + 1]);
            frame.stack.slots[start + i] = result;
            frame.stack.top = start + i + 1;
        }
        return result;
    }
}
