package dev.varve.storage.index;

/**
 * What the manifest knows of the indexed deadlines of a table.
 *
 * @param count the number of entries that have one
 */
public record DeadlineSpan(long count, long earliestMicros, long latestMicros) {

    public static final DeadlineSpan NONE = new DeadlineSpan(0, 0, 0);
}
