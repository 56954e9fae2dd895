/**
 * The deterministic state of a store: the result of its committed log entries.
 *
 * <p>{@link dev.varve.storage.engine.StateMachine} receives committed entries in the order of the log. It joins the
 * parts below it: the directory ({@code files}), memtables and tables ({@code versions}), and background work
 * ({@code maintenance}). {@link dev.varve.storage.engine.StateOpening} opens a directory and replays its log.
 * {@code VisibleState} looks up a key in the key cache, the memtables and the tables. {@code Prefetch} loads the
 * blocks and values of many keys together.
 *
 * <p>A server writes to the store through {@code StoreWriter}, and reads through {@code StoredKeys}. {@code PlainStore}
 * serves only programs that embed it.
 */
@NullMarked
package dev.varve.storage.engine;

import org.jspecify.annotations.NullMarked;
