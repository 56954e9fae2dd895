/**
 * The layout of hashes, sets, lists, sorted sets and streams in the store: {@code docs/formats/collections.md}.
 *
 * <p>A collection is a {@link dev.varve.sequencer.collections.Head} under its key, and one row for each member.
 * {@link dev.varve.sequencer.collections.KeyRows} is the one implementation of
 * {@link dev.varve.sequencer.operations.Rows}, for writes and for reads. It reads through a
 * {@link dev.varve.sequencer.collections.RowSource}: the stored rows, covered by the
 * {@link dev.varve.sequencer.collections.RowChanges} of pending writes and of its own command, and by a
 * {@link dev.varve.sequencer.collections.Patch} if the head names one.
 *
 * {@snippet class=dev.varve.sequencer.collections.ManualExamples region=read :
 * StoredKeys keys = StoredKeys.of(snapshot);
 * Head head = Head.of(keys.key(key, -1, false));
 * if (head != null) {
 *     KeyRows.reading(keys, key, head).forEach(visitor);
 * }
 * }
 *
 * <p>Ranks come from {@link dev.varve.sequencer.collections.Buckets}, the numbers of rows in small ranges. Commands
 * share them through the {@link dev.varve.sequencer.collections.StoredCounts} of their store, which are thread-safe.
 *
 * <p>Heads and buckets are immutable. All other objects are used by one thread at a time.
 */
@NullMarked
package dev.varve.sequencer.collections;

import org.jspecify.annotations.NullMarked;
