package dev.varve.client;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A page of a range.
 *
 * @param entries the strings and collections, in the order of the range
 * @param next continues the range, given to {@link RangeQuery#withAfter}; null if the range has no more entries
 * @param revision the revision of the state that the page shows, after which a watch can start
 */
public record EntryPage(List<Entry> entries, byte @Nullable [] next, String revision) {}
