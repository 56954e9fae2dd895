package dev.varve.redis.script;

import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Bounds the memory of all running scripts together. They take it from a common part while that lasts. A run that needs
 * more waits for the <em>reserve</em>, with which one run at a time may grow to the limit for a script. That run waits
 * for no other, and its time is limited, so every wait ends. Thread-safe.
 */
final class ScriptMemory {

    private final AtomicLong freeBytes;
    private final Semaphore reserve = new Semaphore(1, true);

    ScriptMemory(long commonBytes) {
        this.freeBytes = new AtomicLong(commonBytes);
    }

    /** Takes bytes from the common part. Returns false if it has too few. */
    boolean tryTake(long bytes) {
        return freeBytes.getAndUpdate(free -> free >= bytes ? free - bytes : free) >= bytes;
    }

    void release(long bytes) {
        freeBytes.addAndGet(bytes);
    }

    void awaitReserve() {
        reserve.acquireUninterruptibly();
    }

    void releaseReserve() {
        reserve.release();
    }
}
