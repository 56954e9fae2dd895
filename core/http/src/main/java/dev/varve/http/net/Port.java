package dev.varve.http.net;

import dev.varve.protocol.Problem;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioChannelOption;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import jdk.net.ExtendedSocketOptions;
import org.jspecify.annotations.Nullable;

/** A listening port for one protocol. Connections beyond the limits get one answer, a refusal. Thread-safe. */
public final class Port {

    private static final int BACKLOG = 1024;
    private static final long ACCEPT_MILLIS_AT_THE_END = 20;
    private static final WriteBufferWaterMark WATER_MARK = new WriteBufferWaterMark(64 << 10, 128 << 10);

    /** The silence before the first probe, as in Redis. Unanswered probes end the connection after as long again. */
    private static final int KEEPALIVE_SECONDS = 300;

    private static final int KEEPALIVE_PROBES = 3;

    private final EventLoops loops;
    private final PortSecurity security;
    private final Protocol protocol;
    private final DescriptorGuard descriptors;
    private final Channel channel;

    /** Sets up the connections of a port. */
    @FunctionalInterface
    public interface Protocol {

        /**
         * Adds the handlers of the protocol to a new connection.
         *
         * @param refusal the only answer that the client gets if there are too many connections; otherwise null
         */
        void serve(EventLoopContext loop, SocketChannel accepted, @Nullable Problem refusal);
    }

    Port(EventLoops loops, InetSocketAddress address, PortSecurity security, Protocol protocol) {
        this.loops = loops;
        this.security = security;
        this.protocol = protocol;
        this.descriptors = loops.descriptors();
        this.channel = bootstrap().bind(address).syncUninterruptibly().channel();
    }

    private ServerBootstrap bootstrap() {
        return new ServerBootstrap()
                // Accepting connections takes little time, so it needs no thread of its own.
                .group(loops.group())
                .channel(NioServerSocketChannel.class)
                .option(ChannelOption.SO_BACKLOG, BACKLOG)
                .option(ChannelOption.SO_REUSEADDR, true)
                .option(ChannelOption.AUTO_READ, false)
                .handler(descriptors)
                .childOption(ChannelOption.TCP_NODELAY, true)
                // Clients wait in silence for hours. The probes drop one whose machine has vanished.
                .childOption(ChannelOption.SO_KEEPALIVE, true)
                .childOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE), KEEPALIVE_SECONDS)
                .childOption(
                        NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL),
                        KEEPALIVE_SECONDS / KEEPALIVE_PROBES)
                .childOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPCOUNT), KEEPALIVE_PROBES)
                // A client may close its side after the last request, and still wait for the answer.
                .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
                .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, WATER_MARK)
                .childHandler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel accepted) {
                        accept(accepted);
                    }
                });
    }

    private void accept(SocketChannel accepted) {
        int open = loops.network().opened();
        accepted.closeFuture().addListener(closed -> loops.network().closed());
        if (security.tls() != null) {
            TlsDetection.addTo(accepted.pipeline(), security.tls().get());
        }
        Problem refusal = refusal(open);
        ConnectionShedder.accepted(accepted, loops.network().now(), refusal != null);
        protocol.serve(loops.of(accepted.eventLoop()), accepted, refusal);
    }

    private @Nullable Problem refusal(int open) {
        ConnectionLimit limit = loops.network().connectionLimit();
        if (!limit.accepts(open)) {
            return Refusals.tooManyConnections(
                    "The limit of " + limit.max() + " connections is reached.", "a larger " + limit.option());
        }
        return descriptors.scarce()
                ? Refusals.tooManyConnections(
                        "The process may have " + descriptors.limit()
                                + " open files, and the rest are reserved for the store.",
                        "a larger limit of open files (ulimit -n)")
                : null;
    }

    /** The address of the port, with its actual number if the requested number was 0. */
    public InetSocketAddress address() {
        return (InetSocketAddress) channel.localAddress();
    }

    /** Starts accepting connections. */
    public void accept() {
        channel.config().setAutoRead(true);
    }

    /** Closes the port, and returns when it is closed. Its connections stay open. */
    void close() {
        // Closing the port would reset the connections in its backlog. So they are accepted first, and then refused.
        var _ = channel.eventLoop()
                .schedule(() -> Sockets.close(channel), ACCEPT_MILLIS_AT_THE_END, TimeUnit.MILLISECONDS);
        channel.closeFuture().syncUninterruptibly();
    }
}
