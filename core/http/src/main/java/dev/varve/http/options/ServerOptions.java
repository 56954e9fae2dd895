package dev.varve.http.options;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.User;
import dev.varve.storage.StoreOptions;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The options of a server. Immutable, and validated on creation.
 *
 * @param data the directory of the store, which is created if it does not exist
 * @param httpHost the host name or address to listen on. Default: {@code 127.0.0.1}
 * @param httpPort the port to listen on, or 0 for any free port. Default: 8080
 * @param advertisedHttp the {@code host:port} for clients in {@code Varve-Leader}. Null for the address that the server
 *     listens on. If it listens on all addresses, null stands for the host that the other nodes use for this one
 * @param allowedHosts the names that the {@code Host} of a request may have, besides addresses and the server's own
 *     names. If it is empty, only a server on a loopback address checks that header
 * @param allowedOrigins the web pages of other origins that may call the HTTP port
 * @param resp the address of the port for Redis clients; null for none
 * @param respOptions the options for Redis clients
 * @param insight the options for slow requests and the console
 * @param nodeId the name of this node in {@code Varve-Leader}: letters, digits, {@code -}, {@code _} and {@code .}.
 *     Null for the name that was chosen when the store was created
 * @param cluster the settings of the cluster; null for a single server
 * @param store the options of the store
 * @param maxValueBytes the largest value that is held whole, at least the store's limit, which is the default. The
 *     members of a cluster agree before they exceed the store's limit
 * @param maxStringBytes the longest string. Default: 512 MiB
 * @param timeouts the timeouts
 * @param requestMemoryBytes the maximum memory for all requests and large answers together. Requests that do not fit
 *     stay unread in their sockets. A quarter is reserved for small requests. There must be room for one request of the
 *     maximum size. Default: an eighth of the heap, at least 32 MiB
 * @param maxConnections the maximum number of open connections. Further ones get 503. Default: 10,000
 * @param eventLoops the number of threads that read and answer requests, 1 to 1,024. Default: one per core
 * @param readThreads the number of threads for cold reads and ranges, 1 to 1,024. Default: 16, because an NVMe disk
 *     needs parallel requests to reach its full rate
 * @param maxQueuedReads the maximum number of cold reads and ranges that wait for such a thread. Further ones get 503.
 *     Default: 4,096
 * @param tls reads certificate and key of the HTTP port, also while the server runs, since certificates are renewed.
 *     It may throw any exception. Null for no TLS
 * @param insecure true to accept requests without TLS and without a secret, also from other machines
 * @param firstAdministrator the user that a new cluster or server gets before it serves requests. Null for none; then
 *     requests without a secret have every right at first
 * @param closedWithoutUsers true to accept only the admin secret while {@code anonymous} is the only user. Default:
 *     true if there is a first administrator
 * @param warmUp true to have the code of requests compiled after the start, before {@code /readyz} answers 200.
 *     Requests are served meanwhile. Has no effect with one processor or a heap below 128 MiB. Default: false
 * @param zone the place whose machines may fail together, such as a rack. The replicas of a shard get different ones.
 *     Default: empty, for none
 * @param readsByLease whether reads rely on the leader's lease, unless they ask for something else
 * @param electionTimeout how long a node of a cluster waits for a silent leader, from 500 ms to 10 s. Default: 500 ms
 */
public record ServerOptions(
        Path data,
        String httpHost,
        int httpPort,
        @Nullable String advertisedHttp,
        List<String> allowedHosts,
        AllowedOrigins allowedOrigins,
        ClusterSettings.@Nullable Address resp,
        RespOptions respOptions,
        InsightOptions insight,
        @Nullable String nodeId,
        @Nullable ClusterSettings cluster,
        StoreOptions store,
        int maxValueBytes,
        int maxStringBytes,
        Timeouts timeouts,
        long requestMemoryBytes,
        int maxConnections,
        int eventLoops,
        int readThreads,
        int maxQueuedReads,
        @Nullable Supplier<Tls> tls,
        boolean insecure,
        @Nullable FirstAdministrator firstAdministrator,
        boolean closedWithoutUsers,
        boolean warmUp,
        String zone,
        boolean readsByLease,
        Duration electionTimeout) {

    /** The default election timeout. A shorter one would need more heartbeats than other nodes send. */
    public static final Duration ELECTION_TIMEOUT_MIN = Duration.ofMillis(ClusterOptions.ELECTION_MILLIS_DEFAULT);

    /** With a longer one, requests would reach their default timeout before a frozen leader is replaced. */
    public static final Duration ELECTION_TIMEOUT_MAX = Duration.ofSeconds(10);

    /** The longest string that any options allow. */
    public static final int STRING_BYTES_BOUND = ValueLimits.STRING_BYTES_BOUND;

    private static final int THREADS_MAX = 1024;
    private static final long REQUEST_MEMORY_BYTES_MIN = 32L << 20;

    /**
     * Certificate and key in PEM.
     *
     * @param certificate of the server, followed by the intermediate certificates
     * @param key the private key, without a password
     */
    public record Tls(String certificate, String key) {

        @Override
        public String toString() {
            return "Tls[]"; // The key is a secret, and the file of the certificate may contain it, too.
        }
    }

    /**
     * The first user of a cluster, who has every right.
     *
     * @param secret must have the form that {@code varve secret} prints, because only the hash of a random secret
     *     protects it
     */
    public record FirstAdministrator(String name, String secret) {

        public FirstAdministrator {
            if (!User.isName(name) || name.equals(User.ANONYMOUS)) {
                throw new IllegalArgumentException("the name of the first administrator must have 1 to 64 characters of"
                        + " a to z, 0 to 9, '.', '_' and '-', and not be 'anonymous'");
            }
            if (!Secret.isWellFormed(secret)) {
                throw new IllegalArgumentException(
                        "the secret of the first administrator was not made by 'varve secret'. Chosen passwords are"
                                + " refused, because they can be guessed");
            }
        }

        @Override
        public String toString() {
            return "FirstAdministrator[" + name + "]";
        }
    }

    public ServerOptions {
        bounds("the HTTP port (--http)", httpPort, 0, 65_535);
        bounds("maxConnections", maxConnections, 1, 1_000_000);
        bounds("eventLoops", eventLoops, 1, THREADS_MAX);
        bounds("readThreads", readThreads, 1, THREADS_MAX);
        bounds("maxQueuedReads", maxQueuedReads, 1, 1_000_000);
        bounds("requestMemoryBytes", requestMemoryBytes, largestBodyBytes(store), 1L << 40);
        bounds("--max-value-bytes", maxValueBytes, store.maxValueBytes(), StoreOptions.VALUE_BYTES_BOUND);
        bounds("--max-string-bytes", maxStringBytes, 1, STRING_BYTES_BOUND);
        bounds(
                "--election-timeout, in milliseconds,",
                electionTimeout.toMillis(),
                ELECTION_TIMEOUT_MIN.toMillis(),
                ELECTION_TIMEOUT_MAX.toMillis());
        if (!zone.matches("[A-Za-z0-9._-]{0,253}")) {
            throw new IllegalArgumentException("--zone must have at most 253 letters, digits, '-', '_' or '.'");
        }
        if (nodeId != null && !nodeId.matches("[A-Za-z0-9._-]{1,64}")) {
            throw new IllegalArgumentException("the node id (--node-id) is \"" + nodeId
                    + "\", but must be 1 to 64 letters, digits, '-', '_' or '.'");
        }
        if (cluster != null && nodeId == null) {
            throw new IllegalArgumentException("a node of a cluster needs a name (--node-id)");
        }
        checkAdvertised("--advertise-http", advertisedHttp);
        allowedHosts = List.copyOf(allowedHosts);
        for (String host : allowedHosts) {
            if (!host.matches("[A-Za-z0-9._-]{1,255}")) {
                throw new IllegalArgumentException(
                        "--allowed-hosts has \"" + host
                                + "\", which is no host name. Give names without scheme, port or wildcard, separated by commas");
            }
        }
    }

    static void checkAdvertised(String option, @Nullable String address) {
        if (address != null && !address.matches("[!-~]{1,255}:[0-9]{1,5}")) {
            throw new IllegalArgumentException(
                    "the advertised address (" + option + ") is \"" + address + "\", but must be HOST:PORT");
        }
    }

    /**
     * Returns the host to advertise for a port. If that listens on all addresses, it is the one that the other nodes
     * use for this node.
     */
    public String hostFor(InetSocketAddress listened) {
        ClusterSettings.Address known = cluster == null ? null : cluster.peers().get(nodeId);
        boolean everywhere = listened.getAddress().isAnyLocalAddress();
        String host = everywhere && known != null ? known.host() : listened.getHostString();
        return host.indexOf(':') >= 0 ? "[" + host + "]" : host;
    }

    /** Returns a builder with the defaults for a directory. */
    public static Builder builder(Path data) {
        return new Builder(data);
    }

    /**
     * The maximum size of a request body for a store with these options. The JSON of a batch may be twice as large as
     * its data.
     */
    public static long largestBodyBytes(StoreOptions store) {
        return Math.max(store.maxValueBytes(), 2L * store.maxBatchBytes());
    }

    public ValueLimits valueLimits() {
        return new ValueLimits(maxValueBytes, ValueLimits.of(store).writeBytesMax(), maxStringBytes);
    }

    /** Returns the consistency of a read that names none. */
    public Consistency reads() {
        return readsByLease ? Consistency.LEASE : Consistency.LINEARIZABLE;
    }

    private static void bounds(String name, long value, long min, long max) {
        if (value < min || value > max) {
            throw new IllegalArgumentException(name + " is " + value + ", but must lie between " + min + " and " + max);
        }
    }

    /** Builds options from the defaults. Not thread-safe. */
    public static final class Builder {
        private final Path data;
        private String httpHost = "127.0.0.1";
        private int httpPort = 8080;
        private @Nullable String advertisedHttp;
        private List<String> allowedHosts = List.of();
        private AllowedOrigins allowedOrigins = AllowedOrigins.NONE;
        private ClusterSettings.@Nullable Address resp;
        private RespOptions respOptions = RespOptions.DEFAULT;
        private InsightOptions insight = InsightOptions.DEFAULT;
        private @Nullable String nodeId;
        private @Nullable ClusterSettings cluster;
        private StoreOptions store = StoreOptions.defaults();
        private int maxValueBytes;
        private int maxStringBytes = ValueLimits.STRING_BYTES_DEFAULT;
        private Timeouts timeouts = Timeouts.defaults();
        private long requestMemoryBytes;
        private int maxConnections = 10_000;
        private int eventLoops = Runtime.getRuntime().availableProcessors();
        private int readThreads = 16;
        private int maxQueuedReads = 4096;
        private @Nullable Supplier<Tls> tls;
        private boolean insecure;
        private @Nullable FirstAdministrator firstAdministrator;
        private boolean closedWithoutUsers;
        private boolean warmUp;
        private String zone = "";
        private boolean readsByLease;
        private Duration electionTimeout = ELECTION_TIMEOUT_MIN;

        private Builder(Path data) {
            this.data = data;
        }

        @CanIgnoreReturnValue
        public Builder http(String host, int port) {
            httpHost = host;
            httpPort = port;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder advertisedHttp(@Nullable String hostAndPort) {
            advertisedHttp = hostAndPort;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder allowedHosts(List<String> names) {
            allowedHosts = names;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder allowedOrigins(List<String> urls) {
            allowedOrigins = new AllowedOrigins(urls);
            return this;
        }

        @CanIgnoreReturnValue
        public Builder resp(ClusterSettings.@Nullable Address address) {
            resp = address;
            return this;
        }

        /** Sets the options for Redis clients. */
        public Builder respOptions(RespOptions options) {
            respOptions = options;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder insight(InsightOptions options) {
            insight = options;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder nodeId(@Nullable String id) {
            nodeId = id;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder cluster(@Nullable ClusterSettings options) {
            cluster = options;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder store(StoreOptions options) {
            store = options;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder maxValueBytes(int bytes) {
            maxValueBytes = bytes;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder maxStringBytes(int bytes) {
            maxStringBytes = bytes;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder timeouts(Timeouts values) {
            timeouts = values;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder requestMemoryBytes(long bytes) {
            requestMemoryBytes = bytes;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder maxConnections(int count) {
            maxConnections = count;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder eventLoops(int count) {
            eventLoops = count;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder readThreads(int count) {
            readThreads = count;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder maxQueuedReads(int count) {
            maxQueuedReads = count;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder tls(@Nullable Supplier<Tls> files) {
            tls = files;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder insecure(boolean allowed) {
            insecure = allowed;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder firstAdministrator(@Nullable FirstAdministrator user) {
            firstAdministrator = user;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder closedWithoutUsers(boolean wanted) {
            closedWithoutUsers = wanted;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder warmUp(boolean wanted) {
            warmUp = wanted;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder zone(String name) {
            zone = name;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder readsByLease(boolean wanted) {
            readsByLease = wanted;
            return this;
        }

        @CanIgnoreReturnValue
        public Builder electionTimeout(Duration timeout) {
            electionTimeout = timeout;
            return this;
        }

        /**
         * The options.
         *
         * @throws IllegalArgumentException if one is outside its bounds; the message names it
         */
        public ServerOptions build() {
            long memory = requestMemoryBytes > 0
                    ? requestMemoryBytes
                    : Math.max(
                            Math.max(REQUEST_MEMORY_BYTES_MIN, largestBodyBytes(store)),
                            Runtime.getRuntime().maxMemory() / 8);
            return new ServerOptions(
                    data,
                    httpHost,
                    httpPort,
                    advertisedHttp,
                    allowedHosts,
                    allowedOrigins,
                    resp,
                    respOptions,
                    insight,
                    nodeId,
                    cluster,
                    store,
                    Math.max(maxValueBytes, store.maxValueBytes()),
                    maxStringBytes,
                    timeouts,
                    memory,
                    maxConnections,
                    eventLoops,
                    readThreads,
                    maxQueuedReads,
                    tls,
                    insecure,
                    firstAdministrator,
                    closedWithoutUsers || firstAdministrator != null,
                    warmUp,
                    zone,
                    readsByLease,
                    electionTimeout);
        }
    }
}
