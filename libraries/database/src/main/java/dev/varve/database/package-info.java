/**
 * Typed tables, transactions and locks. The same code runs on a server, a cluster or an embedded store: call
 * {@code database()} of a {@code VarveClient} or an {@code EmbeddedStore}.
 *
 * {@snippet class=dev.varve.database.ManualExamples region=transfer :
 * Table<Long> accounts = db.table("accounts", Codec.LONG);
 * db.transact(tx -> {
 *     long balance = tx.get(accounts, Key.of("ann"));
 *     tx.put(accounts, Key.of("ann"), balance - 10);
 *     tx.put(accounts, Key.of("bob"), tx.get(accounts, Key.of("bob")) + 10);
 * });
 * }
 *
 * <p>A {@link dev.varve.database.Table} maps each {@link dev.varve.database.Key} to a value, which a
 * {@link dev.varve.database.Codec} turns into bytes. {@link dev.varve.database.Tables} has the reads and writes. On a
 * {@link dev.varve.database.Database} each stands alone, and in a {@link dev.varve.database.Transaction} all take
 * effect together. {@link dev.varve.database.TableWatch} follows changes, and {@link dev.varve.database.Locks} has
 * locks and elections.
 *
 * <p><b>Failures</b> of the store are a {@link dev.varve.database.DatabaseException}, whatever the store is.
 *
 * <p><b>Threads.</b> A transaction or a watch belongs to one thread at a time. All other objects are thread-safe.
 */
@NullMarked
package dev.varve.database;

import org.jspecify.annotations.NullMarked;
