package dev.varve.server;

import dev.varve.backupserver.BackupFeature;
import dev.varve.http.CoreServer;
import dev.varve.http.Feature;
import dev.varve.http.StartupException;
import dev.varve.http.options.ServerOptions;
import dev.varve.insight.InsightFeature;
import dev.varve.quotas.QuotaFeature;
import dev.varve.redisserver.RedisFeature;
import dev.varve.replication.node.ServedStore;
import dev.varve.shardserver.ShardFeature;
import dev.varve.storage.Store;
import dev.varve.storage.io.Environment;
import java.net.InetSocketAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The whole server: the core with all features. Thread-safe.
 *
 * <pre>{@code
 * try (VarveServer server = VarveServer.start(ServerOptions.builder(directory).build())) {
 *     System.out.println("http://127.0.0.1:" + server.httpAddress().getPort());
 *     ...
 * }
 * }</pre>
 */
public final class VarveServer implements AutoCloseable {

    private final CoreServer core;
    private final RedisFeature redis;
    private final @Nullable WarmUp warmUp;

    private VarveServer(CoreServer core, RedisFeature redis, @Nullable WarmUp warmUp) {
        this.core = core;
        this.redis = redis;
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
        return start(options, Environment.system(), onLive, true);
    }

    /** Starts the server in the given environment, for tests. */
    static VarveServer start(ServerOptions options, Environment environment) {
        return start(options, environment, () -> {}, true);
    }

    /** Starts a server whose data are thrown away. It does not log their level, which is not that of the real data. */
    static VarveServer startScratch(ServerOptions options, Environment environment) {
        return start(options, environment, () -> {}, false);
    }

    private static VarveServer start(
            ServerOptions options, Environment environment, Runnable onLive, boolean logsLevel) {
        RedisFeature redis = new RedisFeature(options, environment);
        boolean warmsUp = WarmUp.isWanted(options);
        CoreServer core = CoreServer.start(
                options, environment, features(options, redis), new CoreServer.Startup(onLive, logsLevel, warmsUp));
        try {
            return new VarveServer(core, redis, warmsUp ? WarmUp.start(core.node(), environment) : null);
        } catch (Throwable e) {
            core.close();
            throw e;
        }
    }

    /** Returns the features of a new server, in the order of their start and of their findings. */
    static List<Feature> features(ServerOptions options, RedisFeature redis) {
        return List.of(
                redis,
                new ShardFeature(),
                new BackupFeature(),
                new QuotaFeature(),
                new InsightFeature(options.insight()));
    }

    /** See {@link CoreServer#keepCache}. */
    public void keepCache() {
        core.keepCache();
    }

    /** See {@link CoreServer#collectWhenIdle}. */
    public void collectWhenIdle() {
        core.collectWhenIdle();
    }

    /** The address of the HTTP port. */
    public InetSocketAddress httpAddress() {
        return core.httpAddress();
    }

    /** The address of the port for Redis clients, or null. */
    public @Nullable InetSocketAddress respAddress() {
        return redis.address();
    }

    /** The store of this server. */
    public Store store() {
        return core.store();
    }

    /** See {@link CoreServer#needsFirstUser}. */
    public boolean needsFirstUser() {
        return core.needsFirstUser();
    }

    /** See {@link CoreServer#needsSecret}. */
    public boolean needsSecret() {
        return core.needsSecret();
    }

    /** The options with which the server was started. */
    public ServerOptions options() {
        return core.node().options();
    }

    /** The core of this server, for tests. */
    CoreServer core() {
        return core;
    }

    /** The replicas of this server, for tests. */
    ServedStore served() {
        return core.node().served();
    }

    /** Shuts the server down, as {@link CoreServer#close} describes. Further calls have no effect. */
    @Override
    public void close() {
        if (warmUp != null) {
            warmUp.stop();
        }
        core.close();
        if (warmUp != null) {
            warmUp.close();
        }
    }
}
