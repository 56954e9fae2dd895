package dev.varve.storage.io;

import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Lends objects that are expensive to create, so that reads produce no garbage. Keeps a fixed number of objects however
 * many threads there are. Thread-locals would keep one for each virtual thread. Thread-safe.
 *
 * @param <T> type of the objects; they need not be thread-safe
 */
public final class ObjectPool<T> {

    /** More than the number of processors, since threads that wait for the disk keep their objects. */
    private static final int SLOTS = 64;

    /** Distance of two slots, so that they lie in different cache lines. */
    private static final int SPACING = 16;

    private final Supplier<T> maker;
    private final AtomicReferenceArray<@Nullable T> idle;
    private final int mask;

    /** @param maker creates an object when none is idle */
    public ObjectPool(Supplier<T> maker) {
        int slots =
                Math.max(SLOTS, Integer.highestOneBit(2 * Runtime.getRuntime().availableProcessors() - 1) << 1);
        this.maker = maker;
        this.idle = new AtomicReferenceArray<>(SPACING * slots);
        this.mask = slots - 1;
    }

    private int slot() {
        return SPACING * ((int) Thread.currentThread().threadId() & mask);
    }

    /** Lends an object, for the caller's exclusive use until {@link #giveBack}. */
    public T take() {
        T spare = idle.getAndSet(slot(), null);
        return spare == null ? maker.get() : spare;
    }

    /**
     * Returns an object to the pool.
     *
     * @return false if the pool does not keep it; the caller then closes it if it holds more than heap memory
     */
    public boolean giveBack(T spare) {
        return idle.compareAndSet(slot(), null, spare);
    }

    /** Removes all idle objects. */
    public void clear() {
        for (int slot = 0; slot < idle.length(); slot += SPACING) {
            idle.set(slot, null);
        }
    }
}
