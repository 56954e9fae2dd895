package dev.varve.service;

import dev.varve.sequencer.operations.Result;
import java.util.List;

/** Receives the results of operations that only read. */
public interface ResultsReader extends ReadRequest {

    /** The operations were applied as of one revision. Called on the thread of the request. */
    void results(List<Result> results);

    /** Tells how many keys the operations have found and missed. Called once, just before {@link #results}. */
    default void lookedUp(int hits, int misses) {}
}
