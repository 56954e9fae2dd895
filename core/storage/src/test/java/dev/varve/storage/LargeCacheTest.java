package dev.varve.storage;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A store with the default cache of a server on a machine with 8 GiB. */
@Tag("proof")
class LargeCacheTest {

    private static final long MIB = 1 << 20;
    private static final int VALUE_BYTES = 256;
    private static final int BATCH = 1000;
    private static final StoreOptions OPTIONS = StoreOptions.defaults().withCacheBytes(1024 * MIB);

    @TempDir
    private Path directory;

    private static byte[] key(String prefix, long number) {
        return (prefix + (1_000_000_000_000L + number)).getBytes(US_ASCII);
    }

    private static byte[] value(long number) {
        byte[] value = new byte[VALUE_BYTES];
        Arrays.fill(value, (byte) number);
        return value;
    }

    /** Writes the keys with some numbers. The value of each depends on its number and on a version. */
    private static void write(Store store, String prefix, int from, int to, int version) {
        for (int first = from; first < to; first += BATCH) {
            WriteBatch batch = new WriteBatch();
            for (int i = first; i < first + BATCH; i++) {
                batch.put(key(prefix, i), value(i + version));
            }
            store.write(batch, Durability.ACCEPTED);
        }
    }

    /** Reads and checks these keys in a scattered order. Returns how many the cache of hot keys has missed. */
    private static long read(Store store, String prefix, int from, int to, int version) {
        long before = store.reader().keyCache().misses();
        for (long step = 0; step < to - from; step++) {
            long i = from + step * 7919 % (to - from);
            if (!Arrays.equals(store.get(key(prefix, i)), value(i + version))) {
                throw new AssertionError("key " + i + " has another value");
            }
        }
        return store.reader().keyCache().misses() - before;
    }

    @Test
    void aMillionValuesStayCachedBesideOtherWork() {
        try (Store store = Store.open(directory, OPTIONS)) {
            write(store, "s:", 0, 1_000_000, 0);
            read(store, "s:", 0, 1_000_000, 0);
            read(store, "s:", 0, 1_000_000, 0);
            write(store, "f:", 0, 100_000, 0);
            read(store, "f:", 0, 100_000, 0);
            write(store, "s:", 0, 100_000, 1); // These keys were cached before the hash table grew.

            long misses = read(store, "s:", 0, 100_000, 1) + read(store, "s:", 100_000, 1_000_000, 0);
            assertThat(misses).isLessThanOrEqualTo(10_000);
        }
    }

    @Test
    void littleDataTakeASmallCacheHoweverManyKeysComeAndGo() {
        int live = 40_000;
        try (Store store = Store.open(directory, OPTIONS)) {
            for (int first = 0; first < 12 * live; first += live) {
                write(store, "q:", first, first + live, 0);
                store.deleteRange(new KeyRange("q:".getBytes(US_ASCII), key("q:", first)), Durability.ACCEPTED);
                store.compact();
                read(store, "q:", first, first + live, 0);
            }

            assertThat(store.reader().keyCache().bytes() + store.stats().cacheBytes())
                    .isBetween(40 * MIB, 75 * MIB);
        }
    }
}
