package dev.varve.http.options;

import dev.varve.replication.members.ClusterOptions;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a server that belongs to a cluster. Its name there is the {@link ServerOptions#nodeId}.
 *
 * @param raftHost the host name or address on which the server listens for other nodes
 * @param raftPort the port on which it listens for them
 * @param peers the names of the nodes, each with the address at which it listens for other nodes. This node may be
 *     included
 * @param bootstrap true to create the cluster, if the directory is empty and no peer belongs to a cluster
 * @param dns a name that resolves to all nodes, in place of the peers; null for none
 * @param credentials the secret or certificate with which the nodes authenticate each other
 * @param logRetentionBytes the approximate size of the log that is kept for nodes that were away: at least 1 MiB, 0 to
 *     keep all of it, or {@link #LOG_RETENTION_BY_DISK}
 * @param catchUpBytesPerSecond the total rate at which checkpoints are sent to nodes that were away for longer, at
 *     least 1 MiB
 * @param rebuild true to discard a store that is too damaged to be opened, and to join as a new member
 * @param forceNewCluster true to start a new cluster with the data of this node, after its cluster has lost the other
 *     nodes
 */
public record ClusterSettings(
        String raftHost,
        int raftPort,
        Map<String, Address> peers,
        boolean bootstrap,
        @Nullable DnsName dns,
        Credentials credentials,
        long logRetentionBytes,
        long catchUpBytesPerSecond,
        boolean rebuild,
        boolean forceNewCluster) {

    /** Keeps 1 GiB of log for nodes that were away, or an eighth of the disk if that is smaller. */
    public static final long LOG_RETENTION_BY_DISK = ClusterOptions.LOG_RETENTION_BY_DISK;

    /** The address at which a node listens. */
    public record Address(String host, int port) {}

    /**
     * A DNS name that resolves to all nodes.
     *
     * @param port the port on which all nodes listen for each other
     * @param clusterSize the number of nodes of a cluster that this node creates; 0 if it creates none
     */
    public record DnsName(String host, int port, int clusterSize) {}

    /**
     * The credentials that a node presents to the others, and requires from them.
     *
     * @param secret the secret that all nodes share, at least 16 characters; null for none
     * @param tls the certificate for TLS between the nodes; null for none
     * @param renewedTls reads the certificate again, because it may be renewed while the server runs; null if it never
     *     changes. It may throw any exception
     */
    public record Credentials(
            @Nullable String secret,
            @Nullable Tls tls,
            @Nullable Supplier<Tls> renewedTls) {

        /** No credentials, for networks that no other machine can reach. */
        public static final Credentials NONE = new Credentials(null, null, null);

        @Override
        public String toString() {
            return "Credentials[" + (secret == null ? "no secret" : "a secret") + ", " + (tls == null ? "plain" : "TLS")
                    + "]";
        }
    }

    /**
     * A certificate with its key, in PEM format.
     *
     * @param certificate the certificate of the node, which must contain the node's name
     * @param key the private key, without a password
     * @param authority the authority that must have signed the certificates of all nodes
     */
    public record Tls(String certificate, String key, String authority) {

        @Override
        public String toString() {
            return "Tls[]"; // The key is a secret, and the file of the certificate may contain it, too.
        }
    }

    public ClusterSettings {
        peers = Map.copyOf(peers);
        if (logRetentionBytes != 0 && logRetentionBytes < 1 << 20) {
            throw new IllegalArgumentException("the log retention (--log-retention-bytes) is " + logRetentionBytes
                    + " bytes, but must be at least 1 MiB, or 0 to keep all of it");
        }
        if (catchUpBytesPerSecond < 1 << 20) {
            throw new IllegalArgumentException(
                    "--catch-up-bytes-per-second is " + catchUpBytesPerSecond + ", but must be at least 1 MiB");
        }
    }
}
