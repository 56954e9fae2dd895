package dev.varve.storage.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The large files that a node has deleted, and whose space it frees in steps. Freeing a whole segment by one call can
 * delay the log's next fsync by 50 ms, as on ext4 with {@code discard}.
 *
 * <p>A file loses its name at once. This object keeps a descriptor, and truncates the file step by step. A crash leaves
 * nothing behind, because the system frees a file without a name. A truncation would destroy the file for everybody
 * else who has it, so it has two conditions:
 *
 * <ul>
 * <li>The descriptor is the {@linkplain StoreFile#isLastReference last reference} to the file. That is checked before
 *     each step. Otherwise the file is only closed.
 * <li>The deletion is durable. So no power cut brings the name back with a part of the contents.
 * </ul>
 *
 * <p>Files wait only while they take a small part of plenty of free space. So no decision about a full disk depends on
 * them. Thread-safe, but only one thread at a time calls {@link #step}.
 */
public final class DeletedFiles implements Closeable {

    /** The result of {@link #step} if no file waits. */
    public static final long NOTHING_LEFT = -1;

    /** The most files that wait. Each takes a descriptor. */
    public static final int FILES_MAX = 128;

    /**
     * Files are truncated at multiples of this size, which is that of the largest folio of Linux's page cache. A
     * truncation within a folio zeroes its rest, which a socket may still be sending after sendfile(2).
     */
    private static final long STEP_BYTES = 2 << 20;

    /** Files up to this size are freed at once. */
    private static final long SMALL_BYTES = 1 << 20;

    /** The pause after a whole step. It allows 100 MiB a second. */
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** Above this backlog, the pauses shrink in proportion. So the backlog would always be gone in 1.3 s. */
    private static final long USUAL_BACKLOG_BYTES = 128 << 20;

    /** With less free space, no file waits. */
    private static final long ROOM_BYTES_MIN = 1L << 30;

    /** The backlog is at most this fraction (1/8) of the free space. */
    private static final int ROOM_PARTS = 8;

    private static final Logger logger = LoggerFactory.getLogger(DeletedFiles.class);

    private final FileSystem files;
    private final Room room;
    private final BooleanSupplier logIsIdle;
    private final Runnable onBacklog;

    /** The oldest file first. Guarded by this, like the following fields. No call on a file is made under the lock. */
    private final Deque<Nameless> waiting = new ArrayDeque<>();

    /** Invariant: the sum of the sizes in {@link #waiting}. */
    private long backlogBytes;

    private boolean closed;

    /** Measures the free space of the disk that nobody has reserved. */
    @FunctionalInterface
    public interface Room {
        long bytes() throws IOException;
    }

    /** An open file whose name is deleted. Only the thread that steps changes it. */
    private static final class Nameless {
        final Path formerPath;
        final Path storeDirectory;
        final StoreFile file;
        long sizeBytes;
        boolean deletionIsDurable;

        Nameless(Path formerPath, Path storeDirectory, StoreFile file, long sizeBytes) {
            this.formerPath = formerPath;
            this.storeDirectory = storeDirectory;
            this.file = file;
            this.sizeBytes = sizeBytes;
        }
    }

    /**
     * @param logIsIdle true if no writer has lately waited for an fsync, so that freeing delays nobody
     * @param onBacklog called when a file begins to wait; from then on {@link #step} must be called
     */
    public DeletedFiles(FileSystem files, Room room, BooleanSupplier logIsIdle, Runnable onBacklog) {
        this.files = files;
        this.room = room;
        this.logIsIdle = logIsIdle;
        this.onBacklog = onBacklog;
    }

    /**
     * Deletes a file. If disk space is short, the space of this file and of all earlier ones is free on return.
     *
     * @param storeDirectory the directory in which the store has or had the file. The links of a hold lie below it, and
     *     their deletion need not be durable, since opening the store removes them unread
     * @param guard checks that the store still owns that directory
     * @throws IOException as {@link FileSystem#delete}
     */
    public void delete(Path path, Path storeDirectory, FileSystem.Guard guard) throws IOException {
        Nameless large = files.countsReferences(path) && hasRoom() && !logIsIdle.getAsBoolean()
                ? openIfLarge(path, storeDirectory)
                : null;
        boolean waits = false;
        try {
            files.delete(path, guard);
            waits = large != null && add(large);
        } finally {
            if (large != null && !waits) {
                release(large.file);
            }
        }
        if (waits) {
            onBacklog.run();
        }
    }

    /** Returns whether the disk has room for files that wait. If not, frees those that do. */
    private boolean hasRoom() {
        boolean has;
        try {
            has = backlogBytes() <= backlogBytesMax();
        } catch (IOException e) {
            has = false;
        }
        if (!has) {
            freeAll();
        }
        return has;
    }

    /** Returns -1 if disk space is short. */
    private long backlogBytesMax() throws IOException {
        long roomBytes = room.bytes();
        return roomBytes < ROOM_BYTES_MIN ? -1 : roomBytes / ROOM_PARTS;
    }

    /** Returns null also if the file cannot be opened, as without a free descriptor. It is deleted anyway. */
    private @Nullable Nameless openIfLarge(Path path, Path storeDirectory) {
        StoreFile file = null;
        try {
            file = files.open(path);
            long sizeBytes = file.size();
            if (sizeBytes > SMALL_BYTES) {
                return new Nameless(path, storeDirectory, file, sizeBytes);
            }
        } catch (IOException e) {
            logger.debug("{} is freed at once", path, e);
        }
        if (file != null) {
            release(file);
        }
        return null;
    }

    /** Returns false if somebody else still has the file, or if the backlog has no place for it. */
    private boolean add(Nameless deleted) {
        long bytesMax;
        try {
            if (!deleted.file.isLastReference()) {
                return false;
            }
            bytesMax = backlogBytesMax();
        } catch (IOException e) {
            logger.debug("{} is freed at once", deleted.formerPath, e);
            return false;
        }
        synchronized (this) {
            if (closed || waiting.size() >= FILES_MAX || backlogBytes + deleted.sizeBytes > bytesMax) {
                return false;
            }
            waiting.add(deleted);
            backlogBytes += deleted.sizeBytes;
            return true;
        }
    }

    /** Returns the space that deleted files still take. */
    public synchronized long backlogBytes() {
        return backlogBytes;
    }

    /**
     * Frees a piece of the oldest file. After a failure that file is closed, which frees all of it.
     *
     * @return the nanoseconds to pause before the next step, or {@link #NOTHING_LEFT}
     */
    public long step() {
        Nameless oldest;
        synchronized (this) {
            oldest = waiting.peek();
        }
        if (oldest == null || !hasRoom()) {
            return NOTHING_LEFT;
        } else if (logIsIdle.getAsBoolean()) { // Not in delete, whose caller may be an event loop.
            freeAll();
            return NOTHING_LEFT;
        }
        long leftBytes = 0;
        try {
            leftBytes = shorten(oldest);
        } catch (ClosedChannelException | NoSuchFileException e) { // It was freed, or its store was removed.
            logger.debug("the rest of {} is freed at once", oldest.formerPath, e);
        } catch (IOException e) {
            logger.warn("cannot free {} in steps, so it is freed at once: {}", oldest.formerPath, e.getMessage());
        }
        long pauseNanos = PAUSE_NANOS * Math.min(STEP_BYTES, oldest.sizeBytes - leftBytes) / STEP_BYTES;
        synchronized (this) {
            if (waiting.peek() != oldest) { // Another thread has freed all files meanwhile.
                return 0;
            }
            pauseNanos = pauseNanos * USUAL_BACKLOG_BYTES / Math.max(USUAL_BACKLOG_BYTES, backlogBytes);
            backlogBytes -= oldest.sizeBytes - leftBytes;
            oldest.sizeBytes = leftBytes;
            if (leftBytes == 0) {
                waiting.remove();
            }
        }
        if (leftBytes == 0) {
            release(oldest.file);
        }
        return pauseNanos;
    }

    /** Returns the new size of the file, or 0 if the file must be closed. Closing frees its last piece. */
    private long shorten(Nameless deleted) throws IOException {
        long leftBytes = (deleted.sizeBytes - 1) / STEP_BYTES * STEP_BYTES;
        if (leftBytes == 0) {
            return 0;
        }
        if (!deleted.deletionIsDurable) {
            files.syncDirectory(deleted.storeDirectory);
            deleted.deletionIsDurable = true;
        }
        if (!deleted.file.isLastReference()) {
            return 0;
        }
        deleted.file.truncate(leftBytes);
        return leftBytes;
    }

    private void freeAll() {
        List<Nameless> all;
        synchronized (this) {
            all = List.copyOf(waiting);
            waiting.clear();
            backlogBytes = 0;
        }
        all.forEach(deleted -> release(deleted.file));
    }

    private static void release(StoreFile file) {
        try {
            file.close();
        } catch (IOException e) {
            logger.warn("cannot close a file that is no longer needed: {}", e.getMessage());
        }
    }

    /** Frees all files now. Files that are deleted later are freed at once. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
        }
        freeAll();
    }
}
