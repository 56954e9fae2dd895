package dev.varve.http;

import dev.varve.http.checks.Checks;
import dev.varve.http.metrics.Gauge;
import dev.varve.http.metrics.LogSyncMetrics;
import dev.varve.http.metrics.MetricsPage;
import dev.varve.http.metrics.Totals;
import dev.varve.http.net.EventLoops;
import dev.varve.http.net.NetworkContext;
import dev.varve.http.net.PortContext;
import dev.varve.http.net.PortSecurity;
import dev.varve.http.net.RequestMemory;
import dev.varve.http.net.Services;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.routes.Endpoints;
import dev.varve.http.routes.HttpListener;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.AccessControl;
import dev.varve.service.AuditLog;
import dev.varve.service.ReadPool;
import dev.varve.service.SizeLimits;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.service.admin.UserAdmin;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.service.journal.Journal;
import dev.varve.service.keys.KeyValueService;
import dev.varve.service.watch.Watches;
import dev.varve.storage.io.Environment;
import io.netty.handler.ssl.SslContext;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The ports of a server, and the services behind them. The {@linkplain Feature features} plug in here. The ports open
 * before the store does, so the parts that need the store exist only from {@link Feature#start} on.
 */
public final class Node {

    /** Interval of the checks whether the audit log needs a line about refusals. */
    private static final long AUDIT_MILLIS = 10_000;

    private final ServerOptions options;
    private final Environment environment;
    private final ReadPool pool;
    private final SizeLimits limits;
    private final @Nullable Supplier<SslContext> tls;
    private final List<Feature> features;
    private final List<Checks> checks = new CopyOnWriteArrayList<>();
    private final LogSyncMetrics syncs = new LogSyncMetrics();
    private final EventLoops loops;
    private final HttpListener http;
    private final List<PortContext> featurePorts = new CopyOnWriteArrayList<>();

    /** Null until the store is open. */
    private volatile @Nullable OpenStore open;

    private record OpenStore(ServedStore served, NodeLogs logs, Services services) {}

    /**
     * Binds the ports, before there is a store.
     *
     * @param tls the TLS settings of new connections; null if the server has no certificate
     * @throws StartupException if a port cannot be opened. All ports are then closed again
     */
    public Node(
            ServerOptions options,
            Environment environment,
            ReadPool pool,
            List<Feature> features,
            @Nullable Supplier<SslContext> tls) {
        this.options = options;
        this.environment = environment;
        this.pool = pool;
        this.tls = tls;
        this.features = List.copyOf(features);
        limits = SizeLimits.of(options.store(), options.valueLimits());
        NetworkContext network = new NetworkContext(
                options.timeouts(),
                new RequestMemory(
                        options.requestMemoryBytes(), HttpListener.bodyBytesMax(limits), environment.allocator()),
                options.maxConnections(),
                tls != null,
                environment.ticker()::nanos,
                environment.wallClock());
        network.setReads(options.reads());
        network.traffic().slow().setThreshold(options.insight().slowRequest());
        loops = new EventLoops(network, options.eventLoops());
        try {
            http = bind(
                    "--http",
                    options.httpHost(),
                    options.httpPort(),
                    (address, security) -> new HttpListener(
                            loops,
                            address,
                            security,
                            routes(features),
                            limits,
                            options,
                            pool,
                            environment.wallClock()));
            features.forEach(feature -> feature.listen(this));
        } catch (Throwable e) {
            close();
            throw e;
        }
    }

    /** Returns the table of the routes of the core and of some features. */
    public static Endpoints routes(List<Feature> features) {
        return new Endpoints(
                features.stream().flatMap(feature -> feature.routes().stream()).toList());
    }

    /**
     * Checks the address of a port for clients, and lets a listener bind it.
     *
     * @param option the option that sets the address, for messages
     * @throws StartupException if the address is refused, or the listener fails
     */
    public <T> T bind(String option, String host, int port, BiFunction<InetSocketAddress, PortSecurity, T> listener) {
        InetSocketAddress address = StartupChecks.clientAddress(options, option, host, port);
        try {
            return listener.apply(address, security(address));
        } catch (Throwable e) {
            throw StartupChecks.portFailure(option, host + ":" + port, e);
        }
    }

    private PortSecurity security(InetSocketAddress address) {
        boolean takesPlain = tls == null || options.insecure();
        return new PortSecurity(
                tls, takesPlain, !takesPlain && !address.getAddress().isLoopbackAddress());
    }

    /** Adds a port of a feature. It gets the store when all features have started. */
    public void addPort(PortContext port) {
        featurePorts.add(port);
    }

    /**
     * Starts serving a store on all ports. Must be called only once.
     *
     * @param journal is started here, and closed with the ports
     * @param more metrics besides those of the ports and the store
     */
    public void serve(ServedStore served, Journal journal, @Nullable String adminSecret, List<Gauge> more) {
        served.addListener(syncs);
        loops.network().traffic().explainBy(_ -> served.replica());
        NodeLogs logs = new NodeLogs(served, pool, environment.allocator());
        AuditLog audit = new AuditLog(() -> served.view().node(), environment.wallClock(), journal.events());
        ClusterAdmin admin = new ClusterAdmin(served, audit);
        KeyValueService keys = new KeyValueService(served, pool, types().collections());
        Watches watches = new Watches(logs, keys);
        Services present = new Services(
                keys,
                watches,
                admin,
                new UserAdmin(served, audit, environment.random()),
                journal,
                audit,
                new MetricsPage(served, admin, syncs, environment.allocator(), loops.metrics(), gauges(watches, more)),
                new AtomicLong());
        open = new OpenStore(served, logs, present);
        features.forEach(feature -> feature.start(this));
        journal.start(served, admin.questions());
        boolean closed = options.closedWithoutUsers();
        AccessControl access = new AccessControl(served, audit, adminSecret, http.requiresSecret(), closed);
        loops.network().connectionLimit().setHasUsers(() -> !access.ignoresSecrets());
        http.serve(present, access);
        for (PortContext port : featurePorts) {
            port.serve(
                    present,
                    new AccessControl(
                            served, audit, adminSecret, port.security().requiresSecret(), closed));
        }
        loops.repeat(audit::writeDue, AUDIT_MILLIS);
        ServerOptions.FirstAdministrator first = options.firstAdministrator();
        if (first != null) {
            new FirstUser(first, served, present.users(), loops, environment.ticker()).create();
        }
    }

    private List<Gauge> gauges(Watches watches, List<Gauge> more) {
        List<Gauge> gauges = new ArrayList<>();
        gauges.add(new Gauge(
                "varve_disk_free_bytes",
                "Bytes that the server can still write to the disk of its data.",
                this::freeBytes));
        gauges.addAll(loops.network().gauges());
        gauges.add(new Gauge(
                "varve_reads_queued", "Cold reads, ranges and large batches that wait for a thread.", pool::queued));
        gauges.addAll(more);
        gauges.add(new Gauge("varve_watches", "Watches that are open.", watches::count));
        gauges.add(new Gauge(
                "varve_watches_behind",
                "Open watches that read the log by themselves, because their clients are slow or have just begun.",
                watches::behind));
        return gauges;
    }

    /** Returns the free space of the disk with the data. */
    public long freeBytes() {
        return options.data().toFile().getUsableSpace();
    }

    // ---- For features ----

    public ServerOptions options() {
        return options;
    }

    public Environment environment() {
        return environment;
    }

    /** The maximum sizes of keys, values and writes. */
    public SizeLimits limits() {
        return limits;
    }

    /** The threads for work that may need the disk. */
    public ReadPool pool() {
        return pool;
    }

    /** The replicas and the users of this node. The store must be open. */
    public ServedStore served() {
        return open().served();
    }

    /** The data types that the features add. */
    public DataTypes types() {
        return DataTypes.of(features);
    }

    /** The access of watches and other readers of changes to the logs. The store must be open. */
    public NodeLogs logs() {
        return open().logs();
    }

    /** The services of the core. The store must be open. */
    public Services services() {
        return open().services();
    }

    private OpenStore open() {
        return Objects.requireNonNull(open, "there is no store yet");
    }

    /** Adds the checks of a feature. Their findings follow those of the features before it. */
    public void addChecks(Checks added) {
        checks.add(added);
    }

    /** The checks of all features. The list follows later additions. */
    public List<Checks> checks() {
        return Collections.unmodifiableList(checks);
    }

    /** Returns the counts of the requests and fsyncs since the start. */
    public Totals totals() {
        return Totals.of(loops.metrics(), syncs);
    }

    /** The threads and the timer of the ports. */
    public EventLoops loops() {
        return loops;
    }

    public HttpListener http() {
        return http;
    }

    /** Closes the ports with their remaining connections, and then the features and the services. */
    public void close() {
        loops.close();
        features.forEach(Feature::close);
        OpenStore present = open;
        if (present != null) {
            present.services().close();
        }
    }
}
