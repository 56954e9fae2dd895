/**
 * Watches: clients that follow the changes of one key, or of the keys with a prefix.
 *
 * <p>{@link dev.varve.service.watch.Watches} feeds all watches of a node. A {@code LogFollower} reads the log once for
 * all that keep up, and the {@code WatchFeeder} gives each write to those that it concerns. A {@link
 * dev.varve.service.watch.Watch} that is behind goes through the log at its own pace, until it has caught up. Such
 * watches share the decoded records in an {@code ExcerptCache}. With several logs, both ways order the writes by a
 * {@code MergedWatch}.
 */
@NullMarked
package dev.varve.service.watch;

import org.jspecify.annotations.NullMarked;
