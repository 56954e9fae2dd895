package dev.varve.storage.maintenance;

import java.util.function.BooleanSupplier;

/**
 * The turns that the stores of a node take at their background work: two flushes, two merges, one pass of collection
 * and one scrub. A lone store has no more threads than that, so it never waits.
 *
 * <p>No deadlock arises. Only the holder of the turn for collection waits for a further turn, that of a merge. The
 * holder of any other turn waits for nothing but the disk and its own store. Thread-safe.
 */
public final class SharedWork {

    final Turns flushes = new Turns(2);
    final Turns merges = new Turns(2);
    final Turns collections = new Turns(1);
    final Turns scrubs = new Turns(1);

    private final MergePacer pacer;
    private final BooleanSupplier shared;
    private final MetadataBudget metadata;

    /**
     * Creates the turns.
     *
     * @param pacer slows the merges of all stores, since they delay the fsyncs of all
     * @param shared returns whether the node has more than its root
     */
    public SharedWork(MergePacer pacer, BooleanSupplier shared, MetadataBudget metadata) {
        this.metadata = metadata;
        this.pacer = pacer;
        this.shared = shared;
    }

    public MergePacer pacer() {
        return pacer;
    }

    public MetadataBudget metadata() {
        return metadata;
    }

    boolean isShared() {
        return shared.getAsBoolean();
    }

    /** The number of threads that wait for a turn. */
    public int waiting() {
        return flushes.waiting() + merges.waiting() + collections.waiting() + scrubs.waiting();
    }
}
