/**
 * The metrics of the server, and the page that shows them.
 *
 * <p>{@link dev.varve.http.metrics.LoopMetrics} counts requests, with one instance for each event loop, so that
 * counting takes only a few nanoseconds. {@link dev.varve.http.metrics.LogSyncMetrics} listens to the store.
 * {@link dev.varve.http.metrics.MetricsPage} sums everything on request, and renders it in the text format of
 * Prometheus. {@code docs/reference/metrics.md} is generated from that text.
 *
 * <p>Thread safety: each class names the thread that counts. Any thread may read.
 */
@NullMarked
package dev.varve.http.metrics;

import org.jspecify.annotations.NullMarked;
