package dev.varve.http.net;

import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.ChannelPromise;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.ssl.OptionalSslHandler;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.ReferenceCountUtil;
import java.nio.channels.ClosedChannelException;
import java.util.ArrayDeque;
import java.util.Queue;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * Lets a port take both TLS and plain connections: the first bytes of a connection tell them apart. An answer may be
 * ready before that, such as a refusal because there are too many connections. This handler holds it back until the
 * first request arrives. Belongs to one event loop.
 */
final class TlsDetection extends ChannelDuplexHandler {

    /** What a handshake takes beyond an idle connection. */
    private static final int HANDSHAKE_BYTES = 16 << 10;

    private final Queue<Write> held = new ArrayDeque<>(0);

    /** Null unless the client has begun TLS. */
    private @Nullable Tls tls;

    private record Write(Object message, ChannelPromise promise) {}

    /** Netty shows its buffer only to subclasses. */
    private static final class Tls extends SslHandler {
        Tls(SSLEngine engine) {
            super(engine);
        }

        long heldBytes() {
            return (long) internalBuffer().capacity() + (handshakeFuture().isDone() ? 0 : HANDSHAKE_BYTES);
        }
    }

    private TlsDetection() {}

    /** Adds the handlers to a new connection. Those of the protocol follow behind them. */
    static void addTo(ChannelPipeline pipeline, SslContext settings) {
        TlsDetection detection = new TlsDetection();
        OptionalSslHandler optional = new OptionalSslHandler(settings) {
            @Override
            protected SslHandler newSslHandler(ChannelHandlerContext context, SslContext same) {
                detection.tls = new Tls(same.newEngine(context.alloc()));
                return detection.tls;
            }
        };
        pipeline.addLast(optional, detection);
    }

    /** Returns the memory of the handshake, and of a record that has partly arrived. */
    long heldBytes() {
        return tls == null ? 0 : tls.heldBytes();
    }

    @Override
    public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
        held.add(new Write(message, promise));
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        for (Write write = held.poll(); write != null; write = held.poll()) {
            var _ = context.write(write.message(), write.promise());
        }
        context.flush();
        context.pipeline().remove(this);
        context.fireChannelRead(message);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof ChannelInputShutdownEvent) { // No request will come.
            var _ = context.close();
        } else {
            context.fireUserEventTriggered(event);
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
        for (Write write = held.poll(); write != null; write = held.poll()) {
            ReferenceCountUtil.release(write.message());
            write.promise().tryFailure(new ClosedChannelException());
        }
    }
}
