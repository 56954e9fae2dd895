/**
 * The store in your own process, with all commands of a server.
 *
 * <p>A program opens an {@link dev.varve.embedded.EmbeddedStore} on a directory, and closes it when done. It is a
 * {@link dev.varve.storage.Store}, whose package describes reads, batches, cursors, errors and threads. An
 * {@link dev.varve.embedded.Update} makes changes that depend on conditions.
 *
 * <p>A program depends on {@code dev.varve:varve-embedded}. Its {@code module-info}, if it has one, says
 * {@code requires dev.varve.embedded}.
 */
@NullMarked
package dev.varve.embedded;

import org.jspecify.annotations.NullMarked;
