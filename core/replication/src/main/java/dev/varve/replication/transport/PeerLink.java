package dev.varve.replication.transport;

import com.alipay.sofa.jraft.error.InvokeTimeoutException;
import com.alipay.sofa.jraft.error.RemotingException;
import com.alipay.sofa.jraft.rpc.RpcRequests.PingRequest;
import com.google.protobuf.InvalidProtocolBufferException;
import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.ConnectTimeoutException;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.concurrent.ScheduledFuture;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One {@link Lane} to a peer. It has at most one connection, opened on demand. Calls made during the connection attempt
 * wait for it. After a failed attempt, calls fail at once for a short while. If the peer did not respond to the attempt
 * at all, calls fail at once until there is a connection. So a dead peer does not delay its callers, which matters
 * because JRaft calls while it holds the lock of its node.
 *
 * <p>Confined to the event loop, except for the methods that say they may be called from any thread.
 */
final class PeerLink {

    private static final Logger logger = LoggerFactory.getLogger(PeerLink.class);

    /** Timeouts are checked when the next one is due, but within these times. */
    private static final long SWEEP_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(10);

    private static final long SWEEP_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(200);

    private static final int LOGGED_FAILURES_MAX = 10;
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /**
     * Nodes ask each other for their status twice a second. So if nothing arrives for this time and an answer is late,
     * the connection is broken. A longer {@link TransportOptions#patienceMillis} takes its place.
     */
    private static final long SILENCE_NANOS_MIN = TimeUnit.SECONDS.toNanos(2);

    /** On the lanes of the shards all calls may wait for long. After this silence a ping tests the connection. */
    private static final long PING_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** The lanes of the shards carry the calls of so many groups. The callee limits those of each. */
    private static final int SHARDS_MAX = 64;

    private final Network network;
    private final EventLoop loop;
    private final String peer;
    private final Lane lane;
    private final ConnectLimit limit;
    private final long silenceNanos;
    private final AtomicInteger reserved = new AtomicInteger();

    /** The connection, once both sides have identified themselves. Read from any thread. */
    private volatile @Nullable Channel live;

    private @Nullable Channel current;
    private boolean connecting;
    private boolean closed;
    private boolean flushing;
    private long retryNanos;

    /** When the current or last connection attempt started. */
    private long attemptNanos;

    /** The address of that attempt. */
    private @Nullable InetSocketAddress attemptAddress;

    /**
     * The address at which the last attempt got no response at all, for example because the peer's machine is off.
     * Calls do not wait for another attempt there: JRaft holds its lock meanwhile.
     */
    private @Nullable InetSocketAddress silent;

    private volatile String lastFailure = "";

    /**
     * The reasons for failed attempts since the last connection. Each is logged only once, even if several addresses
     * are tried in turn.
     */
    private final Set<String> loggedFailures = new HashSet<>();

    /** Calls that were sent or wait for the connection, in the order in which they were made. */
    private final Map<Long, Call> calls = new LinkedHashMap<>();

    /** The next check of timeouts, and its time. It is null while no call waits. */
    private @Nullable ScheduledFuture<?> sweeper;

    private long sweepNanos;

    /** When the current connection last received something. */
    private long heardNanos;

    /** Whether a ping was sent since then, and when. */
    private boolean pinged;

    private long pingedNanos;

    PeerLink(Network network, String peer, Lane lane) {
        this.network = network;
        this.loop = network.loop;
        this.peer = peer;
        this.lane = lane;
        this.limit = new ConnectLimit(network.options.connectMillis(), network.ticker);
        this.silenceNanos =
                Math.max(SILENCE_NANOS_MIN, TimeUnit.MILLISECONDS.toNanos(network.options.patienceMillis()));
        this.retryNanos = network.ticker.nanos();
    }

    /** Returns whether a message can be sent now. May be called from any thread. */
    boolean ready() {
        Channel channel = live;
        return channel != null && channel.isActive() && channel.isWritable();
    }

    /** Reserves room for a call. May be called from any thread. */
    void reserve() throws NotSentException {
        int most = network.options.maxCallsInFlight() * (lane == Lane.ROOT ? 1 : SHARDS_MAX);
        if (reserved.incrementAndGet() > most) {
            release();
            throw new NotSentException(
                    most + " calls to " + peer + " wait for an answer, which is the limit (maxCallsInFlight)",
                    lane != Lane.ROOT);
        }
    }

    private void release() {
        reserved.decrementAndGet();
    }

    /**
     * Sends a call for which room was reserved. May be called from any thread. The calls of one thread are sent in
     * order.
     */
    void send(Call call) {
        if (!onLoop(() -> accept(call))) {
            finish(call, null, new NotSentException("the transport is closed"));
        }
    }

    /** Returns why there is no connection, in words, or an empty string. May be called from any thread. */
    String trouble() {
        return live == null ? lastFailure : "";
    }

    /** Starts to connect if there is no connection. May be called from any thread. */
    void connectSoon() {
        onLoop(this::connect);
    }

    /** Closes the connection. The next call opens a new one. May be called from any thread. */
    void disconnect() {
        onLoop(this::drop);
    }

    /** Closes the link permanently. May be called from any thread. */
    void close() {
        onLoop(() -> {
            closed = true;
            if (sweeper != null) {
                sweeper.cancel(false);
            }
            drop();
            failAll("the transport is closed", true);
        });
    }

    private boolean onLoop(Runnable task) {
        try {
            loop.execute(task);
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    private void accept(Call call) {
        if (closed) {
            finish(call, null, new NotSentException("the transport is closed"));
            return;
        }
        Channel channel = live;
        if (channel == null && (!connect() || (silent != null && silent.equals(attemptAddress)))) {
            finish(call, null, new NotSentException("there is no connection to " + peer + ": " + lastFailure));
            return;
        }
        sweepBy(call.deadlineNanos());
        calls.put(call.number(), call);
        if (channel != null) {
            write(channel, call);
        }
    }

    private void write(Channel channel, Call call) {
        calls.replace(call.number(), call.sent());
        Network.write(channel, call.frame().retainedDuplicate(), call.release());
        if (!flushing) {
            flushing = true;
            // Flush after the calls that are already queued, so that they share one system call.
            loop.execute(() -> {
                flushing = false;
                channel.flush();
            });
        }
    }

    /** Starts to connect. Returns false if an attempt has just failed or the peer's address is unknown. */
    private boolean connect() {
        if (connecting || live != null) {
            return true;
        }
        if (closed || network.ticker.nanos() - retryNanos < 0) {
            return false;
        }
        InetSocketAddress address = network.addresses.resolve(peer);
        if (address == null) {
            lastFailure = "its address is unknown";
            retryNanos = network.ticker.nanos() + RETRY_NANOS;
            return false;
        }
        connecting = true;
        attemptNanos = network.ticker.nanos();
        attemptAddress = address;
        int tcpMillis = limit.tcpMillis();
        ChannelFuture attempt = bootstrap(tcpMillis).connect(address);
        current = attempt.channel();
        attempt.addListener(done -> {
            Throwable cause = done.cause();
            if (cause instanceof ConnectTimeoutException) {
                lost(attempt.channel(), ConnectLimit.timedOut(tcpMillis));
            } else if (!done.isSuccess()) {
                lost(attempt.channel(), cause == null ? "cancelled" : String.valueOf(cause.getMessage()));
            }
        });
        int millis = limit.millis();
        var _ = loop.schedule(() -> giveUp(attempt.channel(), millis), millis, TimeUnit.MILLISECONDS);
        return true;
    }

    private void giveUp(Channel attempt, int millis) {
        if (connecting && attempt.equals(current)) {
            lost(attempt, ConnectLimit.timedOut(millis));
            TlsCredentials.abort(attempt);
        }
    }

    private Bootstrap bootstrap(int tcpMillis) {
        int pending = network.options.maxPendingBytes();
        return new Bootstrap()
                .group(loop)
                .channel(NioSocketChannel.class)
                .option(ChannelOption.TCP_NODELAY, true)
                .option(ChannelOption.SO_KEEPALIVE, true)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, tcpMillis)
                .option(ChannelOption.WRITE_BUFFER_WATER_MARK, new WriteBufferWaterMark(pending / 2, pending))
                .handler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        TlsCredentials tls = network.security.tls();
                        if (tls != null) {
                            channel.pipeline().addLast(tls.handler(channel.alloc(), true));
                        }
                        FrameDecoder decoder = network.addFraming(channel, FrameFormat.MAX_ANSWER_BYTES);
                        channel.pipeline().addLast(new Handler(decoder));
                    }
                });
    }

    /** Handles the frames of the connection. */
    private final class Handler extends SimpleChannelInboundHandler<Frame> {

        private final FrameDecoder decoder;
        private final CallerGreeting greeting;

        Handler(FrameDecoder decoder) {
            this.decoder = decoder;
            TransportIdentity self = network.identity;
            this.greeting = new CallerGreeting(
                    new Hello(self.cluster(), self.node(), peer)
                            .ofMember(self.member())
                            .on(lane),
                    network.security);
        }

        @Override
        public void channelActive(ChannelHandlerContext context) {
            if (network.security.tls() == null) {
                begin(context);
            }
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event instanceof SslHandshakeCompletionEvent handshake) {
                if (handshake.isSuccess()) {
                    begin(context);
                } else {
                    exceptionCaught(context, handshake.cause());
                }
            }
        }

        /** Sends the first frame of the connection, or of the TLS session on which the greeting has agreed. */
        private void begin(ChannelHandlerContext context) {
            try {
                if (greeting.awaitsTls()) {
                    say(context, MessageKind.PROOF, greeting.proof(SecretTls.binding(context.channel())));
                } else {
                    say(context, MessageKind.HELLO, greeting.begin(TlsCredentials.names(context.channel())));
                }
            } catch (GreetingException e) {
                end(context, String.valueOf(e.getMessage()));
            }
        }

        private void say(ChannelHandlerContext context, MessageKind kind, byte[] body) {
            var _ = context.writeAndFlush(FrameFormat.encode(context.alloc(), kind, 0, body), context.voidPromise());
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, Frame frame) {
            frame.release(); // From here on, an answer is in the memory of its caller.
            heardNanos = network.ticker.nanos();
            pinged = false;
            if (greeting.answer() == null) {
                greet(context, frame);
                return;
            }
            String refusal = greeting.clearTextRefusal();
            if (refusal != null) {
                end(context, refusal);
                return;
            }
            switch (frame.kind()) {
                case RESPONSE -> answered(frame);
                case FAILURE -> refused(context.channel(), frame);
                case HELLO, REQUEST, CHALLENGE, PROOF ->
                    end(context, "the peer sent a frame that only the caller of a connection may send");
            }
        }

        private void greet(ChannelHandlerContext context, Frame frame) {
            try {
                byte[] proof = greeting.next(frame);
                if (proof != null) {
                    say(context, MessageKind.PROOF, proof);
                } else if (greeting.awaitsTls()) {
                    network.security.secretTls().start(context.channel(), true);
                } else {
                    decoder.trust();
                    greeted(context.channel());
                }
            } catch (GreetingException e) {
                end(context, String.valueOf(e.getMessage()));
            }
        }

        private void end(ChannelHandlerContext context, String why) {
            lost(context.channel(), why);
            var _ = context.close();
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            lost(
                    context.channel(),
                    greeting.answer() == null
                            ? limit.whyClosed(attemptNanos, CallerGreeting.SILENT)
                            : "the connection was closed");
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            String words = TlsCredentials.words(cause, network.security.tls());
            boolean hungUp = greeting.answer() == null && TlsCredentials.isHangUp(cause);
            end(context, hungUp ? limit.whyClosed(attemptNanos, words) : words);
        }
    }

    private void greeted(Channel channel) {
        if (!channel.equals(current) || live != null) {
            return;
        }
        connecting = false;
        silent = null;
        live = channel;
        lastFailure = "";
        loggedFailures.clear();
        logger.info("connected to {} at {}", lane.nameFor(peer), channel.remoteAddress());
        List.copyOf(calls.values()).forEach(call -> write(channel, call));
        network.groupsOn(lane).forEach(each -> each.connectListeners.forEach(listener -> listener.accept(peer)));
    }

    private void answered(Frame frame) {
        Call call = calls.remove(frame.call());
        if (call == null) {
            return; // The call has timed out.
        }
        try {
            finish(
                    call,
                    frame.message() >= MessageNumbers.FIRST_OWN ? frame.body() : MessageNumbers.parse(frame),
                    null);
        } catch (InvalidProtocolBufferException e) {
            finish(call, null, new RemotingException("cannot decode the answer of " + peer, e));
        }
    }

    private void refused(Channel channel, Frame frame) {
        String words = frame.text();
        if (frame.call() == 0) {
            lost(channel, words);
            var _ = channel.close();
            return;
        }
        Call call = calls.remove(frame.call());
        if (call != null) {
            String why = peer + " refused the call: " + words;
            boolean isBusy = frame.message() == FrameFormat.BUSY;
            boolean isUnsent = isBusy || frame.message() == FrameFormat.NOT_TAKEN;
            finish(call, null, isUnsent ? new NotSentException(why, isBusy) : new RemotingException(why));
        }
    }

    private void drop() {
        Channel channel = current;
        if (channel != null) {
            lost(channel, "this node closed the connection");
            var _ = channel.close();
        }
    }

    /** Handles the end of a connection or of an attempt. */
    private void lost(Channel channel, String why) {
        if (!channel.equals(current)) {
            return;
        }
        boolean sent = live != null;
        if (sent) {
            logger.info("lost the connection to {}: {}", lane.nameFor(peer), why);
        } else if (loggedFailures.size() < LOGGED_FAILURES_MAX && loggedFailures.add(why)) {
            logger.info("cannot connect to {}: {}", lane.nameFor(peer), why);
        }
        InetSocketAddress tried = attemptAddress;
        if (connecting && tried != null) {
            network.addresses.unreachable(peer, tried);
            limit.failed(attemptNanos);
            long now = network.ticker.nanos();
            retryNanos = now + RETRY_NANOS;
            if (now - attemptNanos >= TimeUnit.MILLISECONDS.toNanos(network.options.connectMillis()) / 2) {
                silent = tried;
            } else if (tried.equals(silent)) {
                silent = null;
            }
        }
        lastFailure = why;
        connecting = false;
        current = null;
        live = null;
        failAll(why, sent);
    }

    private void failAll(String why, boolean sent) {
        List<Call> failed = new ArrayList<>(calls.values());
        calls.clear();
        String words = "the call to " + peer + " failed: " + why;
        failed.forEach(call -> finish(call, null, sent ? new RemotingException(words) : new NotSentException(words)));
    }

    private void sweepBy(long deadlineNanos) {
        if (sweeper != null && deadlineNanos - sweepNanos >= 0) {
            return;
        }
        long now = network.ticker.nanos();
        long nanos = Math.clamp(deadlineNanos - now, SWEEP_NANOS_MIN, SWEEP_NANOS_MAX);
        if (sweeper != null) {
            if (now + nanos - sweepNanos >= 0) {
                return;
            }
            sweeper.cancel(false);
        }
        sweepNanos = now + nanos;
        sweeper = loop.schedule(this::sweep, nanos, TimeUnit.NANOSECONDS);
    }

    private void sweep() {
        sweeper = null;
        long now = network.ticker.nanos();
        List<Call> late = new ArrayList<>();
        for (Iterator<Call> each = calls.values().iterator(); each.hasNext(); ) {
            Call call = each.next();
            if (call.isLate(now)) {
                each.remove();
                late.add(call);
            } else {
                sweepBy(call.deadlineNanos());
            }
        }
        // While there is no connection, the calls have not been sent.
        boolean sent = live != null;
        String words = "the call timed out: " + (sent ? "no answer from " : "no connection to ") + peer;
        late.forEach(
                call -> finish(call, null, sent ? new InvokeTimeoutException(words) : new NotSentException(words)));
        if (sent && !late.isEmpty() && isSilent(now)) {
            replaceSilent();
        } else if (lane != Lane.ROOT && !pinged && !calls.isEmpty() && now - heardNanos >= PING_NANOS) {
            ping(now);
        }
    }

    private boolean isSilent(long now) {
        return lane == Lane.ROOT ? now - heardNanos >= silenceNanos : pinged && now - pingedNanos >= silenceNanos;
    }

    /** Sends a request that the peer's event loop refuses at once. The answer is ignored. */
    private void ping(long now) {
        Channel channel = live;
        if (channel != null) {
            pinged = true;
            pingedNanos = now;
            PingRequest ping = PingRequest.newBuilder().setSendTimestamp(0).build();
            ByteBuf frame = FrameFormat.encode(
                    channel.alloc(),
                    MessageKind.REQUEST,
                    network.nextCall(),
                    Envelope.NODE,
                    MessageNumbers.of(ping),
                    ping);
            var _ = channel.writeAndFlush(frame, channel.voidPromise());
        }
    }

    /**
     * Closes a connection that receives nothing any more, not even its end. The peer's machine may have lost power, or
     * a device on the way may have dropped the connection. TCP itself would notice only after minutes. If the peer is
     * only slow, it reconnects.
     */
    private void replaceSilent() {
        Channel channel = current;
        if (channel != null) {
            lost(
                    channel,
                    "it timed out: nothing was received for " + TimeUnit.NANOSECONDS.toMillis(silenceNanos) + " ms");
            var _ = channel.close();
        }
    }

    private void finish(Call call, @Nullable Object answer, @Nullable Throwable failure) {
        release();
        call.complete(answer, failure);
    }
}
