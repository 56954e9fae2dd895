package dev.varve.storage.io;

/**
 * Remembers which pages were read recently, to distinguish a page that is read again from one that is read once. It is
 * the ghost list of "2Q: a low overhead high performance buffer management replacement algorithm" (Johnson, Shasha,
 * 1994), as a table of tags in which newer tags replace older ones. It remembers about as many pages as fit in memory.
 * So a page that is read again before it is forgotten is worth caching.
 *
 * <p>Thread-safe. Racing threads may lose a tag; the next read adds it. About one page in a hundred is mistaken for
 * another.
 */
final class RecentReads {

    private static final int PAGE_BITS = 12;
    private static final int LARGEST = 1 << 26;

    /** The table takes at most this fraction of the heap: 1/64. */
    private static final int HEAP_PARTS = 64;

    private final byte[] tags;

    /** @param pages approximate number of remembered pages: at least 1 */
    RecentReads(long pages) {
        this.tags = new byte[(int) Long.highestOneBit(Math.min(LARGEST, pages))];
    }

    /** Returns the instance that the whole process shares. */
    static RecentReads ofProcess() {
        return OfProcess.INSTANCE;
    }

    private static final class OfProcess {
        private static final RecentReads INSTANCE = new RecentReads(Math.min(
                MachineMemory.bytes() >>> PAGE_BITS, Runtime.getRuntime().maxMemory() / HEAP_PARTS));
    }

    /** True if the page at this offset of a file was read recently. */
    boolean contains(long file, long position) {
        long hash = hash(file, position >>> PAGE_BITS);
        return tags[slot(hash)] == tag(hash);
    }

    /** Like {@link #contains}, and records the page as read. */
    boolean add(long file, long position) {
        return add(hash(file, position >>> PAGE_BITS));
    }

    /** Like {@link #add(long, long)}, for a piece that is read without the rest of its page. */
    boolean addPiece(long file, long position) {
        return add(hash(file, ~position));
    }

    private boolean add(long hash) {
        boolean there = tags[slot(hash)] == tag(hash);
        tags[slot(hash)] = tag(hash);
        return there;
    }

    private int slot(long hash) {
        return (int) hash & (tags.length - 1);
    }

    /** Returns the tag of a hash, which is never 0. */
    private static byte tag(long hash) {
        return (byte) (hash >>> 56 | 1);
    }

    private static long hash(long file, long place) {
        long z = (file << 40 ^ place) * 0x9E3779B97F4A7C15L;
        return (z ^ z >>> 32) * 0xBF58476D1CE4E5B9L;
    }
}
