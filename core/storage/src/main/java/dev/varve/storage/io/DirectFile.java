package dev.varve.storage.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link DirectReads} of a {@link LinuxFile} with a sealed segment. It chooses between the page cache and the
 * device, and owns the second descriptor that {@code O_DIRECT} needs.
 *
 * <p>A direct read caches nothing. So a piece that is read again soon is also brought into the page cache. A piece next
 * to the last miss is read only through the page cache, which gets several such pieces by one read.
 *
 * <p>Thread-safe.
 */
final class DirectFile {

    /** The sector of most devices. The first refusal raises it to that of the others. */
    private static final int ALIGNMENT_MIN = 512;

    private static final int NEIGHBOUR_BYTES = 4 << 10;

    private static final Logger logger = LoggerFactory.getLogger(DirectFile.class);

    /** The second descriptors that the process may still open. Other files are read through the page cache. */
    private static final Semaphore DESCRIPTORS = new Semaphore(FileCache.directFilesMax());

    private final LinuxCalls calls;
    private final LinuxFile file;
    private final LinuxCalls.Descriptor buffered;

    /** Written under the monitor. Null until the first direct read. */
    private volatile LinuxCalls.@Nullable Descriptor direct;

    /** 0 if the system refuses direct reads of this file. */
    private volatile int alignment = ALIGNMENT_MIN;

    private volatile long lastMiss = -NEIGHBOUR_BYTES;

    DirectFile(LinuxCalls calls, LinuxFile file, LinuxCalls.Descriptor buffered) {
        this.calls = calls;
        this.file = file;
        this.buffered = buffered;
    }

    /** Returns whether a piece of this length can be read directly. */
    boolean accepts(int length) {
        return length <= DirectReads.PIECE_BYTES_MAX
                && alignment > 0
                && (direct != null || DESCRIPTORS.availablePermits() > 0);
    }

    /** Like {@link StoreFile#readResident}, for an attempt of a request. The caller uses the file. */
    boolean read(DirectReads request, ByteBuffer target, long position) throws IOException {
        int length = target.remaining();
        DirectReads.Piece piece = request.find(this, position, length);
        if (piece != null && piece.bytes != null) {
            target.put(piece.bytes);
            return true;
        } else if (piece != null) {
            return piece.hasEnded && calls.readResident(buffered, target, position, true);
        }
        boolean isHot = RecentReads.ofProcess().addPiece(file.id(), position);
        boolean isNeighbour = Math.abs(position - lastMiss) < NEIGHBOUR_BYTES && position != lastMiss;
        if ((isHot || isNeighbour || calls.mayBeCached(buffered, position, length))
                && calls.readResident(buffered, target, position, true)) {
            return true;
        }
        lastMiss = position;
        int sectorBytes = alignment;
        if (!isNeighbour && sectorBytes > 0) {
            request.note(this, position, length, sectorBytes, isHot);
        }
        return false;
    }

    /** Returns the descriptor for direct reads, which stays open until {@link #release}; -1 if there is none. */
    int acquire() {
        if (!file.tryBegin()) {
            return -1;
        }
        LinuxCalls.Descriptor open = direct == null ? open() : direct;
        if (open == null) {
            release();
        }
        return open == null ? -1 : open.number();
    }

    private synchronized LinuxCalls.@Nullable Descriptor open() {
        if (direct == null && alignment > 0 && DESCRIPTORS.tryAcquire()) {
            try {
                direct = calls.openDirect(buffered);
            } catch (IOException e) {
                logger.debug("{} is read through the page cache", buffered.file(), e);
                alignment = 0;
                DESCRIPTORS.release();
            }
        }
        return direct;
    }

    void release() {
        try {
            file.end();
        } catch (IOException e) {
            logger.warn("cannot close a file that was only read: {}", e.getMessage());
        }
    }

    /** Learns the error of a read. Errors of the device are left to the ordinary read that follows. */
    void failed(int errno, int triedAlignment) {
        if (errno == AioContext.EINVAL && triedAlignment < AioContext.ALIGNMENT_MAX) {
            alignment = AioContext.ALIGNMENT_MAX;
        } else if (errno == AioContext.EINVAL || errno == AioContext.EOPNOTSUPP) {
            alignment = 0;
        }
    }

    /** Has the system read a piece into the page cache. */
    void cache(long position, int length) {
        try {
            var _ = file.readAhead(position, length);
        } catch (IOException _) {
            // The file is closed, so nobody reads the piece again.
        }
    }

    /** Called once, when nothing uses the file any more. */
    void close() throws IOException {
        LinuxCalls.Descriptor open = direct;
        if (open != null) {
            DESCRIPTORS.release();
            calls.close(open);
        }
    }
}
