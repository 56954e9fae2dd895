/**
 * The core of a server, and the interface by which features plug into it.
 *
 * <p>{@link dev.varve.http.CoreServer} starts and stops everything in order. Its {@link dev.varve.http.Node} opens the
 * ports, assembles the services behind them, and calls each {@link dev.varve.http.Feature}. {@code StartupChecks}
 * checks addresses, and explains why a start has failed.
 *
 * <p>A request comes in through {@link dev.varve.http.net}, and {@link dev.varve.http.routes} decodes and answers it.
 * {@link dev.varve.http.metrics} counts it, and {@link dev.varve.http.traffic} records it if it is slow or sampled.
 */
@NullMarked
package dev.varve.http;

import org.jspecify.annotations.NullMarked;
