package dev.varve.server;

import static dev.varve.server.RawClient.head;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.io.Environment;
import dev.varve.storage.memory.Allocator;
import dev.varve.testkit.EmptyAccounts;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.cluster.Invariants;
import dev.varve.testkit.network.Conditions;
import dev.varve.testkit.network.FaultProxy;
import dev.varve.testkit.network.Framing;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Some servers of one cluster, usually three, in this process, each with its HTTP port. */
final class HttpCluster implements AutoCloseable {

    static final List<String> NODES = List.of("a", "b", "c");

    private final List<String> nodes;
    private final Path directory;
    private final UnaryOperator<ServerOptions.Builder> options;
    private final long logRetentionBytes;
    private final Map<String, ClusterSettings.Address> raft = new LinkedHashMap<>();
    private final Map<String, InetSocketAddress> http = new ConcurrentHashMap<>();
    private final Map<String, VarveServer> running = new LinkedHashMap<>();
    private final Map<String, Allocator> allocators = new LinkedHashMap<>();
    private final Invariants invariants = new Invariants();

    /** By the node that connects, and its peer. */
    private final Map<List<String>, FaultProxy> proxies = new ConcurrentHashMap<>();

    private Function<String, Environment> environments = node -> Environment.system();

    /** @param options adds to the options of each server */
    HttpCluster(Path directory, UnaryOperator<ServerOptions.Builder> options) throws IOException {
        this(directory, options, 0);
    }

    /** @param logRetentionBytes see {@link ClusterSettings} */
    HttpCluster(Path directory, UnaryOperator<ServerOptions.Builder> options, long logRetentionBytes)
            throws IOException {
        this(directory, NODES, options, logRetentionBytes);
    }

    HttpCluster(
            Path directory, List<String> nodes, UnaryOperator<ServerOptions.Builder> options, long logRetentionBytes)
            throws IOException {
        this.nodes = nodes;
        this.logRetentionBytes = logRetentionBytes;
        this.directory = directory;
        this.options = options;
        for (String node : nodes) {
            prepare(node);
        }
    }

    /** Finds the ports of a node. The nodes that start from now on have it among their peers. */
    void prepare(String node) throws IOException {
        raft.put(node, new ClusterSettings.Address("127.0.0.1", FreePort.find()));
        http.put(node, new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find()));
    }

    /** Gives each node that starts from now on its own files and clocks. */
    void setEnvironments(Function<String, Environment> byNode) {
        environments = byNode;
    }

    /** Lets the nodes that start from now on reach each other through proxies. */
    void connectThroughProxies() throws IOException {
        for (String from : nodes) {
            for (String to : nodes) {
                if (!from.equals(to)) {
                    InetSocketAddress port = new InetSocketAddress(
                            InetAddress.getLoopbackAddress(),
                            Objects.requireNonNull(raft.get(to)).port());
                    proxies.put(List.of(from, to), new FaultProxy(port, Framing.NONE, new SplittableRandom(1)));
                }
            }
        }
    }

    /** Sets the conditions of all proxies from and to a node. */
    void setConditions(String node, Conditions conditions) {
        proxies.forEach((ends, proxy) -> {
            if (ends.contains(node)) {
                proxy.set(conditions);
            }
        });
    }

    private Map<String, ClusterSettings.Address> peersOf(String node) {
        Map<String, ClusterSettings.Address> peers = new LinkedHashMap<>(raft);
        peers.replaceAll((peer, address) -> {
            FaultProxy proxy = proxies.get(List.of(node, peer));
            return proxy == null
                    ? address
                    : new ClusterSettings.Address("127.0.0.1", proxy.address().getPort());
        });
        return peers;
    }

    InetSocketAddress http(String node) {
        return Objects.requireNonNull(http.get(node));
    }

    /** Starts all nodes, and returns when they serve requests. */
    void startAll() {
        List<CompletableFuture<Void>> starting = nodes.stream()
                .map(node -> CompletableFuture.runAsync(() -> start(node), Thread::startVirtualThread))
                .toList();
        starting.forEach(CompletableFuture::join);
        nodes.forEach(this::awaitReady);
    }

    void start(String node) {
        VarveServer server = VarveServer.start(
                options.apply(ServerOptions.builder(directory.resolve(node))
                                .nodeId(node)
                                .http("127.0.0.1", http(node).getPort())
                                .cluster(new ClusterSettings(
                                        "127.0.0.1",
                                        Objects.requireNonNull(raft.get(node)).port(),
                                        peersOf(node),
                                        true,
                                        null,
                                        ClusterSettings.Credentials.NONE,
                                        logRetentionBytes,
                                        32 << 20,
                                        false,
                                        false)))
                        .build(),
                environments.apply(node).witnessedBy(invariants));
        synchronized (running) {
            running.put(node, server);
            allocators.put(node, Accounts.of(server));
        }
    }

    /** The port for Redis clients. */
    int resp(String node) {
        synchronized (running) {
            VarveServer server = Objects.requireNonNull(running.get(node));
            return Objects.requireNonNull(server.respAddress()).getPort();
        }
    }

    VarveServer server(String node) {
        synchronized (running) {
            return Objects.requireNonNull(running.get(node));
        }
    }

    void stop(String node) {
        VarveServer server;
        synchronized (running) {
            server = running.remove(node);
            allocators.remove(node);
        }
        Objects.requireNonNull(server).close();
    }

    void awaitReady(String node) {
        until(node + " is ready", () -> status(node, "GET /readyz", null, "") == 200);
    }

    /** The node that leads, as soon as another one knows it. */
    String leader(String asked) {
        String[] leader = new String[1];
        until("there is a leader", () -> {
            try {
                leader[0] = call(asked, "GET /livez", null, "")
                        .header("varve-leader")
                        .replaceFirst("=.*", "");
            } catch (IOException e) {
                return false;
            }
            return nodes.contains(leader[0]);
        });
        return leader[0];
    }

    /** Sends a request on a connection of its own. */
    Answer call(String node, String line, @Nullable String secret, String body) throws IOException {
        try (RawClient client = new RawClient(http(node))) {
            String authorization = secret == null ? "" : "Authorization: Bearer " + secret + "\r\n";
            return client.exchange(head(line, authorization, "Content-Length: " + body.length() + "\r\n") + body);
        }
    }

    /** The status of an answer; 0 if there is none. */
    int status(String node, String line, @Nullable String secret, String body) {
        try {
            return call(node, line, secret, body).status();
        } catch (IOException e) {
            return 0;
        }
    }

    static void until(String what, BooleanSupplier condition) {
        Eventually.until(what, condition::getAsBoolean);
    }

    public Invariants invariants() {
        return invariants;
    }

    @Override
    public void close() {
        Map<String, Allocator> checked;
        synchronized (running) {
            checked = Map.copyOf(allocators);
        }
        EmptyAccounts.stop(checked, this::stopAll);
    }

    private void stopAll() {
        List<CompletableFuture<Void>> stopping = List.copyOf(running.keySet()).stream()
                .map(node -> CompletableFuture.runAsync(() -> stop(node), Thread::startVirtualThread))
                .toList();
        stopping.forEach(CompletableFuture::join);
        for (FaultProxy proxy : proxies.values()) {
            try {
                proxy.close();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        invariants.close();
    }
}
