/**
 * The store in your own process, with all commands of a server.
 *
 * <p>A program opens an {@link dev.varve.embedded.EmbeddedStore} on a directory, and closes it when done. It is a
 * {@link dev.varve.storage.Store}, whose package describes reads, batches, cursors, errors and threads. An
 * {@link dev.varve.embedded.Update} makes changes that depend on conditions.
 *
 * <p>A program depends on {@code dev.varve:varve-embedded}. Its {@code module-info}, if it has one, says
 * {@code requires dev.varve.embedded}.
 *
 * <p><b>Callbacks</b> of asynchronous writes run one after the other. If a callback waits for other callbacks, these
 * stop waiting for it after 5 seconds. If callbacks fall far behind, further asynchronous writes fail with
 * {@code OVERLOADED}.
 *
 * <p><b>Large strings.</b> A server stores some strings in chunks. {@code changes} reports their value after each edit
 * that the store has replayed when it was opened, if you read these changes promptly. It throws a
 * {@code CompactedException} if such a value is no longer kept or exceeds {@code maxValueBytes}. A plain {@code Store}
 * cannot read these strings. It also hides expired keys, but does not delete them.
 */
@NullMarked
package dev.varve.embedded;

import org.jspecify.annotations.NullMarked;
