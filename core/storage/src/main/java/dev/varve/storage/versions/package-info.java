/**
 * What readers see: memtables, tables and revisions.
 *
 * <p>A {@link dev.varve.storage.versions.Version} has the memtables and tables of one moment, and
 * {@link dev.varve.storage.versions.VersionSet} holds the current one. {@link dev.varve.storage.versions.Applier} adds
 * committed entries to the active memtable. {@link dev.varve.storage.versions.RangeReader} reads a range in chunks.
 * {@code LogValueReader} reads one value from the log, and {@code ValueFetcher} the values of a range.
 * {@code Sections} reads a part of a long value, with checksums that {@code SectionCache} keeps.
 * {@link dev.varve.storage.versions.SnapshotRegistry} knows which revisions are still read.
 *
 * <p>Visibility: the writes of an entry become visible together, when the visible revision is raised. A reader of more
 * than one key registers its revision before it takes a version, and flushes keep what a registered revision sees. So a
 * reader may release its version between two chunks.
 *
 * <p>Threads: one thread at a time applies entries. Any number of threads read.
 */
@NullMarked
package dev.varve.storage.versions;

import org.jspecify.annotations.NullMarked;
