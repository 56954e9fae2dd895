package dev.varve.cli.bench;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.handler.codec.http.DefaultHttpHeadersFactory;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseDecoder;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.Promise;
import java.net.InetSocketAddress;
import java.nio.channels.ClosedChannelException;
import java.util.Objects;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import org.jspecify.annotations.Nullable;

/**
 * One connection, with at most one request in flight. It keeps the status of an answer and the size of its body. Once
 * closed, it is not opened again. For the generator's thread, which runs the event loop.
 */
final class BenchConnection extends ChannelInboundHandlerAdapter {

    private static final Workload.Request NONE = new Workload.Request(Operation.GET, -1);

    /** The server is trusted, and bodies are only counted: no check of headers, and no cutting into pieces. */
    private static final HttpDecoderConfig DECODING = new HttpDecoderConfig()
            .setHeadersFactory(DefaultHttpHeadersFactory.headersFactory().withValidation(false))
            .setMaxChunkSize(Integer.MAX_VALUE);

    /** Hears what becomes of a connection. */
    interface Listener {
        /** The answer to the last request is complete. */
        void answered(BenchConnection connection);

        /**
         * The connection has broken, and is closed.
         *
         * @param error the kind of failure to count; null if no request was affected
         */
        void broke(BenchConnection connection, @Nullable String error);
    }

    private enum State {
        CONNECTING,
        IDLE,
        AWAITING,
        /** The answer is complete. It is reported when the bytes that came with it have shown no second one. */
        ANSWERED,
        CLOSED
    }

    private final InetSocketAddress address;
    private final Listener listener;
    private @Nullable Channel channel;
    private State state = State.CONNECTING;

    private Workload.Request request = NONE;
    private long startedAt;
    private long sentAt;
    private int status;
    private long bodyBytes;
    private boolean keepAlive;

    BenchConnection(InetSocketAddress address, Listener listener) {
        this.address = address;
        this.listener = listener;
    }

    /**
     * Begins to connect.
     *
     * @param tls the settings for TLS; null for none
     * @return completes when requests can be sent; if it fails, the connection is closed
     */
    Future<Void> connect(Bootstrap bootstrap, @Nullable SSLContext tls) {
        SslHandler encryption = tls == null ? null : new SslHandler(engine(tls));
        ChannelFuture connected = bootstrap
                .clone()
                .handler(new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel opened) {
                        if (encryption != null) {
                            encryption.setHandshakeTimeoutMillis(LoadGenerator.TIMEOUT.toMillis());
                            opened.pipeline().addLast(encryption);
                        }
                        opened.pipeline().addLast(new HttpResponseDecoder(DECODING), BenchConnection.this);
                    }
                })
                .connect(address);
        channel = connected.channel();
        Promise<Void> ready = bootstrap.config().group().next().newPromise();
        connected.addListener(done -> {
            if (encryption != null && done.isSuccess()) {
                encryption.handshakeFuture().addListener(handshake -> connected(handshake, ready));
            } else {
                connected(done, ready);
            }
        });
        return ready;
    }

    private SSLEngine engine(SSLContext tls) {
        SSLEngine engine = tls.createSSLEngine(address.getHostString(), address.getPort());
        engine.setUseClientMode(true);
        SSLParameters parameters = engine.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        engine.setSSLParameters(parameters);
        return engine;
    }

    private void connected(Future<?> outcome, Promise<Void> ready) {
        if (outcome.isSuccess() && state == State.CONNECTING) {
            state = State.IDLE;
            ready.setSuccess(null);
        } else {
            close();
            ready.setFailure(outcome.isSuccess() ? new ClosedChannelException() : outcome.cause());
        }
    }

    /**
     * Sends a request.
     *
     * @param at the moment from which its latency counts
     * @param now this moment
     */
    @SuppressWarnings("FutureReturnValueIgnored") // The void promise reports a failure to exceptionCaught.
    void send(Workload.Request next, RequestWriter writer, long at, long now) {
        request = next;
        startedAt = at;
        sentAt = now;
        state = State.AWAITING;
        Channel open = Objects.requireNonNull(channel);
        open.writeAndFlush(writer.write(next, open.alloc()), open.voidPromise());
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        try {
            read((HttpObject) message);
        } finally {
            ReferenceCountUtil.release(message);
        }
    }

    private void read(HttpObject part) {
        if (state != State.AWAITING) {
            broke("malformed answer: "
                    + (state == State.ANSWERED ? "more than one answer to a request" : "an answer to no request"));
            return;
        }
        if (part.decoderResult().isFailure()) {
            broke(isActive() ? "malformed answer: not valid HTTP/1.1" : "connection lost");
            return;
        }
        if (part instanceof HttpResponse head) {
            status = head.status().code();
            keepAlive = HttpUtil.isKeepAlive(head);
            bodyBytes = 0;
        }
        if (part instanceof HttpContent content) {
            bodyBytes += content.content().readableBytes();
            if (part instanceof LastHttpContent && status >= 200) { // After an interim answer, the real one follows.
                state = State.ANSWERED;
            }
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
        if (state == State.ANSWERED) {
            state = State.IDLE;
            listener.answered(this);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        lost();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        lost();
    }

    private void lost() {
        if (state == State.ANSWERED) {
            keepAlive = false;
            state = State.IDLE;
            listener.answered(this);
        } else if (state != State.CONNECTING) { // The future of connect reports that failure.
            broke(isBusy() ? "connection lost" : null);
        }
    }

    private void broke(@Nullable String error) {
        if (state != State.CLOSED) {
            close();
            listener.broke(this, error);
        }
    }

    @SuppressWarnings("FutureReturnValueIgnored") // The connection is given up, whatever the outcome.
    void close() {
        state = State.CLOSED;
        if (channel != null) {
            channel.close();
        }
    }

    InetSocketAddress address() {
        return address;
    }

    boolean isClosed() {
        return state == State.CLOSED;
    }

    /** Whether a request is in flight. */
    boolean isBusy() {
        return state == State.AWAITING || state == State.ANSWERED;
    }

    /** The last request. */
    Workload.Request request() {
        return request;
    }

    /** From when the latency of the last request counts. */
    long startedAt() {
        return startedAt;
    }

    /** When the last request was sent. */
    long sentAt() {
        return sentAt;
    }

    /** The status of the last answer. */
    int status() {
        return status;
    }

    /** The size of its body. */
    long bodyBytes() {
        return bodyBytes;
    }

    /** Whether the connection may be used again. */
    boolean keepAlive() {
        return keepAlive && isActive();
    }

    private boolean isActive() {
        return channel != null && channel.isActive();
    }
}
