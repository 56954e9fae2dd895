package dev.varve.replication.raft;

import org.jspecify.annotations.Nullable;

/** A write was not acknowledged. */
public final class ProposalException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    /** What is known about the write. */
    public enum Outcome {
        /** It was not and will not be applied: this node is not the leader, or no longer is. */
        NOT_LEADER,
        /** It was not and will not be applied: too many writes are in progress. Try again later. */
        OVERLOADED,
        /** It may have been applied, or may still be. */
        UNKNOWN
    }

    private final Outcome outcome;
    private final @Nullable String leader;

    public ProposalException(Outcome outcome, @Nullable String leader, String message) {
        super(message);
        this.outcome = outcome;
        this.leader = leader;
    }

    /** Returns what is known about the write. */
    public Outcome outcome() {
        return outcome;
    }

    /** Returns the name of the leader, or null if this node does not know it. */
    public @Nullable String leader() {
        return leader;
    }
}
