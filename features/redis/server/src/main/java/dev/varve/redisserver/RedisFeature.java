package dev.varve.redisserver;

import dev.varve.http.DataTypes;
import dev.varve.http.Feature;
import dev.varve.http.Node;
import dev.varve.http.metrics.OperationKind;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.RespOptions;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.routes.AnswerWriter;
import dev.varve.http.routes.Endpoint;
import dev.varve.protocol.RespStatus;
import dev.varve.protocol.Routes;
import dev.varve.redis.RedisCollections;
import dev.varve.redis.RedisNode;
import dev.varve.redis.script.Scripts;
import dev.varve.redisserver.cluster.KeyEventsAdmin;
import dev.varve.redisserver.cluster.LibraryAdmin;
import dev.varve.redisserver.cluster.NodeCursors;
import dev.varve.redisserver.cluster.ScriptExchange;
import dev.varve.redisserver.resp.RedisServices;
import dev.varve.redisserver.resp.RespListener;
import dev.varve.redisserver.resp.ScriptKill;
import dev.varve.redisserver.waits.ClusterAudience;
import dev.varve.redisserver.waits.WaitingMemory;
import dev.varve.redisserver.waits.Waits;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.AuditLog;
import dev.varve.service.Permission;
import dev.varve.service.admin.Questions;
import dev.varve.service.keys.KeyValueService;
import dev.varve.storage.io.Environment;
import java.lang.management.ManagementFactory;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Plugs Redis into a node: its commands and scripts, the clients that wait, and the port. A node without that port has
 * the rest too, since other nodes forward commands to it.
 */
public final class RedisFeature implements Feature {
    private static final Logger logger = LoggerFactory.getLogger(RedisFeature.class);

    private final Scripts scripts;

    /** Null if the node has no port for Redis clients. */
    private volatile @Nullable RespListener port;

    /** Null until the start. */
    private volatile @Nullable RedisServices services;

    public RedisFeature(ServerOptions options, Environment environment) {
        RespOptions resp = options.respOptions();
        Scripts.Limits limits = new Scripts.Limits(
                resp.scriptTimeLimit(),
                resp.scriptMemoryBytes(),
                options.readThreads(),
                Runtime.getRuntime().maxMemory());
        scripts = new Scripts(
                new RedisNode(),
                limits,
                environment.ticker()::nanos,
                () -> ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime(),
                line -> logger.info("{}", line));
    }

    @Override
    public DataTypes types() {
        return new DataTypes(scripts, RedisCollections.TYPES, Scripts.STACK_BYTES);
    }

    @Override
    public List<Endpoint> routes() {
        return List.of(Endpoint.read(
                Routes.RESP,
                Permission.ANY_USER,
                OperationKind.OTHER,
                parameters -> (connection, request, body) -> connection.json(
                        request,
                        AnswerWriter.utf8(status(connection.server().keys()).toJson()))));
    }

    private RespStatus status(KeyValueService keys) {
        RespListener open = port;
        return new RespStatus(
                open == null ? null : open.advertised(),
                Long.toHexString(keys.incarnation()),
                Objects.requireNonNull(services, "there is no store yet")
                        .libraries()
                        .count());
    }

    @Override
    public void listen(Node node) {
        ClusterSettings.Address wanted = node.options().resp();
        if (wanted != null) {
            RespListener bound = node.bind(
                    "--resp",
                    wanted.host(),
                    wanted.port(),
                    (address, security) -> new RespListener(
                            node.loops(),
                            address,
                            security,
                            node.limits(),
                            node.options(),
                            scripts,
                            version(),
                            node.environment().wallClock(),
                            node.environment().random()));
            node.addPort(bound.context());
            port = bound;
        }
    }

    private static String version() {
        return Objects.requireNonNullElse(RedisFeature.class.getPackage().getImplementationVersion(), "unpackaged");
    }

    @Override
    public void start(Node node) {
        ServedStore served = node.served();
        AuditLog audit = node.services().audit();
        Questions questions = node.services().admin().questions();
        Waits waits = Waits.of(
                node.logs(),
                audit,
                questions,
                new WaitingMemory(node.loops().network().memory().large()),
                node.options().respOptions().databases());
        LibraryAdmin libraries = new LibraryAdmin(served, audit);
        scripts.node().setAudience(ClusterAudience.of(waits.channels(), served, questions, node.pool()));
        scripts.node().setCursors(new NodeCursors(served));
        scripts.node().setStretches(node.services().keys()::drawStretch);
        scripts.functions().setLibraries(libraries::known);
        ScriptKill.answer(questions, scripts);
        ScriptExchange exchange = ScriptExchange.of(
                scripts.shared(), served, questions, node.environment().allocator());
        node.loops().repeat(exchange::catchUp, ScriptExchange.LOOK_MILLIS);
        node.services().metrics().addGauges(WaitMetrics.of(waits));
        RedisServices started = new RedisServices(waits, exchange, libraries, new KeyEventsAdmin(served, audit));
        services = started;
        RespListener open = port;
        if (open != null) {
            open.join(node.services().admin(), started);
        }
    }

    /** The address of the port for Redis clients, or null. */
    public @Nullable InetSocketAddress address() {
        RespListener open = port;
        return open == null ? null : open.address();
    }

    @Override
    public void close() {
        RedisServices started = services;
        if (started != null) {
            started.waits().close();
        }
        scripts.stop();
    }
}
