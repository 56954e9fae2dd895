/**
 * The write-ahead log, which is also the Raft log and the storage of values.
 *
 * <p>{@link dev.varve.storage.log.Log} is the entry point. The log is a sequence of
 * {@link dev.varve.storage.log.Segment}s, each a preallocated file of records.
 *
 * <ul>
 * <li>{@link dev.varve.storage.log.LogWriter} appends to the last segment and fsyncs it.
 * <li>{@link dev.varve.storage.log.GroupCommit} lets many writers share an fsync. In a cluster, {@code RaftProposer}
 *     groups the writes instead, and {@code VarveLogStorage} appends them.
 * <li>{@link dev.varve.storage.log.SegmentAllocator} keeps a spare segment ready.
 * <li>{@link dev.varve.storage.log.LogSpace} tells how much more fits on the disk.
 * <li>{@link dev.varve.storage.log.LogScanner} reads a segment record by record.
 * <li>{@link dev.varve.storage.log.LogRecovery} distinguishes a torn tail from damage after a crash.
 * <li>{@link dev.varve.storage.log.EarlierEntries} finds entries that were not read when the log was opened.
 * </ul>
 *
 * <p>The live values of old segments are moved to {@link dev.varve.storage.log.ValueSegments}: files of frames in the
 * order of their keys. Readers find them like segments of the log, but they are not part of it.
 *
 * <p>Positions in the log are {@link dev.varve.storage.log.LogPosition}s, packed into a {@code long}. A segment is
 * fsynced before its successor is written to, so only the last segment can have a torn tail.
 *
 * <p>Threads: any number of threads append, under a short lock. One thread at a time commits. Reads need no lock. After
 * a failed write or fsync the log accepts no more writes until it is reopened.
 */
@NullMarked
package dev.varve.storage.log;

import org.jspecify.annotations.NullMarked;
