package dev.varve.sequencer.collections;

import dev.varve.storage.StoredKeys;

/** Accounts for the reads of one operation. Any method may stop the operation by an {@link Error}. */
public interface ReadCosts {

    /** Allows everything, for a thread that may wait for the disk. */
    ReadCosts FREE = new ReadCosts() {};

    /** Counts some steps, and bytes that are copied. */
    default void spend(int steps, long bytes) {}

    /** Called before work that only a thread of the read pool may do. */
    default void needThread() {}

    /** Called before a large row is read into an array. A caller that keeps that array counts it again. */
    default void beforeArray(long bytes) {}

    /** Called before a read that may wait for the disk. */
    default void beforeDisk() {}

    /** Returns the keys for that read, which may prefetch for the next ones. */
    default StoredKeys onDisk(StoredKeys keys) {
        return keys;
    }

    /** Called after that read. */
    default void afterDisk() {}
}
