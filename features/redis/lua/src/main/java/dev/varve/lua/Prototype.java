package dev.varve.lua;

/**
 * The code of a function.
 *
 * @param varargs what the function does with arguments beyond its parameters
 * @param slots the most local variables that exist at once, parameters included
 * @param captures for each upvalue, the slot of the enclosing function, or the complement of that function's upvalue
 */
record Prototype(int parameters, Varargs varargs, int slots, int[] captures, Statement body) {

    enum Varargs {
        DROPPED,
        /** The function reads them by {@code ...}. */
        KEPT,
        /** The function declares {@code ...} and does not use it, so Lua 5.1 puts them into the table {@code arg}. */
        IN_TABLE
    }
}
