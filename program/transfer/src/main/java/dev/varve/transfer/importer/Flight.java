package dev.varve.transfer.importer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The items between a source and the server. A worker takes an item at once if it has nothing to do; items that come
 * while all workers are busy wait, and one worker then takes many of them together. So batches grow with the load, and
 * an item of a slow source does not wait for others.
 *
 * <p>Two items with the same key are never here together. Thread-safe.
 */
final class Flight {

    /** Keys and values in flight; a larger item goes alone. */
    private static final long BYTES_MAX = 64L << 20;

    private static final int BATCH_ITEMS_MAX = 1000;
    static final int BATCH_BYTES_MAX = 256 << 10;

    private final int workersMax;
    private final Runnable worker;
    private final ReentrantLock lock = new ReentrantLock();
    /** Something left the flight, or failed. */
    private final Condition changed = lock.newCondition();

    @GuardedBy("lock")
    private final Deque<Item> waiting = new ArrayDeque<>();

    @GuardedBy("lock")
    private final Set<ByteBuffer> keys = new HashSet<>();

    @GuardedBy("lock")
    private long bytes;

    @GuardedBy("lock")
    private int workers;

    /** The first failure: nothing new is sent any more. Written under the lock. */
    private volatile @Nullable Throwable failure;

    /**
     * An empty flight.
     *
     * @param workersMax how many workers there may be at once
     * @param worker calls {@link #take} until that returns null, each time in a thread of its own
     */
    Flight(int workersMax, Runnable worker) {
        this.workersMax = workersMax;
        this.worker = worker;
    }

    private static long bytes(Item item) {
        return item.key().length + item.valueBytes();
    }

    /** Adds an item as soon as there is space, and its key is not here; does nothing after a failure. */
    void add(Item item) {
        ByteBuffer key = ByteBuffer.wrap(item.key());
        lock.lock();
        try {
            while (failure == null
                    && (waiting.size() >= BATCH_ITEMS_MAX
                            || (bytes > 0 && bytes + bytes(item) > BYTES_MAX)
                            || keys.contains(key))) {
                changed.awaitUninterruptibly();
            }
            if (failure == null) {
                keys.add(key);
                bytes += bytes(item);
                waiting.addLast(item);
                startWorker();
            }
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void startWorker() {
        if (workers < workersMax) {
            workers++;
            Thread.ofVirtual().start(worker);
        }
    }

    /** What a worker is to send next, in one request if possible; null if the worker is to end. */
    @Nullable
    List<Item> take() {
        lock.lock();
        try {
            if (failure != null || waiting.isEmpty()) {
                workers--;
                changed.signalAll();
                return null;
            }
            List<Item> batch = new ArrayList<>();
            long batchBytes = 0;
            do {
                Item item = waiting.removeFirst();
                batch.add(item);
                batchBytes += bytes(item);
            } while (!waiting.isEmpty() && batchBytes + bytes(waiting.getFirst()) < BATCH_BYTES_MAX);
            changed.signalAll();
            return batch;
        } finally {
            lock.unlock();
        }
    }

    /** The items are done with. */
    void remove(List<Item> items) {
        lock.lock();
        try {
            for (Item item : items) {
                keys.remove(ByteBuffer.wrap(item.key()));
                bytes -= bytes(item);
            }
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Ends everything; only the first failure counts. */
    void fail(Throwable e) {
        lock.lock();
        try {
            if (failure == null) {
                failure = e;
            }
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** The first failure; null if there was none. */
    @Nullable
    Throwable failure() {
        return failure;
    }

    /** Waits until no worker is left. */
    void awaitEnd() {
        lock.lock();
        try {
            while (workers > 0) {
                changed.awaitUninterruptibly();
            }
        } finally {
            lock.unlock();
        }
    }
}
