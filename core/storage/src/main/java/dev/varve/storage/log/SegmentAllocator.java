package dev.varve.storage.log;

import dev.varve.storage.format.StoreId;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.OwnedThread;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.io.WriteStalls;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LongSummaryStatistics;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one spare segment ready, with allocated blocks. So switching to the next segment does not wait, and appending
 * within a segment never lacks space. A full disk is noticed here, before anything is half written. Then there is no
 * spare until there is space again. The allocator retries once a second, and at once for a writer that finds space.
 *
 * <p>A very large store gets larger segments, but only once an earlier one has shown that allocation is quick. So no
 * writer, and no opening of the store, waits while a gigabyte is filled with zeroes.
 *
 * <p>Thread-safe. Owns one thread.
 */
final class SegmentAllocator implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(SegmentAllocator.class);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** A writer waits for two attempts, since the first may have begun before space returned. */
    private static final int ATTEMPTS_OF_A_WRITER = 2;

    /**
     * If more space than this is free, the file system is not asked at each write that leaves little space in the
     * present segments.
     */
    private static final long PLENTY_BYTES = 256L << 20;

    /** Assumed free space of a disk that does not report it. */
    private static final long UNKNOWN_BYTES = 1L << 60;

    private final FileSystem files;
    private final Path directory;
    private final SegmentFiles segmentFiles;
    private final int segmentBytes;
    private final int segmentBytesMax;
    private final SegmentRegistry registry;
    private final SegmentSet segments;
    private final SharedDisk.Seat disk;
    private final WriteStalls stalls;

    private final OwnedThread thread;
    private final ReentrantLock lock = new ReentrantLock();

    /** Signalled when a segment was created or could not be created, and when the log is closed. */
    private final Condition progress = lock.newCondition();

    /** Written under the lock. */
    private volatile @Nullable Fresh spare;

    /** Size of the records that the next segment must be able to hold. Guarded by lock. */
    private int wantedBytes;

    /** The spare segment of an idle store must hold a record of this size. Written under the lock. */
    private volatile int preparedBytes = DiskShare.FIRST_BYTES;

    /**
     * The size of the store for which the spare segment is to be replaced by a smaller one; -1 if it is not. Guarded by
     * lock.
     */
    private long fitsTo = -1;

    /** The store's {@link DiskShare#collectedBytes()} when the last segment was created. */
    private volatile long collectedBytes;

    /** The state of the disk before the last segment was created. */
    private volatile DiskShare space;

    /**
     * True if the system refused space at the last attempt, whatever it reports as free, for example because of a
     * quota.
     */
    private volatile boolean refused;

    /** True while a segment is being created, and {@link #space} is as before that. Guarded by lock. */
    private boolean making;

    /** The number of attempts to create a spare that have ended. Guarded by lock. */
    private long endedAttempts;

    /** A file that is ready but not yet recorded in the manifest. Owned by the creating thread. */
    private @Nullable Fresh unregistered;

    /**
     * True until a spare of usual size has been created in the space of an earlier one. Owned by the creating thread.
     */
    private boolean replaces;

    /** The reason why the last attempt failed, or null if it succeeded. */
    private volatile @Nullable IOException failure;

    /** The file of a new segment, which has a header and allocated space, and is in the manifest. */
    record Fresh(long id, StoreFile file, int capacity) {}

    /**
     * @param segmentBytes largest usual size of a segment
     * @param segmentBytesMax size up to which segments grow in a very large store
     * @param segments the segments of the store
     */
    SegmentAllocator(
            FileSystem files,
            Path directory,
            StoreId storeId,
            int segmentBytes,
            int segmentBytesMax,
            SegmentRegistry registry,
            SegmentSet segments,
            SharedDisk.Seat disk,
            WriteStalls stalls) {
        this.stalls = stalls;
        this.disk = disk;
        this.files = files;
        this.directory = directory;
        this.segmentFiles = new SegmentFiles(files, directory, storeId, segments.fileCache());
        this.segmentBytes = segmentBytes;
        this.segmentBytesMax = segmentBytesMax;
        this.registry = registry;
        this.segments = segments;
        this.space = new DiskShare(0, UNKNOWN_BYTES, segmentBytes);
        this.thread = new OwnedThread("varve-allocator", this::run);
    }

    /**
     * Starts to keep a spare.
     *
     * @param replaces true if the spare of an earlier process is being removed; then the first spare takes its space
     *     whatever else is free, since entries in the log may rely on it
     */
    void start(boolean replaces) {
        this.replaces = replaces;
        try {
            measure(segments.bytes()); // The first writes may come before the thread runs, and must keep the reserve.
        } catch (IOException e) {
            logger.debug("cannot measure the free space", e); // The allocator's thread reports the cause.
        }
        thread.start();
    }

    /**
     * Returns the spare, and starts to create the next one. Waits while one is being created.
     *
     * @param bytes size of the records that the segment must be able to hold
     * @throws IoErrors.DiskFullException if there is no space for a segment now
     */
    Fresh take(int bytes) throws IOException {
        lock.lock();
        try {
            Fresh taken = await(bytes, this::stallUntilAttempt);
            spare = null;
            wantedBytes = 0;
            thread.wake();
            return taken;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Ensures that there is a spare. Waits while one is being created.
     *
     * @throws IoErrors.DiskFullException if there is no space for a segment now
     */
    void requireSpare() throws IOException {
        lock.lock();
        try {
            if (spare == null) {
                await(0, this::stallUntilAttempt);
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Waits until the spare can hold a record of this size, but at most of the usual segment size. Does nothing if disk
     * space is short, or in the store of a shard: a node has many of these, and no event loop appends to them.
     */
    void prepareFor(int bytes) {
        if (!disk.isRoot()) {
            return;
        }
        lock.lock();
        try {
            if (share(segments.bytes(), freeBytes()).room() >= PLENTY_BYTES) {
                preparedBytes = Math.min(bytes, segmentBytes);
                await(preparedBytes, progress::awaitUninterruptibly);
            }
        } catch (IOException e) {
            logger.debug("no larger segment is prepared", e); // The allocator's thread reports the cause.
        } finally {
            lock.unlock();
        }
    }

    /** Size of the record that the spare segment of an idle store must hold. */
    int preparedBytes() {
        return preparedBytes;
    }

    /**
     * Replaces the spare segment if it is larger than a store of this size needs, and waits until that is done. The
     * larger segment is removed afterwards. Does nothing while the disk has little free space.
     *
     * @param prepared true if the segment must also hold the record that it was {@linkplain #prepareFor prepared for}
     * @return true if the spare segment has the right size
     */
    boolean fitSpare(long storedBytes, boolean prepared) throws IOException {
        lock.lock();
        try {
            DiskShare share = share(storedBytes, freeBytes());
            if (share.room() < PLENTY_BYTES) {
                return false;
            }
            int least = prepared && preparedBytes > DiskShare.FIRST_BYTES ? preparedBytes : 0;
            int size = share.next(least, share.room());
            if (await(least, progress::awaitUninterruptibly).capacity() > size) {
                fitsTo = storedBytes;
                wantedBytes = least;
                thread.wake();
                while (fitsTo >= 0 && !thread.isStopping()) {
                    progress.awaitUninterruptibly();
                }
            }
            Fresh ready = spare;
            return ready != null && ready.capacity() <= size;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Waits until the spare can hold this many bytes, and returns it. The caller holds the lock.
     *
     * @param awaitAttempt waits for the end of an attempt to create a segment
     */
    private Fresh await(int bytes, Runnable awaitAttempt) throws IOException {
        for (int attempts = 0; ; attempts++) {
            if (thread.isStopping()) {
                throw new IOException("the log is closed");
            }
            Fresh ready = spare;
            if (ready != null && ready.capacity() >= bytes) {
                return ready;
            }
            wantedBytes = bytes;
            IOException reason = failure;
            if (reason != null && (attempts >= ATTEMPTS_OF_A_WRITER || !hasSpaceReturned(bytes))) {
                throw reason; // The next attempt uses the latest size, so a large record does not block small ones.
            }
            thread.wake();
            awaitAttempt.run();
        }
    }

    /** Waits for the end of an attempt in a thread that appends. No other write can be appended meanwhile. */
    private void stallUntilAttempt() {
        long before = endedAttempts;
        stalls.await(
                WriteStalls.Reason.SEGMENT,
                progress,
                () -> endedAttempts == before && !thread.isStopping(),
                () -> "the next segment of the log is still being allocated, fsynced and added to the manifest");
    }

    /** True if the last attempt lacked space, and the disk now has enough for a segment of this size. */
    private boolean hasSpaceReturned(int bytes) throws IOException {
        if (refused || !diskFull()) {
            return false;
        }
        DiskShare now = share(segments.bytes(), freeBytes());
        return now.room() >= now.least(bytes);
    }

    /** True if the disk had no space for another segment at the last attempt. */
    boolean diskFull() {
        return IoErrors.isDiskFull(failure);
    }

    /**
     * Returns the reason, other than a lack of space, why the next segment cannot be created; null if there is none.
     */
    @Nullable
    IOException blockage() {
        IOException reason = failure;
        return spare != null || IoErrors.isDiskFull(reason) ? null : reason;
    }

    /** Returns the reserved size of the spare, or 0 if there is none. */
    int spareBytes() {
        Fresh ready = spare;
        return ready == null || !segmentFiles.reservesSpace() ? 0 : ready.capacity();
    }

    /**
     * Returns the space for log that is certain, whatever happens to the disk.
     *
     * @param remainingBytes how many more bytes fit in the last segment
     */
    long reservedBytes(int remainingBytes) {
        return segmentFiles.reservesSpace() ? remainingBytes + (long) spareBytes() : 0;
    }

    /** True if so much space was free when the last segment was created that the file system need not be asked. */
    boolean isPlenty() {
        SharedDisk.Division shared = disk.last(); // Other stores may have filled the disk since.
        return !refused && space.room() >= PLENTY_BYTES && (shared == null || shared.commonBytes() >= PLENTY_BYTES);
    }

    int segmentBytes() {
        return segmentBytes;
    }

    /** Returns the size of a new value segment. Does not ask the file system. */
    int valueSegmentBytes() {
        return Math.max(segmentBytes, space.grownBytes(segmentBytesMax));
    }

    /** Returns the last division of the disk, or null if the store is alone. */
    SharedDisk.@Nullable Division division() {
        return disk.last();
    }

    /** Returns the part of the log that is reserved for deletes. */
    long deleteBytes() {
        SharedDisk.Division shared = disk.last();
        return shared == null ? space.deleteBytes() : shared.deleteBytes();
    }

    /**
     * Returns how many more bytes of log the disk can take. Asks the file system, except while a segment is being
     * created, since that segment's bytes would then be missing.
     *
     * @param remainingBytes how many more bytes fit in the last segment
     */
    long room(int remainingBytes) {
        return room(remainingBytes, DiskShare::room);
    }

    /** Like {@link #room(int)}, if the other stores of the disk take their parts. */
    long part(int remainingBytes) {
        return room(remainingBytes, DiskShare::part);
    }

    private long room(int remainingBytes, ToLongFunction<DiskShare> unallocated) {
        lock.lock();
        try {
            if (refused) {
                return reservedBytes(remainingBytes);
            }
            DiskShare last = space;
            long free = making ? last.freeBytes() : freeBytes();
            return reservedBytes(remainingBytes) + unallocated.applyAsLong(share(last.storedBytes(), free));
        } catch (IOException e) {
            return reservedBytes(remainingBytes); // Unknown space does not count.
        } finally {
            lock.unlock();
        }
    }

    private DiskShare share(long storedBytes, long freeBytes) throws IOException {
        if (!disk.isShared()) {
            return new DiskShare(storedBytes, freeBytes, segmentBytes, collectedBytes, null);
        }
        disk.stores(segments.bytes());
        return new DiskShare(
                storedBytes,
                freeBytes,
                segmentBytes,
                collectedBytes,
                disk.divide(freeBytes, files.totalBytes(directory), segmentBytes));
    }

    private long freeBytes() throws IOException {
        return Math.min(UNKNOWN_BYTES, files.usableBytes(directory));
    }

    private void run() {
        while (!thread.isStopping()) {
            boolean due;
            int bytes;
            long stored;
            lock.lock();
            try {
                due = fitsTo >= 0 || !isSpareLargeEnough();
                if (!due) {
                    failure = null; // Left from a record that was larger than the spare.
                    refused = false;
                }
                bytes = wantedBytes;
                stored = fitsTo;
            } finally {
                lock.unlock();
            }
            if (!due) {
                thread.await(Long.MAX_VALUE);
            } else if (!make(bytes, stored < 0 ? segments.bytes() : stored)) {
                thread.await(RETRY_NANOS);
            }
        }
    }

    private boolean isSpareLargeEnough() {
        Fresh ready = spare;
        return ready != null && ready.capacity() >= wantedBytes;
    }

    /** Creates a segment as the spare. Returns false if that failed. */
    private boolean make(int bytes, long stored) {
        @Nullable Fresh made = null;
        @Nullable Fresh replaced = null;
        @Nullable IOException problem = null;
        try {
            made = create(bytes, stored, true);
            replaces = false;
        } catch (IOException e) {
            problem = e;
        } catch (RuntimeException | Error e) { // Otherwise writers would wait for ever for a dead thread.
            logger.error("unexpected error while creating a log segment", e);
            problem = new IOException(e);
        }
        lock.lock();
        try {
            making = false;
            endedAttempts++;
            fitsTo = -1;
            if (problem == null) {
                if (failure != null) {
                    logger.info("the next log segment can be allocated again");
                }
                replaced = spare; // Kept until now, since entries in the log may rely on it.
                spare = made;
                refused = false;
            } else {
                if (failure == null) {
                    logger.warn("cannot allocate another log segment, retrying every second: {}", problem.getMessage());
                }
                wantedBytes = 0; // A large record must not block small ones for which there is space.
                thread.await(0); // Forgets the calls for this attempt, which must not shorten the pause after it.
            }
            failure = problem;
            progress.signalAll();
        } finally {
            lock.unlock();
        }
        if (replaced != null) {
            remove(replaced);
        }
        return problem == null;
    }

    private void remove(Fresh fresh) {
        SegmentFiles.close(fresh.file());
        try {
            registry.segmentRemoved(fresh.id());
        } catch (IOException e) {
            logger.warn(
                    "cannot remove an unused log segment; it is removed when the store is reopened: {}",
                    e.getMessage());
            return;
        }
        segmentFiles.delete(fresh.id());
    }

    /**
     * Creates a segment with header and allocated space, syncs it, and records it in the manifest. If it cannot be
     * recorded, the file is kept for the next attempt, since the manifest may contain it nevertheless.
     *
     * @param needed size of the records that it must be able to hold
     */
    Fresh create(int needed) throws IOException {
        return create(needed, segments.bytes(), false);
    }

    private Fresh create(int needed, long stored, boolean asSpare) throws IOException {
        Fresh ready = unregistered;
        if (ready == null || ready.capacity() < needed) {
            DiskShare now = measure(stored);
            int size = now.next(needed, replaces ? now.freeBytes() : now.room());
            lock.lock();
            try {
                // Not earlier: the former state counts the last segment as free space, and an attempt that finds no
                // space must not hide space that returns meanwhile.
                making = asSpare;
            } finally {
                lock.unlock();
            }
            ready = prepare(size, segmentFiles.allocatesQuickly() ? now.grownBytes(segmentBytesMax) : 0);
            unregistered = ready;
        }
        registry.segmentCreated(ready.id());
        unregistered = null;
        return ready;
    }

    /** Asks the file system, and keeps the result as {@link #space}. */
    private DiskShare measure(long stored) throws IOException {
        LongSummaryStatistics sizes = segments.sizes();
        collectedBytes = DiskShare.collectedBytes(sizes.getSum(), Math.clamp(sizes.getMax(), 0, segmentBytesMax));
        disk.stores(sizes.getSum()); // Also while the store is alone, since others may join.
        disk.collects(collectedBytes);
        DiskShare now = share(stored, freeBytes());
        space = now;
        return now;
    }

    /** True if a file is ready that could not be recorded. Called by the creating thread. */
    boolean isPrepared() {
        return unregistered != null;
    }

    /** Creates a file of the grown size if that is larger and the system grants it. A quota may refuse it. */
    private Fresh prepare(int bytes, int grownBytes) throws IOException {
        if (grownBytes > bytes) {
            try {
                return segmentFiles.create(registry.nextFileId(), grownBytes);
            } catch (IoErrors.DiskFullException e) {
                logger.debug("no space for a segment of {} bytes", grownBytes, e);
            }
        }
        try {
            return segmentFiles.create(registry.nextFileId(), bytes);
        } catch (IoErrors.DiskFullException e) {
            refused = true;
            throw e;
        }
    }

    /** Closes the created file if the allocator was never started. */
    void abandon() {
        Fresh fresh = unregistered;
        if (fresh != null) {
            SegmentFiles.close(fresh.file());
        }
    }

    /**
     * Removes the spare when the log is closed, unless the disk is so full that entries in the log may rely on it.
     * Called after {@link #stop}.
     */
    void giveBack() {
        Fresh unneeded = spare;
        if (unneeded != null && isPlenty()) {
            spare = null;
            remove(unneeded);
        }
    }

    /** Creates no more segments. The thread has ended when this returns. */
    void stop() {
        thread.stop();
        lock.lock();
        try {
            progress.signalAll();
        } finally {
            lock.unlock();
        }
        thread.join();
    }

    @Override
    public void close() throws IOException {
        stop();
        for (Fresh fresh : new Fresh[] {spare, unregistered}) {
            if (fresh != null) {
                fresh.file().close();
            }
        }
    }
}
