package dev.varve.replication.members;

import dev.varve.replication.raft.ReplicaOptions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * How a node takes part in a cluster.
 *
 * @param node the name of the node: letters, digits, dots, hyphens and underscores, at most 64
 * @param listen the address on which the node listens for other nodes
 * @param peers all nodes of the cluster by name, with the unresolved addresses at which they listen; this node may be
 *     among them
 * @param bootstrap true to found the cluster if the directory is empty and all peers say that they belong to none
 * @param dns a name that resolves to all nodes, in place of the peers; or null
 * @param credentials how nodes prove their identity
 * @param electionMillis see {@link ReplicaOptions}
 * @param logRetentionBytes see {@link ReplicaOptions}
 * @param catchUpBytesPerSecond the rate at which checkpoints are sent to all members that need more than the log has;
 *     at least 1 MiB. A higher rate brings them up to date sooner, and leaves less disk and network capacity for other
 *     work
 * @param rebuild true to give up a store that is too damaged to be opened, and to join as a new, empty member
 * @param forceNewCluster true to start a new cluster with the data of this node as the only member, unless another
 *     member answers
 * @param profile the limit of the level, and the certificates of all ports
 */
public record ClusterOptions(
        String node,
        InetSocketAddress listen,
        Map<String, InetSocketAddress> peers,
        boolean bootstrap,
        @Nullable DnsName dns,
        NodeCredentials credentials,
        int electionMillis,
        long logRetentionBytes,
        long catchUpBytesPerSecond,
        boolean rebuild,
        boolean forceNewCluster,
        NodeProfile profile) {

    /**
     * A DNS name that resolves to all nodes.
     *
     * @param address the name, unresolved, and the port on which all nodes listen for each other
     * @param clusterSize the number of nodes of a cluster that this node founds; 0 if it founds none
     */
    public record DnsName(InetSocketAddress address, int clusterSize) {}

    /** Default time that a follower waits for its leader before it becomes a candidate. */
    public static final int ELECTION_MILLIS_DEFAULT = 500;

    /** Default for the size of the log that is kept: 1 GiB, or an eighth of the disk if that is less. */
    public static final long LOG_RETENTION_BY_DISK = ReplicaOptions.RETENTION_BY_DISK;

    /** Default rate at which checkpoints are sent. */
    public static final long CATCH_UP_BYTES_PER_SECOND_DEFAULT = 32 << 20;

    public ClusterOptions {
        if (catchUpBytesPerSecond < 1 << 20) {
            throw new IllegalArgumentException(
                    "catchUpBytesPerSecond is " + catchUpBytesPerSecond + ", but must be at least " + (1 << 20));
        }
        peers = Map.copyOf(peers);
    }

    /** Creates the options of a node with the {@linkplain NodeProfile#DEFAULT default profile}. */
    public ClusterOptions(
            String node,
            InetSocketAddress listen,
            Map<String, InetSocketAddress> peers,
            boolean bootstrap,
            @Nullable DnsName dns,
            NodeCredentials credentials,
            int electionMillis,
            long logRetentionBytes,
            long catchUpBytesPerSecond,
            boolean rebuild,
            boolean forceNewCluster) {
        this(
                node,
                listen,
                peers,
                bootstrap,
                dns,
                credentials,
                electionMillis,
                logRetentionBytes,
                catchUpBytesPerSecond,
                rebuild,
                forceNewCluster,
                NodeProfile.DEFAULT);
    }

    /** See {@link ReplicaOptions}. It is the same on all servers, since their timeouts are at least the default. */
    public int roundMillis() {
        return Math.min(electionMillis, ELECTION_MILLIS_DEFAULT);
    }

    /** Returns these options for a node that never founds a cluster. */
    public ClusterOptions joining() {
        return new ClusterOptions(
                node,
                listen,
                peers,
                false,
                dns,
                credentials,
                electionMillis,
                logRetentionBytes,
                catchUpBytesPerSecond,
                rebuild,
                false,
                profile);
    }

    /** Creates the search for nodes by their DNS name; null if there is no such name. */
    public @Nullable NodeSearch search(RandomGenerator random) throws IOException {
        return dns == null
                ? null
                : NodeSearch.of(node, dns.address(), NodeSearch.Lookup.SYSTEM, credentials.security(random));
    }

    /**
     * Returns the address that this node reports to others: its own among the peers, or else the one on which it
     * listens. Empty if that is the wildcard address.
     */
    public String told() {
        InetSocketAddress address = peers.getOrDefault(node, listen);
        boolean certain = address.isUnresolved() || !address.getAddress().isAnyLocalAddress();
        return certain ? address.getHostString() + ":" + address.getPort() : "";
    }
}
