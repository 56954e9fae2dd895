package dev.varve.backup.restore;

/**
 * A key as it was at a restored moment.
 *
 * @param deadlineMicros in the old cluster's time; 0 if the key does not expire
 */
public record RestoredKey(byte[] key, byte[] value, long deadlineMicros) {}
