package dev.varve.server.net;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits the memory that the requests and large answers of all connections use together. Bytes are reserved
 * <em>before</em> they are read from a socket. So a request that does not fit stays in the socket, and flow control
 * slows its sender down.
 *
 * <p>Requests that do not fit wait in a FIFO queue, so that small requests cannot starve a large one. A request that
 * holds memory never waits for more, so the queue cannot deadlock. Thread-safe.
 */
public final class MemoryBudget {

    /** A request in the queue. */
    static final class Waiter {
        private final long bytes;
        private final Runnable granted;

        private Waiter(long bytes, Runnable granted) {
            this.bytes = bytes;
            this.granted = granted;
        }

        long bytes() {
            return bytes;
        }
    }

    private final long capacityBytes;
    private final AtomicLong usedBytes = new AtomicLong();
    private final AtomicInteger waiting = new AtomicInteger();

    /** The queue. Guarded by itself. */
    private final Deque<Waiter> line = new ArrayDeque<>();

    MemoryBudget(long capacityBytes) {
        this.capacityBytes = capacityBytes;
    }

    /** The maximum number of reserved bytes. */
    public long capacityBytes() {
        return capacityBytes;
    }

    long usedBytes() {
        return usedBytes.get();
    }

    int waiting() {
        return waiting.get();
    }

    /** Reserves bytes if they fit and no request waits. Returns whether it did. */
    public boolean tryReserve(long bytes) {
        return waiting.get() == 0 && take(bytes, capacityBytes);
    }

    /**
     * Reserves more bytes for a request that holds some already. This may exceed the capacity by half. Otherwise all
     * requests that hold memory could fail while others wait for it. Returns false if the bytes do not fit.
     */
    public boolean tryGrow(long bytes) {
        return take(bytes, capacityBytes + capacityBytes / 2);
    }

    /**
     * Queues a request for bytes, at most the capacity. {@code granted} runs when they are reserved, possibly within
     * this call, on the thread that released memory. It must be quick.
     */
    Waiter await(long bytes, Runnable granted) {
        Waiter waiter = new Waiter(bytes, granted);
        synchronized (line) {
            line.add(waiter);
            waiting.incrementAndGet();
        }
        serveLine();
        return waiter;
    }

    /** Removes a request from the queue. If {@code granted} has run already, the caller must release the bytes. */
    void cancel(Waiter waiter) {
        synchronized (line) {
            if (line.remove(waiter)) {
                waiting.decrementAndGet();
            }
        }
        serveLine();
    }

    /** Serves a request out of turn, within the bound of {@link #tryGrow}. Does nothing if it has left the queue. */
    void hurry(Waiter waiter) {
        synchronized (line) {
            if (!line.contains(waiter) || !tryGrow(waiter.bytes)) {
                return;
            }
            line.remove(waiter);
            waiting.decrementAndGet();
        }
        waiter.granted.run();
        serveLine();
    }

    /** Releases reserved bytes. */
    public void release(long bytes) {
        long left = usedBytes.addAndGet(-bytes);
        if (left < 0) {
            throw new IllegalStateException("more was released than reserved: " + left);
        }
        if (waiting.get() > 0) {
            serveLine();
        }
    }

    private boolean take(long bytes, long boundBytes) {
        long used;
        do {
            used = usedBytes.get();
            if (used + bytes > boundBytes) {
                return false;
            }
        } while (!usedBytes.compareAndSet(used, used + bytes));
        return true;
    }

    private void serveLine() {
        while (true) {
            Waiter next;
            synchronized (line) {
                next = line.peek();
                if (next == null || !take(next.bytes, capacityBytes)) {
                    return;
                }
                line.remove();
                waiting.decrementAndGet();
            }
            next.granted.run();
        }
    }
}
