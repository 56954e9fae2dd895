package dev.varve.lua;

import org.jspecify.annotations.Nullable;

/**
 * A local variable that a closure has captured. The first capture replaces the value in the variable's slot by a cell.
 * A declaration overwrites the slot, so each round of a loop has its own variable.
 */
final class Cell {

    @Nullable
    Object value;

    Cell(@Nullable Object value) {
        this.value = value;
    }
}
