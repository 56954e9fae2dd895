/**
 * Takes each request for keys to the range that has them.
 *
 * <p>Read in this order:
 *
 * <ol>
 *   <li>{@link dev.varve.service.keys.KeyValueService} is the entry. It checks a write, and passes each request to the
 *       {@link dev.varve.service.keys.RangeMap}.
 *   <li>{@link dev.varve.service.keys.RootRange} is the map of the core: one range, which this node's replica serves.
 *       The feature of shards supplies a map of many ranges, which takes over when the root is split.
 *   <li>{@code RangeEntries} streams a range from {@code RangeSnapshots}, through a {@code ListCursor}. A {@code
 *       Download} is the range of one chunked string. {@code KeyScanRead} scans keys without their values.
 *   <li>{@code KeyCounter} counts the keys of a replica, and {@code KeySpreads} knows where they lie. {@code
 *       UnchangedKeys} checks whether keys have changed since a revision.
 * </ol>
 */
@NullMarked
package dev.varve.service.keys;

import org.jspecify.annotations.NullMarked;
