package dev.varve.replication.transport;

import com.alipay.sofa.jraft.error.RemotingException;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.PingRequest;
import com.alipay.sofa.jraft.util.Endpoint;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Allocator;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Transports of a few nodes on loopback that know each other, and a client of each. */
public final class Peers implements Closeable {

    static final String CLUSTER = "test";

    private final Map<String, InetSocketAddress> addresses = new ConcurrentHashMap<>();
    private final List<Closeable> open = new ArrayList<>();

    /** Patient: a connection is made in the end, however busy the machine is. */
    private static final TransportOptions PATIENT = new TransportOptions(16 << 20, 1024, 64 << 20, 256, 15_000);

    /** Is charged by the transports that start from now on. */
    Allocator allocator = Allocator.unlimited();

    RaftTransport start(String node, TransportOptions options) throws IOException {
        return start(node, options, Ticker.system());
    }

    public RaftTransport start(String node, TransportOptions options, Ticker ticker) throws IOException {
        return start(node, TransportSecurity.none(), options, ticker);
    }

    RaftTransport start(String node, TransportSecurity security) throws IOException {
        return start(node, security, PATIENT, Ticker.system());
    }

    RaftTransport startMember(TransportIdentity identity) throws IOException {
        return start(identity, TransportSecurity.none(), PATIENT, Ticker.system());
    }

    RaftTransport start(String node, TransportSecurity security, TransportOptions options, Ticker ticker)
            throws IOException {
        return start(new TransportIdentity(CLUSTER, node), security, options, ticker);
    }

    private RaftTransport start(
            TransportIdentity identity, TransportSecurity security, TransportOptions options, Ticker ticker)
            throws IOException {
        RaftTransport transport =
                RaftTransport.start(identity, security, addresses::get, anyPort(), options, ticker, allocator);
        open.add(transport::close);
        addresses.put(identity.node(), transport.address());
        return transport;
    }

    public RaftTransport start(String node) throws IOException {
        return start(node, PATIENT);
    }

    /** From now on others look for the node there. */
    void move(String node, InetSocketAddress address) {
        addresses.put(node, address);
    }

    NettyRpcClient client(RaftTransport transport) {
        NettyRpcClient client = new NettyRpcClient();
        client.use(transport);
        open.addFirst(client::shutdown);
        return client;
    }

    /** The endpoint under which JRaft would know a peer. */
    static Endpoint endpoint(String peer) {
        return new Endpoint(peer, 0);
    }

    static InetSocketAddress anyPort() {
        return new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    }

    static PingRequest ping(long stamp) {
        return PingRequest.newBuilder().setSendTimestamp(stamp).build();
    }

    /** Pings and gives the code that came back. */
    static int call(NettyRpcClient client, String peer, long stamp, long timeoutMillis)
            throws InterruptedException, RemotingException {
        return ((ErrorResponse) client.invokeSync(Peers.endpoint(peer), ping(stamp), timeoutMillis)).getErrorCode();
    }

    /** Pings until the peer answers: one that has come back is called again within the retry delay. */
    static int callUntilAnswered(NettyRpcClient client, String peer, long stamp, long timeoutMillis)
            throws InterruptedException {
        while (true) {
            try {
                return call(client, peer, stamp, timeoutMillis);
            } catch (RemotingException e) {
                Thread.onSpinWait();
            }
        }
    }

    /** Pings without waiting. */
    static CompletableFuture<Object> callAsync(NettyRpcClient client, String peer, Object request, long timeoutMillis) {
        CompletableFuture<Object> answer = new CompletableFuture<>();
        try {
            client.invokeAsync(
                    Peers.endpoint(peer),
                    request,
                    (@Nullable Object result, @Nullable Throwable error) -> {
                        if (error != null) {
                            answer.completeExceptionally(error);
                        } else {
                            answer.complete(result);
                        }
                    },
                    timeoutMillis);
        } catch (InterruptedException | RemotingException e) {
            answer.completeExceptionally(e);
        }
        return answer;
    }

    @Override
    public void close() throws IOException {
        for (Closeable each : open) {
            each.close();
        }
    }

    /** Returns the handler that a transport has for a message. */
    public static CallHandler handler(RaftTransport transport, int number) {
        return Objects.requireNonNull(transport.handlers.get(number));
    }

    /** Returns the open connections that other nodes have made to a transport. */
    public static Set<Object> connections(RaftTransport transport) {
        return Set.copyOf(CompletableFuture.supplyAsync(transport.network.server::identified, transport.network.loop)
                .join());
    }
}
