/**
 * Finds out what a repository can restore. This package only reads.
 *
 * <pre>{@code
 * Catalog catalog = Catalog.read(OpenRepository.open(repository, null));
 * Period period = catalog.periods().getLast();
 * Backup backup = period.backups().getLast();
 * EntryStream entries = catalog.entries(period, backup.checkpoint().index());
 * for (ArchivedEntry entry = entries.next(); entry != null; entry = entries.next()) {
 *     ...
 * }
 * }</pre>
 */
@NullMarked
package dev.varve.backup.catalog;

import org.jspecify.annotations.NullMarked;
