package dev.varve.storage;

/**
 * What the index knows of the present value of a key: see {@link Store#keyVersion}.
 *
 * @param revision the revision of the write that last set the key, or 0 if there is no such key
 * @param deadlineMicros the deadline of the key in microseconds since 1970, or 0 if it has none
 */
public record KeyVersion(long revision, long deadlineMicros) {

    /** There is no such key. */
    public static final KeyVersion ABSENT = new KeyVersion(0, 0);
}
