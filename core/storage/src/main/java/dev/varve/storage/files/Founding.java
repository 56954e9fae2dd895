package dev.varve.storage.files;

/**
 * How the store of a new member of a Raft group is created.
 *
 * @param node name of the node: letters, digits, dots, hyphens and underscores
 * @param incarnation incarnation of the group, which all members share so that revisions compare; 0 to draw one for a
 *     new group
 * @param votesForItself true if the group starts with this member alone, as its vote file then says; false if the
 *     member waits to be added, and does not vote before
 */
public record Founding(String node, long incarnation, boolean votesForItself) {

    /** Separates the name of a node from the number of its directory. */
    public static final char SEPARATOR = ':';

    /**
     * Returns the name of the member. A node that lost its directory returns as a new member, since it no longer knows
     * how it voted.
     *
     * @param origin drawn at random for each directory
     */
    public String memberId(int origin) {
        return node + SEPARATOR + (origin >>> 1 | 1);
    }
}
