package dev.varve.storage.io;

import static java.util.Objects.requireNonNull;

import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * The pieces of segments that one request reads through the {@link DeviceQueue} of its event loop, past the page cache.
 * During an {@linkplain #begin attempt}, {@link StoreFile#readResident} notes its misses here, and finds the pieces
 * that have arrived:
 *
 * <pre>{@code
 * DirectReads.begin(reads);
 * boolean found = lookUpInMemory(keys);
 * DirectReads.end(reads);
 * if (!found && reads.hasMisses()) {
 *     reads.await(tenant, this::tryAgain);
 * }
 * }</pre>
 *
 * <p>The request holds no version of the store while it waits. Its next attempt looks the keys up again, and verifies
 * the bytes like any others. A piece that cannot be read is a miss that is not noted again.
 *
 * <p>One thread at a time. Attempts on other threads than the loop neither note nor find anything.
 */
public final class DirectReads {

    /** Longer pieces have no gain worth their buffers. */
    public static final int PIECE_BYTES_MAX = 16 << 10;

    /** The read pool builds a larger reply, and would read them again. */
    private static final int BYTES_MAX = 240 << 10;

    /** What a piece takes of the heap besides its bytes. */
    private static final int PIECE_OVERHEAD_BYTES = 128;

    /** A member is found by the head of its collection, and a key by blocks that may arrive during a wait. */
    private static final int WAITS_MAX = 4;

    private final DeviceQueue queue;
    private final List<Piece> pieces = new ArrayList<>();

    /** So many of the pieces were given to the queue. */
    private int queued;

    /** So many of those have not ended. */
    private int open;

    private long bytes;
    private long queuedBytes;
    private int waits;
    private boolean isFull;
    private @Nullable Runnable next;

    /** One read of the device. */
    static final class Piece {
        final DirectReads request;
        final DirectFile file;
        final long position;
        final int length;
        final int alignment;

        /** Whether the page cache should get the piece too. */
        final boolean isHot;

        /** Null until the read has succeeded. */
        byte @Nullable [] bytes;

        boolean hasEnded;

        private Piece(DirectReads request, DirectFile file, long position, int length, int alignment, boolean isHot) {
            this.request = request;
            this.file = file;
            this.position = position;
            this.length = length;
            this.alignment = alignment;
            this.isHot = isHot;
        }

        long start() {
            return position & -alignment;
        }

        int alignedLength() {
            return (int) (((position + length + alignment - 1) & -alignment) - start());
        }

        /** Returns whether this was the last open piece of its request. */
        boolean end(byte @Nullable [] read) {
            bytes = read;
            hasEnded = true;
            return --request.open == 0;
        }
    }

    private DirectReads(DeviceQueue queue) {
        this.queue = queue;
    }

    /** Returns the reads of a new request; null unless this is an event loop, and the values exceed the memory. */
    public static @Nullable DirectReads create() {
        return ReadMapping.MAPPABLE.get() < 0 ? ofThread() : null;
    }

    static @Nullable DirectReads ofThread() {
        DeviceQueue queue = DeviceQueue.ofThread();
        return queue == null ? null : new DirectReads(queue);
    }

    /** Returns the reads of the request that makes an attempt on this thread, or null. */
    static @Nullable DirectReads ofAttempt() {
        DeviceQueue queue = DeviceQueue.ofThread();
        return queue == null ? null : queue.attempt;
    }

    /** Begins an attempt, or a further part of it. It must not run the code of another request. */
    public static void begin(@Nullable DirectReads reads) {
        if (reads != null && reads.queue.isOfThread()) {
            reads.queue.attempt = reads;
        }
    }

    public static void end(@Nullable DirectReads reads) {
        if (reads != null && reads.queue.isOfThread()) {
            reads.queue.attempt = null;
        }
    }

    @Nullable
    Piece find(DirectFile file, long position, int length) {
        for (int i = 0; i < pieces.size(); i++) {
            Piece piece = pieces.get(i);
            if (piece.position == position && piece.length == length && piece.file.equals(file)) {
                return piece;
            }
        }
        return null;
    }

    void note(DirectFile file, long position, int length, int alignment, boolean isHot) {
        long more = bytes + length + PIECE_OVERHEAD_BYTES;
        isFull |= more > BYTES_MAX || more - queuedBytes > queue.freeBytes;
        if (!isFull) {
            bytes = more;
            pieces.add(new Piece(this, file, position, length, alignment, isHot));
        }
    }

    /** Returns whether the request may wait once more, and has had room for all its misses. */
    public boolean mayAwait() {
        return queue.isOfThread() && open == 0 && waits < WAITS_MAX && !isFull;
    }

    /** Returns whether {@link #await} has something to read. */
    public boolean hasMisses() {
        return mayAwait() && queued < pieces.size();
    }

    /** Returns the memory of the pieces, which is a little more than their stored size. */
    public long bytes() {
        return bytes;
    }

    /** Returns how often the request has waited. */
    public int waits() {
        return waits;
    }

    /**
     * Reads the misses; see {@link #hasMisses}.
     *
     * @param tenant whose request this is. Tenants take turns at the device
     * @param then runs when all have ended, within a call of the queue. It must only hand the next attempt to the loop
     */
    public void await(Object tenant, Runnable then) {
        next = then;
        waits++;
        open = pieces.size() - queued;
        queue.freeBytes -= bytes - queuedBytes;
        queuedBytes = bytes;
        queued = pieces.size();
        queue.add(tenant, this);
    }

    /** Moves the pieces of the present wait to the end of a queue. None of them has ended yet. */
    void addOpenPieces(Queue<Piece> target) {
        for (int i = queued - open; i < queued; i++) {
            target.add(pieces.get(i));
        }
    }

    void resume() {
        Runnable then = requireNonNull(next);
        next = null;
        then.run();
    }

    /** Drops the pieces, unless the request has waited more often by now. So even a request that is given up ends. */
    void release(int waitsThen) {
        if (waits == waitsThen) {
            queue.freeBytes += queuedBytes;
            pieces.clear();
            queued = 0;
            bytes = 0;
            queuedBytes = 0;
        }
    }
}
