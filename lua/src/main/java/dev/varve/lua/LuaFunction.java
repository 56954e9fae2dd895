package dev.varve.lua;

/** A function of a script, or one that is written in Java. */
public abstract sealed class LuaFunction permits Closure, Builtin {

    LuaFunction() {}

    /** Calls the function. Its arguments are on the stack from {@code start} on, and its results replace them. */
    abstract void call(Frame caller, int start);
}
