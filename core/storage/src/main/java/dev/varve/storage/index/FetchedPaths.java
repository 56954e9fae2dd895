package dev.varve.storage.index;

import static dev.varve.storage.index.Nodes.HEAD;

/**
 * The places of the nodes that a {@link SkipList} links next. Their searches take turns, each at its own level, so that
 * their cache misses overlap (Kocberber, Falsafi, Grot, "Asynchronous memory access chaining", 2015). They compare only
 * digests, so they stop before the first node with an equal digest. Not thread-safe.
 */
final class FetchedPaths {
    static final int KEYS_MAX = 32;

    private final Nodes nodes;
    private final long[] digests = new long[KEYS_MAX];

    /** For each level and key, the last node before the key, or an earlier one. */
    private final int[] before = new int[Nodes.MAX_HEIGHT * KEYS_MAX];

    /** The searches that go on: the present node, and the place in {@link #before}. */
    private final long[] searches = new long[KEYS_MAX];

    /** The link that each of these searches looks at next. */
    private final long[] links = new long[KEYS_MAX];

    private int levels;

    FetchedPaths(Nodes nodes) {
        this.nodes = nodes;
    }

    /** Searches the places of some consecutive arrivals, on the levels that have nodes. */
    void fetch(int first, int keys, int usedLevels) {
        for (int i = 0; i < keys; i++) {
            digests[i] = Nodes.digest(nodes.arrival(first + i));
            searches[i] = (long) HEAD << 32 | ((usedLevels - 1L) * KEYS_MAX + i);
        }
        for (int open = keys, kept; open > 0; open = kept) {
            // The shorter this loop is, the more of its loads the processor starts before the first one has ended.
            for (int i = 0; i < open; i++) {
                links[i] = nodes.plainLink((int) (searches[i] >>> 32), (int) searches[i] / KEYS_MAX);
            }
            // A search goes ahead or down by a mask, since a branch would often be mispredicted.
            kept = 0;
            for (int i = 0; i < open; i++) {
                int node = (int) (searches[i] >>> 32);
                int place = (int) searches[i];
                before[place] = node;
                long link = links[i];
                long negativeIfBelow = Nodes.digest(link) - digests[place % KEYS_MAX];
                long negativeIfLinked = link | -link;
                int ahead = (int) ((negativeIfBelow & negativeIfLinked) >> 63);
                node = (node & ~ahead) | (Nodes.address(link) & ahead);
                place -= KEYS_MAX & ~ahead;
                searches[kept] = (long) node << 32 | Integer.toUnsignedLong(place);
                kept += ~place >>> 31; // A search ends below level 0.
            }
        }
        levels = usedLevels;
    }

    /** Returns the node at which the search of a key has left a level. */
    int node(int number, int level) {
        return level < levels ? before[level * KEYS_MAX + number] : HEAD;
    }
}
