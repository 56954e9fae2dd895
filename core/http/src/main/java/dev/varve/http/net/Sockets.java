package dev.varve.http.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.ssl.SslHandler;

/**
 * Socket operations that do not wait for their outcome. If one fails, Netty closes the connection and calls its
 * handler, so the returned futures can be ignored.
 */
@SuppressWarnings("FutureReturnValueIgnored")
final class Sockets {

    private Sockets() {}

    /** Writes without flushing. */
    static void write(Channel channel, ByteBuf bytes) {
        channel.write(bytes, channel.voidPromise());
    }

    /** Writes and flushes. */
    static void send(Channel channel, ByteBuf bytes, Runnable whenSent) {
        channel.writeAndFlush(bytes).addListener(sent -> {
            if (sent.isSuccess()) {
                whenSent.run();
            }
        });
    }

    /** Closes the connection. */
    static void close(Channel channel) {
        channel.close();
    }

    /**
     * Resets the connection, so that the client sees an error instead of a normal close. So TLS must not announce a
     * close either.
     */
    static void reset(Channel channel) {
        if (channel.isOpen()) {
            channel.config().setOption(ChannelOption.SO_LINGER, 0);
            ChannelHandlerContext nearest = channel.pipeline().firstContext();
            if (nearest == null) {
                channel.close();
            } else {
                nearest.close(); // Passes by all handlers.
            }
        }
    }

    /** Closes the connection when all written bytes have been sent. */
    static void closeWhenSent(Channel channel) {
        channel.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(sent -> channel.close());
    }

    /** Closes the output side when all written bytes have been sent. Input continues. */
    static void endOutputWhenSent(Channel channel) {
        channel.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(sent -> {
            SslHandler tls = channel.pipeline().get(SslHandler.class);
            if (tls == null) {
                ((SocketChannel) channel).shutdownOutput();
            } else {
                tls.closeOutbound().addListener(announced -> ((SocketChannel) channel).shutdownOutput());
            }
        });
    }

    /** Returns the size of what was written, and has not reached the socket yet. */
    static long unsentBytes(Channel channel) {
        ChannelOutboundBuffer pending = channel.unsafe().outboundBuffer();
        return pending == null ? 0 : pending.totalPendingWriteBytes();
    }
}
