package dev.varve.sharding;

import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.admin.ShardAdmin;
import dev.varve.sharding.catalogue.KnownGaps;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.jobs.JobListener;
import dev.varve.sharding.jobs.LoadMeter;
import dev.varve.sharding.jobs.NewShards;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.io.Environment;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The shards of a cluster, as one node sees them. A request asks {@link #isSharded}, which is one volatile read, and
 * uses nothing else unless that is true. Thread-safe.
 */
public final class Shards {

    private static final Shards NONE = new Shards();

    private final MapKeeper keeper = new MapKeeper();
    private final KnownGaps gaps = new KnownGaps(keeper);
    private final LoadMeter load = new LoadMeter();
    private final NewShards newShards;
    private final @Nullable Node node;
    private final ShardAdmin admin;

    /** The parts that a single server lacks. */
    private record Node(ShardHost host, Environment environment, Executor blocking, ShardRouter router) {}

    private Shards() {
        this.newShards = new NewShards(() -> 0);
        this.node = null;
        this.admin = ShardAdmin.ofSingleServer();
    }

    private Shards(
            ShardHost host,
            Environment environment,
            Executor blocking,
            int threads,
            Executor waiting,
            String zone,
            JobListener listener) {
        this.newShards = new NewShards(environment.ticker()::nanos);
        keeper.onChange(() -> newShards.observe(keeper.catalogue().jobs()));
        keeper.follow(host);
        load.serve(host, environment.ticker()::nanos);
        ShardRouter router = new ShardRouter(this, host, environment, waiting, threads);
        this.node = new Node(host, environment, blocking, router);
        this.admin = ShardAdmin.start(host, keeper, router.calls(), environment, zone, listener);
    }

    /**
     * Lets a node take part in shards. Must be called before its first replica starts. Everything ends with the node.
     *
     * @param blocking runs tasks that may wait for the disk
     * @param threads how many threads {@code blocking} has
     * @param waiting starts each task at once, on a thread that {@code blocking} does not need. Such tasks wait for
     *     other nodes
     * @param zone that of the node, or empty
     */
    public static Shards install(
            NodeHost node,
            Environment environment,
            Executor blocking,
            int threads,
            Executor waiting,
            String zone,
            JobListener listener) {
        Shards shards = new Shards(ShardHost.install(node), environment, blocking, threads, waiting, zone, listener);
        node.attach(shards);
        return shards;
    }

    /** Like the other method, for an executor without a limit, and no zone. Spanning writes then run one at a time. */
    public static Shards install(NodeHost node, Environment environment, Executor blocking, JobListener listener) {
        return install(node, environment, blocking, 1, blocking, "", listener);
    }

    /** Returns what was {@linkplain #install installed} on a node. That of a single server is never sharded. */
    public static Shards of(ServedStore served) {
        NodeHost host = served.host();
        Shards installed = host == null ? null : host.attached(Shards.class);
        return installed == null ? NONE : installed;
    }

    /** Returns whether this node knows that the keys have left the root. Once true, it stays true. */
    public boolean isSharded() {
        return keeper.map().isSharded();
    }

    /** Returns the latest map. */
    public ShardMap map() {
        return keeper.map();
    }

    /** Returns the ranges that have no shard, by the latest map. */
    public KnownGaps gaps() {
        return gaps;
    }

    /** Returns the shards that jobs have just created. */
    public NewShards newShards() {
        return newShards;
    }

    /** Takes note of a descriptor and of its children, unless newer ones are known. */
    public void learn(Descriptor descriptor) {
        keeper.learn(descriptor);
    }

    /** Adds a task that runs after each change of the map. It runs on any thread, and must be quick. */
    public void onChange(Runnable listener) {
        keeper.onChange(listener);
    }

    /** Returns the router of this node's writes. A single server has none. */
    public ShardRouter router() {
        return node().router;
    }

    /** Returns the calls to the leaders of the shards. A single server has none. */
    public ShardCalls calls() {
        return router().calls();
    }

    /** Returns the meter that tells the balancer of the requests of this node's clients. */
    public LoadMeter load() {
        return load;
    }

    /** Returns the calls of operators. */
    public ShardAdmin admin() {
        return admin;
    }

    /** Returns the host of this node's replicas. A single server has none. */
    public ShardHost host() {
        return node().host;
    }

    /** Returns the environment of the node. A single server has none here. */
    public Environment environment() {
        return node().environment;
    }

    /** Returns the executor for tasks that may wait for the disk. A single server has none here. */
    public Executor blocking() {
        return node().blocking;
    }

    private Node node() {
        if (node == null) {
            throw new IllegalStateException("a single server has no shards");
        }
        return node;
    }
}
