package dev.varve.lua;

/** A function of a script, or one that is written in Java. */
public abstract sealed class LuaFunction permits Closure, Builtin {

    private byte mark;

    LuaFunction() {}

    /** Sets the mark of a census, and returns whether the function must be counted. */
    final boolean mark(byte next) {
        if (isShared() || mark == next) {
            return false;
        }
        mark = next;
        return true;
    }

    /** Returns whether no run has allocated this function, so that other threads may use it. */
    abstract boolean isShared();

    /** Counts this function and its references. */
    abstract void addTo(Census census);

    /** Calls the function. Its arguments are on the stack from {@code start} on, and its results replace them. */
    abstract void call(Frame caller, int start);
}
