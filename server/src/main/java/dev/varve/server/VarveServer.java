package dev.varve.server;

import dev.varve.commands.users.Right;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.NodeCertificate;
import dev.varve.replication.members.NodeCredentials;
import dev.varve.replication.members.NodeProfile;
import dev.varve.replication.node.RestartingNode;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.server.http.HttpListener;
import dev.varve.server.metrics.Gauge;
import dev.varve.server.metrics.LogSyncMetrics;
import dev.varve.server.metrics.MetricsPage;
import dev.varve.server.net.PortSecurity;
import dev.varve.server.resp.RespListener;
import dev.varve.service.AccessControl;
import dev.varve.service.AuditLog;
import dev.varve.service.KeyValueService;
import dev.varve.service.ReadPool;
import dev.varve.service.SizeLimits;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.service.admin.UserAdmin;
import dev.varve.service.watch.Watches;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.nio.file.FileSystemException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A server that makes a store available over HTTP. Thread-safe.
 *
 * <pre>{@code
 * try (VarveServer server = VarveServer.start(ServerOptions.builder(directory).build())) {
 *     System.out.println("http://127.0.0.1:" + server.httpAddress().getPort());
 *     ...
 * }
 * }</pre>
 */
public final class VarveServer implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(VarveServer.class);

    /** The most log that a single server keeps for watches, if its options do not say it. */
    private static final long LOG_RETENTION_BYTES = 1L << 30;

    private final ServerOptions options;
    private final ServedStore served;
    private final ExecutorService reads;
    private final HttpListener http;
    private final @Nullable RespListener resp;
    private final CertificateWatch certificates;
    private final @Nullable WarmUp warmUp;
    private final AtomicBoolean closed = new AtomicBoolean();

    private VarveServer(
            ServerOptions options,
            ServedStore served,
            ExecutorService reads,
            HttpListener http,
            @Nullable RespListener resp,
            CertificateWatch certificates,
            @Nullable WarmUp warmUp) {
        this.options = options;
        this.served = served;
        this.reads = reads;
        this.http = http;
        this.resp = resp;
        this.certificates = certificates;
        this.warmUp = warmUp;
    }

    /**
     * Opens the port and the store, and returns when requests are served. A node of a cluster may have to wait for
     * other nodes before its store is open. Until then it answers probes, and refuses other requests.
     *
     * @throws StartupException if the server cannot be started. Everything that was opened is then closed again
     */
    public static VarveServer start(ServerOptions options) {
        return start(options, Environment.system());
    }

    /**
     * Starts the server, and also tells when probes are answered. That is soon, while {@link #start(ServerOptions)}
     * takes as long as the store needs to open.
     *
     * @param onLive called once, by any thread
     * @throws StartupException if the server cannot be started. Everything that was opened is then closed again
     */
    public static VarveServer start(ServerOptions options, Runnable onLive) {
        return start(options, Environment.system(), onLive);
    }

    /** Starts the server in the given environment, for tests. */
    static VarveServer start(ServerOptions options, Environment environment) {
        return start(options, environment, () -> {});
    }

    private static VarveServer start(ServerOptions options, Environment environment, Runnable onLive) {
        InetSocketAddress address = listenAddress(options);
        CertificateWatch certificates = new CertificateWatch(options, environment.wallClock());
        NodeProfile profile = new NodeProfile(options.maxLevel(), certificates::inUse);
        ClusterOptions cluster = cluster(options, certificates.node(), profile);
        ExecutorService reads = readThreads(options.readThreads());
        ReadPool pool = new ReadPool(reads, options.maxQueuedReads());
        HttpListener http;
        try {
            http = listen(options, environment, pool, address, security(options, address, certificates.http()));
        } catch (Throwable e) {
            reads.shutdown();
            throw portFailure("--http", options.httpHost() + ":" + options.httpPort(), e);
        }
        var _ = http.accepting().thenRun(onLive);
        ServedStore served = null;
        RespListener resp = null;
        try {
            resp = listenToRedisClients(options, environment, http, certificates);
            certificates.start();
            served = open(options, cluster, profile, environment, reads, http::awaiting);
            everySecond(http, served, new LevelLog(profile.maxLevel()));
            boolean warmsUp = WarmUp.isWanted(options);
            http.setWarmingUp(warmsUp);
            String secret = AdminSecret.write(environment, options.data(), http.address(), options.tls() != null);
            serve(options, http, resp, served, pool, environment, secret, certificates.gauges());
            WarmUp warmUp = warmsUp ? WarmUp.start(http, environment) : null;
            return new VarveServer(options, served, reads, http, resp, certificates, warmUp);
        } catch (Throwable e) {
            http.close();
            reads.shutdown();
            certificates.close();
            if (served != null) {
                served.close();
            }
            throw e;
        }
    }

    /** Does the small periodic tasks now, and then until the port is closed. */
    private static void everySecond(HttpListener http, ServedStore served, LevelLog levels) {
        try {
            served.users().known().uses().sweep();
            if (served.store().revision() > 0) { // A new store gets its level with its first write.
                levels.look(served.level());
            }
        } catch (StoreException e) {
            logger.debug("The store is being replaced", e);
        }
        http.later(() -> everySecond(http, served, levels), TimeUnit.SECONDS.toMillis(1));
    }

    /** Opens the HTTP port before there is a store. */
    static HttpListener listen(
            ServerOptions options,
            Environment environment,
            ReadPool pool,
            InetSocketAddress address,
            PortSecurity security) {
        return HttpListener.open(
                options,
                new HttpListener.Surroundings(
                        SizeLimits.of(options.store()),
                        pool,
                        environment.ticker()::nanos,
                        environment.wallClock(),
                        security),
                address);
    }

    /** Opens the port for Redis clients, if there shall be one. */
    private static @Nullable RespListener listenToRedisClients(
            ServerOptions options, Environment environment, HttpListener http, CertificateWatch certificates) {
        ClusterSettings.Address resp = options.resp();
        if (resp == null) {
            return null;
        }
        InetSocketAddress address = listenAddress("--resp", resp.host(), resp.port(), exposure(options));
        try {
            return new RespListener(
                    http.loops(),
                    address,
                    security(options, address, certificates.http()),
                    SizeLimits.of(options.store()),
                    Objects.requireNonNullElse(VarveServer.class.getPackage().getImplementationVersion(), "unpackaged"),
                    environment.wallClock(),
                    environment.random());
        } catch (Throwable e) {
            throw portFailure("--resp", resp.host() + ":" + resp.port(), e);
        }
    }

    /** Starts serving a store on the ports, with the metrics of both and the given ones. */
    static void serve(
            ServerOptions options,
            HttpListener http,
            @Nullable RespListener resp,
            ServedStore served,
            ReadPool pool,
            Environment environment,
            @Nullable String adminSecret,
            List<Gauge> more) {
        LogSyncMetrics syncs = new LogSyncMetrics();
        served.addListener(syncs);
        List<Gauge> gauges = new ArrayList<>(http.gauges());
        gauges.addAll(more);
        Watches watches = new Watches(served, pool);
        gauges.add(new Gauge("varve_watches", "Watches that are open.", watches::count));
        gauges.add(new Gauge(
                "varve_watches_behind",
                "Open watches that read the log by themselves, because their clients are slow or have just begun.",
                watches::behind));
        AuditLog audit = new AuditLog(() -> served.view().node(), environment.wallClock());
        UserAdmin users = new UserAdmin(served, audit, environment.random());
        ServerOptions.FirstAdministrator first = options.firstAdministrator();
        KeyValueService keys = new KeyValueService(served, pool);
        ClusterAdmin admin = new ClusterAdmin(served, audit);
        AccessControl access =
                new AccessControl(served, audit, adminSecret, http.requiresSecret(), options.closedWithoutUsers());
        http.serve(
                keys, watches, admin, users, access, audit, new MetricsPage(served, syncs, http.loopMetrics(), gauges));
        if (resp != null) {
            resp.serve(
                    keys,
                    admin,
                    new AccessControl(served, audit, adminSecret, resp.requiresSecret(), options.closedWithoutUsers()),
                    audit);
        }
        if (first != null) {
            new FirstUser(first, served, users, http, environment.ticker()).create();
        }
    }

    /** The address of the HTTP port. */
    public InetSocketAddress httpAddress() {
        return http.address();
    }

    /** The address of the port for Redis clients, or null. */
    public @Nullable InetSocketAddress respAddress() {
        return resp == null ? null : resp.address();
    }

    /** The store of this server. */
    public Store store() {
        return served.store();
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
        return http.requiresSecret()
                || options.closedWithoutUsers()
                || served.users().awaited() != null
                || !served.users().known().table().anonymous().has(Right.Kind.WRITE);
    }

    /** The certificates of its ports. */
    CertificateWatch certificates() {
        return certificates;
    }

    /** The options with which the server was started. */
    public ServerOptions options() {
        return options;
    }

    /**
     * Shuts the server down. It transfers leadership to another node of the cluster, closes the port, waits at most
     * {@link Timeouts#shutdown} for requests in progress, and closes the store. Returns when everything is closed.
     * Further calls have no effect.
     */
    @Override
    public void close() {
        if (!closed.compareAndSet(false, true)) {
            return;
        }
        if (warmUp != null) {
            warmUp.stop();
        }
        served.stepAside();
        if (resp != null) {
            resp.close();
        }
        http.drain(options.timeouts().shutdown().toNanos());
        reads.shutdown();
        http.close();
        awaitReads();
        served.close();
        certificates.close();
        if (warmUp != null) {
            warmUp.close();
        }
    }

    private void awaitReads() {
        try {
            if (!reads.awaitTermination(options.timeouts().shutdown().toMillis(), TimeUnit.MILLISECONDS)) {
                logger.warn("Closing the store although some reads have not finished");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static InetSocketAddress listenAddress(ServerOptions options) {
        return listenAddress("--http", options.httpHost(), options.httpPort(), exposure(options));
    }

    /** Why a port for clients must not be reachable from other machines, and the remedy; null if it may be. */
    private static @Nullable String exposure(ServerOptions options) {
        return options.insecure() || options.tls() != null
                ? null
                : "any program that reaches it can read and change everything. Give the server a certificate (--tls-cert),"
                        + " listen on 127.0.0.1, or add --insecure if the network is trusted.";
    }

    /** What the HTTP port demands of requests. */
    private static PortSecurity security(
            ServerOptions options, InetSocketAddress address, @Nullable Supplier<SslContext> tls) {
        boolean takesPlain = tls == null || options.insecure();
        return new PortSecurity(
                tls, takesPlain, !takesPlain && !address.getAddress().isLoopbackAddress());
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

    /** Converts the settings for the node; null if it belongs to no cluster. */
    private static @Nullable ClusterOptions cluster(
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
                ClusterOptions.ELECTION_MILLIS_DEFAULT,
                settings.logRetentionBytes(),
                settings.catchUpBytesPerSecond(),
                settings.rebuild(),
                settings.forceNewCluster(),
                profile);
    }

    /** @param onWaiting receives the reason if the node has to wait for its store */
    private static ServedStore open(
            ServerOptions options,
            @Nullable ClusterOptions cluster,
            NodeProfile profile,
            Environment environment,
            Executor reads,
            Consumer<String> onWaiting) {
        try {
            if (cluster != null) {
                return RestartingNode.start(cluster, options.data(), options.store(), environment, reads, onWaiting);
            }
            Store store = Store.open(options.data(), withRetention(options.store()), environment);
            return new StandaloneStore(
                    store, options.nodeId() != null ? options.nodeId() : store.nodeId(), profile, reads);
        } catch (IOException e) {
            throw new StartupException("The cluster node cannot start: " + e.getMessage(), e);
        } catch (StoreException e) {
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
                            + (cluster == null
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
            throw new StartupException(remedy + detail, e);
        }
    }

    /** A server keeps some of its log for watches. */
    private static StoreOptions withRetention(StoreOptions store) {
        return store.logRetentionBytes() == 0 ? store.withLogRetentionBytes(LOG_RETENTION_BYTES) : store;
    }

    /** @param option the option that sets the address */
    private static RuntimeException portFailure(String option, String where, Throwable cause) {
        if (cause instanceof BindException) {
            return new StartupException(
                    "The address " + where + " cannot be opened: " + cause.getMessage()
                            + ". Stop the other process, or choose another port with " + option + " HOST:PORT.",
                    cause);
        }
        return new StartupException("The port " + where + " (" + option + ") cannot be opened: " + cause, cause);
    }

    private static ExecutorService readThreads(int count) {
        ThreadPoolExecutor threads = new ThreadPoolExecutor(
                count, count, 30, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), newThreads("varve-read"));
        threads.allowCoreThreadTimeOut(true);
        return threads;
    }

    private static ThreadFactory newThreads(String name) {
        AtomicInteger number = new AtomicInteger();
        return work -> Thread.ofPlatform()
                .name(name + "-" + number.incrementAndGet())
                .daemon(true)
                .unstarted(work);
    }
}
