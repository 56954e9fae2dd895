package dev.varve.storage.versions;

import dev.varve.storage.index.BloomFilter;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A digest of the entries in a range: the sum of a hash of key, revision, checksum and deadline of each entry. So
 * digests of neighbouring ranges can be added. The checksum is that of the frame in which the value was logged. It is
 * equal on all replicas, wherever the value is stored now and however it is compressed.
 *
 * @param entries number of entries
 * @param sum sum of their hashes
 * @param lastKey the index key of the last entry if the range has more entries after it, otherwise null
 */
public record RangeDigest(long entries, long sum, byte @Nullable [] lastKey) {

    /**
     * Computes the digest of the remaining entries of a reader.
     *
     * @param limit largest number of entries
     */
    public static RangeDigest of(RangeReader range, int limit) throws IOException {
        long entries = 0;
        long sum = 0;
        for (RangeItem item = range.next(); item != null; item = range.next()) {
            byte[] key = item.indexKey();
            entries++;
            sum += mix(BloomFilter.hash(key, key.length)
                    ^ mix(item.revision()
                            ^ mix(item.entry().checksum() ^ item.entry().deadlineMicros())));
            if (entries == limit) {
                return new RangeDigest(entries, sum, key);
            }
        }
        return new RangeDigest(entries, sum, null);
    }

    /**
     * Mixes all bits (the finalizer of splitmix64: Steele, Lea, Flood, "Fast splittable pseudorandom number
     * generators", 2014).
     */
    private static long mix(long bits) {
        long mixed = (bits ^ (bits >>> 30)) * 0xbf58476d1ce4e5b9L;
        mixed = (mixed ^ (mixed >>> 27)) * 0x94d049bb133111ebL;
        return mixed ^ (mixed >>> 31);
    }
}
