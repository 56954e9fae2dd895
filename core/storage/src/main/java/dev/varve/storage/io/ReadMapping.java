package dev.varve.storage.io;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Maps a file for reading, so that small reads need no system call. The file is mapped on first use.
 *
 * <p>Mappings are used as long as all files that are read this way fit in half of this process's memory. The system
 * then also loads the pages around a missing piece, so that all these files are soon in memory. Larger sets of files
 * cannot stay in memory, and are read by a system call of the exact size.
 *
 * <p>Thread-safe.
 */
final class ReadMapping {

    /** Bytes that may still be read through mappings in this process. Below 0, no mapping is used. */
    static final AtomicLong MAPPABLE = new AtomicLong(MachineMemory.bytes() / 2);

    private final LinuxFile file;
    private final AtomicLong mappable;
    private final Arena arena = Arena.ofShared();

    /** The mapped bytes, possibly none; null before the first attempt. */
    private volatile @Nullable MemorySegment bytes;

    /** True once the file's bytes are subtracted from {@link #mappable}. */
    private volatile boolean counted;

    /** This file's share of {@link #mappable}. Guarded by this. */
    private long countedBytes;

    /** True while the arena has a mapping. Guarded by this. */
    private boolean inUse;

    /** @param mappable bytes that may be read through mappings */
    ReadMapping(LinuxFile file, AtomicLong mappable) {
        this.file = file;
        this.mappable = mappable;
    }

    /** True if the files that are read this way exceed the limit for mappings. */
    boolean isBeyondMemory() {
        return mappable.get() < 0;
    }

    /**
     * Copies bytes from the file. Returns false if they are not mapped. Fails as described at
     * {@link StoreFile#readMapped}.
     */
    boolean read(byte[] target, int from, int length, long position) throws IOException {
        if (counted && mappable.get() < 0) {
            return false;
        }
        MemorySegment mapped = bytes;
        if (mapped == null) {
            mapped = map();
        }
        if (position + length > mapped.byteSize()) {
            return false;
        }
        boolean interrupted = Thread.currentThread().isInterrupted();
        try {
            MemorySegment.copy(mapped, ValueLayout.JAVA_BYTE, position, target, from, length);
            return true;
        } catch (IllegalStateException e) {
            if (!interrupted) {
                Thread.interrupted(); // The JVM sets the flag when it aborts a copy.
            }
            throw new ClosedChannelException();
        }
    }

    private synchronized MemorySegment map() throws IOException {
        MemorySegment mapped = bytes;
        if (mapped != null) {
            return mapped;
        }
        count();
        if (mappable.get() < 0) {
            return MemorySegment.NULL;
        }
        mapped = countedBytes == 0 ? null : file.map(false, 0, countedBytes, arena);
        if (mapped == null) {
            uncount(0);
            mapped = MemorySegment.NULL;
        } else {
            inUse = true;
        }
        bytes = mapped;
        return mapped;
    }

    /** Subtracts the file's size from the bytes that may be mapped, unless that has been done. */
    void count() throws IOException {
        if (counted) {
            return;
        }
        synchronized (this) {
            if (!counted) {
                countedBytes = file.size();
                mappable.addAndGet(-countedBytes);
                counted = true;
            }
        }
    }

    private void uncount(long left) {
        mappable.addAndGet(countedBytes - left);
        countedBytes = left;
    }

    /**
     * Truncates the mapping. The file stays mapped, since other threads may be reading the bytes before the new end.
     * The truncated part no longer counts, so that other files may be mapped.
     */
    synchronized void cut(long size) {
        MemorySegment mapped = bytes;
        if (mapped != null && mapped.byteSize() > size) {
            bytes = mapped.asSlice(0, size);
        }
        if (countedBytes > size) {
            uncount(size);
        }
    }

    /** Takes over the count of an {@linkplain #unmap unmapped} predecessor for the same file, before the first read. */
    synchronized void succeed(ReadMapping evicted) {
        synchronized (evicted) {
            counted = evicted.counted;
            countedBytes = evicted.countedBytes;
            evicted.countedBytes = 0;
        }
    }

    /** Unmaps the file, which then no longer counts. */
    synchronized void close() {
        counted = true;
        uncount(0);
        unmap();
    }

    /** Unmaps the file for good. It still counts, since it is still read. Stops all threads for a moment. */
    synchronized void unmap() {
        bytes = MemorySegment.NULL;
        if (inUse) { // Closing an arena stops every thread for a moment.
            inUse = false;
            arena.close();
        }
    }
}
