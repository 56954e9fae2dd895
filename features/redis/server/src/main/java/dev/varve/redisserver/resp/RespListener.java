package dev.varve.redisserver.resp;

import dev.varve.http.net.EventLoopContext;
import dev.varve.http.net.EventLoops;
import dev.varve.http.net.Port;
import dev.varve.http.net.PortContext;
import dev.varve.http.net.PortSecurity;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.Problem;
import dev.varve.redis.script.Scripts;
import dev.varve.service.SizeLimits;
import dev.varve.service.admin.ClusterAdmin;
import io.netty.channel.socket.SocketChannel;
import java.net.InetSocketAddress;
import java.time.InstantSource;
import java.util.Objects;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The port for Redis clients. It shares threads, memory and limits with the HTTP port. */
public final class RespListener {

    private final RespServer server;
    private final Port port;
    private final String advertised;

    /** Binds the port. Until its {@link #context} serves a store, commands follow {@link WhileLoading}. */
    public RespListener(
            EventLoops loops,
            InetSocketAddress address,
            PortSecurity security,
            SizeLimits limits,
            ServerOptions options,
            Scripts scripts,
            String version,
            InstantSource wallClock,
            RandomGenerator random) {
        server = new RespServer(loops, security, limits, options, scripts, version, wallClock, random);
        port = loops.open(address, security, this::connect);
        server.setPort(port.address().getPort());
        advertised = Objects.requireNonNullElse(
                options.respOptions().advertised(), options.hostFor(address) + ":" + server.port());
        port.accept();
    }

    private void connect(EventLoopContext loop, SocketChannel accepted, @Nullable Problem refusal) {
        RespConnection connection = new RespConnection(server, loop, accepted, refusal);
        if (!server.security().takesPlain()) {
            accepted.pipeline().addLast(new TlsRequirement(connection));
        }
        accepted.pipeline().addLast(connection);
    }

    /** The state that the connections of this port share. */
    public PortContext context() {
        return server;
    }

    /** Prepares the port for a store. Must be called before its {@link #context} serves that store. */
    public void join(ClusterAdmin admin, RedisServices services) {
        server.join(admin, services, advertised);
    }

    /** The {@code host:port} that clients are told. */
    public String advertised() {
        return advertised;
    }

    /** The address of the port, with its actual number if the requested number was 0. */
    public InetSocketAddress address() {
        return port.address();
    }
}
