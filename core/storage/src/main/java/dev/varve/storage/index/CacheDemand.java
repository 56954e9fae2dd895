package dev.varve.storage.index;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Estimates how much memory the cache needs to hold all open tables of a node. A large cache grows only that far.
 * Otherwise it would fill with the blocks of merged tables and the records of deleted keys, however small the data.
 *
 * <p>A table counts from the first block that is read from it. Its uncompressed size is not stored, so the blocks that
 * are read serve as a sample. Thread-safe.
 */
final class CacheDemand {

    /** A value may be cached twice: in its block, and in the record of its key. */
    private static final int COPIES = 2;

    private final AtomicLong bytes = new AtomicLong();
    private final AtomicLong entries = new AtomicLong();

    /** Returns the bytes of frames for all blocks and keys. */
    long bytes() {
        return bytes.get();
    }

    /** Returns the number of entries, which bounds the number of keys. */
    long entries() {
        return entries.get();
    }

    /** Returns the share of a table that has just been opened. */
    Share open(TableInfo table) {
        return new Share(table.sizeBytes(), table.entries(), KeyRecord.KEY + table.largestKey().length);
    }

    /** The part of one table in the demand. */
    final class Share {

        private final long fileBytes;
        private final long entryCount;

        /** What a record takes besides its value. */
        private final int headBytes;

        private long storedBytes;
        private long plainBytes;
        private long claimedBytes;
        private boolean closed;

        Share(long fileBytes, long entryCount, int headBytes) {
            this.fileBytes = fileBytes;
            this.entryCount = entryCount;
            this.headBytes = headBytes;
        }

        /** Notes a block that was read, with its length in the file and its uncompressed length. */
        synchronized void loaded(int stored, int plain) {
            if (closed) {
                return;
            }
            if (storedBytes == 0) {
                entries.addAndGet(entryCount);
            }
            storedBytes += stored;
            plainBytes += plain;
            double plainFileBytes = (double) plainBytes / storedBytes * fileBytes;
            long claim = Math.round(COPIES * plainFileBytes) + entryCount * headBytes;
            bytes.addAndGet(claim - claimedBytes);
            claimedBytes = claim;
        }

        synchronized void close() {
            if (!closed && storedBytes > 0) {
                entries.addAndGet(-entryCount);
                bytes.addAndGet(-claimedBytes);
            }
            closed = true;
        }
    }
}
