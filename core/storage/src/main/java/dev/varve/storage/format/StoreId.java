package dev.varve.storage.format;

import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The identity of a store: 128 random bits, drawn when the store is founded. The header of each file holds it, so that
 * files of another store are rejected.
 *
 * @param high the first eight bytes
 * @param low the last eight bytes
 */
public record StoreId(long high, long low) {

    /** Draws a new identity. */
    public static StoreId random(RandomGenerator random) {
        return new StoreId(random.nextLong(), random.nextLong());
    }

    /**
     * Written by hand, since the generated method of a record costs ten milliseconds on its first call. Each opening of
     * a store in a new process would pay that.
     */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof StoreId id && id.high == high && id.low == low;
    }

    @Override
    public int hashCode() {
        return Long.hashCode(high ^ low);
    }

    @Override
    public String toString() {
        return String.format("%016x%016x", high, low);
    }
}
