package dev.varve.service;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoredCursor;
import java.util.List;
import java.util.function.Supplier;

/** Receives keys without their values, on threads that may wait for the disk, one thread at a time. */
public interface KeysReader extends ReadRequest {

    /** Returns the ranges of the keys, in order. Called when the state of the store is new enough. */
    List<KeyRange> ranges();

    /**
     * Receives the next key. Keys come in order, as of one moment.
     *
     * @param type reads the type of the key; valid only during the call
     * @return false if the reader does not take this key, and wants no more
     */
    boolean key(byte[] key, Supplier<KeyType> type);

    /** Forgets all keys, because the read starts again with a later moment. */
    void restart();

    /** Returns whether the reader usually takes all keys of its ranges, and not only a page. */
    default boolean takesAll() {
        return false;
    }

    /** Returns whether to go on after a {@linkplain StoredCursor#pausing pause} at this absent key. */
    default boolean pause(byte[] key) {
        return true;
    }

    /**
     * There are no more keys, or the reader wants no more.
     *
     * @return the next step, which runs on the thread of the request
     */
    Runnable end();
}
