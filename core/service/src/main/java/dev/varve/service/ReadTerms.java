package dev.varve.service;

import dev.varve.sequencer.Consistency;
import org.jspecify.annotations.Nullable;

/**
 * What a read demands besides its result.
 *
 * @param consistency how new the state must be
 * @param least a revision that the state must include; null for any
 * @param known the revision of the value that the client has. If it is the newest one, a read of one key returns no
 *     value. Null if the client has none
 * @param deadlineNanos until when the read may wait for such a state, on the ticker of the server
 */
public record ReadTerms(
        Consistency consistency,
        @Nullable RevisionToken least,
        @Nullable RevisionToken known,
        long deadlineNanos) {

    /** Refuses a least revision that another incarnation of the store has counted. */
    public void requireIncarnation(long incarnation) {
        if (least != null && least.incarnation() != incarnation) {
            throw new ServiceException(
                    ServiceException.Kind.OTHER_INCARNATION,
                    "the least revision was counted by another incarnation of the store");
        }
    }

    /** Ends a long read whose deadline has passed. */
    public void requireTime(long nowNanos) {
        if (nowNanos - deadlineNanos > 0) {
            throw late();
        }
    }

    public static ServiceException late() {
        return new ServiceException(
                ServiceException.Kind.OVERLOADED,
                "the read did not end before its deadline (--request-timeout); ask for less at a time");
    }
}
