/**
 * Records slow requests, and estimates which keys, prefixes, users and clients make the load.
 *
 * <p>A request that is fast and is not sampled costs a comparison and a subtraction in its {@code LoopTraffic}. Only
 * for the others does a connection collect {@code RequestFacts}.
 *
 * <ul>
 *   <li>A slow request goes to the {@code SlowLog}. Its {@code Stages} are worked out afterwards, from the long waits
 *       of its connection ({@code ClientWaits}) and of the node, and so are the {@code GcPauses} that overlapped.
 *   <li>The {@code Sampler} picks about 200 requests a second on each event loop. {@code BusiestLoad} adds them to two
 *       {@code LoadWindow}s, whose slices of time have sketches of {@code FrequentItems}.
 * </ul>
 *
 * <p>Each command of a pipeline is a request, and a transaction counts in the load as one request at {@code EXEC}. A
 * request with several keys counts for each key, and they share its bytes equally. A script counts for the keys that it
 * declares, and a range for its prefix or first bound. A request without keys, or without the right to them, counts
 * only for its user and client. Probes, administration and watches make no load.
 *
 * <p>{@code Traffic} holds what all event loops share. {@code docs/manual/monitoring.md} explains the results.
 */
@NullMarked
package dev.varve.http.traffic;

import org.jspecify.annotations.NullMarked;
