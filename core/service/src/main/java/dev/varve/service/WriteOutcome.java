package dev.varve.service;

import dev.varve.sequencer.operations.Result;
import java.util.List;

/**
 * Receives the outcome of a write. Exactly one method is called, once, on any thread and perhaps within
 * {@code KeyValueService.write}. It must be quick, and must not block or throw.
 */
public interface WriteOutcome {

    /**
     * The changes are as durable as was asked, and visible to reads.
     *
     * @param revision the revision of the write; 0 if its operations have changed nothing
     * @param results one for each operation
     */
    void committed(long revision, List<Result> results);

    /**
     * A condition did not hold. Nothing was written.
     *
     * @param condition the index of the first condition that did not hold
     * @param keyRevision the present revision of the key that the condition is about; 0 if there is no such key
     */
    void conditionFailed(int condition, long keyRevision);

    /**
     * The write failed. Its effect is unknown if the kind is {@link ServiceException.Kind#OUTCOME_UNKNOWN}; else it has
     * none.
     */
    void failed(ServiceException failure);
}
