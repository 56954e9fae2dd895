package dev.varve.http;

import dev.varve.http.metrics.Gauge;
import dev.varve.http.net.EventLoops;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.http.routes.HttpListener;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.NodeProfile;
import dev.varve.replication.node.ClusterNode;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.sequencer.users.Right;
import dev.varve.service.ReadPool;
import dev.varve.service.journal.Journal;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.OwnedFiles;
import dev.varve.storage.memory.Allocator;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts and stops a server in order: its certificates, its threads, the ports of its {@link Node}, and its store.
 * Without features it serves keys, watches and users over HTTP, alone or in a cluster. Thread-safe.
 */
public final class CoreServer implements AutoCloseable {

    /** The allocator assumes at least this heap. */
    private static final long HEAP_BYTES_MIN = 32 << 20;

    /** The reserve of the node has room for the largest value, and for smaller entries beside it. */
    private static final long RESERVE_MARGIN_BYTES = 4 << 20;

    private static final Logger logger = LoggerFactory.getLogger(CoreServer.class);

    private final ServerOptions options;
    private final ServedStore served;
    private final ExecutorService reads;

    /** The threads for reads and writes that wait for other shards. Their users limit their number. */
    private final ExecutorService shardWaits;

    private final Node node;
    private final CertificateWatch certificates;
    private final AtomicBoolean closed = new AtomicBoolean();

    private CoreServer(
            ServerOptions options,
            ServedStore served,
            ExecutorService reads,
            ExecutorService shardWaits,
            Node node,
            CertificateWatch certificates) {
        this.options = options;
        this.served = served;
        this.reads = reads;
        this.shardWaits = shardWaits;
        this.node = node;
        this.certificates = certificates;
    }

    /**
     * The details of one start.
     *
     * @param onLive is called once, by any thread, when probes are answered. That is soon, while the start takes as
     *     long as the store needs to open
     * @param logsLevel false if the data are thrown away, so that their level is of no interest
     * @param warmsUp true to keep {@code /readyz} at 503 until {@link HttpListener#setWarmingUp} says otherwise
     */
    public record Startup(Runnable onLive, boolean logsLevel, boolean warmsUp) {
        public static final Startup PLAIN = new Startup(() -> {}, true, false);
    }

    /**
     * Opens the ports and the store, and returns when requests are served. A node of a cluster may have to wait for
     * other nodes before its store is open. Until then it answers probes, and refuses other requests.
     *
     * @param features in the order of their start and of their findings
     * @throws StartupException if the server cannot be started. Everything that was opened is then closed again
     */
    public static CoreServer start(ServerOptions options, Environment given, List<Feature> features, Startup startup) {
        Environment environment = given.with(allocator(options, given.heapBytes()));
        // A wrong address is reported before any file is read.
        var _ = StartupChecks.clientAddress(options, "--http", options.httpHost(), options.httpPort());
        CertificateWatch certificates = new CertificateWatch(options, environment.wallClock());
        DataTypes types = DataTypes.of(features);
        OwnedFiles files = OwnedFiles.of(environment.files(), options.data());
        Journal journal = new Journal(environment.with(files), options.data(), options.nodeId());
        NodeProfile profile = new NodeProfile(
                options.store().maxLevel(), certificates::inUse, types, journal.events(), options.valueLimits());
        ClusterOptions cluster = StartupChecks.cluster(options, certificates.node(), profile);
        if (cluster != null && !options.electionTimeout().equals(ServerOptions.ELECTION_TIMEOUT_MIN)) {
            logger.info(
                    "The election timeout is {} ms", options.electionTimeout().toMillis());
        }
        ExecutorService reads = readThreads(options.readThreads() + ThreadShare.RESERVE_THREADS, types.stackBytes());
        ThreadShare share = new ThreadShare(options.readThreads());
        Executor sharedReads = task -> share.execute(reads, task);
        ExecutorService shardWaits = Executors.newCachedThreadPool(newThreads("varve-shard-wait", types.stackBytes()));
        Node node = null;
        ServedStore served = null;
        try {
            ReadPool pool = new ReadPool(sharedReads, shardWaits, options.maxQueuedReads());
            node = new Node(options, environment, pool, features, certificates.http());
            HttpListener http = node.http();
            var _ = http.accepting().thenRun(startup.onLive());
            certificates.start();
            Environment ofStore = environment.with(
                    files.over(new ReservingFileSystem(environment.files(), node.loops()::makeRoomForFile)));
            Consumer<NodeHost> join = host -> features.forEach(feature ->
                    feature.join(new ClusterStart(host, options, ofStore, sharedReads, shardWaits, journal.events())));
            served = open(options, cluster, profile, ofStore, sharedReads, http::awaiting, join);
            everySecond(
                    node.loops(),
                    served,
                    startup.logsLevel() ? new LevelLog(options.store().maxLevel())::look : _ -> {});
            http.setWarmingUp(startup.warmsUp());
            String secret = AdminSecret.write(ofStore, options.data(), http.address(), options.tls() != null);
            List<Gauge> gauges = new ArrayList<>(certificates.gauges());
            gauges.add(new Gauge(
                    "varve_read_tasks", "Reads and scripts that use a read thread or wait for one.", share::tasks));
            node.serve(served, journal, secret, gauges);
            return new CoreServer(options, served, reads, shardWaits, node, certificates);
        } catch (Throwable e) {
            if (node != null) {
                node.close();
            }
            reads.shutdown();
            shardWaits.shutdown();
            certificates.close();
            if (served != null) {
                served.close();
            }
            throw e;
        }
    }

    /** Creates the allocator of this node. The largest value must fit, even if the heap is too small. */
    private static Allocator allocator(ServerOptions options, long heapBytes) {
        ValueLimits limits = options.valueLimits();
        int largest = Math.max(limits.valueBytesMax(), limits.writeBytesMax());
        long leastBytes = Math.max(HEAP_BYTES_MIN, Math.max(8L * largest, 12L * limits.writeBytesMax()));
        return new Allocator(
                Math.max(heapBytes, leastBytes),
                Allocator.sizeOf(largest) + RESERVE_MARGIN_BYTES,
                task -> Thread.ofVirtual().name("varve-memory").start(task));
    }

    /** Does the small periodic tasks now, and then until the ports are closed. */
    private static void everySecond(EventLoops loops, ServedStore served, IntConsumer levels) {
        try {
            served.users().known().uses().sweep();
            served.replicas()
                    .forEach(replica -> replica.store().state().log().stalls().look());
            if (served.replica().store().revision() > 0) { // A new store gets its level with its first write.
                levels.accept(served.replica().store().state().clusterLevel());
            }
        } catch (StoreException e) {
            logger.debug("The store is being replaced", e);
        }
        loops.later(() -> everySecond(loops, served, levels), TimeUnit.SECONDS.toMillis(1));
    }

    /** Keeps the cache of keys and blocks from now on. By default, a server empties it after 15 idle minutes. */
    public void keepCache() {
        resources().keepCache();
    }

    /**
     * Lets the JVM collect garbage every ten seconds while this server is idle, so that it returns unused heap. This
     * sets {@code G1PeriodicGCInterval} for the whole process, unless the user has given that option. Call it once.
     */
    public void collectWhenIdle() {
        IdleCollection collection = IdleCollection.ofThisJvm(resources()::load);
        if (collection != null) {
            lookEverySecond(collection);
        }
    }

    private void lookEverySecond(IdleCollection collection) {
        if (collection.look()) {
            node.loops().later(() -> lookEverySecond(collection), TimeUnit.SECONDS.toMillis(1));
        }
    }

    /** The store may be closed while another one replaces it, but all stores of a node have the same resources. */
    private NodeResources resources() {
        return store().state().resources();
    }

    /** The address of the HTTP port. */
    public InetSocketAddress httpAddress() {
        return node.http().address();
    }

    /** The store of this server. */
    public Store store() {
        return served.replica().store();
    }

    /** True if nobody can use the server yet: requests need the secret of a user, and there is no user. */
    public boolean needsFirstUser() {
        return needsSecret()
                && options.firstAdministrator() == null
                && served.users().awaited() == null
                && served.users().known().table().isEmpty();
    }

    /** True if a request without a secret cannot write, or might not when this node knows all users. */
    public boolean needsSecret() {
        return node.http().requiresSecret()
                || options.closedWithoutUsers()
                || served.users().awaited() != null
                || !served.users().known().table().anonymous().has(Right.Kind.WRITE);
    }

    /** The ports and the services of this server. */
    public Node node() {
        return node;
    }

    /** The certificates of its ports. */
    public CertificateWatch certificates() {
        return certificates;
    }

    /**
     * Shuts the server down. It transfers leadership to another node of the cluster, closes the ports, waits at most
     * {@link Timeouts#shutdown} for requests in progress, and closes the store. Returns when everything is closed.
     * Further calls have no effect.
     */
    @Override
    public void close() {
        if (!closed.compareAndSet(false, true)) {
            return;
        }
        served.stepAside();
        node.loops().drain(options.timeouts().shutdown().toNanos());
        reads.shutdown();
        shardWaits.shutdown();
        node.close();
        await(reads);
        await(shardWaits);
        served.close();
        certificates.close();
    }

    private void await(ExecutorService threads) {
        try {
            if (!threads.awaitTermination(options.timeouts().shutdown().toMillis(), TimeUnit.MILLISECONDS)) {
                logger.warn("Closing the store although some reads have not finished");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * @param onWaiting receives the reason if the node has to wait for its store
     * @param join prepares a node of a cluster, before its first replica starts
     */
    private static ServedStore open(
            ServerOptions options,
            @Nullable ClusterOptions cluster,
            NodeProfile profile,
            Environment environment,
            Executor reads,
            Consumer<String> onWaiting,
            Consumer<NodeHost> join) {
        try {
            if (cluster != null) {
                return new ClusterNode(cluster, options.data(), options.store(), environment, reads, onWaiting, join);
            }
            Store store = Store.open(options.data(), options.store().withDefaultRetention(), environment);
            return new StandaloneStore(
                    store, options.nodeId() != null ? options.nodeId() : store.nodeId(), profile, reads);
        } catch (IOException e) {
            throw new StartupException("The cluster node cannot start: " + e.getMessage(), e);
        } catch (StoreException e) {
            throw StartupChecks.storeFailure(options, cluster != null, e);
        }
    }

    private static ExecutorService readThreads(int count, int stackBytes) {
        ThreadPoolExecutor threads = new ThreadPoolExecutor(
                count, count, 30, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), newThreads("varve-read", stackBytes));
        threads.allowCoreThreadTimeOut(true);
        return threads;
    }

    private static ThreadFactory newThreads(String name, int stackBytes) {
        AtomicInteger number = new AtomicInteger();
        return work -> Thread.ofPlatform()
                .name(name + "-" + number.incrementAndGet())
                .stackSize(stackBytes)
                .daemon(true)
                .unstarted(work);
    }
}
