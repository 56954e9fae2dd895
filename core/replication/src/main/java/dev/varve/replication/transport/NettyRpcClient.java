package dev.varve.replication.transport;

import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.InvokeTimeoutException;
import com.alipay.sofa.jraft.error.RemotingException;
import com.alipay.sofa.jraft.option.RpcOptions;
import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.InvokeContext;
import com.alipay.sofa.jraft.rpc.RpcClient;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Message;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.UnpooledByteBufAllocator;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls other nodes for one Raft group. An endpoint consists of a node's name and its member number. The transport
 * finds a link by the name; JRaft on the other side checks the number. Thread-safe once {@link #use} has been called.
 */
public final class NettyRpcClient implements RpcClient {

    private static final Logger logger = LoggerFactory.getLogger(NettyRpcClient.class);

    private final CopyOnWriteArrayList<ReplicatorGroup> listeners = new CopyOnWriteArrayList<>();

    /** The newest endpoint that JRaft used for each peer, by name. */
    private final Map<String, Endpoint> endpoints = new ConcurrentHashMap<>();

    /** The answers that wait for a thread, or are being handled by one. */
    private final AtomicInteger queuedAnswers = new AtomicInteger();

    private volatile @Nullable RaftTransport transport;
    private volatile boolean stopped;

    NettyRpcClient() {}

    /** Sets the transport for all calls. Must be called once, before any other method. */
    void use(RaftTransport newTransport) {
        transport = newTransport;
        newTransport.connectListeners.add(this::connected);
    }

    @Override
    public boolean init(RpcOptions options) {
        return transport != null;
    }

    @Override
    public void shutdown() {
        stopped = true;
    }

    @Override
    public boolean checkConnection(Endpoint endpoint) {
        return link(endpoint).ready();
    }

    @Override
    public boolean checkConnection(Endpoint endpoint, boolean createIfAbsent) {
        PeerLink link = link(endpoint);
        if (link.ready()) {
            return true;
        }
        if (createIfAbsent) {
            link.connectSoon();
        }
        return false;
    }

    @Override
    public void closeConnection(Endpoint endpoint) {
        link(endpoint).disconnect();
    }

    @Override
    public void registerConnectEventListener(ReplicatorGroup group) {
        listeners.add(group);
    }

    /**
     * Notifies JRaft of a new connection. Called on the event loop. JRaft takes the node's lock, so a worker notifies
     * it.
     */
    private void connected(String peer) {
        Endpoint endpoint = endpoints.get(peer);
        if (endpoint == null || stopped) {
            return;
        }
        for (ReplicatorGroup group : listeners) {
            try {
                transport().workers().execute(() -> group.checkReplicator(new PeerId(endpoint, 0), true));
            } catch (RejectedExecutionException e) {
                logger.warn("cannot notify Raft that {} is connected: the node is overloaded or stopping", peer);
            }
        }
    }

    private RaftTransport transport() {
        RaftTransport network = transport;
        if (network == null) {
            throw new IllegalStateException("the client has no transport yet");
        }
        return network;
    }

    private PeerLink link(Endpoint endpoint) {
        endpoints.put(endpoint.getIp(), endpoint);
        return transport().raftLink(endpoint.getIp());
    }

    @Override
    public Object invokeSync(Endpoint endpoint, Object request, @Nullable InvokeContext context, long timeoutMillis)
            throws InterruptedException, RemotingException {
        if (transport().network.loop.inEventLoop()) {
            throw new IllegalStateException(
                    "a blocking call must not run on the event loop, which receives the answer");
        }
        CompletableFuture<Object> answer = new CompletableFuture<>();
        invokeAsync(endpoint, request, context, new Awaited(answer), timeoutMillis);
        try {
            // The link enforces the timeout. This longer one only ends the wait if the event loop is gone.
            return answer.get(timeoutMillis + 1000, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new InvokeTimeoutException("the call timed out: no answer from " + endpoint.getIp());
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RemotingException failure) {
                throw failure;
            }
            throw new RemotingException(e.getCause());
        }
    }

    /**
     * Completes the future of a blocking call on the event loop, not on a worker. While JRaft waits for the answer to a
     * ping it holds the node's lock, and all workers may be waiting for that lock.
     */
    private record Awaited(CompletableFuture<Object> answer) implements InvokeCallback {

        @Override
        public void complete(@Nullable Object result, @Nullable Throwable error) {
            if (error != null) {
                answer.completeExceptionally(error);
            } else {
                answer.complete(result);
            }
        }

        @Override
        public Executor executor() {
            return Runnable::run;
        }
    }

    @Override
    public void invokeAsync(
            Endpoint endpoint,
            Object request,
            @Nullable InvokeContext context,
            InvokeCallback callback,
            long timeoutMillis)
            throws RemotingException {
        if (stopped) {
            throw new RemotingException("the client is stopped");
        }
        RaftTransport sender = transport();
        Message message = (Message) request;
        long call = sender.network.nextCall();
        if (message instanceof AppendEntriesRequest append && EntryLender.hasPlaceholder(append)) {
            EntryLender.Loan loan =
                    sender.lender.take(append.getEntriesList().getLast().getChecksum());
            if (loan == null) {
                throw new NotSentException("a large entry has left the memory before it was sent");
            }
            ByteBuf frame = FrameFormat.encodeLent(call, sender.envelope, append, loan.data());
            sender.send(
                    link(endpoint),
                    frame,
                    loan::close,
                    timeoutMillis,
                    new Answered(endpoint, message, callback, callback));
            return;
        }
        ByteBuf frame = FrameFormat.encode(
                UnpooledByteBufAllocator.DEFAULT,
                MessageKind.REQUEST,
                call,
                sender.envelope,
                MessageNumbers.of(message),
                message);
        InvokeCallback queued = isHeartbeat(message) ? new InOrder(callback, sender) : callback;
        // JRaft awaits a vote only until its next attempt, which may be less than the way to a distant voter.
        long millis = message instanceof RequestVoteRequest
                ? Math.max(timeoutMillis, sender.network.options.patienceMillis())
                : timeoutMillis;
        sender.send(link(endpoint), frame, null, millis, new Answered(endpoint, message, callback, queued));
    }

    /**
     * Offers an answer to the {@link Shortcut}, unless an earlier one waits for its thread or is being handled. So the
     * answers keep their order, and no two answers to heartbeats are handled at once; see {@link InOrder}.
     */
    private final class Answered implements Call.Quick {
        private final Endpoint peer;
        private final Message request;
        private final InvokeCallback direct;
        private final InvokeCallback queued;

        Answered(Endpoint peer, Message request, InvokeCallback direct, InvokeCallback queued) {
            this.peer = peer;
            this.request = request;
            this.direct = direct;
            this.queued = queued;
        }

        @Override
        public boolean tryComplete(@Nullable Object answer) {
            if (request instanceof AppendEntriesRequest append
                    && answer instanceof AppendEntriesResponse reply
                    && reply.getSuccess()) {
                long index = append.getPrevLogIndex() + append.getEntriesCount();
                transport().acknowledgements.acknowledged(peer.toString(), index, DebtField.of(reply));
            }
            if (answer instanceof Message message
                    && queuedAnswers.get() == 0
                    && transport().shortcut.tryAnswer(peer, request, message, () -> direct.complete(answer, null))) {
                return true;
            }
            queuedAnswers.incrementAndGet();
            return false;
        }

        @Override
        public void complete(@Nullable Object result, @Nullable Throwable error) {
            try {
                queued.complete(result, error);
            } finally {
                queuedAnswers.decrementAndGet();
            }
        }

        @Override
        public @Nullable Executor executor() {
            return queued.executor();
        }
    }

    /** Requests with entries have data. Probes have it too, but it is empty. */
    private static boolean isHeartbeat(Message message) {
        return message instanceof AppendEntriesRequest append && append.getEntriesCount() == 0 && !append.hasData();
    }

    /**
     * Reports the answers to heartbeats one after another. When JRaft confirms a read, it sends heartbeats to all peers
     * with one shared closure, and gives an answer to that closure in two steps. If two threads did that at once, a
     * refusal could be counted as a confirmation, and a deposed leader could answer an old value.
     */
    private record InOrder(InvokeCallback callback, RaftTransport sender) implements InvokeCallback {

        @Override
        public void complete(@Nullable Object result, @Nullable Throwable error) {
            if (error == null && !sender.isHeartbeatWorker()) { // The worker's queue was full.
                callback.complete(null, new RemotingException("the node is overloaded: an answer was dropped"));
            } else {
                callback.complete(result, error);
            }
        }

        @Override
        public Executor executor() {
            return sender.heartbeatWorker();
        }
    }
}
