package dev.varve.replication.transport;

import static java.util.Objects.requireNonNull;

import com.alipay.sofa.jraft.rpc.Connection;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.util.concurrent.DefaultEventExecutor;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Future;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A connection that a peer made to this node. It stops reading while too many of the peer's calls are in progress or
 * too many answers wait to be sent. So a peer cannot fill this node's memory. A connection of the shards refuses
 * the surplus calls of a shard instead, and keeps reading those of the others: see {@link ShardCalls}.
 *
 * <p>Confined to its event loop, except for the methods of {@link Connection} and the answers, which any thread may
 * use.
 */
final class ServerConnection extends SimpleChannelInboundHandler<Frame> implements Connection {

    private static final Logger logger = LoggerFactory.getLogger(ServerConnection.class);

    private final NettyRpcServer server;
    private final Network network;
    private final Channel channel;
    private final FrameDecoder decoder;
    private final CalleeGreeting greeting;
    private final Map<String, Object> attributes = new ConcurrentHashMap<>();
    /** Runs the requests that JRaft wants in order, and finally the end of the connection. */
    private final EventExecutor ordered;

    private final AtomicInteger queued = new AtomicInteger();

    /** Completes when the peer's earlier connections have ended; null if there were none. */
    private @Nullable Future<?> before;

    /** The authenticated identity of the peer. The next field is set only when the connection may be used. */
    private @Nullable Hello claimed;

    private @Nullable String peer;
    private Lane lane = Lane.ROOT;

    /** The calls of each shard, by its transport. Empty on the lane of the root. */
    private final Map<RaftTransport, ShardCalls> shards = new HashMap<>();

    /** The calls in progress. */
    private final Set<Answer> inProgress = new HashSet<>();

    /** Size of the requests in progress. */
    private long inProgressBytes;

    private final long acceptedNanos;
    private boolean flushing;
    private boolean ended;

    ServerConnection(NettyRpcServer server, Channel channel, FrameDecoder decoder) {
        this.server = server;
        this.network = server.network();
        this.channel = channel;
        this.decoder = decoder;
        this.acceptedNanos = network.ticker.nanos();
        this.greeting = new CalleeGreeting(network.identity, network.security);
        this.ordered = new DefaultEventExecutor(
                new DefaultThreadFactory("varve-raft-append-" + network.identity.node(), true));
        decoder.letWritesWait(network.options, this::regulate);
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        int millis = server.limit().millis();
        var _ = context.executor().schedule(() -> requireHello(millis), millis, TimeUnit.MILLISECONDS);
    }

    /** Returns whether the peer has not proven its identity yet. */
    boolean isStranger() {
        return claimed == null;
    }

    private void requireHello(int millis) {
        if (claimed == null && !ended) {
            server.abandoned(channel, ConnectLimit.timedOut(millis));
            end(false);
            TlsCredentials.abort(channel);
        }
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, Frame frame) {
        String refusal = greeting.clearTextRefusal();
        if (ended) {
            frame.release();
        } else if (peer == null) {
            greet(frame);
        } else if (refusal != null) {
            frame.release();
            refuse(refusal);
        } else if (frame.isSkipped()) {
            busy(frame, "it has no free memory for a large message (--memory)");
        } else if (frame.kind() == MessageKind.REQUEST) {
            dispatch(frame);
        } else {
            frame.release();
            refuse("a calling node must send requests, not a frame of kind " + frame.kind());
        }
    }

    private void greet(Frame frame) {
        if (greeting.awaitsTls() && SecretTls.isShakingHands(channel)) { // No refusal could be sent now.
            server.refused(channel, "a calling node must wait for the answer to its hello");
            end(false);
            TlsCredentials.abort(channel);
            return;
        }
        byte[] challenge;
        try {
            if (greeting.awaitsTls()) {
                greeting.bind(SecretTls.binding(channel));
            }
            challenge = greeting.next(frame, TlsCredentials.names(channel));
        } catch (GreetingException e) {
            refuse(String.valueOf(e.getMessage()));
            return;
        }
        if (challenge != null) {
            var _ = channel.writeAndFlush(FrameFormat.encode(channel.alloc(), MessageKind.CHALLENGE, 0, challenge));
            if (greeting.awaitsTls()) {
                network.security.secretTls().start(channel, false);
            }
        }
        Hello caller = greeting.caller();
        if (caller == null) {
            return;
        }
        if (caller.asks()) {
            tellCluster();
            return;
        }
        claimed = caller;
        lane = caller.lane();
        server.admit(caller, this);
    }

    /** Sends the name of this node's cluster to a node that belongs to none yet, and closes the connection. */
    private void tellCluster() {
        var _ = channel.writeAndFlush(hello()).addListener(ChannelFutureListener.CLOSE);
        end(false);
    }

    private ByteBuf hello() {
        return FrameFormat.encode(channel.alloc(), MessageKind.HELLO, 0, greeting.answer());
    }

    /** Delays {@link #welcome} until the given future is complete. */
    void waitFor(Future<?> earlier) {
        before = earlier;
    }

    /** Opens the connection for requests, because the peer's earlier connections have ended. */
    void welcome() {
        Hello caller = claimed;
        if (ended || caller == null) {
            return;
        }
        peer = caller.from();
        decoder.trust();
        var _ = channel.writeAndFlush(hello());
    }

    private void refuse(String words) {
        if (Hello.isWithoutCluster(words)) {
            server.abandoned(channel, words);
        } else {
            server.refused(channel, words);
        }
        var _ = channel.writeAndFlush(FrameFormat.encodeFailure(channel.alloc(), 0, words))
                .addListener(ChannelFutureListener.CLOSE);
        end(false);
    }

    private void dispatch(Frame frame) {
        Envelope envelope = frame.envelope();
        if ((envelope == null) != (lane == Lane.ROOT)) {
            frame.release();
            refuse("a request must have an envelope on the connections of the shards, and none on that of the root");
        } else if (envelope == null) {
            dispatch(frame, new Answer(frame, null));
        } else {
            dispatch(frame, envelope);
        }
    }

    /** Hands a request to the replica of a shard. No request creates one. */
    private void dispatch(Frame frame, Envelope envelope) {
        RaftTransport owner = network.shards.get(envelope.shard());
        if (owner == null || !envelope.equals(owner.envelope)) {
            notTaken(
                    frame,
                    "it has no replica of shard " + envelope.shard()
                            + (owner == null ? "" : " in epoch " + envelope.epoch()));
            return;
        }
        ShardCalls calls = shards.get(owner);
        if (calls == null) {
            calls = new ShardCalls(owner, () -> server.later(() -> fail(owner, "the replica does not keep up")));
            shards.put(owner, calls);
        }
        boolean handled = frame.message() < MessageNumbers.FIRST_OWN
                ? !owner.processors.isEmpty()
                : owner.handlers.containsKey(frame.message());
        ShardCalls.Load load = calls.loadOf(frame.message());
        if (!handled) {
            notTaken(
                    frame, "shard " + envelope.shard() + " does not handle message number " + frame.message() + " now");
        } else if (!load.hasRoom(frame.body().length, inProgressBytes)) {
            busy(frame, "too many calls for shard " + envelope.shard() + " are in progress");
        } else {
            Answer answer = new Answer(frame, calls);
            answer.owner = owner;
            answer.load = load;
            load.began(answer.requestBytes);
            dispatch(frame, answer);
        }
    }

    private void notTaken(Frame frame, String words) {
        frame.release();
        write(FrameFormat.encodeNotTaken(channel.alloc(), frame.call(), words));
    }

    private void busy(Frame frame, String words) {
        frame.release();
        write(FrameFormat.encodeBusy(channel.alloc(), frame.call(), words));
    }

    private void dispatch(Frame frame, Answer answer) {
        inProgress.add(answer);
        inProgressBytes += answer.requestBytes;
        regulate();
        if (frame.message() >= MessageNumbers.FIRST_OWN) {
            dispatchOwn(frame, answer);
            return;
        }
        try {
            Message request = MessageNumbers.parse(frame);
            String type = request.getClass().getName();
            RpcProcessor<?> processor = answer.find(each -> each.processors.get(type));
            if (processor == null) {
                answer.fail("this node does not handle " + request.getClass().getSimpleName());
                return;
            }
            Runnable handling = () -> handle(processor, request, answer);
            boolean mayPass =
                    processor.executorSelector() == null || answer.queued().get() == 0;
            if (!mayPass || !requireNonNull(answer.owner).shortcut.tryRequest(request, handling)) {
                enqueue(processor, answer, handling);
            }
        } catch (InvalidProtocolBufferException e) {
            answer.fail("cannot decode the request: " + e.getMessage());
        } catch (RejectedExecutionException e) {
            answer.fail("the node is overloaded or stopping");
        }
    }

    private void enqueue(RpcProcessor<?> processor, Answer answer, Runnable handling) {
        AtomicInteger waiting = answer.queued();
        executor(processor, answer).execute(() -> {
            try {
                handling.run();
            } finally {
                waiting.decrementAndGet();
            }
        });
        waiting.incrementAndGet(); // Only the event loop reads it, so it may be negative until now.
    }

    /** Handles a call of our own in the order of the connection, like the requests that JRaft wants in order. */
    private void dispatchOwn(Frame frame, Answer answer) {
        int message = frame.message(); // The reply must not keep the frame, which can be large.
        CallHandler handler = answer.find(each -> each.handlers.get(message));
        String from = peer;
        if (handler == null || from == null) {
            answer.fail("this node does not handle message number " + frame.message());
            return;
        }
        try {
            answer.ordered().execute(() -> {
                if (answer.given.get()) {
                    return;
                }
                try {
                    handler.handle(from, frame.body(), new OwnReply(answer, message));
                    answer.decoded();
                } catch (RuntimeException e) {
                    logger.error("the handler of message {} failed", frame.message(), e);
                    answer.fail("the node failed to process the request: " + e);
                }
            });
        } catch (RejectedExecutionException e) {
            answer.fail("the node is stopping");
        }
    }

    private record OwnReply(Answer call, int message) implements CallHandler.Reply {

        @Override
        public void answer(byte[] body) {
            call.sendOwn(message, body);
        }

        @Override
        public void answer(BodyWriter body) {
            call.sendOwn(message, body);
        }

        @Override
        public void holdCopy() {
            call.copies = 2;
            call.decoded();
        }

        @Override
        public void fail(String why) {
            call.fail(why);
        }
    }

    /**
     * Returns the executor that processes a request. If a processor has an executor selector, it wants its requests in
     * order. The selector itself is not used: it takes locks of JRaft that may be held for seconds, and this is the
     * event loop.
     */
    private Executor executor(RpcProcessor<?> processor, Answer answer) {
        if (processor.executorSelector() != null) {
            return answer.ordered();
        }
        Executor own = processor.executor();
        return own != null ? own : (lane == Lane.ROOT ? network.workers : network.shardWorkers()).next();
    }

    @SuppressWarnings("unchecked") // A processor is registered under the class of its requests.
    private static void handle(RpcProcessor<?> processor, Message request, Answer answer) {
        if (answer.given.get()) {
            return;
        }
        try {
            ((RpcProcessor<Message>) processor).handleRequest(answer, request);
        } catch (RuntimeException e) {
            logger.error("the processor of {} failed", request.getClass().getSimpleName(), e);
            answer.fail("the node failed to process the request: " + e);
        } finally {
            answer.releaseRequest(); // Raft has copied the entries, or has charged them itself.
        }
    }

    /** The answer to one call. May be given from any thread, once. */
    private final class Answer implements RpcContext {

        private final long call;
        private final int requestBytes;

        /** Null for a small request. A call of our own keeps it until the answer, for the decoded request. */
        private final @Nullable Account memory;

        /** The copies that remain when the request is decoded. Confined to the thread of its handler. */
        private int copies = 1;

        /** Also true if the call has failed before its turn, because its transport was closed. */
        private final AtomicBoolean given = new AtomicBoolean();

        /** The transport that handles the call. Confined to the event loop. */
        private @Nullable RaftTransport owner;

        /** What the call of a shard counts against. Confined to the event loop. */
        private ShardCalls.@Nullable Load load;

        /** Null for a call of the root. */
        private final @Nullable ShardCalls shard;

        Answer(Frame request, @Nullable ShardCalls shard) {
            this.call = request.call();
            this.requestBytes = request.body().length;
            this.memory = request.memory();
            this.shard = shard;
        }

        /** Keeps the memory of the decoded request. A second copy takes the place of the message, which is dropped. */
        void decoded() {
            if (memory != null) {
                memory.settle(copies * Allocator.sizeOf(requestBytes));
            }
        }

        void releaseRequest() {
            if (memory != null) {
                memory.close();
            }
        }

        /** Returns the executor that keeps the order of the calls. */
        Executor ordered() {
            return shard == null ? ordered : shard.ordered;
        }

        /** Returns the number of the group's Raft requests that wait for a thread, or are being handled by one. */
        AtomicInteger queued() {
            return shard == null ? queued : shard.queued;
        }

        /** Returns the first handler that a transport has for this call, or null. */
        <T> @Nullable T find(Function<RaftTransport, @Nullable T> handlerOf) {
            if (owner != null) { // The envelope has named it.
                return handlerOf.apply(owner);
            }
            for (RaftTransport transport : network.transports) {
                T handler = handlerOf.apply(transport);
                if (handler != null) {
                    owner = transport;
                    return handler;
                }
            }
            return null;
        }

        @Override
        public void sendResponse(Object response) {
            RaftTransport group = owner;
            Message message = group != null && response instanceof AppendEntriesResponse reply
                    ? DebtField.add(reply, group.debt.getAsDouble())
                    : (Message) response;
            give(FrameFormat.encode(channel.alloc(), MessageKind.RESPONSE, call, MessageNumbers.of(message), message));
        }

        void sendOwn(int number, byte[] body) {
            give(FrameFormat.encode(channel.alloc(), MessageKind.RESPONSE, call, number, body));
        }

        void sendOwn(int number, BodyWriter body) {
            give(FrameFormat.encode(channel.alloc(), MessageKind.RESPONSE, call, null, number, body));
        }

        void fail(String words) {
            give(FrameFormat.encodeFailure(channel.alloc(), call, words));
        }

        private void give(ByteBuf frame) {
            releaseRequest();
            if (!given.compareAndSet(false, true)) {
                frame.release();
                return;
            }
            try {
                channel.eventLoop().execute(() -> send(frame, this));
            } catch (RejectedExecutionException e) {
                // The transport and the connection are closed.
                frame.release();
            }
        }

        @Override
        public Connection getConnection() {
            return shard == null ? ServerConnection.this : shard;
        }

        @Override
        public String getRemoteAddress() {
            return String.valueOf(channel.remoteAddress());
        }
    }

    void failCallsOf(RaftTransport closed) {
        shards.remove(closed);
        fail(closed, "the node has closed its replica");
    }

    private void fail(RaftTransport owner, String words) {
        for (Answer answer : inProgress) {
            if (owner.equals(answer.owner)) {
                answer.fail(words);
            }
        }
    }

    private void send(ByteBuf frame, Answer answer) {
        inProgress.remove(answer);
        inProgressBytes -= answer.requestBytes;
        if (answer.load != null) {
            answer.load.ended(answer.requestBytes);
        }
        write(frame);
    }

    private void write(ByteBuf frame) {
        if (ended) {
            frame.release();
            return;
        }
        Network.write(channel, frame, network.charge(frame));
        if (!flushing) {
            flushing = true;
            channel.eventLoop().execute(this::flush);
        }
        regulate();
    }

    /** Runs after the answers that are already queued, so that they share one system call. */
    private void flush() {
        flushing = false;
        channel.flush();
    }

    private void regulate() {
        if (lane != Lane.ROOT) {
            channel.config().setAutoRead(channel.isWritable() && !decoder.isWaiting());
            return;
        }
        int calls = network.options.maxCallsInFlight();
        int bytes = network.options.maxPendingBytes();
        boolean blocked = !channel.isWritable() || decoder.isWaiting();
        boolean full = inProgress.size() >= calls || inProgressBytes >= bytes || blocked;
        // Long commands may keep seven eighths of the calls in progress for minutes.
        int callsLow = calls - Math.ceilDiv(calls, 8);
        boolean room = inProgress.size() <= callsLow && inProgressBytes <= bytes / 2 && !blocked;
        boolean reading = channel.config().isAutoRead();
        if (reading && full) {
            channel.config().setAutoRead(false);
        } else if (!reading && room) {
            channel.config().setAutoRead(true);
        }
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        regulate();
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        end();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (ended || TlsCredentials.isHangUp(cause)) {
            // The caller gave up, stopped or was killed. Its own log has the reason.
            logger.debug("the connection from {} has ended", channel.remoteAddress(), cause);
        } else if (peer == null) {
            server.refused(channel, TlsCredentials.words(cause, network.security.tls()));
        } else {
            logger.warn("closed the connection from {} ({}): {}", channel.remoteAddress(), peer, cause.toString());
        }
        end();
    }

    /** Ends the connection. Requests in progress are still completed. */
    void end() {
        end(true);
    }

    /**
     * Ends the connection. The result completes when nothing is processed any more for this connection and the earlier
     * ones for which it waited.
     */
    Future<?> endAll() {
        end(true);
        return ordered.terminationFuture();
    }

    private void end(boolean close) {
        if (!ended) {
            ended = true;
            if (!inProgress.isEmpty()) { // Some may never be answered.
                List<Answer> open = List.copyOf(inProgress);
                server.afterCommands(() -> open.forEach(Answer::releaseRequest));
            }
            server.ending(this);
            if (claimed == null) {
                server.limit().failed(acceptedNanos);
            }
            String known = peer;
            if (known != null) {
                network.groupsOn(lane)
                        .forEach(each -> each.disconnectListeners.forEach(listener -> listener.accept(known)));
            }
            // The listeners block: they wait for locks of JRaft and for its threads to end.
            String address = String.valueOf(channel.remoteAddress());
            if (lane == Lane.ROOT) {
                ordered.execute(() -> server.tellListeners(this, address));
            } else {
                List<CompletableFuture<Void>> ends =
                        shards.values().stream().map(each -> each.end(address)).toList();
                ordered.execute(() -> ends.forEach(CompletableFuture::join));
            }
            if (before != null) {
                before.addListener(done -> finish());
            } else {
                finish();
            }
        }
        if (close) {
            var _ = channel.close();
        }
    }

    private void finish() {
        var _ = ordered.shutdownGracefully(0, 1, TimeUnit.DAYS);
        Hello caller = claimed;
        if (caller != null) {
            ordered.terminationFuture().addListener(done -> server.ended(this, caller));
        }
    }

    @Override
    public @Nullable Object getAttribute(String key) {
        return attributes.get(key);
    }

    @Override
    public void setAttribute(String key, Object value) {
        attributes.put(key, value);
    }

    @Override
    public @Nullable Object setAttributeIfAbsent(String key, Object value) {
        return attributes.putIfAbsent(key, value);
    }

    @Override
    public void close() {
        var _ = channel.close();
    }
}
