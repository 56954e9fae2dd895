package dev.varve.storage.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file whose descriptor a {@link FileCache} may close at any time. The next call opens it again.
 *
 * <p>Readers take no lock and change no counter. If the descriptor is closed under a reader, the call fails with a
 * {@link ClosedChannelException}, and is repeated under the lock, which excludes the cache.
 *
 * <p>A change pins the file: it stays open until {@link #unpin}. So a write and its fsync use the same descriptor,
 * which is the only one that surely reports a failure. Thread-safe.
 */
public final class CachedFile implements StoreFile {

    private static final Logger logger = LoggerFactory.getLogger(CachedFile.class);

    private final FileCache cache;
    private final FileCache.Opener opener;

    /** Taken before the cache's monitor. Under that monitor it is only tried. */
    private final ReentrantLock lock = new ReentrantLock();

    /** Null while the file has no descriptor. Written under the lock, like the following fields. */
    private volatile @Nullable StoreFile file;

    private volatile boolean pinned;

    /** An evicted file is not mapped again, since each unmapping stops all threads for a moment. */
    private volatile boolean wasEvicted;

    /** Holds the file's shares of memory while it has no descriptor. */
    private @Nullable LinuxFile evicted;

    private boolean closed;
    private boolean readSeldom;
    private boolean readFrequently;

    /** The reference bit of the clock. A lost update only makes the cache choose another file. */
    private boolean used;

    @FunctionalInterface
    private interface Call<T> {
        T on(StoreFile file) throws IOException;
    }

    CachedFile(FileCache cache, FileCache.Opener opener, @Nullable StoreFile file, boolean pinned) {
        this.cache = cache;
        this.opener = opener;
        this.file = file;
        this.pinned = pinned;
    }

    /** Returns the open file for a read without the lock, or null. */
    private @Nullable StoreFile current() {
        if (!used) { // A write at each read would move the cache line between processors.
            used = true;
        }
        return file;
    }

    private <T> T call(Call<T> call) throws IOException {
        StoreFile open = current();
        if (open != null) {
            try {
                return call.on(open);
            } catch (ClosedChannelException e) {
                // The cache has closed it, or its owner. The second attempt tells which.
            }
        }
        return callLocked(call);
    }

    private <T> T callLocked(Call<T> call) throws IOException {
        lock.lock();
        try {
            return call.on(opened());
        } finally {
            lock.unlock();
        }
    }

    /** The caller holds the lock. */
    private StoreFile opened() throws IOException {
        if (closed) {
            throw new ClosedChannelException();
        }
        StoreFile open = file;
        if (open == null) {
            open = opener.open();
            if (evicted != null && open instanceof LinuxFile linux) {
                linux.succeed(evicted);
                evicted = null;
            }
            file = open;
            used = false; // Files that are read once must not displace those that are read again.
            cache.add(this);
            if (readSeldom) {
                open.expectSeldomReads();
            }
            if (readFrequently) {
                open.expectFrequentReads();
            }
        }
        return open;
    }

    /** Opens the file, and keeps it open until {@link #unpin}. */
    public void pin() throws IOException {
        var _ = pinned();
    }

    private StoreFile pinned() throws IOException {
        StoreFile open = pinned ? file : null;
        return open != null
                ? open
                : callLocked(opened -> {
                    cache.remove(this);
                    pinned = true;
                    return opened;
                });
    }

    /** Lets the cache close the file. All writes must have been synced, and none may be running. */
    public void unpin() {
        lock.lock();
        try {
            if (pinned) {
                pinned = false;
                cache.add(this);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Clears the reference bit, and returns what it was. */
    boolean clearUsed() {
        boolean was = used;
        used = false;
        return was;
    }

    boolean tryLock() {
        return lock.tryLock();
    }

    /** Closes the descriptor after a successful {@link #tryLock}. */
    void evictAndUnlock() {
        try {
            wasEvicted = true;
            if (file instanceof LinuxFile linux) {
                file = null;
                evicted = linux;
                linux.evict();
            } else {
                closeDescriptor();
            }
        } catch (IOException e) {
            logger.warn("cannot close a file that was not read lately: {}", e.getMessage());
        } finally {
            lock.unlock();
        }
    }

    private void closeDescriptor() throws IOException {
        StoreFile open = file;
        file = null;
        if (open != null) {
            open.close();
        }
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
        int begin = target.position();
        StoreFile open = current();
        if (open != null) {
            try {
                return open.read(target, position);
            } catch (ClosedChannelException e) { // As in call, which would allocate for each read.
                target.position(begin);
            }
        }
        return callLocked(opened -> opened.read(target, position));
    }

    /** Returns false while the file has no descriptor, since opening it may wait for the device. */
    @Override
    public boolean readResident(ByteBuffer target, long position) throws IOException {
        StoreFile open = current();
        try {
            return open != null && open.readResident(target, position);
        } catch (ClosedChannelException e) {
            return false;
        }
    }

    @Override
    public boolean readMapped(byte[] target, int from, int length, long position) throws IOException {
        StoreFile open = current();
        try {
            if (wasEvicted) {
                if (open instanceof LinuxFile linux) {
                    linux.countAsMapped();
                }
                return false;
            }
            return open != null
                    ? open.readMapped(target, from, length, position)
                    : readMappedAfterOpening(target, from, length, position);
        } catch (ClosedChannelException e) {
            return false;
        }
    }

    private boolean readMappedAfterOpening(byte[] target, int from, int length, long position) throws IOException {
        return callLocked(opened -> opened.readMapped(target, from, length, position));
    }

    @Override
    public void expectSeldomReads() {
        lock.lock();
        try {
            readSeldom = true;
            StoreFile open = file;
            if (open != null) {
                open.expectSeldomReads();
            }
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void expectFrequentReads() throws IOException {
        var _ = callLocked(opened -> {
            readFrequently = true;
            opened.expectFrequentReads();
            return true;
        });
    }

    @Override
    public boolean readAhead(long position, long bytes) throws IOException {
        return call(opened -> opened.readAhead(position, bytes));
    }

    @Override
    public long size() throws IOException {
        return call(StoreFile::size);
    }

    @Override
    public long nextData(long position) throws IOException {
        return call(opened -> opened.nextData(position));
    }

    @Override
    public boolean hasBlocks() throws IOException {
        return call(StoreFile::hasBlocks);
    }

    @Override
    public void write(ByteBuffer source, long position) throws IOException {
        pinned().write(source, position);
    }

    @Override
    public void writeLazily(ByteBuffer source, long position) throws IOException {
        pinned().writeLazily(source, position);
    }

    @Override
    public void sync() throws IOException {
        pinned().sync();
    }

    @Override
    public void truncate(long size) throws IOException {
        pinned().truncate(size);
    }

    @Override
    public void preallocate(long size) throws IOException {
        pinned().preallocate(size);
    }

    /** After this the file is never opened again, so its name may be deleted. */
    @Override
    public void close() throws IOException {
        lock.lock();
        try {
            closed = true;
            pinned = false;
            cache.remove(this);
            if (evicted != null) {
                evicted.close();
            }
            closeDescriptor();
        } finally {
            lock.unlock();
        }
    }
}
