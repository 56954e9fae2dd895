/**
 * Watches: clients that follow the changes of the keys with a prefix.
 *
 * <p>{@link dev.varve.service.watch.Watches} feeds all watches of a node. A {@code LogFollower} reads the log once for
 * all that keep up, and the {@code WatchFeeder} gives each write to those that it concerns. Nothing is kept for the
 * others: a
 * {@link dev.varve.service.watch.Watch} that is behind reads the log by itself, until it has caught up. With several
 * logs, both ways order the writes by a {@code MergedWatch}.
 */
@NullMarked
package dev.varve.service.watch;

import org.jspecify.annotations.NullMarked;
