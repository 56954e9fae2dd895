/**
 * Lua scripts: {@code EVAL} and its relatives, and the libraries that Redis gives to scripts.
 *
 * <p>{@link dev.varve.redis.script.Scripts} is the entry. It finds or loads a {@link dev.varve.redis.script.Script} on
 * the client's node, and plans a {@code ScriptCall}, which is an operation like any other. Each attempt to apply that
 * operation is one {@code ScriptRun}:
 *
 * <ul>
 *   <li>{@code ScriptGlobals} holds the libraries. They are read-only and shared, and keep their state in the run.
 *   <li>{@code redis.call} calls the function of a command on the run's view, and {@code LuaReply} builds its result.
 *       {@code ReplyConversion} writes the result of the script.
 *   <li>{@code RunLimits} passes the script's work to the view, which stops a quick run. It also enforces the limits of
 *       time and memory, and {@code SCRIPT KILL}, by an exception that fails the whole write.
 * </ul>
 *
 * <p>An error of Lua becomes the reply, and the changes before it stay. Scripts cannot catch what the view throws.
 */
@NullMarked
package dev.varve.redis.script;

import org.jspecify.annotations.NullMarked;
