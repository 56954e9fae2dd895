package dev.varve.storage.index;

import static dev.varve.storage.index.Memtable.EXPECTED_MAX;
import static dev.varve.storage.index.Memtable.HEAD;
import static dev.varve.storage.index.Memtable.NODE_BITS;
import static dev.varve.storage.index.Memtable.NODE_MASK;

import java.nio.ByteBuffer;

/**
 * The places of the keys that a {@link Memtable} will get next. Their searches take turns, each at its own level, so
 * that their cache misses overlap (Kocberber, Falsafi, Grot, "Asynchronous memory access chaining", 2015). They compare
 * only digests, so they stop before the first node with an equal digest. Used by the thread that adds.
 */
final class FetchedPaths {
    private final ByteBuffer nodes;
    private final long[] digests = new long[EXPECTED_MAX];

    /** For each level and key, the last node before the key, or an earlier one. */
    private final int[] before = new int[Memtable.MAX_HEIGHT * EXPECTED_MAX];

    /** The searches that go on: the present node, and the place in {@link #before}. */
    private final long[] searches = new long[EXPECTED_MAX];

    /** The link that each of these searches looks at next. */
    private final long[] links = new long[EXPECTED_MAX];

    private int levels;
    private int count;

    /** Number of keys that have been added or skipped. */
    private int used;

    FetchedPaths(ByteBuffer nodes) {
        this.nodes = nodes;
    }

    void expect(int number, long digest) {
        digests[number] = digest;
        count = 0;
    }

    /** Searches the first expected keys, on the levels that have nodes. */
    void fetch(int keys, int usedLevels) {
        for (int i = 0; i < keys; i++) {
            searches[i] = (long) HEAD << 32 | ((usedLevels - 1L) * EXPECTED_MAX + i);
        }
        for (int open = keys, kept; open > 0; open = kept) {
            // The shorter this loop is, the more of its loads the processor starts before the first one has ended.
            for (int i = 0; i < open; i++) {
                links[i] = nodes.getLong(Memtable.linkAt((int) (searches[i] >>> 32), (int) searches[i] / EXPECTED_MAX));
            }
            // A search goes ahead or down by a mask, since a branch would often be mispredicted.
            kept = 0;
            for (int i = 0; i < open; i++) {
                int node = (int) (searches[i] >>> 32);
                int place = (int) searches[i];
                before[place] = node;
                long link = links[i];
                long negativeIfBelow = (link >> NODE_BITS) - digests[place % EXPECTED_MAX];
                long negativeIfLinked = link | -link;
                int ahead = (int) ((negativeIfBelow & negativeIfLinked) >> 63);
                node = (node & ~ahead) | ((int) link & NODE_MASK & ahead);
                place -= EXPECTED_MAX & ~ahead;
                searches[kept] = (long) node << 32 | Integer.toUnsignedLong(place);
                kept += ~place >>> 31; // A search ends below level 0.
            }
        }
        levels = usedLevels;
        count = keys;
        used = 0;
    }

    /** Returns the number of the next fetched key with this digest; negative if there is none. */
    int next(long digest) {
        while (used < count) {
            int number = used++;
            if (digests[number] == digest) {
                return number;
            }
        }
        return -1;
    }

    /** Returns the node at which the search of a key has left a level. */
    int node(int number, int level) {
        return level < levels ? before[level * EXPECTED_MAX + number] : HEAD;
    }
}
