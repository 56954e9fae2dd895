package dev.varve.insight.findings;

import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.Finding;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;

/** The ports of a server that other machines can reach, and the check of their protection. Immutable. */
public final class Exposure {

    private final ServerOptions options;

    /** Each as its option and address, such as {@code --http 0.0.0.0:8080}. */
    private final List<String> clientPorts = new ArrayList<>();

    private final List<String> raftPorts = new ArrayList<>();

    /** Whether the HTTP port answers requests for every host name. */
    private final boolean takesAnyHost;

    /** Resolves the addresses of the options. */
    public Exposure(ServerOptions options) {
        this.options = options;
        add(clientPorts, "--http", options.httpHost(), options.httpPort());
        takesAnyHost = !clientPorts.isEmpty() && options.allowedHosts().isEmpty();
        ClusterSettings.Address resp = options.resp();
        if (resp != null) {
            add(clientPorts, "--resp", resp.host(), resp.port());
        }
        ClusterSettings cluster = options.cluster();
        if (cluster != null) {
            add(raftPorts, "--raft", cluster.raftHost(), cluster.raftPort());
        }
    }

    private static void add(List<String> ports, String option, String host, int port) {
        InetSocketAddress address = new InetSocketAddress(host, port);
        if (!address.isUnresolved() && !address.getAddress().isLoopbackAddress()) {
            ports.add(option + " " + (host.contains(":") ? "[" + host + "]" : host) + ":" + port);
        }
    }

    /** True if other machines can reach a port. Otherwise the server is probably that of a developer or a test. */
    public boolean onNetwork() {
        return !clientPorts.isEmpty() || !raftPorts.isEmpty();
    }

    /** Checks the ports. The flag says whether the user {@code anonymous} may read or write keys. */
    public List<Finding> check(String node, boolean anonymousHasRights) {
        List<Finding> found = new ArrayList<>();
        String ports = String.join(" and ", clientPorts);
        if (options.insecure() && !clientPorts.isEmpty() && anonymousHasRights) {
            found.add(new Finding(
                    "open-server",
                    WARNING,
                    node,
                    "Other machines can use the data of " + node + " without a secret, at " + ports + ".",
                    "Add users with 'varve user add', and remove the rights of the user anonymous. Or listen on"
                            + " 127.0.0.1."));
        } else if (options.insecure() && !clientPorts.isEmpty()) {
            found.add(new Finding(
                    "no-tls",
                    NOTE,
                    node,
                    "Other machines can send secrets and data to " + node + " without TLS, at " + ports + ".",
                    "Unless the network is trusted, set --tls-cert and --tls-key, and remove --insecure."));
        }
        if (options.insecure() && takesAnyHost && anonymousHasRights) {
            found.add(new Finding(
                    "any-host",
                    WARNING,
                    node,
                    "A web page can use the data of " + node + " by DNS rebinding: " + clientPorts.getFirst()
                            + " takes every host name, and needs no secret.",
                    "Set --allowed-hosts to the names by which clients reach the server. Or add users with 'varve user"
                            + " add', and remove the rights of the user anonymous."));
        }
        ClusterSettings cluster = options.cluster();
        if (cluster != null && !raftPorts.isEmpty() && cluster.credentials().equals(ClusterSettings.Credentials.NONE)) {
            found.add(new Finding(
                    "open-cluster",
                    WARNING,
                    node,
                    "Other machines can act as a node towards " + node + ", at " + raftPorts.getFirst() + ".",
                    "Stop all nodes, and start them with the same --cluster-secret-file."));
        }
        return found;
    }
}
