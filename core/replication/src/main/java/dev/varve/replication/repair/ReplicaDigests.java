package dev.varve.replication.repair;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Digests of the replicas as of one revision. Replicas with the same data have the same digest.
 *
 * @param revision the revision
 * @param nodes the digest of each node
 * @param differences some of the ranges in which a node differs from the comparing node
 */
public record ReplicaDigests(long revision, List<NodeDigest> nodes, List<Difference> differences) {

    public ReplicaDigests {
        nodes = List.copyOf(nodes);
        differences = List.copyOf(differences);
    }

    /** Returns whether all replicas were read completely and have the same data. */
    public boolean equal() {
        return differences.isEmpty()
                && nodes.stream().allMatch(node -> node.trouble() == null)
                && nodes.stream().map(NodeDigest::digest).distinct().count() <= 1;
    }

    /**
     * The digest of one node.
     *
     * @param entries the number of keys, including those of the system
     * @param digest covers the key, revision and checksum of each entry, in any order
     * @param trouble why the node was not read completely, or null if it was
     */
    public record NodeDigest(
            String node,
            long entries,
            long digest,
            @Nullable String trouble) {}

    /**
     * A range of keys in which a node differs.
     *
     * @param start the first index key: a keyspace, 0 for users, and a key
     * @param end the index key after the range
     */
    public record Difference(String node, byte[] start, byte[] end) {}
}
