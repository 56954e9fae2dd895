/**
 * Makes a new store from a repository, or reads the keys that a repository had at some moment. It never writes to the
 * repository.
 *
 * <p>{@code RestorePlan} chooses the backup and the archived entries. {@code ReplayedStore} downloads and applies them.
 * {@link dev.varve.backup.restore.Restore} then turns the result into a store of its own, and
 * {@link dev.varve.backup.restore.RestoredKeys} only reads it. Before a store is published,
 * {@link dev.varve.backup.restore.LaterUsers} applies the later removals of users. Each object is used by one thread.
 */
@NullMarked
package dev.varve.backup.restore;

import org.jspecify.annotations.NullMarked;
