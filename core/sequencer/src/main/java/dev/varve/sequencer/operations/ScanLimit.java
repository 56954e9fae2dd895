package dev.varve.sequencer.operations;

import dev.varve.storage.StoreException;
import java.util.Arrays;

/**
 * Limits the scans of one view. One transaction could scan all keys thousands of times. A pass in the order of the keys
 * has no limit, and neither has a second one. Not thread-safe.
 */
public final class ScanLimit {

    /**
     * A command starts again whenever it scans a range that it does not hold. After this many such starts it takes all
     * keys that its user may read.
     */
    public static final int EXACT_CLAIMS_MAX = 3;

    private static final int REPEATED_KEYS_MAX = 1_000_000;

    private byte[] highest = {};
    private long repeatsLeft = REPEATED_KEYS_MAX;

    /** Counts a key that a scan passes, and refuses the command at the limit. */
    public void count(byte[] key) {
        if (Arrays.compareUnsigned(key, highest) > 0) {
            highest = key;
            repeatsLeft++;
        } else if (--repeatsLeft < 0) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "a transaction or script may scan the keys twice, and " + REPEATED_KEYS_MAX
                            + " keys more; continue SCAN with its cursor, or send KEYS, SCAN, RANDOMKEY and DBSIZE"
                            + " outside it");
        }
    }
}
