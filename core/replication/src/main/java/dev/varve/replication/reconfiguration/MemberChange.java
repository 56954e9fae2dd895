package dev.varve.replication.reconfiguration;

/** A change of a cluster's members or of its leader. The numbers are used in messages and never change. */
public enum MemberChange {
    /** Allows a node to join. It becomes a voting member once it asks and has caught up. */
    ADD(1),
    /** Removes a member. The node cannot join again until it is added. */
    REMOVE(2),
    /** Transfers leadership to a given node, or to the most up-to-date one. */
    TRANSFER(3),
    /** Allows a node to join as a learner, which does not vote. It becomes a member once it asks. */
    ADD_LEARNER(4),
    /** Turns a learner into a voting member. */
    PROMOTE(5);

    private final int number;

    MemberChange(int number) {
        this.number = number;
    }

    int number() {
        return number;
    }

    static MemberChange of(int number) {
        for (MemberChange change : values()) {
            if (change.number == number) {
                return change;
            }
        }
        throw new IllegalArgumentException("unknown kind of member change");
    }
}
