package dev.varve.service.counts;

/** An upper limit of the keys that may have come or gone since a count. Not thread-safe. */
final class Drift {

    /** A count is repeated when it may have drifted by this part. */
    private static final int DIVISOR = 64;

    private final long countedMicros;

    /** The counted keys with a deadline, by the binary logarithm of the time that they had left. */
    private final long[] expiring = new long[Long.SIZE - 1];

    private long changes;

    Drift(long countedMicros) {
        this.countedMicros = countedMicros;
    }

    /** Notes counted keys whose deadline has not passed. */
    void expiring(long deadlineMicros, long keys) {
        expiring[Long.SIZE - 1 - Long.numberOfLeadingZeros(deadlineMicros - countedMicros)] += keys;
    }

    void changed() {
        changes++;
    }

    long ageMicros(long nowMicros) {
        return nowMicros - countedMicros;
    }

    long keysAtMost(long nowMicros) {
        long keys = changes;
        for (int i = 0; i < expiring.length && 1L << i <= ageMicros(nowMicros); i++) {
            keys += expiring[i];
        }
        return keys;
    }

    /** Returns whether a counted number may be too far from the truth by now. */
    boolean outdates(long counted, long nowMicros) {
        return keysAtMost(nowMicros) > counted / DIVISOR;
    }
}
