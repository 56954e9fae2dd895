package dev.varve.replication.raft;

/**
 * The state of a member.
 *
 * @param role its role in the group
 * @param term the newest term that it knows
 * @param commitIndex the last entry that it knows to be committed
 * @param appliedIndex the last entry that it has applied
 */
public record MemberStatus(Role role, long term, long commitIndex, long appliedIndex) {

    /** The role that a member reports. */
    public enum Role {
        LEADER,
        CANDIDATE,
        FOLLOWER,
        FAILED
    }
}
