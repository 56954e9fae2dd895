package dev.varve.storage.log;

import java.io.IOException;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** The space for further entries of a log: in its last segment, and on the disk. Thread-safe. */
public final class LogSpace {

    /** Allowance for what a record contains besides its batch. */
    private static final int MARGIN_BYTES = 64 << 10;

    /** With space for less log than this, a disk is filling up. Equals two usual segments. */
    private static final long LEAST_ROOM_BYTES = 128L << 20;

    /** Shards have smaller segments on a small disk. It is filling up only below this fraction (1/32) of its size. */
    private static final int LEAST_ROOM_PARTS = 32;

    private final LogWriter writer;
    private final SegmentAllocator allocator;
    private final ReentrantLock appendLock;

    LogSpace(LogWriter writer, SegmentAllocator allocator, ReentrantLock appendLock) {
        this.writer = writer;
        this.allocator = allocator;
        this.appendLock = appendLock;
    }

    /** Returns how many more bytes fit in the last segment. */
    public int remainingBytes() {
        appendLock.lock();
        try {
            return writer.remainingBytes();
        } finally {
            appendLock.unlock();
        }
    }

    /**
     * Returns how many more bytes of log the disk can take: in the last segment, in the spare segment, and in further
     * segments for which there is space. Excludes the space that tables and collection need.
     *
     * <p>Asks the file system at each call, and never waits for a write or fsync. The result may briefly be wrong by a
     * segment.
     */
    public long room() {
        return writer.room();
    }

    /** Returns the part of {@link #room} that remains if the other stores of the disk take their parts. */
    public long part() {
        return allocator.part(writer.remainingBytes());
    }

    /**
     * Returns the part of {@link #room} that is reserved for deletes: 8 MiB, or a sixteenth of a disk that is smaller
     * than 128 MiB.
     */
    public long deleteBytes() {
        return allocator.deleteBytes();
    }

    /** True if so little {@link #room} is left that no files should be kept for others. Asks the file system. */
    public boolean isFillingUp() {
        return room() < leastRoomBytes();
    }

    /** Returns the {@link #room} below which the disk {@linkplain #isFillingUp is filling up}. */
    public long leastRoomBytes() {
        SharedDisk.Division shared = allocator.division();
        return shared == null ? LEAST_ROOM_BYTES : Math.min(LEAST_ROOM_BYTES, shared.diskBytes() / LEAST_ROOM_PARTS);
    }

    /** Returns the largest usual size of a segment. On a shared disk it depends on the number of stores. */
    public int segmentBytes() {
        SharedDisk.Division shared = allocator.division();
        return shared == null ? allocator.segmentBytes() : shared.largestBytes();
    }

    /** Returns the size at which a new value segment is complete. It grows with a very large store. */
    public int valueSegmentBytes() {
        return allocator.valueSegmentBytes();
    }

    /** True if there is no space for another segment, or soon will be none for data. Then it is time to free space. */
    public boolean diskFull() {
        return allocator.diskFull() || writer.isNearlyFull();
    }

    /** True if only deletes should be appended, since what remains is reserved for them. */
    public boolean onlyForDeletes() {
        return writer.lacksSpace();
    }

    /** True if data was refused for lack of space and would be refused again. Smaller writes may still succeed. */
    public boolean refusesData() {
        return writer.refuses();
    }

    /**
     * Returns the reason, other than a lack of space, why the next segment cannot be created; null if there is none.
     * The log retries once a second.
     */
    public @Nullable IOException blockage() {
        return allocator.blockage();
    }

    /**
     * Makes the next segment large enough for a record of this size, so that appending it to a small store does not
     * wait for the disk. For servers, whose event loops append. Does nothing if disk space is short.
     */
    public void prepareFor(int bytes) {
        allocator.prepareFor(Math.addExact(bytes, bytes / 8 + MARGIN_BYTES));
    }
}
