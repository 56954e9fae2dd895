package dev.varve.replication.transport;

import java.util.regex.Pattern;

/**
 * The identity of a node. Nodes of different clusters refuse each other's connections, and a node refuses calls that
 * are meant for another node. So a wrong address does no harm.
 *
 * @param cluster the name of the cluster
 * @param node the name of the node
 * @param member the member id, which distinguishes members of the same name; empty if the node is not a member
 */
public record TransportIdentity(String cluster, String node, String member) {

    /** The cluster of a node that does not belong to one yet. */
    public static final String NO_CLUSTER = "none";

    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9._-]{1,64}");

    public TransportIdentity {
        check("cluster", cluster);
        check("node", node);
    }

    /** Creates the identity of a node that is not a member. */
    public TransportIdentity(String cluster, String node) {
        this(cluster, node, "");
    }

    private static void check(String what, String name) {
        if (!NAME.matcher(name).matches()) {
            throw new IllegalArgumentException("the name of a " + what
                    + " must be 1 to 64 letters, digits, dots, hyphens" + " and underscores, not '" + name + "'");
        }
    }
}
