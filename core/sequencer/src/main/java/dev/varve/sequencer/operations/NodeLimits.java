package dev.varve.sequencer.operations;

import dev.varve.storage.Store;

/** The limits for values that all stores of a node share. At first they follow the store's options. Thread-safe. */
public final class NodeLimits {

    /** The default of {@code --max-key-bytes}. Only the key of a plain string may be that long. */
    public static final int KEY_BYTES_DEFAULT = 16 << 10;

    private volatile ValueLimits own;

    private NodeLimits(ValueLimits ofStore) {
        this.own = ofStore;
    }

    /** Returns the object of the node that has a store. */
    public static NodeLimits of(Store store) {
        return store.state()
                .resources()
                .shared(NodeLimits.class, () -> new NodeLimits(ValueLimits.of(store.options())));
    }

    /** Returns the largest value that a node can replicate. It has the memory for that, whatever its own limit is. */
    public static int capacityBytes(Store store) {
        int byHeap = ValueLimits.defaultValueBytes(store.state().environment().heapBytes());
        ValueLimits limits = of(store).own;
        return Math.max(byHeap, Math.max(limits.valueBytesMax(), limits.writeBytesMax()));
    }

    /** Takes the limits of a server, before it serves requests. */
    public void define(ValueLimits limits) {
        own = limits;
    }

    /** Returns the limits of this node. */
    public ValueLimits own() {
        return own;
    }
}
