/**
 * The standard library of Lua 5.1: the basic functions, {@code string}, {@code table} and {@code math}.
 * {@link dev.varve.lua.library.StandardLibrary#create} returns them in a table, to which a host adds its own functions.
 *
 * <p>Nothing here reaches files, the clock or the compiler. The functions keep no state, so all threads share them.
 * Each counts its work and its memory on the run's {@link dev.varve.lua.Meter}. Results and messages are those of Lua
 * 5.1.5 on Linux, in the locale C.
 */
@NullMarked
package dev.varve.lua.library;

import org.jspecify.annotations.NullMarked;
