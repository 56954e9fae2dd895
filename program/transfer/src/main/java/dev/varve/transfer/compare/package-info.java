/**
 * Compares a source with the keys of a server, for {@code import --verify} and {@code --mirror}.
 *
 * <p>Redis lists its keys in no order, and Varve in the order of their bytes. So each key of the source is reduced to a
 * {@link dev.varve.transfer.summary.KeySummary}, the summaries are sorted on disk, and the
 * {@link dev.varve.transfer.compare.Comparison} merges them with a listing of Varve. Each side is read once. The
 * same sort finds the keys that files have twice.
 */
@NullMarked
package dev.varve.transfer.compare;

import org.jspecify.annotations.NullMarked;
