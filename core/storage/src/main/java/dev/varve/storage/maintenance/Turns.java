package dev.varve.storage.maintenance;

import java.util.ArrayDeque;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;

/**
 * Lets a number of threads do one kind of background work at once. Others wait in the order of their arrival. Urgent
 * ones go first, but pass the oldest one at most {@value #PASSES_MAX} times. So no thread starves. Thread-safe.
 */
final class Turns {

    static final int PASSES_MAX = 4;

    private final ReentrantLock lock = new ReentrantLock();

    /** Guarded by the lock. */
    private final ArrayDeque<Waiter> waiters = new ArrayDeque<>();

    /** Guarded by the lock. It is 0 while threads wait. */
    private int free;

    /** Written under the lock. */
    private volatile int waiting;

    private final class Waiter {
        private final BooleanSupplier urgent;
        private final Condition woken = lock.newCondition();
        private int passed;
        private boolean granted;

        Waiter(BooleanSupplier urgent) {
            this.urgent = urgent;
        }
    }

    Turns(int count) {
        this.free = count;
    }

    /**
     * Waits for a turn, which the caller must {@linkplain #giveBack release}. Neither supplier may take a lock.
     *
     * @param urgent asked whenever a turn becomes free
     * @param cancelled asked after each {@link #wake}
     * @return false if the wait was cancelled
     */
    boolean take(BooleanSupplier urgent, BooleanSupplier cancelled) {
        lock.lock();
        try {
            if (free > 0) {
                free--;
                return true;
            }
            Waiter waiter = new Waiter(urgent);
            waiters.add(waiter);
            waiting = waiters.size();
            while (!waiter.granted && !cancelled.getAsBoolean()) {
                waiter.woken.awaitUninterruptibly();
            }
            waiters.remove(waiter);
            waiting = waiters.size();
            return waiter.granted;
        } finally {
            lock.unlock();
        }
    }

    /** Ends a turn. */
    void giveBack() {
        lock.lock();
        try {
            Waiter oldest = waiters.peek();
            if (oldest == null) {
                free++;
                return;
            }
            Waiter next = oldest.passed++ >= PASSES_MAX
                    ? oldest
                    : waiters.stream()
                            .filter(waiter -> waiter.urgent.getAsBoolean())
                            .findFirst()
                            .orElse(oldest);
            waiters.remove(next);
            waiting = waiters.size();
            next.granted = true;
            next.woken.signal();
        } finally {
            lock.unlock();
        }
    }

    /** Makes the waiting threads check whether they were cancelled. */
    void wake() {
        lock.lock();
        try {
            waiters.forEach(waiter -> waiter.woken.signal());
        } finally {
            lock.unlock();
        }
    }

    /** The number of threads that wait. */
    int waiting() {
        return waiting;
    }

    /** True if a thread with urgent work waits. */
    boolean isAwaitedUrgently() {
        if (waiting == 0) {
            return false;
        }
        lock.lock();
        try {
            return waiters.stream().anyMatch(waiter -> waiter.urgent.getAsBoolean());
        } finally {
            lock.unlock();
        }
    }
}
