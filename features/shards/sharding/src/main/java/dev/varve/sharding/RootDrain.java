package dev.varve.sharding;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the order of writes while shards are enabled. An unsharded node only counts its writes, and does not know their
 * keys. So all writes wait here until the root has answered or returned the earlier ones. Thread-safe.
 */
final class RootDrain<W> {

    private record Returned<W>(long number, W write) {}

    private final BooleanSupplier rootHasWrites;
    private final Consumer<Runnable> soon;
    private final Consumer<W> next;

    @GuardedBy("this")
    private final Queue<Returned<W>> returned = new PriorityQueue<>(Comparator.comparingLong(Returned::number));

    @GuardedBy("this")
    private final Queue<W> later = new ArrayDeque<>();

    /** True until the last write that has waited is passed on. Written under the monitor. */
    private volatile boolean holding;

    @GuardedBy("this")
    private boolean passing;

    /**
     * @param rootHasWrites returns false only after the root has called {@link #returned} for its last write
     * @param soon runs a task after a short pause
     * @param next receives the writes in their order
     */
    RootDrain(BooleanSupplier rootHasWrites, Consumer<Runnable> soon, Consumer<W> next) {
        this.rootHasWrites = rootHasWrites;
        this.soon = soon;
        this.next = next;
    }

    /** Takes a new write. */
    void submit(W write) {
        if (!rootHasWrites.getAsBoolean() && !holding) { // In this order: a returning write is seen in one of them.
            next.accept(write);
            return;
        }
        synchronized (this) {
            later.add(write);
            hold();
        }
    }

    /** Takes a write from the root. {@code number} is its position among the writes of the root. */
    synchronized void returned(W write, long number) {
        returned.add(new Returned<>(number, write));
        hold();
    }

    @GuardedBy("this")
    private void hold() {
        if (!holding) {
            holding = true;
            soon.accept(this::look);
        }
    }

    /** Passes the waiting writes on, if the root has no more. Otherwise it looks again soon. */
    void look() {
        synchronized (this) {
            if (passing || !holding) {
                return;
            }
            passing = true;
        }
        for (W write = take(); write != null; write = take()) {
            next.accept(write);
        }
    }

    private synchronized @Nullable W take() {
        if (rootHasWrites.getAsBoolean()) {
            soon.accept(this::look);
        } else if (!returned.isEmpty()) {
            return returned.remove().write();
        } else if (!later.isEmpty()) {
            return later.remove();
        } else {
            holding = false;
        }
        passing = false;
        return null;
    }
}
