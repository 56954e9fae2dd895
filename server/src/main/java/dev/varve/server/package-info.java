/**
 * A server process: its options, its start and shutdown, and its certificates.
 *
 * <p>{@link dev.varve.server.VarveServer} starts and stops everything in order. {@code Node} assembles the ports
 * and the services behind them. {@code StartupChecks} checks addresses, and explains why a start has failed.
 */
@NullMarked
package dev.varve.server;

import org.jspecify.annotations.NullMarked;
