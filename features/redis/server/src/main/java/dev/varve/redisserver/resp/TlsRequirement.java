package dev.varve.redisserver.resp;

import dev.varve.http.net.Intake;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;

/**
 * Refuses a connection whose first bytes arrive without TLS. The client gets one error in plain text, so that it can
 * show the cause, and none of its commands is read. Belongs to one event loop.
 */
final class TlsRequirement extends ChannelInboundHandlerAdapter {

    private static final Problem TLS_REQUIRED = new Problem(
            ErrorCode.TLS_REQUIRED,
            "this port takes only TLS. Connect with TLS, for example with rediss:// or redis-cli --tls",
            "");

    private final RespConnection connection;

    TlsRequirement(RespConnection connection) {
        this.connection = connection;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        // In any other state the connection has been refused already, for another reason.
        if (!connection.encrypted() && connection.reader().state() == Intake.State.HEAD) {
            connection.reader().refuse(TLS_REQUIRED);
        }
        context.pipeline().remove(this);
        context.fireChannelRead(message);
    }
}
