package dev.varve.storage.index;

import static dev.varve.storage.index.Nodes.HEAD;
import static dev.varve.storage.index.Nodes.MAX_HEIGHT;

import java.lang.invoke.VarHandle;
import java.util.Arrays;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The order of the {@link Nodes} of a memtable (Pugh, "Skip lists: a probabilistic alternative to balanced trees",
 * 1990). A node is linked some time after it has arrived, together with others.
 *
 * <p>Cache misses dominate the cost of a search. So a link has a digest of the next node's key, and mostly the digest
 * alone decides. Then the search reads only the links of the nodes that it passes, and nothing of the others.
 *
 * <p>Thread-safe. Readers need no lock: links are published with release and read with acquire semantics, from the
 * lowest level up.
 */
final class SkipList {
    /** New nodes are sorted first if there is one for so many linked ones. Each search then goes on from the last. */
    private static final int LINKED_FOR_EACH_SORTED = 4;

    private final Nodes nodes;
    private final KeyDigests digests;

    /** Guards the fields that follow. */
    private final ReentrantLock lock = new ReentrantLock();

    private final FetchedPaths fetched;

    /** For each level, the last node before the one that is being linked. */
    private final int[] path = new int[MAX_HEIGHT];

    /** The number of levels that have nodes; at least 1. */
    private int levels = 1;

    /** The number of arrivals that are linked. Also read without the lock. */
    private volatile int linked;

    SkipList(Nodes nodes, KeyDigests digests) {
        this.nodes = nodes;
        this.digests = digests;
        this.fetched = new FetchedPaths(nodes);
        for (int level = 0; level < MAX_HEIGHT; level++) {
            nodes.setLink(HEAD, level, 0);
        }
    }

    int linked() {
        return linked;
    }

    /** True if a node and all earlier ones are linked. */
    boolean has(int node) {
        int count = linked;
        return count > 0 && node <= Nodes.address(nodes.arrival(count - 1));
    }

    // ---- Linking ----

    /** Returns when the first arrivals are linked, by this thread or by another one. */
    void link(int arrivals) {
        if (linked >= arrivals) {
            return;
        }
        lock.lock();
        try {
            int count = arrivals - linked;
            if (count > FetchedPaths.KEYS_MAX && (count >= linked / LINKED_FOR_EACH_SORTED || areNeighbours(count))) {
                linkSorted(count);
            }
            while (linked < arrivals) {
                linkFetched(Math.min(FetchedPaths.KEYS_MAX, arrivals - linked));
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Returns whether new nodes seem to lie together, as the rows of one collection do. Their digests are equal, so a
     * search from the head would compare keys on each level.
     */
    private boolean areNeighbours(int count) {
        return Nodes.digest(nodes.arrival(linked + count / 4)) == Nodes.digest(nodes.arrival(linked + count / 2));
    }

    private void linkSorted(int count) {
        int first = linked;
        long[] links = new long[count];
        for (int i = 0; i < count; i++) {
            links[i] = nodes.arrival(first + i);
        }
        NodeSorter.sort(nodes, links);
        Arrays.fill(path, HEAD);
        for (long link : links) {
            linkAfterLast(link);
        }
        linked = first + count;
    }

    /** Links a node that follows the one which was linked last. */
    private void linkAfterLast(long link) {
        int passed = 0;
        while (passed < levels && precedes(nodes.link(path[passed], passed), link)) {
            passed++;
        }
        for (int level = passed - 1; level >= 0; level--) {
            path[level] = lastBefore(link, path[Math.min(level + 1, passed - 1)], level);
        }
        int height = insert(link);
        for (int level = 0; level < height; level++) {
            path[level] = Nodes.address(link);
        }
    }

    private void linkFetched(int count) {
        int first = linked;
        fetched.fetch(first, count, levels);
        for (int number = 0; number < count; number++) {
            long link = nodes.arrival(first + number);
            findPath(link, number);
            insert(link);
        }
        linked = first + count;
    }

    /** Fills {@link #path} for a fetched node, at least on the levels that it has. */
    private void findPath(long link, int number) {
        int height = nodes.height(Nodes.address(link));
        int found = 0;
        for (; found < height; found++) {
            path[found] = fetched.node(number, found);
            if (precedes(nodes.link(path[found], found), link)) {
                break;
            }
        }
        if (found == height) {
            return;
        }
        // Nodes were linked since the fetch, or have an equal digest. Each level starts where the fetch stopped, until
        // the search moves on from there.
        boolean moved = false;
        for (int level = Math.max(levels, height) - 1; level >= 0; level--) {
            int start = moved ? path[level + 1] : fetched.node(number, level);
            path[level] = lastBefore(link, start, level);
            moved |= path[level] != start;
        }
    }

    private int lastBefore(long link, int start, int level) {
        int node = start;
        for (long next = nodes.link(node, level); precedes(next, link); next = nodes.link(node, level)) {
            node = Nodes.address(next);
        }
        return node;
    }

    /** True if a link leads to a node before that of another link. */
    private boolean precedes(long link, long other) {
        if (link == 0) {
            return false;
        }
        return Nodes.digest(link) == Nodes.digest(other)
                ? nodes.compare(Nodes.address(link), Nodes.address(other)) < 0
                : link < other;
    }

    /**
     * Inserts a node after {@link #path}, and returns its height. The node may be linked already, if a thread has run
     * out of stack while it linked.
     */
    private int insert(long link) {
        int node = Nodes.address(link);
        int height = nodes.height(node);
        levels = Math.max(levels, height);
        for (int level = 0; level < height; level++) {
            long next = nodes.link(path[level], level);
            if (next != link) {
                nodes.setLink(node, level, next);
                VarHandle.releaseFence();
                nodes.setLink(path[level], level, link);
            }
        }
        return height;
    }

    // ---- Searching ----

    /** The next node at a level, or 0. */
    int next(int node, int level) {
        return Nodes.address(nodes.link(node, level));
    }

    /** The last node before (key, revision), or the head. */
    int findLess(byte[] indexKey, int keyLength, long revision) {
        long digest = digests.of(indexKey, keyLength);
        int node = HEAD;
        for (int level = MAX_HEIGHT - 1; level >= 0; level--) {
            long link = nodes.link(node, level);
            while (isBelow(link, digest, indexKey, keyLength, revision)) {
                node = Nodes.address(link);
                link = nodes.link(node, level);
            }
        }
        return node;
    }

    /**
     * The first node at or after (key, revision), or 0. This is the node that was compared. Reading the link of its
     * predecessor again could return a node that was linked meanwhile and precedes (key, revision).
     */
    int findCeiling(byte[] indexKey, int keyLength, long revision) {
        long digest = digests.of(indexKey, keyLength);
        int node = HEAD;
        long link = 0;
        for (int level = MAX_HEIGHT - 1; level >= 0; level--) {
            link = nodes.link(node, level);
            while (isBelow(link, digest, indexKey, keyLength, revision)) {
                node = Nodes.address(link);
                link = nodes.link(node, level);
            }
        }
        return Nodes.address(link);
    }

    /** The last node, or the head. */
    int findLast() {
        int node = HEAD;
        for (int level = MAX_HEIGHT - 1; level >= 0; level--) {
            for (int next = next(node, level); next != 0; next = next(node, level)) {
                node = next;
            }
        }
        return node;
    }

    /** True if a link leads to a node before (key, revision) in index order. */
    private boolean isBelow(long link, long digest, byte[] indexKey, int keyLength, long revision) {
        if (link == 0) {
            return false;
        } else if (Nodes.digest(link) != digest) {
            return Nodes.digest(link) < digest;
        }
        int byKey = nodes.compareKey(Nodes.address(link), indexKey, keyLength);
        return byKey == 0 ? revision < nodes.revision(Nodes.address(link)) : byKey < 0;
    }
}
