/**
 * {@code varve top}, {@code varve slow} and {@code varve du}: the load of servers, their slow requests, and their
 * space.
 *
 * <p>{@link dev.varve.cli.insight.Reports} fetches the reports of the nodes. For {@code top}, a {@link
 * dev.varve.cli.insight.Snapshot} holds all reports of one moment, {@link dev.varve.cli.insight.TopView} lays it out as
 * lines, and {@link dev.varve.cli.insight.TopScreen} keeps these lines on a terminal.
 *
 * <p>Every text of a server passes {@link dev.varve.cli.Printable} before it is printed.
 */
@NullMarked
package dev.varve.cli.insight;

import org.jspecify.annotations.NullMarked;
