package dev.varve.storage.versions;

import java.util.ArrayList;
import java.util.List;

/**
 * A Bloom filter of hashes that grows with their number. It is a list of arrays, each eight times as large as the one
 * before. A hash sets four bits in one word of the last array. A full array has 16 bits for each hash, and errs for
 * about one in 200 others. Not thread-safe.
 */
final class HashFilter {

    private static final int FIRST_WORDS = 512;
    private static final int GROWTH = 8;
    private static final int HASHES_PER_WORD = 4;

    private final int wordsMax;
    private final List<long[]> arrays = new ArrayList<>(0);

    /** The hashes that the last array can still take. */
    private long room;

    /** @param bytesMax the limit for one array. The last one then takes all further hashes */
    HashFilter(int bytesMax) {
        this.wordsMax = bytesMax / Long.BYTES;
    }

    void add(long hash) {
        if (mayHave(hash)) {
            return;
        }
        int words = arrays.isEmpty() ? FIRST_WORDS : arrays.getLast().length * GROWTH;
        if (arrays.isEmpty() || (room <= 0 && words <= wordsMax)) {
            arrays.add(new long[words]);
            room = (long) HASHES_PER_WORD * words;
        }
        long[] last = arrays.getLast();
        last[word(hash, last)] |= bits(hash);
        room--;
    }

    boolean mayHave(long hash) {
        long bits = bits(hash);
        for (int i = 0; i < arrays.size(); i++) {
            long[] array = arrays.get(i);
            if ((array[word(hash, array)] & bits) == bits) {
                return true;
            }
        }
        return false;
    }

    private static int word(long hash, long[] array) {
        return (int) (hash >>> 32) & (array.length - 1);
    }

    /** A shift takes only the lowest six bits of its distance. */
    private static long bits(long hash) {
        return 1L << hash | 1L << (hash >>> 6) | 1L << (hash >>> 12) | 1L << (hash >>> 18);
    }
}
