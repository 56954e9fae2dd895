package dev.varve.cli.server;

import dev.varve.cli.Console;
import dev.varve.cli.Durations;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.Paths;
import dev.varve.cli.Sizes;
import dev.varve.cli.Usage;
import dev.varve.http.StartupException;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.insight.findings.Checkup;
import dev.varve.sequencer.operations.NodeLimits;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.server.VarveServer;
import dev.varve.storage.Compression;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.ByteSizes;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Serves a store until the process gets a signal to stop. */
@Command(
        name = "server",
        description = {
            "Serves a store to HTTP and Redis clients.",
            "SIGTERM or SIGINT (Ctrl-C) stops it: it completes the requests in progress, and exits with 0.",
            "Each option can also be set by an environment variable (--max-value-bytes:"
                    + " VARVE_MAX_VALUE_BYTES), or in the YAML file of --config (a line 'max-value-bytes: 16MiB')."
                    + " The command line has priority over the environment, and the environment over the file."
        })
public final class ServeCommand implements Callable<Integer> {

    /** The launcher gives the JVM no smaller heap. */
    private static final long LEAST_HEAP_BYTES = 32 << 20;

    /** The heap must be able to hold the largest write so often. The launcher has the same number. */
    private static final long LEAST_HEAP_WRITES = 12;

    /** The JVM's own memory. With the heap, it has to fit into the five eighths that store and requests leave. */
    private static final long JVM_BYTES = 64 << 20;

    /** The JVM's own memory in a busy server: classes, compiled code, the compiler, and stacks. */
    private static final long JVM_BYTES_MAX = 128 << 20;

    /** The same in a node of a cluster. Shards can be enabled at any time, and each replica has threads of its own. */
    private static final long NODE_JVM_BYTES_MAX = 200 << 20;

    private static final long LEAST_STORE_BYTES = 16 << 20;

    /** A server under load was measured to stay within this budget if its writes are small, but not within 128 MiB. */
    private static final long LEAST_MEMORY_BYTES = 192 << 20;

    private static final int KEY_BYTES_BOUND = 65_535;
    private static final int CONNECTIONS_MAX = 1_000_000;
    private static final long MEMORY_BYTES_MAX = 4L << 40;
    private static final Duration SNAPSHOT_AGE_MAX = Duration.ofDays(36_500);

    private static final String UNREACHABLE_IN_CONTAINER =
            "A published port of a container does not reach this address."
                    + " To reach the server from outside, start it with: docker run -p 127.0.0.1:8080:8080 varve server"
                    + " --data /data --http 0.0.0.0:8080 --insecure --allowed-hosts localhost";

    private final Console console;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = {"-d", "--data"},
            paramLabel = "DIR",
            defaultValue = "./varve-data",
            description = "Directory of the store, created if missing. Default: ${DEFAULT-VALUE}.")
    private Path data = Path.of("varve-data");

    @Option(
            names = "--http",
            paramLabel = "HOST:PORT",
            defaultValue = "127.0.0.1:8080",
            converter = HostPort.HttpConverter.class,
            description =
                    "Address to listen on for clients. A bare port is one of 127.0.0.1. Port 0 selects a free port. Default: ${DEFAULT-VALUE}.")
    private HostPort http = new HostPort("127.0.0.1", 8080);

    @Mixin
    private PortCertificate certificate = new PortCertificate();

    @Option(
            names = "--resp",
            arity = "0..1",
            paramLabel = "HOST:PORT",
            fallbackValue = "127.0.0.1:6379",
            converter = HostPort.RespConverter.class,
            description =
                    "Also serve Redis clients at this address, or this port of 127.0.0.1. Without a value: ${FALLBACK-VALUE}.")
    private @Nullable HostPort resp;

    @Mixin
    private RedisSettings redis = new RedisSettings();

    @Mixin
    private InsightSettings insight = new InsightSettings();

    @Option(
            names = "--advertise-http",
            paramLabel = "HOST:PORT",
            converter = HostPort.Converter.class,
            description = "Address at which clients reach this server. Default: that of --http; if that is a wildcard"
                    + " address, the host of this node in --peers with the same port.")
    private @Nullable HostPort advertiseHttp;

    @Option(
            names = "--allowed-hosts",
            paramLabel = "NAME,...",
            description = "Refuse HTTP requests for other host names, so that web pages cannot reach the server by DNS"
                    + " rebinding. IP addresses, localhost, the advertised host, and names with neither dot nor port"
                    + " are always allowed. Default: no further public name if --http is a loopback address, else"
                    + " every name.")
    private @Nullable String allowedHosts;

    @Option(
            names = "--allow-origin",
            paramLabel = "URL",
            split = " *, *",
            splitSynopsisLabel = ",",
            description = "Let web pages of this origin call the HTTP port, such as http://localhost:3000. Repeat the"
                    + " option, or separate origins by commas. * admits every page that sends the secret of a user."
                    + " Default: none.")
    private @Nullable List<String> allowedOrigins;

    @Option(
            names = "--node-id",
            paramLabel = "ID",
            defaultValue = "node1",
            description = "Name of this node in its answers and in the cluster. Default: ${DEFAULT-VALUE}.")
    private String nodeId = "";

    @Option(
            names = "--raft",
            paramLabel = "HOST:PORT",
            converter = HostPort.Converter.class,
            description = "Address to listen on for the other nodes of a cluster. Without it, this is a single server.")
    private @Nullable HostPort raft;

    @Option(
            names = "--peers",
            paramLabel = "ID=HOST:PORT,...",
            converter = Peers.Converter.class,
            description = "Nodes of the cluster, with their --raft addresses. This node may be among them. To join a"
                    + " cluster, one member is enough. Or one DNS name that resolves to all nodes, as NAME:PORT.")
    private @Nullable Peers peers;

    @Option(
            names = "--bootstrap",
            paramLabel = "N",
            arity = "0..1",
            fallbackValue = "true",
            converter = Bootstrap.Converter.class,
            description = "Create a cluster, or turn a single server into one. With an empty directory, the node waits"
                    + " until all other --peers have answered that they belong to no cluster. If several nodes"
                    + " have this option, one creates it and the others join. With a DNS name in --peers, N is the number"
                    + " of nodes of the new cluster; the node waits for that many, and for every address of the name.")
    private Bootstrap bootstrap = Bootstrap.NO;

    @Mixin
    private PeerCredentials credentials = new PeerCredentials();

    @Option(
            names = "--log-retention-bytes",
            paramLabel = "SIZE",
            converter = Sizes.class,
            description = "Size of the log that is kept for nodes that were away, and for watches. A single server"
                    + " keeps at most 64MiB of it, in whole files, and more only for open watches that are behind. 0"
                    + " keeps all of it. Default: 1GiB, or an eighth of the disk if that is less.")
    private long logRetention = ClusterSettings.LOG_RETENTION_BY_DISK;

    @Option(
            names = "--catch-up-bytes-per-second",
            paramLabel = "SIZE",
            defaultValue = "32MiB",
            converter = Sizes.class,
            description = "Maximum rate at which this node sends its data to new nodes, and to nodes that were away for"
                    + " long, in total. At least 1MiB. Default: ${DEFAULT-VALUE}.")
    private long catchUpRate;

    @Option(
            names = "--election-timeout",
            paramLabel = "DURATION",
            defaultValue = "500ms",
            converter = Durations.class,
            description =
                    "How long a node of a cluster waits for a silent leader before it starts an election, from"
                            + " 500ms to 10s. Raise it on all nodes if they are far apart, or if their machines pause. A frozen"
                            + " leader is then replaced later, and a killed one as quickly as before. Default: ${DEFAULT-VALUE}.")
    private Duration electionTimeout = Duration.ZERO;

    @Option(
            names = "--zone",
            paramLabel = "NAME",
            description =
                    "The rack or availability zone of this node. With shards, the replicas of a shard are placed in different zones.")
    private String zone = "";

    @Option(
            names = "--rebuild",
            description = "For a cluster node whose files are too damaged to open: discard its store and fetch all data"
                    + " from the other nodes. Nothing is discarded before one of them answers.")
    private boolean rebuild;

    @Option(
            names = "--force-new-cluster",
            description =
                    "For the last node of a cluster whose other nodes are lost for good: create a new cluster with"
                            + " its data, and with it as the only member. Writes that it had stored are kept, even if the lost"
                            + " cluster had not confirmed them. Refused while another of the --peers runs in its cluster. Has"
                            + " no effect at later starts.")
    private boolean forceNewCluster;

    @Option(
            names = "--max-level",
            paramLabel = "N",
            description =
                    "Keep the level of the data at N or below. Level 9 keeps the way back to version 0.6.0, and is the"
                            + " lowest. 'varve cluster status' shows the level. Default: no limit.")
    private int maxLevel = Integer.MAX_VALUE;

    /** The values of {@code --reads}. */
    private enum Reads {
        LINEARIZABLE,
        LEASE
    }

    @Option(
            names = "--reads",
            paramLabel = "linearizable|lease",
            description =
                    "How a node of a cluster confirms reads, on both ports. With 'linearizable' each read waits for a"
                            + " majority. With 'lease' the leader answers alone, which is faster, but can return old values"
                            + " if its clock stops or runs 10%% slow. Default: linearizable.")
    private Reads reads = Reads.LINEARIZABLE;

    @Option(
            names = "--memory",
            paramLabel = "SIZE",
            converter = Sizes.class,
            description = {
                "Memory of the whole process: three eighths for the heap (which the launcher sets), a quarter for"
                        + " cached blocks and for writes that are not in tables yet, and an eighth for requests in"
                        + " progress.",
                "Default: a quarter of the memory of the machine or container for the heap, up to an eighth for"
                        + " the cache, up to 112 MiB for writes, and an eighth of the heap for requests. A machine or"
                        + " container below 704 MiB gets a smaller cache and smaller write buffers, and one below"
                        + " 512 MiB up to half of its memory for the heap."
            })
    private @Nullable Long memory;

    @Option(
            names = "--compression",
            paramLabel = "CODEC",
            defaultValue = "lz4",
            description = "Compression of values and tables that are rewritten in the background: lz4, or zstd, which"
                    + " takes less space and a little more time. Default: ${DEFAULT-VALUE}.")
    private Compression compression = Compression.LZ4;

    @Option(
            names = "--max-key-bytes",
            paramLabel = "SIZE",
            converter = Sizes.class,
            description =
                    "Largest key of a plain string, up to 65,535 bytes. Give all nodes the same value, since a node"
                            + " refuses to change longer keys. Default: 16KiB.")
    private @Nullable Long maxKey;

    @Option(
            names = "--max-value-bytes",
            paramLabel = "SIZE",
            converter = Sizes.class,
            description =
                    "Largest value that is held whole, such as a field of a hash, up to 64 MiB. Default: an eighth"
                            + " of the heap, such as 24MiB with --memory 512MiB, but 8MiB with less memory.")
    private @Nullable Long maxValue;

    @Option(
            names = "--max-string-bytes",
            paramLabel = "SIZE",
            converter = Sizes.class,
            description =
                    "Longest string or bitmap, up to 2047 MiB. Long strings are stored in chunks. Default: 512MiB.")
    private @Nullable Long maxString;

    @Option(
            names = "--max-batch-bytes",
            paramLabel = "SIZE",
            defaultValue = "8MiB",
            converter = Sizes.class,
            description = "Largest batch: keys, values and 14 bytes for each change, up to 64 MiB. Default:"
                    + " ${DEFAULT-VALUE}.")
    private long maxBatch;

    @Option(
            names = "--snapshot-age",
            paramLabel = "DURATION",
            defaultValue = "1h",
            converter = Durations.class,
            description = "How long a range is protected from later writes. A range that takes longer fails if its data"
                    + " is overwritten. Default: ${DEFAULT-VALUE}.")
    private Duration snapshotAge = Duration.ZERO;

    @Option(
            names = "--max-connections",
            paramLabel = "N",
            defaultValue = "10000",
            description = "Maximum number of open connections. Further ones are refused. Default: ${DEFAULT-VALUE}.")
    private int maxConnections;

    @Option(
            names = "--request-timeout",
            paramLabel = "DURATION",
            defaultValue = "30s",
            converter = Durations.class,
            description = "Timeout of requests that do not set ?timeout=. Default: ${DEFAULT-VALUE}.")
    private Duration requestTimeout = Duration.ZERO;

    @Option(
            names = "--idle-timeout",
            paramLabel = "DURATION",
            defaultValue = "75s",
            converter = Durations.class,
            description = "How long a connection can stay open without a request. Default: ${DEFAULT-VALUE}.")
    private Duration idleTimeout = Duration.ZERO;

    @Option(
            names = "--shutdown-timeout",
            paramLabel = "DURATION",
            defaultValue = "10s",
            converter = Durations.class,
            description = "How long requests in progress can take when the server stops. Default: ${DEFAULT-VALUE}.")
    private Duration shutdownTimeout = Duration.ZERO;

    @Option(
            names = "--insecure",
            description =
                    "Answer requests from other machines without TLS, and without a secret if the user 'anonymous'"
                            + " has the right. Also lets other machines reach a --raft address without credentials.")
    private boolean insecure;

    @Option(
            names = "--first-admin-file",
            paramLabel = "FILE",
            description =
                    "File with one line, NAME:SECRET, for the first user of a new cluster or server. The user gets"
                            + " every right, and from the first second on every request needs a secret. 'varve secret' prints a"
                            + " SECRET. Not for a cluster whose clients send no secret yet. Has no effect once there are"
                            + " users.")
    private @Nullable Path firstAdmin;

    @Option(
            names = "--log-level",
            paramLabel = "LEVEL",
            defaultValue = "info",
            description =
                    "Level of the log on standard error: error, warn, info, debug or trace. Default: ${DEFAULT-VALUE}.")
    private LogLevel logLevel = LogLevel.INFO;

    @Option(
            names = "--audit-log",
            paramLabel = "FILE",
            description = "File to which the audit log is appended: changes of users and of the cluster, and refused"
                    + " requests, one JSON object a line. It can be moved or truncated at any time. Default: standard"
                    + " error.")
    private @Nullable Path auditLog;

    @SuppressWarnings("UnusedVariable") // Settings reads it by way of the option.
    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description = "YAML file with further options.")
    private @Nullable Path config;

    public ServeCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        Settings.fill(spec, console.environment());
        LogConfiguration.setLevel(logLevel);
        if (auditLog != null) {
            LogConfiguration.setAuditLog(auditLog);
        }
        Settings.unreadVariables(spec, console.environment()).forEach(console::say);
        if (Paths.isLiteral(data)) {
            console.say("The store is in " + data.toAbsolutePath()
                    + ", in a directory named '~'. To use the home directory, stop the server and move the"
                    + " store there.");
        }
        ServerOptions options = options();
        CompletableFuture<Void> stop = StopSignal.await();
        ServiceManager manager = ServiceManager.of(console.environment());
        try (VarveServer server = start(options, manager, stop)) {
            if (server == null) {
                manager.stopping();
                console.say("Stopped.");
                return ExitCode.OK;
            }
            // For whatever else ends the process; closing twice does no harm.
            Runtime.getRuntime().addShutdownHook(Thread.ofPlatform().unstarted(server::close));
            if (memory != null) {
                server.keepCache();
            }
            Checkup.ofFileSystem(options, Environment.system())
                    .forEach(risk -> console.say("Warning: " + risk.message() + " " + risk.remedy()));
            for (String line :
                    Banner.lines(server, Environment.system().wallClock().instant())) {
                console.println(line);
            }
            console.out().flush();
            boolean inContainer = ProcessHandle.current().pid() == 1;
            if (inContainer && server.httpAddress().getAddress().isLoopbackAddress()) {
                console.say(UNREACHABLE_IN_CONTAINER);
            }
            if (Boolean.getBoolean("varve.collect-when-idle")) {
                server.collectWhenIdle();
            }
            stop.join();
            manager.stopping();
            console.say("Stopping: requests in progress may take up to " + shutdownTimeout.toSeconds() + " s.");
        } catch (StartupException e) {
            throw new Failure(e.getMessage() == null ? e.toString() : e.getMessage(), e);
        }
        console.say("Stopped.");
        return ExitCode.OK;
    }

    /**
     * Starts the server. Returns null if a node of a cluster is stopped before its start is complete, since it may wait
     * for the other nodes for ever. The process then ends with the start unfinished, which the store survives like any
     * crash.
     */
    private @Nullable VarveServer start(ServerOptions options, ServiceManager manager, CompletableFuture<Void> stop) {
        if (options.cluster() == null) {
            return VarveServer.start(options, manager::live);
        }
        CompletableFuture<@Nullable VarveServer> started = CompletableFuture.supplyAsync(
                () -> VarveServer.start(options, manager::live),
                Thread.ofPlatform().name("varve-start")::start);
        var _ = stop.thenRun(() -> started.complete(null));
        try {
            return started.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw e.getCause() instanceof RuntimeException failure ? failure : e;
        }
    }

    /** What the options mean to the server. */
    ServerOptions options() {
        try {
            StoreOptions store = StoreOptions.defaults()
                    .withMaxKeyBytes(
                            maxKey == null
                                    ? NodeLimits.KEY_BYTES_DEFAULT
                                    : bytes("--max-key-bytes", maxKey, KEY_BYTES_BOUND))
                    .withMaxBatchBytes(bytes("--max-batch-bytes", maxBatch, StoreOptions.VALUE_BYTES_BOUND))
                    .withCompression(compression)
                    .withMaxLevel(maxLevel())
                    .withLogRetentionBytes(logRetentionOfStore())
                    .withSnapshotAge(Usage.unlessWithin(
                            "--snapshot-age", snapshotAge, Duration.ofSeconds(1), SNAPSHOT_AGE_MAX, Durations::show));
            ServerOptions.Builder builder = ServerOptions.builder(data)
                    .http(http.host(), http.port())
                    .advertisedHttp(advertiseHttp == null ? null : advertiseHttp.toString())
                    .allowedHosts(allowedHosts == null ? List.of() : List.of(allowedHosts.split(" *, *", -1)))
                    .allowedOrigins(allowedOrigins == null ? List.of() : allowedOrigins)
                    .resp(resp == null ? null : new ClusterSettings.Address(resp.host(), resp.port()))
                    .respOptions(redis.options())
                    .insight(insight.options())
                    .nodeId(nodeId)
                    .cluster(cluster())
                    .timeouts(Timeouts.defaults()
                            .withRequest(timeout("--request-timeout", requestTimeout))
                            .withIdle(timeout("--idle-timeout", idleTimeout))
                            .withShutdown(timeout("--shutdown-timeout", shutdownTimeout)))
                    .maxConnections(Usage.unlessWithin(
                            "--max-connections", maxConnections, 1, CONNECTIONS_MAX, Object::toString))
                    .tls(certificate.files())
                    .insecure(insecure)
                    .zone(zone)
                    .electionTimeout(Usage.unlessWithin(
                            "--election-timeout",
                            electionTimeout,
                            ServerOptions.ELECTION_TIMEOUT_MIN,
                            ServerOptions.ELECTION_TIMEOUT_MAX,
                            Durations::show))
                    .readsByLease(reads == Reads.LEASE)
                    .firstAdministrator(firstAdmin == null ? null : FirstAdminFile.read(firstAdmin, data))
                    .closedWithoutUsers(firstAdmin != null)
                    .warmUp(Boolean.getBoolean("varve.warm-up"));
            if (maxValue != null) {
                store = store.withMaxValueBytes(bytes("--max-value-bytes", maxValue, StoreOptions.VALUE_BYTES_BOUND));
            } else {
                long heap = Runtime.getRuntime().maxMemory();
                builder.maxValueBytes(
                        ValueLimits.defaultValueBytes(memory == null ? heap : Math.min(heap, memory / 8 * 3)));
            }
            if (maxString != null) {
                builder.maxStringBytes(bytes("--max-string-bytes", maxString, ServerOptions.STRING_BYTES_BOUND));
            }
            store = memory == null ? fitMachine(store, builder) : divideMemory(memory, store, builder);
            return builder.store(store).build();
        } catch (IllegalArgumentException | StoreException e) {
            throw new Usage(e.getMessage() == null ? e.toString() : e.getMessage());
        }
    }

    private int maxLevel() {
        if (maxLevel < ClusterLevel.BASE) {
            throw new Usage("--max-level is " + maxLevel + ", but must be at least " + ClusterLevel.BASE
                    + ". Remove the option from all nodes, or give " + ClusterLevel.BASE
                    + " to keep the way back to version 0.6.0");
        }
        return maxLevel;
    }

    /** What a single server keeps for watches; 0 for the default. */
    private long logRetentionOfStore() {
        if (logRetention == ClusterSettings.LOG_RETENTION_BY_DISK) {
            return 0;
        }
        return logRetention == 0 ? Long.MAX_VALUE : logRetention;
    }

    /** The address of this node, if it listens on all addresses and could not tell the others otherwise. */
    private Map<String, ClusterSettings.Address> ownAddress(HostPort listen, HostPort dns) {
        boolean everywhere = List.of("0.0.0.0", "::").contains(listen.host());
        String own = everywhere ? OwnHost.among(dns.host()) : listen.host();
        return own == null ? Map.of() : Map.of(nodeId, new ClusterSettings.Address(own, listen.port()));
    }

    private @Nullable ClusterSettings cluster() {
        HostPort listen = raft;
        if (listen == null) {
            if (peers != null || bootstrap.wanted() || forceNewCluster || credentials.isGiven()) {
                throw new Usage(
                        "--peers, --bootstrap, --force-new-cluster, --cluster-secret-file and --raft-tls-... need"
                                + " --raft HOST:PORT, which makes this server a node of a cluster.");
            }
            return null;
        }
        HostPort dns = peers == null ? null : peers.dns();
        if (dns != null && bootstrap.wanted() && bootstrap.nodes() == 0) {
            throw new Usage(
                    "With a DNS name in --peers, --bootstrap needs the number of nodes of the new cluster, such as"
                            + " --bootstrap=3, because the name may resolve to only some of them.");
        }
        if (dns == null && bootstrap.nodes() > 0) {
            throw new Usage(
                    "--bootstrap takes a number only with a DNS name in --peers (NAME:PORT). With a list of nodes,"
                            + " give --bootstrap alone.");
        }
        return new ClusterSettings(
                listen.host(),
                listen.port(),
                dns != null ? ownAddress(listen, dns) : peers == null ? Map.of() : peers.addresses(),
                bootstrap.wanted(),
                dns == null ? null : new ClusterSettings.DnsName(dns.host(), dns.port(), bootstrap.nodes()),
                credentials.read(),
                logRetention,
                catchUpRate,
                rebuild,
                forceNewCluster);
    }

    private static StoreOptions fitMachine(StoreOptions store, ServerOptions.Builder builder) {
        DefaultMemory sizes = DefaultMemory.ofThisMachine();
        Long requests = sizes.requestBytes(store);
        if (requests != null) {
            builder.requestMemoryBytes(requests);
        }
        return sizes.store(store);
    }

    /**
     * Of the memory an eighth is for requests, a quarter for the store; three eighths are the heap, which the launcher
     * gave the JVM, and what is left is for the filters of tables and for the JVM itself.
     */
    private StoreOptions divideMemory(long bytes, StoreOptions store, ServerOptions.Builder builder) {
        Usage.unlessWithin("--memory", bytes, 1L, MEMORY_BYTES_MAX, ByteSizes::exact);
        long largest = ServerOptions.largestBodyBytes(store);
        if (bytes < 2 * largest) {
            throw new Usage(
                    "--memory is " + ByteSizes.show(bytes) + ", but must be at least " + ByteSizes.show(2 * largest)
                            + ", twice the largest request. Increase it, or lower --max-value-bytes and --max-batch-bytes.");
        }
        long heap = Runtime.getRuntime().maxMemory();
        long leastHeap = Math.max(LEAST_HEAP_BYTES, LEAST_HEAP_WRITES * Math.max(store.maxValueBytes(), maxBatch));
        if (heap > Math.max(bytes / 2, leastHeap + (leastHeap >> 4))) { // The JVM rounds the heap up.
            console.say("--memory is " + ByteSizes.show(bytes) + ", but the heap of this JVM can grow to "
                    + ByteSizes.show(heap) + ". Set -Xmx" + (Math.max(bytes * 3 / 8, leastHeap) >> 20)
                    + "m, or start the server with the launcher 'varve', which sets it.");
        }
        long least = Math.max(LEAST_MEMORY_BYTES, Math.ceilDiv((JVM_BYTES + leastHeap) * 8 / 5, 1 << 20) << 20);
        if (bytes < least) {
            console.say("--memory is " + ByteSizes.show(bytes) + ", but the process can take more. The least value that"
                    + " holds is --memory=" + (least >> 20) + "MiB"
                    + (least > LEAST_MEMORY_BYTES
                            ? ", or " + (LEAST_MEMORY_BYTES >> 20) + "MiB if --max-value-bytes and --max-batch-bytes"
                                    + " are at most 4MiB."
                            : "."));
        }
        builder.requestMemoryBytes(Math.max(bytes / 8, largest));
        return storeOf(bytes, raft != null, store);
    }

    /**
     * Gives the store a quarter of the memory. The JVM's own memory does not shrink with a small budget, so the cache
     * and the memtables then get three quarters of what it leaves. The rest of that is for filters.
     */
    static StoreOptions storeOf(long memoryBytes, boolean inCluster, StoreOptions store) {
        long shareBytes = memoryBytes / 4;
        long jvmBytes = inCluster ? NODE_JVM_BYTES_MAX : JVM_BYTES_MAX;
        long leftBytes = Math.max(LEAST_STORE_BYTES, (memoryBytes / 8 * 5 - jvmBytes) / 4 * 3);
        return store.withMemory(Math.min(shareBytes, leftBytes))
                .withMaxPendingBytes(store.withMemory(shareBytes).maxPendingBytes());
    }

    private static int bytes(String option, long size, long max) {
        return Usage.unlessWithin(option, size, 1L, max, ByteSizes::exact).intValue();
    }

    private static Duration timeout(String option, Duration timeout) {
        return Usage.unlessWithin(option, timeout, Duration.ofMillis(1), Duration.ofHours(1), Durations::show);
    }
}
