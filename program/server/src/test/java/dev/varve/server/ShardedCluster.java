package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.Sender;
import dev.varve.server.RawClient.Answer;
import dev.varve.sharding.Shards;
import dev.varve.sharding.admin.ShardAdmin;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.network.Conditions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The servers "a", "b" and so on of one cluster in this process, with ports for HTTP and Redis. Shards have three
 * replicas. Each character of a key stands for one byte.
 */
public final class ShardedCluster implements AutoCloseable {

    private static final long PATIENCE_SECONDS = 30;

    private final List<String> nodes;
    private final HttpCluster servers;
    private final Set<String> running = new ConcurrentSkipListSet<>();
    private final List<CompletableFuture<Void>> dying = new ArrayList<>();

    /** Prepares the servers; {@code options} adds to the options of each. */
    public ShardedCluster(Path directory, int nodeCount, UnaryOperator<ServerOptions.Builder> options)
            throws IOException {
        this(directory, nodeCount, options, 0);
    }

    /** @param logRetentionBytes see {@link ClusterSettings} */
    ShardedCluster(Path directory, int nodeCount, UnaryOperator<ServerOptions.Builder> options, long logRetentionBytes)
            throws IOException {
        this.nodes = IntStream.range(0, nodeCount)
                .mapToObj(number -> Character.toString('a' + number))
                .toList();
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        this.servers =
                new HttpCluster(directory, nodes, builder -> options.apply(builder.resp(free)), logRetentionBytes);
    }

    /** Starts a cluster, enables shards, and splits them at some keys. */
    public static ShardedCluster start(Path directory, int nodeCount, String... boundaries) throws IOException {
        return new ShardedCluster(directory, nodeCount, options -> options).startSharded(boundaries);
    }

    /** Starts all nodes, enables shards, and splits them at some keys. Stops the nodes if that fails. */
    public ShardedCluster startSharded(String... boundaries) {
        try {
            startAll();
            enable();
            List.of(boundaries).forEach(this::split);
            return this;
        } catch (RuntimeException | Error e) {
            close();
            throw e;
        }
    }

    // ---- Nodes ----

    public List<String> nodes() {
        return nodes;
    }

    /** Gives each node that starts from now on its own files and clocks. */
    public void setEnvironments(Function<String, Environment> byNode) {
        servers.setEnvironments(byNode);
    }

    /** Allows {@link #freeze}. Called before the nodes start. */
    public void connectThroughProxies() throws IOException {
        servers.connectThroughProxies();
    }

    /** Lets no data pass between a node and the others. Their connections stay open. */
    public void freeze(String node) {
        servers.setConditions(node, Conditions.CUT);
    }

    /** Delays the data between a node and the others, until {@link #thaw}. */
    public void delay(String node, long millis) {
        servers.setConditions(node, Conditions.delayed(TimeUnit.MILLISECONDS.toNanos(millis), 0));
    }

    public void thaw() {
        nodes.forEach(node -> servers.setConditions(node, Conditions.GOOD));
    }

    /** Starts all nodes, and returns when they serve requests. */
    public void startAll() {
        servers.startAll();
        running.addAll(nodes);
    }

    public void start(String node) {
        servers.start(node);
        running.add(node);
    }

    /** Starts a further node, which an operator has added, and returns when it serves requests. */
    public void join(String node) throws IOException {
        servers.prepare(node);
        start(node);
        awaitReady(node);
    }

    public void awaitReady(String node) {
        servers.awaitReady(node);
    }

    /** Stops a node, which first hands over what it leads. */
    public void stop(String node) {
        running.remove(node);
        servers.stop(node);
    }

    /** Silences the replicas of a node at once, as a crash does. It stops in the background, and cannot restart. */
    public void kill(String node) {
        running.remove(node);
        List<ShardReplica> replicas = new ArrayList<>(host(node).replicas());
        replicas.add(Objects.requireNonNull(host(node).replica(0)));
        replicas.forEach(replica -> replica.transport().close());
        dying.add(CompletableFuture.runAsync(() -> servers.stop(node), Thread::startVirtualThread));
    }

    /** Lets a group start on old copies, whose log then differs from the one that it had. */
    void forgetHistory() {
        servers.invariants().forgetHistory();
    }

    public VarveServer server(String node) {
        return servers.server(node);
    }

    public Shards shards(String node) {
        return Shards.of(server(node).served());
    }

    public ShardHost host(String node) {
        return shards(node).host();
    }

    // ---- Clients ----

    public InetSocketAddress http(String node) {
        return servers.http(node);
    }

    public int resp(String node) {
        return servers.resp(node);
    }

    public RedisSocket redis(String node) throws IOException {
        return new RedisSocket(resp(node));
    }

    /** Sends a request on a connection of its own. */
    Answer call(String node, String line, @Nullable String secret, String body) throws IOException {
        return servers.call(node, line, secret, body);
    }

    // ---- Shards ----

    /** Enables shards, and returns when all nodes know shard 1. */
    public void enable() {
        run((admin, deadline) -> admin.enable(3, Sender.SYSTEM, deadline));
    }

    /** Splits the shard with a key, and returns the child, which begins there. */
    public int split(String key) {
        return run((admin, deadline) -> admin.splitAt(key.getBytes(ISO_8859_1), Sender.SYSTEM, deadline))
                .child();
    }

    /** Merges two neighbours, and returns the new shard. */
    public int merge(int one, int other) {
        return run((admin, deadline) -> admin.merge(one, other, Sender.SYSTEM, deadline))
                .child();
    }

    public void move(int shard, @Nullable String from, @Nullable String to) {
        run((admin, deadline) -> admin.move(shard, from, to, Sender.SYSTEM, deadline));
    }

    /** Starts a job, and waits until each running node has seen its end. */
    private Job run(BiFunction<ShardAdmin, Long, CompletableFuture<Job>> order) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
        Job job = begin(order, deadline);
        for (String node : running) {
            job = shards(node).admin().await(job.number(), deadline).join();
            if (job.step() != Job.Step.DONE) {
                throw new AssertionError("the job is not done on " + node + ": " + job);
            }
        }
        return job;
    }

    /** Repeats an order while a node is behind. */
    private Job begin(BiFunction<ShardAdmin, Long, CompletableFuture<Job>> order, long deadline) {
        while (true) {
            try {
                return order.apply(shards(anyNode()).admin(), deadline).join();
            } catch (CompletionException e) {
                if (System.nanoTime() - deadline > 0
                        || !(e.getCause() instanceof StoreException refusal)
                        || refusal.kind() != StoreException.Kind.OVERLOADED) {
                    throw e;
                }
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
            }
        }
    }

    private String anyNode() {
        return running.iterator().next();
    }

    public int shardOf(String key) {
        return shards(anyNode()).map().shardWith(key.getBytes(ISO_8859_1)).id();
    }

    /** Returns the nodes with a replica of a shard. */
    public List<String> nodesOf(int shard) {
        return shards(anyNode()).map().nodes(shard);
    }

    /** Returns a running node without a replica of a shard, once it has deleted the one that it may have had. */
    public String without(int shard) {
        String node = running.stream()
                .filter(each -> !nodesOf(shard).contains(each))
                .findFirst()
                .orElseThrow();
        until(node + " has no replica of shard " + shard, () -> host(node).report(shard) == null);
        return node;
    }

    /** Waits for a node that decides the commands of a shard, or of the root for 0. */
    public String leader(int shard) {
        List<String> found = new ArrayList<>();
        until(
                "shard " + shard + " has a leader",
                () -> found.addAll(
                        running.stream().filter(node -> leads(node, shard)).toList()));
        return found.getFirst();
    }

    private boolean leads(String node, int shard) {
        ShardReplica replica = host(node).replica(shard);
        return replica != null && replica.requests().decides();
    }

    /** Makes a node the leader of a shard, or of the root for 0. */
    public void transfer(int shard, String node) {
        until(node + " leads shard " + shard, () -> {
            String leader = leader(shard);
            if (!leader.equals(node)) {
                var _ = Objects.requireNonNull(host(leader).replica(shard)).transferLeadership(node);
            }
            return leader.equals(node);
        });
    }

    public static void until(String what, BooleanSupplier condition) {
        Eventually.until(what, condition::getAsBoolean);
    }

    @Override
    public void close() {
        dying.forEach(CompletableFuture::join);
        servers.close();
    }
}
