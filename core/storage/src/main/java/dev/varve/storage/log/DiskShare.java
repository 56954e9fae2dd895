package dev.varve.storage.log;

import dev.varve.storage.io.IoErrors;
import org.jspecify.annotations.Nullable;

/**
 * Divides the disk between the log, and tables and value segments: the size of the next log segment, and the reserve
 * for deletes. Segments grow with the stored data and shrink with the disk. So a small store is small, and a disk can
 * be filled almost completely.
 *
 * @param storedBytes size of all segments of the store
 * @param freeBytes free space of the disk
 * @param segmentBytes largest usual size of a segment. Only a larger record or a very large store gets a larger one
 * @param collectedBytes size of the largest segment that {@linkplain #collectedBytes(long, long) may need collection}
 * @param division the store's part of a {@link SharedDisk}; null if the store is alone
 */
record DiskShare(
        long storedBytes,
        long freeBytes,
        int segmentBytes,
        long collectedBytes,
        SharedDisk.@Nullable Division division) {

    /** Size of the first segments of a new store. */
    static final int FIRST_BYTES = 256 << 10;

    /** The smallest segment. A disk with less space accepts no more log. */
    private static final int LEAST_BYTES = 16 << 10;

    /** Largest reserve for deletes. A delete of a key takes about 100 bytes of log, so this is enough for 80,000. */
    private static final int MOST_FOR_DELETES_BYTES = 8 << 20;

    /**
     * A segment is at most this fraction (1/8) of the disk space that the store could have. So there is always space to
     * collect one.
     */
    private static final int DISK_PARTS = 8;

    /** A very large store has segments of this fraction (1/512) of its size. */
    private static final int STORE_PARTS = 512;

    /** Creates the share of a store that is alone, and has segments of usual size. */
    DiskShare(long storedBytes, long freeBytes, int segmentBytes) {
        this(storedBytes, freeBytes, segmentBytes, 0, null);
    }

    /**
     * Returns the size of a segment for whose collection a store keeps space, if that exceeds the usual size. It
     * follows the segments that exist, and not those that the store could have. So an upgrade takes no space from a
     * full disk. One large record does not count in a small store.
     *
     * @param largestBytes size of the store's largest segment
     */
    static long collectedBytes(long storedBytes, long largestBytes) {
        return Math.min(largestBytes, 2 * storedBytes / STORE_PARTS);
    }

    /**
     * Returns the size of a segment in a very large store, or 0 if the usual sizes apply. A segment takes at most an
     * eighth of the remaining space, so segments are back at their usual size long before the disk is full.
     */
    int grownBytes(int segmentBytesMax) {
        long bytes = Math.min(segmentBytesMax, Math.min(storedBytes / STORE_PARTS, part() / DISK_PARTS));
        return bytes > segmentBytes ? (int) bytes : 0;
    }

    /** Returns the largest usual size of a segment on this disk. */
    int largest() {
        if (division != null) {
            return division.largestBytes();
        }
        long part = storedBytes / DISK_PARTS + freeBytes / DISK_PARTS;
        return (int) Math.min(segmentBytes, Math.max(LEAST_BYTES, part));
    }

    /**
     * Returns the space that the log leaves for tables and value segments. Without it, no space could ever be freed.
     */
    long workBytes() {
        return division != null ? division.workBytes() : Math.max(largest(), collectedBytes) / 2;
    }

    /** Returns the part of the log that is reserved for deletes: 8 MiB, or a sixteenth of the disk if that is less. */
    long deleteBytes() {
        return Math.min(MOST_FOR_DELETES_BYTES, largest() / 2);
    }

    /** Returns how much more log can be allocated. */
    long room() {
        return division != null ? division.roomBytes() : Math.max(0, freeBytes - workBytes());
    }

    /** Returns how much of {@link #room} remains if the other stores of the disk take their parts. */
    long part() {
        return division != null ? division.partBytes() : room();
    }

    /** Returns the smallest size of a segment that must hold this many bytes. */
    int least(int needed) {
        return Math.max(needed, Math.min(LEAST_BYTES, segmentBytes));
    }

    /**
     * Returns the size of the next segment: the size of all present ones, within its bounds.
     *
     * @param needed size that it must have at least
     * @param available space that is available for it
     * @throws IoErrors.DiskFullException if that is not enough
     */
    int next(int needed, long available) throws IoErrors.DiskFullException {
        long wanted = Math.min(largest(), Math.max(storedBytes, FIRST_BYTES));
        int least = least(needed);
        if (division != null) {
            wanted = Math.min(wanted, Math.max(least, part()));
        }
        long size = Math.max(needed, Math.min(wanted, available));
        if (size > available || size < least) {
            throw new IoErrors.DiskFullException("the log needs " + least + " more bytes, and " + freeBytes
                    + " are free, of which " + workBytes() + " are reserved for tables and collection"
                    + (division == null ? "" : ", and more for the deletes of other shards"));
        }
        return (int) size;
    }
}
