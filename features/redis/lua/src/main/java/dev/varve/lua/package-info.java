/**
 * An interpreter of Lua 5.1, without coroutines. A run is plain Java code on the caller's thread, so the caller can
 * limit it and stop it anywhere.
 *
 * <h2>Use</h2>
 *
 * <ol>
 *   <li>Put the libraries into a table once, and create the {@link dev.varve.lua.Globals}. They are read-only from then
 *       on. A {@link dev.varve.lua.Builtin} is a function in Java, and {@link dev.varve.lua.Values} lists the types.
 *   <li>Compile a text into a {@link dev.varve.lua.Chunk}. All threads may share it.
 *   <li>Run the chunk with a new {@link dev.varve.lua.Meter}. The meter reports work and memory to a
 *       {@link dev.varve.lua.Supervisor}, which stops the run by throwing. {@code pcall} catches only a
 *       {@link dev.varve.lua.LuaError}.
 * </ol>
 *
 * <h2>Design</h2>
 *
 * {@code Lexer}, {@code StatementParser} and {@code ExpressionParser} build a tree of {@code Node}s in one pass, and
 * {@code Scopes} resolves each name. A node runs itself on a {@link dev.varve.lua.Frame}. Local variables, arguments
 * and results are slots of one {@code ValueStack}, so a call allocates nothing. {@code Operations} has the metamethods
 * and the messages of errors.
 *
 * <p>Each node knows the height and the size of its tree. A call adds its function's height to the depth of the run,
 * which bounds Java's stack. A call and a round of a loop count their size as work. Memory counts when it is allocated,
 * and until a {@code Census} finds that the run no longer reaches it.
 */
@NullMarked
package dev.varve.lua;

import org.jspecify.annotations.NullMarked;
