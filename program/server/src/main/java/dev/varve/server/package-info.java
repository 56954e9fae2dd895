/**
 * A server process: its options, its start and shutdown, and its certificates.
 *
 * <p>{@link dev.varve.http.CoreServer} starts and stops everything in order. Its {@link dev.varve.http.Node} opens
 * the ports, assembles the services behind them, and calls each {@link dev.varve.http.Feature}. {@link
 * dev.varve.server.VarveServer} gives it the five features. {@code StartupChecks} checks addresses, and explains why a
 * start has failed.
 */
@NullMarked
package dev.varve.server;

import org.jspecify.annotations.NullMarked;
