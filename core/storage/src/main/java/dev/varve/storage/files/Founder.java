package dev.varve.storage.files;

import java.io.IOException;

/** Decides how the store of a new member of a Raft group is created. Called once, with the directory locked. */
@FunctionalInterface
public interface Founder {

    /**
     * Decides for an empty directory. May take any time. Nothing has been written yet, and nothing is written if this
     * throws.
     */
    Founding decide() throws IOException;

    /**
     * Decides for the store of a single node, which may become the first member of a group.
     *
     * @return the node; the store keeps its incarnation
     * @throws IOException if the store may not join a group, or not now
     */
    default Founding grow() throws IOException {
        throw new UnusableDirectoryException("it is the store of a single node");
    }

    /** Returns whether a member whose group has lost its majority should found a new group with its data, alone. */
    default boolean foundsAgain() {
        return false;
    }

    /**
     * Checks that no other member of the current group runs. Called before a member founds a new group.
     *
     * @param incarnation the incarnation of the current group
     * @throws IOException if other members run
     */
    default void requireAlone(long incarnation) throws IOException {}
}
