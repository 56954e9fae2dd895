package dev.varve.replication.members;

import java.util.Collection;

/** The words for members that hold a change back, because all must agree and they do not answer. */
public final class AbsentMembers {

    private AbsentMembers() {}

    /** Returns a sentence without its full stop. */
    public static String remedy(Collection<String> nodes) {
        return "Start node '" + String.join("', '", nodes) + "', or remove " + (nodes.size() == 1 ? "it" : "them")
                + " from the cluster";
    }
}
