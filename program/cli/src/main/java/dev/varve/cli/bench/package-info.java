/**
 * {@code varve bench}: measures a server over HTTP.
 *
 * <p>The {@link dev.varve.cli.bench.LoadGenerator} runs one Netty event loop on the calling thread, with one request at
 * a time on each connection. Its processor time is taken from a server on the same machine. So
 * {@link dev.varve.cli.bench.RequestWriter} writes requests straight into buffers, and
 * {@link dev.varve.cli.bench.BenchConnection} keeps only the status of an answer and the size of its body.
 * {@link dev.varve.cli.bench.Measurement} has the results.
 *
 * <p><b>Two kinds of load.</b> Without a rate the loop is closed: each connection sends its next request when it has
 * the answer to the last one, and a latency is the time from sending to the end of the answer. With a rate it is open:
 * request number n is due at n divided by the rate, whatever the server does, and a latency is counted from that
 * moment, so that a server which stalls is charged with all requests that it kept waiting (Gil Tene, "coordinated
 * omission").
 */
@NullMarked
package dev.varve.cli.bench;

import org.jspecify.annotations.NullMarked;
