package dev.varve.lua;

/**
 * How a message names a value, such as {@code local 'x'}.
 *
 * @param kind local, upvalue, global, field or method
 */
record Name(String kind, String text) {

    static final String METHOD = "method";
}
