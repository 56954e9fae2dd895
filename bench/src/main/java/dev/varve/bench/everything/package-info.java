/**
 * Times every command, route, call and tool once, and sorts them by their gap to a reference. {@code bench/everything}
 * starts it.
 *
 * <p>A {@link dev.varve.bench.everything.Row} is one thing to time. The resource {@code requests.txt} has the rows of
 * both ports, and {@link dev.varve.bench.everything.Coverage} finds the missing ones. A
 * {@link dev.varve.bench.everything.Cell} is a row with one size of {@link dev.varve.bench.everything.Input}. No two
 * cells share a key, so any of them can run alone.
 */
@NullMarked
package dev.varve.bench.everything;

import org.jspecify.annotations.NullMarked;
