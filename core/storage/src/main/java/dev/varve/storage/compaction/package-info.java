/**
 * Merges tables, and frees dead space.
 *
 * <p>Tables are organized in levels. Level 0 holds flushed memtables. Their key ranges overlap, and each is newer than
 * the one before. In every level below, tables are disjoint, sorted by key, and have older versions than the levels
 * above (O'Neil et al., "The log-structured merge-tree", 1996; levels as in LevelDB).
 * {@link dev.varve.storage.compaction.CompactionPicker} chooses what to merge,
 * {@link dev.varve.storage.compaction.LiveVersions} decides which entries are live, and
 * {@link dev.varve.storage.compaction.TableMerger} writes them. Merges copy pointers to values, not the values
 * themselves, unless their segment is collected.
 *
 * <p>Overwritten and deleted values are freed by whole segments. {@link dev.varve.storage.compaction.SpaceUse} computes
 * how much of each segment is dead. {@link dev.varve.storage.compaction.CollectionPicker} chooses victims, and the
 * tables to rewrite without pointers to them. {@link dev.varve.storage.compaction.ValueMover} moves the live values
 * during these rewrites.
 */
@NullMarked
package dev.varve.storage.compaction;

import org.jspecify.annotations.NullMarked;
