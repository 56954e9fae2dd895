package dev.varve.sequencer;

/** How current the data of a read must be. */
public enum Consistency {
    /**
     * The read sees every write that was acknowledged before the read began, on any node. For that, the leader confirms
     * its leadership with a majority.
     */
    LINEARIZABLE,
    /**
     * The same as {@link #LINEARIZABLE}, as long as no clock runs much faster than another and no vote request is
     * delayed. The leader relies on the lease from its last round.
     */
    LEASE,
    /** The read sees the data that this node has applied. */
    STALE
}
