package dev.varve.storage.log;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * Decides how much of its log a single node keeps behind its checkpoint, for those who follow its changes: the last 64
 * MiB, and more for open readers and archivers that are behind. A disk that fills outranks all but the archivers that
 * keep up. Thread-safe.
 */
public final class ChangeRetention {

    private static final long USUAL_BYTES = 64L << 20;

    private final long mostBytes;
    private final ArchiveRetention archives;

    /** The next entry of each open reader. */
    private final Set<LongSupplier> readers = ConcurrentHashMap.newKeySet();

    /** @param mostBytes the approximate limit; 0 to keep nothing */
    ChangeRetention(long mostBytes, ArchiveRetention archives) {
        this.archives = archives;
        this.mostBytes = mostBytes;
    }

    /**
     * Adds a reader.
     *
     * @param nextIndex returns the next entry that it needs; {@link Long#MAX_VALUE} if it needs none yet
     */
    public void add(LongSupplier nextIndex) {
        readers.add(nextIndex);
    }

    /** Removes a reader. */
    public void remove(LongSupplier nextIndex) {
        readers.remove(nextIndex);
    }

    /**
     * Makes the entries unreadable that nobody may need any more. Segments without others can then be dropped.
     *
     * @param checkpointIndex the last entry that the tables hold
     */
    public void truncate(Log log, long checkpointIndex) {
        log.truncatePrefix(Math.min(firstKept(log), checkpointIndex + 1));
    }

    private long firstKept(Log log) {
        if (mostBytes == 0) {
            return Long.MAX_VALUE;
        }
        if (log.space().isFillingUp()) {
            long needed = archives.firstOfThoseThatKeepUp();
            return needed == Long.MAX_VALUE ? needed : Math.max(needed, log.firstOfLast(mostBytes));
        }
        long usual = log.firstOfLast(Math.min(mostBytes, USUAL_BYTES));
        long read = archives.firstOfAll();
        for (LongSupplier reader : readers) {
            read = Math.min(read, reader.getAsLong());
        }
        return read >= usual ? usual : Math.max(read, log.firstOfLast(mostBytes));
    }

    /** True if anything is kept. */
    public boolean isActive() {
        return mostBytes > 0;
    }
}
