package dev.varve.service;

import dev.varve.service.counts.KeyCount;
import dev.varve.storage.KeyRange;
import java.util.List;

/** Receives numbers of keys. */
public interface CountsReader extends ReadRequest {

    /** Returns the ranges of each count, in order. Called once, when the state of the store is new enough. */
    List<List<KeyRange>> ranges();

    /**
     * Returns whether the reader needs new counts. Otherwise it gets the last known ones, or none, if a count fails or
     * has not ended by the deadline of the read.
     */
    boolean needsNew();

    /** Returns whether a stale read stays stale across shards, as far as it needs no locks. */
    default boolean mayLag() {
        return false;
    }

    /** Notes that a count is the last known one. Called before {@link #counts}, on any thread. */
    default void getsOldCount() {}

    /** Receives one count for each element of {@link #ranges}, on the thread of the request. */
    void counts(List<KeyCount> counts);
}
