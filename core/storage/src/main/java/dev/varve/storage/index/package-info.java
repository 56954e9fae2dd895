/**
 * The index: a map from keys to the places of their values in the log.
 *
 * <p>An entry is identified by its <em>index key</em> ({@link dev.varve.storage.index.IndexKey}: keyspace and key) and
 * its revision. Entries are sorted by index key ascending, then by revision descending, so that the newest version of a
 * key comes first. New entries go into a {@link dev.varve.storage.index.Memtable}.
 * {@link dev.varve.storage.index.TableWriter} writes a full memtable as a sorted table, which
 * {@link dev.varve.storage.index.TableReader} reads. {@link dev.varve.storage.index.IndexCursor} iterates over either
 * of them, and {@link dev.varve.storage.index.MergingCursor} over several at once.
 *
 * <p>Range deletes are {@link dev.varve.storage.index.RangeTombstones}. Memtables and tables keep them apart from their
 * entries.
 *
 * <p>Threads: a memtable has one writer and any number of readers. Tables are immutable. A cursor belongs to one
 * thread.
 */
@NullMarked
package dev.varve.storage.index;

import org.jspecify.annotations.NullMarked;
