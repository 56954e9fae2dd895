package dev.varve.bench.engines;

/** One store in one process. It is filled and then used. */
enum Stage {
    SMALL(100, 1, 1),
    LARGE(1024, 1, 1),
    /** Its values are just too large for Varve's index. */
    MEDIUM(300, 1, 2),
    PAGES(4096, 1, 10),
    BATCHES(100, 1, 1),
    /** Has more keys than can be written in the time. */
    DURABLE(100, 8, 1),
    REOPEN(1024, 1, 2),
    /** The data is several times larger than the memory of the process. */
    LIMITED(1024, 2, 1),
    /** Like {@link #LIMITED}, with values that lie in Varve's index. */
    LIMITED_SMALL(100, 5, 1);

    /** The memory for the process of a {@linkplain #isLimited limited} stage, including the page cache. */
    static final int LIMIT_MEBIBYTES = 512;

    private final int valueBytes;
    private final int multiplier;
    private final int divisor;

    Stage(int valueBytes, int multiplier, int divisor) {
        this.valueBytes = valueBytes;
        this.multiplier = multiplier;
        this.divisor = divisor;
    }

    int valueBytes() {
        return valueBytes;
    }

    boolean isLimited() {
        return this == LIMITED || this == LIMITED_SMALL;
    }

    /** Returns whether writes are followed by a wait for the work that an engine starts only when it is quiet. */
    boolean rests() {
        return this == MEDIUM || this == PAGES;
    }

    /** Returns the number of keys. */
    long keys(long keysOfOptions) {
        return Math.max(1, keysOfOptions * multiplier / divisor);
    }

    /** Returns the heap size of the process. With limited memory, an engine whose cache is on the heap gets more. */
    int heapMebibytes(Contender contender) {
        return !isLimited() ? 1400 : contender == Contender.MVSTORE ? 256 : 160;
    }

    /** Returns the size of the engine's own caches. */
    int cacheMebibytes() {
        return isLimited() ? 96 : 512;
    }
}
