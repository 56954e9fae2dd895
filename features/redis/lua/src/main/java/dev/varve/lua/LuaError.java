package dev.varve.lua;

import org.jspecify.annotations.Nullable;

/** An error that a script can catch with {@code pcall}. {@link Frame} creates it. */
public final class LuaError extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final transient @Nullable Object value;
    private final int line;

    LuaError(@Nullable Object value, int line) {
        super(value instanceof String text ? text : null, null, false, false);
        this.value = value;
        this.line = line;
    }

    /** Returns what {@code pcall} returns: usually a message, but a script may raise any value. */
    public @Nullable Object value() {
        return value;
    }

    /** Returns the line that the innermost Lua function had reached. */
    public int line() {
        return line;
    }
}
