package dev.varve.embedded;

import java.util.List;

/**
 * What an {@link Update} has led to.
 *
 * @param revision the revision of the write; 0 if nothing was written
 * @param counters the new values of the counters, in the order of the increments
 * @param failedCondition the number of the first condition that did not hold, counted from 0; -1 if all held
 * @param currentRevision the revision of the key of that condition; 0 if the key does not exist
 */
public record UpdateResult(long revision, List<Long> counters, int failedCondition, long currentRevision) {

    public UpdateResult {
        counters = List.copyOf(counters);
    }

    /** True if all conditions held. Otherwise nothing was changed. */
    public boolean applied() {
        return failedCondition < 0;
    }
}
