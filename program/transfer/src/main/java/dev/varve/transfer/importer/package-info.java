/**
 * From a source into a server.
 *
 * <p>A {@link dev.varve.transfer.importer.Source} lists its items in an order that stays the same from run to run. The
 * {@link dev.varve.transfer.importer.Importer} sends several at once, and notes in the
 * {@link dev.varve.transfer.importer.Journal} which the server has acknowledged. The next run skips those.
 *
 * <p>Unless the import overwrites, each write requires that its key is absent. {@code ExistingKeys} compares a key that
 * exists: it is equal, or one of the {@link dev.varve.transfer.importer.Conflicts}. So a put can be repeated until it
 * is acknowledged. {@code PartSequence} does the same for the parts of a collection, which must not be added twice.
 * {@code ReadAhead} reads the existing keys in pages, so that a repeated import needs few requests.
 */
@NullMarked
package dev.varve.transfer.importer;

import org.jspecify.annotations.NullMarked;
