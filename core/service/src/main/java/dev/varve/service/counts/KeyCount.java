package dev.varve.service.counts;

/**
 * The number of keys in some ranges.
 *
 * @param expires those of them that have a deadline
 */
public record KeyCount(long keys, long expires) {

    public static final KeyCount NONE = new KeyCount(0, 0);
}
