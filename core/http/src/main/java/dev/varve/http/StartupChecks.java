package dev.varve.http;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.NodeCertificate;
import dev.varve.replication.members.NodeCredentials;
import dev.varve.replication.members.NodeProfile;
import dev.varve.storage.StoreException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.nio.file.FileSystemException;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Checks the addresses in the options of a server, and explains why a start has failed. Each message names the cause
 * and the remedy.
 */
public final class StartupChecks {

    private StartupChecks() {}

    /**
     * Resolves the address of a port for clients.
     *
     * @param option the option that sets the address
     * @throws StartupException if the host is unknown, or if other machines could reach the port without protection
     */
    static InetSocketAddress clientAddress(ServerOptions options, String option, String host, int port) {
        String remedy = options.insecure() || options.tls() != null
                ? null
                : "any program that reaches it can read and change everything. Give the server a certificate (--tls-cert),"
                        + " listen on 127.0.0.1, or add --insecure if the network is trusted.";
        return listenAddress(option, host, port, remedy);
    }

    /**
     * Checks all addresses, and opens none.
     *
     * @throws StartupException if the server would refuse one
     */
    public static void addresses(ServerOptions options) {
        var _ = clientAddress(options, "--http", options.httpHost(), options.httpPort());
        ClusterSettings.Address resp = options.resp();
        if (resp != null) {
            var _ = clientAddress(options, "--resp", resp.host(), resp.port());
        }
        ClusterSettings cluster = options.cluster();
        if (cluster != null) {
            var _ = raftAddress(options, cluster);
        }
    }

    /** Checks the settings of the cluster, and converts them for the node; null if it belongs to no cluster. */
    static @Nullable ClusterOptions cluster(
            ServerOptions options, @Nullable NodeCertificate certificate, NodeProfile profile) {
        ClusterSettings settings = options.cluster();
        String node = options.nodeId();
        if (settings == null || node == null) {
            return null;
        }
        Map<String, InetSocketAddress> peers = new HashMap<>();
        settings.peers()
                .forEach((name, address) ->
                        peers.put(name, InetSocketAddress.createUnresolved(address.host(), address.port())));
        ClusterSettings.DnsName dns = settings.dns();
        return new ClusterOptions(
                node,
                raftAddress(options, settings),
                peers,
                settings.bootstrap(),
                dns == null
                        ? null
                        : new ClusterOptions.DnsName(
                                InetSocketAddress.createUnresolved(dns.host(), dns.port()), dns.clusterSize()),
                new NodeCredentials(settings.credentials().secret(), certificate),
                (int) options.electionTimeout().toMillis(),
                settings.logRetentionBytes(),
                settings.catchUpBytesPerSecond(),
                settings.rebuild(),
                settings.forceNewCluster(),
                profile);
    }

    private static InetSocketAddress raftAddress(ServerOptions options, ClusterSettings settings) {
        String remedy = options.insecure() || !settings.credentials().equals(ClusterSettings.Credentials.NONE)
                ? null
                : "any program that reaches it can read and change everything. Give the nodes a --cluster-secret-file"
                        + " or certificates (--raft-tls-cert), listen on 127.0.0.1, or add --insecure if the network is"
                        + " trusted.";
        return listenAddress("--raft", settings.raftHost(), settings.raftPort(), remedy);
    }

    /** @param exposed why the address must not be reachable from other machines, and the remedy; null if it may be */
    private static InetSocketAddress listenAddress(String option, String host, int port, @Nullable String exposed) {
        InetSocketAddress address = new InetSocketAddress(host, port);
        if (address.isUnresolved()) {
            throw new StartupException(
                    "The host \"" + host + "\" of " + option + " cannot be resolved. Give an address of this"
                            + " machine, such as " + option + " 127.0.0.1:8080.",
                    null);
        }
        if (!address.getAddress().isLoopbackAddress() && exposed != null) {
            throw new StartupException(
                    option + " " + host + ":" + port + " is reachable from other machines, and " + exposed, null);
        }
        return address;
    }

    /**
     * Explains why a port cannot be opened.
     *
     * @param option the option that sets the address
     */
    static StartupException portFailure(String option, String where, Throwable cause) {
        if (cause instanceof BindException) {
            return new StartupException(
                    "The address " + where + " cannot be opened: " + cause.getMessage()
                            + ". Stop the other process, or choose another port with " + option + " HOST:PORT.",
                    cause);
        }
        return new StartupException("The port " + where + " (" + option + ") cannot be opened: " + cause, cause);
    }

    /** Explains why the store cannot be opened. */
    static StartupException storeFailure(ServerOptions options, boolean inCluster, StoreException e) {
        String directory = options.data().toAbsolutePath().normalize().toString();
        String remedy = switch (e.kind()) {
            case LOCKED -> "Another server uses " + directory + ". Stop it, or give another directory with --data.";
            case UNUSABLE_DIRECTORY ->
                "The directory " + directory + " cannot be used."
                        + (e.getCause() instanceof FileSystemException
                                ? " Check its owner and mode, or give another one with --data."
                                : "");
            case UNSUPPORTED_VERSION ->
                "The files in " + directory + " were written by another version. Start that version, or"
                        + " give another directory with --data.";
            case CORRUPTION ->
                "A file in " + directory + " is damaged. Run \"varve verify " + directory
                        + "\" to see what; "
                        + (!inCluster
                                ? "restore the directory from a copy."
                                : "start with --rebuild to fetch everything from the other nodes.");
            case DISK_FULL -> "No space is left on the disk of " + directory + ". Free some, and start again.";
            case INVALID_ARGUMENT,
                    TOO_LARGE,
                    CLOSED,
                    OVERLOADED,
                    LOG_FAILED,
                    OUTCOME_UNKNOWN,
                    BLOCKED,
                    NO_LEADER,
                    UNAUTHENTICATED,
                    NOT_ALLOWED,
                    NOT_A_NUMBER,
                    OUT_OF_RANGE,
                    REQUEST_REUSED,
                    REQUEST_TABLE_FULL,
                    SNAPSHOT_EXPIRED,
                    COMPACTED,
                    IO -> "The store in " + directory + " cannot be opened.";
        };
        String detail = e.kind() == StoreException.Kind.LOCKED ? "" : " (" + e.getMessage() + ")";
        return new StartupException(remedy + detail, e);
    }
}
