package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.CachedFile;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.Misses;
import dev.varve.storage.io.StoreFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A file of frames: a segment of the log, or a value segment. Bytes below {@link #end} never change. Thread-safe for
 * reading. Only {@link LogWriter} or {@link ValueSegmentWriter} writes.
 */
public final class Segment implements Closeable {

    private static final int COPY_BYTES = 1 << 20;
    private static final int AHEAD_BYTES = 256 << 10;
    private static final ByteBuffer ZEROES = ByteBuffer.allocateDirect(AHEAD_BYTES);

    private final FileKind kind;
    private final int number;
    private final long id;
    private final StoreFile file;
    private final int capacity;

    /** The offset up to which records have been handed to the operating system. */
    private volatile int end = FileHeader.BYTES;

    /** The offset up to which records are known to be on the device. Invariant: {@code durableEnd <= end}. */
    private volatile int durableEnd = FileHeader.BYTES;

    /** The offset up to which zeroes were written for later records. Used by the writing thread. */
    private int zeroesEnd;

    private volatile boolean sealed;

    /** Guarded by this. */
    private @Nullable IOException forceFailure;

    Segment(FileKind kind, int number, long id, StoreFile file, int capacity) {
        this.kind = kind;
        this.number = number;
        this.id = id;
        this.file = file;
        this.capacity = capacity;
    }

    /** True for a segment of the log, false for a value segment. */
    public boolean isLog() {
        return kind == FileKind.LOG;
    }

    /**
     * Returns the segment's number in this process, which {@link LogPosition}s use. Segments of the log are numbered in
     * its order.
     */
    public int number() {
        return number;
    }

    /** Returns the id, which is unique among all replicas. */
    public long id() {
        return id;
    }

    /** Returns the name of the file. */
    public FileName name() {
        return new FileName(kind, id);
    }

    /** Returns the size of the file in bytes, which limits its records. */
    public int capacity() {
        return capacity;
    }

    /** Returns the offset of the next record, after the last written one. */
    public int end() {
        return end;
    }

    /** Returns the offset up to which records are known to be on the device. */
    public int durableEnd() {
        return durableEnd;
    }

    /** True if no record will be added. */
    public boolean sealed() {
        return sealed;
    }

    StoreFile file() {
        return file;
    }

    /** Like {@link StoreFile#read}, but reports an unreadable part as damage. */
    int read(ByteBuffer target, long offset) throws IOException {
        try {
            return file.read(target, offset);
        } catch (IOException e) {
            throw CorruptionException.unreadable(name().toString(), offset, e);
        }
    }

    /** Marks the segment as complete and on the device. */
    void finish(int size) {
        end = size;
        durableEnd = size;
        seal();
    }

    void written(int newEnd) {
        end = newEnd;
    }

    /**
     * Writes zeroes after the last record, unless it is already followed by some. Otherwise the file system has to
     * convert preallocated, unwritten blocks during the fsync, which about doubles the time for a small group. Called
     * by the writing thread.
     */
    void writeAhead() throws IOException {
        int from = end;
        if (from > zeroesEnd) {
            int to = (int) Math.min(capacity, from + (long) AHEAD_BYTES);
            try {
                file.write(ZEROES.duplicate().limit(to - from), from);
            } catch (IoErrors.DiskFullException e) {
                return; // Only speed depends on it.
            }
            zeroesEnd = to;
        }
    }

    /** Marks the bytes below this offset as on the device. */
    void forced(int newDurableEnd) {
        durableEnd = newDurableEnd;
        settle();
    }

    /**
     * Fsyncs what has been written. Only one thread fsyncs a segment at a time. No fsync is tried after one has failed:
     * the system reports a failure once, and a later fsync would succeed without the bytes.
     *
     * @return false if there was nothing to fsync
     */
    boolean force() throws IOException {
        return force(false);
    }

    /** Like {@link #force()}, but also if only the durable mark was written. A seal has replaced that mark. */
    synchronized void forceMark() throws IOException {
        var _ = force(!sealed);
    }

    private synchronized boolean force(boolean always) throws IOException {
        IOException cause = forceFailure;
        if (cause != null) {
            throw new IOException(
                    name() + " cannot be synced, since an earlier fsync failed: " + cause.getMessage(), cause);
        }
        int target = end;
        if (durableEnd >= target && !always) {
            return false;
        }
        try {
            file.sync();
        } catch (IOException | RuntimeException | Error e) {
            forceFailure = e instanceof IOException io ? io : new IOException(e);
            throw e;
        }
        forced(target);
        return true;
    }

    /**
     * Rewrites and fsyncs the bytes from {@code from} to the end. After a failed fsync of an earlier process, the page
     * cache may have bytes that count as clean but are not on the device.
     */
    void forceAgain(int from) throws IOException {
        ByteBuffer chunk = ByteBuffer.allocateDirect(Math.min(COPY_BYTES, Math.max(1, end - from)));
        for (int at = from; at < end; at += chunk.limit()) {
            chunk.clear().limit(Math.min(chunk.capacity(), end - at));
            if (read(chunk, at) < chunk.limit()) {
                throw new CorruptionException(name().toString(), at, "the file ends within the log");
            }
            file.write(chunk.flip(), at);
        }
        file.sync();
        forced(end);
    }

    void seal() {
        sealed = true;
        settle();
    }

    /**
     * Once the segment is sealed and on the device, the page cache need not keep its pages: dropping one cannot lose
     * data. Its descriptor may be closed, too.
     */
    private void settle() {
        if (sealed && durableEnd >= end) {
            file.expectSeldomReads();
            if (file instanceof CachedFile cached) {
                synchronized (this) { // Another thread may be in an fsync.
                    cached.unpin();
                }
            }
        }
    }

    /** Keeps the file open until the segment is sealed, so that no append fails for lack of a descriptor. */
    void keepOpen() throws IOException {
        if (file instanceof CachedFile cached) {
            cached.pin();
        }
    }

    /**
     * Reads bytes that contain frames, without verifying them.
     *
     * @throws CorruptionException if the file ends before
     */
    public byte[] readBytes(int offset, int length) throws IOException {
        byte[] bytes = new byte[length];
        if (read(ByteBuffer.wrap(bytes), offset) < length) {
            throw new CorruptionException(name().toString(), offset, "the file ends within a value");
        }
        return bytes;
    }

    /**
     * Like {@link #readBytes}, but only if the operating system has the bytes in memory. Never waits. Returns null if
     * it does not have them, or if the file ends before.
     */
    public byte @Nullable [] readResidentBytes(int offset, int length) throws IOException {
        byte[] bytes = new byte[length];
        return file.readResident(ByteBuffer.wrap(bytes), offset) ? bytes : null;
    }

    /** See {@link StoreFile#readAhead}. */
    public void readAhead(int offset, long bytes) {
        try {
            file.readAhead(offset, bytes);
        } catch (IOException e) {
            // This is only a hint. A later read reports the failure.
        }
    }

    /** Notes some bytes that will be read soon. */
    public void addTo(Misses misses, int offset, long bytes) {
        misses.add(file, offset, bytes);
    }

    /** Checks that a frame of this length fits at this offset. */
    public void requireBytes(int offset, long length) throws IOException {
        if (length > (isLog() ? capacity : end) - offset) {
            throw new CorruptionException(
                    name().toString(), offset, "a frame of " + length + " bytes would end after offset " + file.size());
        }
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
