package dev.varve.service.counts;

import dev.varve.storage.KeyRange;
import dev.varve.storage.StoredKeys;

/** A number of keys that is notified of writes, and then counts again as little as it can. Not thread-safe. */
interface Count extends AutoCloseable {

    /** The entries that one step reads. */
    int STEP_ENTRIES = 512;

    /** Notes that a key of the ranges was set or deleted. */
    void changed(byte[] key);

    /** Notes that a range was deleted which overlaps the ranges. */
    void deleted(KeyRange range);

    /** Notes that any key may have changed. */
    void changedAll();

    /** Returns false if further changes make no difference, since all is counted again anyway. */
    boolean wantsChanges();

    /**
     * Begins to count again. All changes up to the state of the keys must have been noted.
     *
     * @param keys one revision, without the keys that have expired
     * @param nowMicros the latest deadline that has passed
     */
    void begin(StoredKeys keys, long nowMicros);

    /** Counts some keys; returns false at the end. May wait for the disk. */
    boolean step();

    KeyCount result();

    /** Returns where the counted keys lie. */
    KeySpread spread();

    /** Returns the memory that grows with the keys. */
    default long sizeBytes() {
        return 0;
    }

    /** Limits that memory, from now on. */
    default void limitTo(long bytesMax) {}

    /** Ends the reads that have begun. */
    @Override
    void close();
}
