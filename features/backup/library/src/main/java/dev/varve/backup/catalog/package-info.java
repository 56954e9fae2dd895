/**
 * Finds out what a repository can restore. This package only reads.
 *
 * <p>{@link dev.varve.backup.catalog.Catalog} joins backups and pieces to periods. A restore chooses a
 * {@link dev.varve.backup.catalog.Period} and one of its backups, and then reads the entries after that backup from an
 * {@link dev.varve.backup.catalog.EntryStream}.
 *
 * <p>{@link dev.varve.backup.catalog.Lineage} orders the incarnations, and {@link dev.varve.backup.catalog.Place} the
 * backups and periods of one. Neither relies on the wall clock.
 */
@NullMarked
package dev.varve.backup.catalog;

import org.jspecify.annotations.NullMarked;
