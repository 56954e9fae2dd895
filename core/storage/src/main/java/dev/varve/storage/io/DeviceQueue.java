package dev.varve.storage.io;

import static java.util.Objects.requireNonNull;

import dev.varve.storage.io.DirectReads.Piece;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets an event loop read the device without waiting for it. In each round the loop gives the system the {@link
 * DirectReads} of all its requests by one call, and takes the reads that have ended. If more reads wait than the device
 * takes at once, their tenants take turns, with one request each.
 *
 * <p>Only the loop's thread uses a queue, until that thread has ended.
 */
public final class DeviceQueue implements AutoCloseable {

    /** The bytes of a request stay for so many rounds. That suffices to get the memory for a reply, if it is free. */
    private static final int KEPT_ROUNDS = 2;

    private static final Logger logger = LoggerFactory.getLogger(DeviceQueue.class);
    private static final ThreadLocal<DeviceQueue> OF_THREAD = new ThreadLocal<>();

    private final Supplier<@Nullable AioContext> contexts;

    /** The requests that wait for their turn, by their tenants. The first tenant is next. */
    private final SequencedMap<Object, Queue<DirectReads>> waiting = new LinkedHashMap<>();

    /** The pieces that have their turn, and wait for a slot. */
    private final Queue<Piece> backlog = new ArrayDeque<>();

    private final @Nullable Piece[] slots = new Piece[AioContext.SLOTS];
    private final BitSet usedSlots = new BitSet(AioContext.SLOTS);
    private final List<DirectFile> submitted = new ArrayList<>();
    private final AioContext.Listener listener = this::ended;

    /** The requests that have their bytes, in the order in which they lose them. */
    private final Queue<Arrival> arrivals = new ArrayDeque<>();

    private record Arrival(DirectReads request, int waits, long round) {}

    /** Null until the first read. */
    private @Nullable AioContext context;

    private @Nullable Thread thread;
    private boolean isUsable = true;
    private long round;

    /** How many more bytes the requests may keep. */
    long freeBytes;

    /** The request that is making an attempt, or null. */
    @Nullable
    DirectReads attempt;

    /** @param bytesMax the most bytes that all requests keep. Further misses are left to the caller */
    public DeviceQueue(long bytesMax) {
        this(bytesMax, AioContext::open);
    }

    DeviceQueue(long bytesMax, Supplier<@Nullable AioContext> contexts) {
        this.freeBytes = bytesMax;
        this.contexts = contexts;
    }

    /** Makes this the queue of the calling thread. */
    public void attach() {
        thread = Thread.currentThread();
        OF_THREAD.set(this);
    }

    /** Returns the queue of the calling thread, or null if it has none that can read. */
    static @Nullable DeviceQueue ofThread() {
        DeviceQueue queue = OF_THREAD.get();
        return queue != null && queue.isUsable ? queue : null;
    }

    boolean isOfThread() {
        return Thread.currentThread().equals(thread);
    }

    void add(Object tenant, DirectReads request) {
        waiting.computeIfAbsent(tenant, _ -> new ArrayDeque<>(1)).add(request);
    }

    private boolean hasBacklog() {
        return !backlog.isEmpty() || !waiting.isEmpty();
    }

    private Piece nextPiece() {
        if (backlog.isEmpty()) {
            Map.Entry<Object, Queue<DirectReads>> turn = requireNonNull(waiting.pollFirstEntry());
            turn.getValue().remove().addOpenPieces(backlog);
            if (!turn.getValue().isEmpty()) {
                waiting.put(turn.getKey(), turn.getValue());
            }
        }
        return backlog.remove();
    }

    /** Begins a round of the loop, and starts the new reads. Returns whether the loop must call {@link #reap}. */
    public boolean submit() {
        round++;
        while (!arrivals.isEmpty() && arrivals.element().round + KEPT_ROUNDS <= round) {
            Arrival arrival = arrivals.remove();
            arrival.request.release(arrival.waits);
        }
        boolean hadBacklog = hasBacklog();
        if (hadBacklog) {
            submitBacklog();
        }
        return hadBacklog || !usedSlots.isEmpty();
    }

    private void submitBacklog() {
        if (context == null && isUsable) {
            openContext();
        }
        while (hasBacklog() && usedSlots.cardinality() < AioContext.SLOTS) {
            Piece piece = nextPiece();
            int descriptor = isUsable ? piece.file.acquire() : -1;
            if (descriptor < 0) {
                end(piece, null);
            } else {
                int slot = usedSlots.nextClearBit(0);
                usedSlots.set(slot);
                slots[slot] = piece;
                submitted.add(piece.file);
                requireNonNull(context).prepare(slot, descriptor, piece.start(), piece.alignedLength());
            }
        }
        if (!submitted.isEmpty()) {
            requireNonNull(context).submit(listener);
            submitted.forEach(DirectFile::release); // The system keeps a file open until its read has ended.
            submitted.clear();
        }
    }

    private void openContext() {
        try {
            context = contexts.get();
            if (context == null) {
                logger.info("The system refuses asynchronous reads (io_setup), so threads wait for the disk");
            }
        } catch (OutOfMemoryError e) { // Otherwise each round would fail, before it reads any socket.
            logger.warn("No memory is left for asynchronous reads, so threads wait for the disk: {}", e.getMessage());
        }
        isUsable = context != null;
    }

    /**
     * Continues the requests whose reads have all ended.
     *
     * @param nanos how long to wait for a read; less than a second
     */
    public void reap(long nanos) {
        if (!usedSlots.isEmpty()) {
            requireNonNull(context).reap(nanos, listener);
        }
    }

    private void ended(int slot, int result) {
        Piece piece = requireNonNull(slots[slot]);
        slots[slot] = null;
        usedSlots.clear(slot);
        int from = (int) (piece.position - piece.start());
        if (result < 0) {
            piece.file.failed(-result, piece.alignment);
        } else if (piece.isHot) {
            piece.file.cache(piece.position, piece.length);
        }
        end(piece, result < from + piece.length ? null : requireNonNull(context).bytes(slot, from, piece.length));
    }

    /** @param bytes null if the read has failed. The request then meets the cause in an ordinary read */
    private void end(Piece piece, byte @Nullable [] bytes) {
        if (piece.end(bytes)) {
            arrivals.add(new Arrival(piece.request, piece.request.waits(), round));
            piece.request.resume();
        }
    }

    /** Fails all reads, so that their requests go on. */
    @Override
    public void close() {
        isUsable = false;
        if (context != null) {
            context.close();
            context = null;
        }
        usedSlots.stream().forEach(slot -> backlog.add(requireNonNull(slots[slot])));
        usedSlots.clear();
        submitBacklog();
    }
}
