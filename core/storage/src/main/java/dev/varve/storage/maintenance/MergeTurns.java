package dev.varve.storage.maintenance;

import java.util.Set;
import java.util.function.BooleanSupplier;

/**
 * The turns of one store at the node's merges and collection. A step of collection needs both.
 *
 * <p>The store keeps the turn for collection from one step of a pass to the next, since only a finished pass frees
 * space. It yields in between if another store's writers are throttled, unless the disk is full. Thread-safe.
 */
final class MergeTurns {

    private final SharedWork work;
    private final BooleanSupplier closed;

    /** Held while a thread waits for the turn for collection, so that the store's other thread does not ask, too. */
    private final Object asking = new Object();

    private volatile boolean collects;

    /** The victims of the last step. Guarded by the compactor's lock. */
    private Set<Long> pass = Set.of();

    MergeTurns(SharedWork work, BooleanSupplier closed) {
        this.work = work;
        this.closed = closed;
    }

    boolean isShared() {
        return work.isShared();
    }

    /**
     * Waits until a merge may run. Call {@link #end} after it.
     *
     * @param collecting true for a step of collection
     * @return false if the store was closed
     */
    boolean begin(boolean collecting, BooleanSupplier urgent) {
        if (collecting) {
            synchronized (asking) {
                if (!collects && !work.collections.take(urgent, closed)) {
                    return false;
                }
                collects = true;
            }
        }
        return work.merges.take(urgent, closed);
    }

    void end() {
        work.merges.giveBack();
    }

    /** True if a step of collection may start beside another one. It must keep no thread from a due merge. */
    boolean allowsSecondStep() {
        return !work.isShared() || (collects && work.collections.waiting() == 0 && work.merges.waiting() == 0);
    }

    /**
     * Keeps the turn for collection only if the next step continues the pass. Called under the compactor's lock while
     * no step runs.
     *
     * @param victims those of the next step; none if the store does something else, or nothing
     * @param scarce returns whether the disk lacks space
     */
    void betweenSteps(Set<Long> victims, BooleanSupplier scarce) {
        boolean continues = !victims.isEmpty()
                && pass.containsAll(victims)
                && (!work.collections.isAwaitedUrgently() || scarce.getAsBoolean());
        pass = victims;
        if (!continues) {
            endPass();
        }
    }

    /** Releases the turn for collection. No step may run. */
    void endPass() {
        if (collects) {
            collects = false;
            work.collections.giveBack();
        }
    }

    /** Ends the waits of a store that was closed. */
    void wake() {
        work.collections.wake();
        work.merges.wake();
    }
}
