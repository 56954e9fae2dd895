package dev.varve.quotas;

import dev.varve.storage.KeyRange;

/**
 * What a count has found in one part of a prefix.
 *
 * @param lastingBytes how much of the counted bytes has no deadline, if the quota evicts only keys with one; else 0
 * @param evictedBytes how much of the counted bytes has been evicted since
 * @param uses divides the other bytes into {@value #SLICES} equal slices by their last use, and has the latest use of
 *     each, the oldest first. Empty if the count has not asked for it
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record QuotaPart(KeyRange range, long countedBytes, long lastingBytes, long keys, long evictedBytes, long[] uses) {

    static final int SLICES = 32;

    long bytes() {
        return lastingBytes + evictableBytes();
    }

    long evictableBytes() {
        return Math.max(0, slicedBytes() - evictedBytes);
    }

    private long slicedBytes() {
        return countedBytes - lastingBytes;
    }

    QuotaPart withLasting(long bytes) {
        return new QuotaPart(range, countedBytes, bytes, keys, evictedBytes, uses);
    }

    QuotaPart less(long fewerKeys, long fewerBytes) {
        return new QuotaPart(
                range, countedBytes, lastingBytes, Math.max(0, keys - fewerKeys), evictedBytes + fewerBytes, uses);
    }

    /** Returns whether the part has keys that may be evicted, and their last uses are unknown. */
    boolean lacksUses() {
        return uses.length == 0 && evictableBytes() > 0;
    }

    /** Returns what is left of a slice. Eviction has taken the oldest bytes. */
    long sliceBytes(int slice) {
        long size = Math.ceilDiv(slicedBytes(), SLICES);
        return Math.clamp((slice + 1) * size - evictedBytes, 0, size);
    }

    /**
     * Returns the last use up to which keys may be evicted to free some bytes. It allows an eighth of the slices more,
     * so that a search looks at eight evictable keys at most for each victim.
     */
    long cutoff(long wantedBytes) {
        long slice = (evictedBytes + wantedBytes) / Math.max(1, slicedBytes() / SLICES) + SLICES / 8;
        return uses[(int) Math.min(slice, SLICES - 1)];
    }
}
