package dev.varve.http.routes;

import dev.varve.http.net.EventLoopContext;
import dev.varve.http.net.EventLoops;
import dev.varve.http.net.Port;
import dev.varve.http.net.PortSecurity;
import dev.varve.http.net.Services;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.Problem;
import dev.varve.service.AccessControl;
import dev.varve.service.ReadPool;
import dev.varve.service.SizeLimits;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.service.keys.KeyValueService;
import io.netty.channel.socket.SocketChannel;
import java.net.InetSocketAddress;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The HTTP port. */
public final class HttpListener {

    /** How long clients that connect before the store is open wait in the backlog. After that, they get an error. */
    private static final long OPENING_MILLIS = 5000;

    private final ServerOptions options;
    private final ServerContext server;
    private final Map<EventLoopContext, HeadWriter> heads = new HashMap<>();
    private final Port port;
    private final CompletableFuture<Void> accepting = new CompletableFuture<>();

    /** The requested address, with its host name. */
    private final InetSocketAddress listened;

    /**
     * Binds the port. Probes are answered after a call of {@link #awaiting}, or if the store takes long to open. All
     * other requests are answered after a call of {@link #serve}. Throws the operating system's error if the port
     * cannot be bound.
     *
     * @param reads the threads for work that may need the disk
     * @param wallClock the clock for {@code Date}
     */
    public HttpListener(
            EventLoops loops,
            InetSocketAddress address,
            PortSecurity security,
            Endpoints routes,
            SizeLimits limits,
            ServerOptions options,
            ReadPool reads,
            InstantSource wallClock) {
        this.options = options;
        listened = address;
        server = new ServerContext(
                routes, new OriginCheck(options.allowedOrigins()), limits, reads, loops.network(), security);
        for (EventLoopContext loop : loops.all()) {
            HeadWriter writer = new HeadWriter(server.origins());
            writer.setTime(wallClock.millis());
            heads.put(loop, writer);
            loop.beforeAnswers(() -> {
                writer.setTime(wallClock.millis());
                writer.setLeader(server.leader());
            });
        }
        port = loops.open(address, security, this::serve);
        server.checkHosts(HostCheck.of(address(), options));
        loops.later(this::accept, OPENING_MILLIS);
    }

    /** The size of the largest request body, for which there must be memory. */
    public static long bodyBytesMax(SizeLimits limits) {
        return Limits.bodyBytesMax(limits);
    }

    private void serve(EventLoopContext loop, SocketChannel accepted, @Nullable Problem refusal) {
        HeadWriter writer = Objects.requireNonNull(heads.get(loop), "each loop has a writer");
        HttpConnection connection = new HttpConnection(server, new AnswerWriter(writer), loop, accepted, refusal);
        accepted.pipeline().addLast(connection.reader().decoder(), connection);
    }

    /**
     * Starts accepting connections although the store is not open yet.
     *
     * @param reason why the store is not available yet, as a clause for error messages
     */
    public void awaiting(String reason) {
        server.setAwaited(reason);
        accept();
    }

    /** Makes {@code /readyz} answer 503 while the server warms up. Requests are served all the same. */
    public void setWarmingUp(boolean warmingUp) {
        server.setWarmingUp(warmingUp);
    }

    /** Redirects browsers that ask for {@code /} to a relative location. */
    public void sendBrowsersTo(String location) {
        server.setBrowserPage(location);
    }

    /** Returns whether requests without a secret have no rights, whatever the rights of {@code anonymous} are. */
    public boolean requiresSecret() {
        return server.security().requiresSecret();
    }

    /** Starts serving a store. Must be called only once. */
    public void serve(Services services, AccessControl access) {
        ClusterAdmin admin = services.admin();
        KeyValueService keys = services.keys();
        String advertised = options.advertisedHttp();
        admin.advertise(
                advertised != null
                        ? advertised
                        : options.hostFor(listened) + ":" + address().getPort());
        onEachLoop(writer -> writer.setStore(keys.incarnation(), keys::durability));
        server.serve(services, access);
        onEachLoop(writer -> writer.setLeader(admin.leader())); // Until here, each tick has set no leader.
        accept();
    }

    private void onEachLoop(Consumer<HeadWriter> change) {
        heads.forEach((loop, writer) ->
                loop.eventLoop().submit(() -> change.accept(writer)).syncUninterruptibly());
    }

    private void accept() {
        port.accept();
        accepting.complete(null);
    }

    /** Completes when connections are accepted. From then on probes are answered. */
    public CompletionStage<Void> accepting() {
        return accepting;
    }

    /** The address of the port, with its actual number if the requested number was 0. */
    public InetSocketAddress address() {
        return port.address();
    }
}
