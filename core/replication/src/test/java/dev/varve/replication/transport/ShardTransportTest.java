package dev.varve.replication.transport;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;

import com.alipay.sofa.jraft.rpc.Connection;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.PingRequest;
import com.google.protobuf.ByteString;
import dev.varve.replication.group.CommandRouter;
import dev.varve.replication.group.Forwarding;
import dev.varve.replication.group.ForwardingTurns;
import dev.varve.replication.group.WaitingRoom;
import dev.varve.replication.messages.Commands;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Calls;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome.Failed;
import dev.varve.storage.StoreException;
import dev.varve.storage.memory.Allocator;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.CorruptedFrameException;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ShardTransportTest {

    private static final int MESSAGE = 200;
    private static final long PATIENT_MILLIS = 600_000;
    private static final Envelope SEVEN = Envelope.of(7);
    private static final Envelope EIGHT = Envelope.of(8);
    private static final TransportOptions SMALL = new TransportOptions(64 << 10, 4, 16 << 10, 256, 15_000);

    private final Peers peers = new Peers();
    private final BlockingQueue<CallHandler.Reply> held = new LinkedBlockingQueue<>();

    @AfterEach
    void close() throws IOException {
        peers.close();
    }

    /** The answer as text, or how the call failed. */
    private static final class Outcome extends CompletableFuture<String> implements CallCallback {

        @Override
        public void answered(byte[] body) {
            complete(new String(body, UTF_8));
        }

        @Override
        public void failed(boolean unsent, String why) {
            complete((unsent ? "not taken: " : "unknown: ") + why);
        }
    }

    private static Outcome send(RaftTransport from, int bytes, long timeoutMillis) {
        Outcome outcome = new Outcome();
        from.call("b", MESSAGE, new byte[bytes], timeoutMillis, outcome);
        return outcome;
    }

    private static String call(RaftTransport from) throws Exception {
        return send(from, 1, PATIENT_MILLIS).get();
    }

    private static String callUrgently(RaftTransport from) throws Exception {
        Outcome outcome = new Outcome();
        from.callUrgently("b", MESSAGE, new byte[1], PATIENT_MILLIS, outcome);
        return outcome.get();
    }

    private static RaftTransport answering(RaftTransport transport, String answer) {
        transport.handle(MESSAGE, (from, body, reply) -> reply.answer((answer + " to " + from).getBytes(UTF_8)));
        return transport;
    }

    private RaftTransport holding(RaftTransport transport) {
        transport.handle(MESSAGE, (from, body, reply) -> held.add(reply));
        return transport;
    }

    @Test
    void eachCallReachesItsOwnGroupAndTheConnectionsOpenWhenTheyAreUsed() throws Exception {
        RaftTransport a = peers.start("a");
        RaftTransport b = answering(peers.start("b"), "root");
        answering(b.serving(SEVEN), "seven");
        answering(b.serving(EIGHT), "eight");
        answering(b.serving(Envelope.NODE), "node");

        assertThat(call(a)).isEqualTo("root to a");
        assertThat(callUrgently(a)).isEqualTo("root to a");
        assertThat(Peers.connections(b)).hasSize(1);
        assertThat(call(a.calling(SEVEN))).isEqualTo("seven to a");
        assertThat(call(a.serving(EIGHT))).isEqualTo("eight to a");
        assertThat(call(a.calling(Envelope.NODE))).isEqualTo("node to a");
        assertThat(Peers.connections(b)).hasSize(2);
        assertThat(callUrgently(a.calling(SEVEN))).isEqualTo("seven to a");
        assertThat(callUrgently(a.calling(EIGHT))).isEqualTo("eight to a");
        assertThat(Peers.connections(b)).hasSize(3);
    }

    @Test
    void messagesOfJRaftReachTheProcessorOfTheirShard() throws Exception {
        RaftTransport a = peers.start("a");
        RaftTransport b = peers.start("b");
        Echo root = Echo.answering();
        Echo seven = Echo.answering();
        b.handle(root);
        b.serving(SEVEN).handle(seven);

        assertThat(Peers.call(peers.client(a.serving(SEVEN)), "b", 70, PATIENT_MILLIS))
                .isEqualTo(70);
        assertThat(Peers.call(peers.client(a), "b", 1, PATIENT_MILLIS)).isEqualTo(1);
        assertThatThrownBy(() -> Peers.call(peers.client(a.serving(EIGHT)), "b", 80, PATIENT_MILLIS))
                .hasMessageContaining("no replica of shard 8");
        assertThat(seven.seen).containsExactly(70L);
        assertThat(root.seen).containsExactly(1L);
    }

    @Test
    void aCallForAShardThatIsNotHereIsNotTaken() throws Exception {
        RaftTransport a = peers.start("a");
        RaftTransport b = answering(peers.start("b"), "root");

        assertThat(call(a.calling(SEVEN))).isEqualTo("not taken: b refused the call: it has no replica of shard 7");
        RaftTransport seven = b.serving(SEVEN);
        assertThat(call(a.calling(SEVEN))).startsWith("not taken").contains("does not handle message number 200");
        holding(seven);
        assertThat(call(a.calling(new Envelope(7, 1)))).startsWith("not taken").endsWith("in epoch 1");

        Outcome taken = send(a.calling(SEVEN), 1, PATIENT_MILLIS);
        held.take();
        seven.close();
        assertThat(taken.get()).startsWith("unknown");
        assertThat(call(a.calling(SEVEN))).startsWith("not taken");
        answering(b.serving(SEVEN), "the next replica");
        assertThat(call(a.calling(SEVEN))).isEqualTo("the next replica to a");
    }

    @Test
    void aCalleeRefusesTheSurplusCallsOfAShardAndKeepsReading() throws Exception {
        RaftTransport a = peers.start("a", SMALL);
        RaftTransport b = peers.start("b", SMALL);
        holding(b.serving(SEVEN));
        answering(b.serving(EIGHT), "eight");
        Outcome first = send(a.calling(SEVEN), 16 << 10, PATIENT_MILLIS);

        assertThat(send(a.calling(SEVEN), 2048, PATIENT_MILLIS).get())
                .as("by bytes")
                .startsWith("not taken");
        for (int i = 1; i < SMALL.maxCallsInFlight(); i++) {
            var _ = send(a.calling(SEVEN), 1, PATIENT_MILLIS);
        }
        assertThat(call(a.calling(SEVEN))).startsWith("not taken").contains("too many calls for shard 7");
        assertThat(send(a.calling(EIGHT), 2048, PATIENT_MILLIS).get()).isEqualTo("eight to a");

        held.take().answer(new byte[0]);
        assertThat(first.get()).isEmpty();
        var _ = send(a.calling(SEVEN), 2048, PATIENT_MILLIS);
        for (int i = 0; i < SMALL.maxCallsInFlight(); i++) {
            held.take();
        }
    }

    /** Forwards all commands to b. */
    private static final class ToB extends Forwarding {
        ToB(RaftTransport transport) {
            super(
                    transport,
                    new ForwardingTurns(
                            Calls.of(transport),
                            transport::schedule,
                            (_, _) -> fail("no command is large"),
                            1 << 30,
                            0),
                    1024);
        }

        @Override
        public String leader() {
            return "b";
        }

        @Override
        public boolean leadsHere() {
            return false;
        }

        @Override
        public void decide(Command command, long deadlineNanos, Consumer<dev.varve.sequencer.Outcome> callback) {
            throw new AssertionError("a does not lead");
        }
    }

    @Test
    void otherCallsKeepNoWriteOutAndASurplusWriteIsNotRepeatedBehindLaterOnes() throws Exception {
        RaftTransport a = peers.start("a", SMALL).calling(SEVEN);
        RaftTransport seven = holding(peers.start("b", SMALL).serving(SEVEN));
        Semaphore writes = new Semaphore(0);
        seven.limitApart(MessageIds.FORWARD);
        seven.handle(MessageIds.FORWARD, (from, body, reply) -> writes.release());
        for (int i = 0; i < SMALL.maxCallsInFlight(); i++) {
            var _ = send(a, 1, PATIENT_MILLIS);
            var _ = held.take();
        }
        CommandRouter router = new CommandRouter(new ToB(a), () -> 0, 1, 1 << 30, new WaitingRoom(() -> true));
        CompletableFuture<StoreException> surplus = new CompletableFuture<>();
        Command write = Commands.put(new byte[1], new byte[1]);
        long deadlineNanos = SECONDS.toNanos(600);

        for (int i = 0; i < SMALL.maxCallsInFlight(); i++) {
            router.submit(write, deadlineNanos, _ -> {});
        }
        router.submit(write, deadlineNanos, outcome -> surplus.complete(((Failed) outcome).failure()));

        assertThat(surplus.get(50, SECONDS).kind()).isEqualTo(StoreException.Kind.OVERLOADED);
        assertThat(writes.tryAcquire(SMALL.maxCallsInFlight(), 50, SECONDS)).isTrue();
    }

    @Test
    void aBlockedHandlerHoldsUpOnlyItsOwnShard() throws Exception {
        RaftTransport a = peers.start("a");
        RaftTransport b = answering(peers.start("b"), "root");
        answering(b.serving(EIGHT), "eight");
        CompletableFuture<Void> free = new CompletableFuture<>();
        AtomicLong handled = new AtomicLong();
        b.serving(SEVEN).handle(MESSAGE, (from, body, reply) -> {
            held.add(reply);
            free.join();
            reply.answer((handled.incrementAndGet() + ": " + body.length).getBytes(UTF_8));
        });
        try {
            Outcome first = send(a.calling(SEVEN), 10, PATIENT_MILLIS);
            Outcome second = send(a.calling(SEVEN), 20, PATIENT_MILLIS);
            held.take();

            assertThat(call(a.calling(EIGHT))).isEqualTo("eight to a");
            assertThat(call(a)).isEqualTo("root to a");
            assertThat(held).isEmpty();
            free.complete(null);
            assertThat(first.get()).isEqualTo("1: 10");
            assertThat(second.get()).isEqualTo("2: 20");
        } finally {
            free.complete(null);
        }
    }

    @Test
    void jraftClosesOnlyTheCallsOfItsOwnShard() throws Exception {
        RaftTransport a = peers.start("a");
        RaftTransport b = peers.start("b");
        CompletableFuture<Connection> seen = new CompletableFuture<>();
        b.serving(SEVEN).handle(new RpcProcessor<PingRequest>() {
            @Override
            public void handleRequest(RpcContext context, PingRequest request) {
                seen.complete(context.getConnection());
            }

            @Override
            public String interest() {
                return PingRequest.class.getName();
            }
        });
        answering(b.serving(EIGHT), "eight");
        CompletableFuture<Object> dropped =
                Peers.callAsync(peers.client(a.serving(SEVEN)), "b", Peers.ping(1), PATIENT_MILLIS);
        Connection connection = seen.get();
        Set<Object> before = Peers.connections(b);

        connection.close();

        assertThatThrownBy(dropped::get).hasMessageContaining("does not keep up");
        assertThat(callUrgently(a.calling(EIGHT))).isEqualTo("eight to a");
        assertThat(Peers.connections(b)).isEqualTo(before);
    }

    @Test
    void aLateCallOnAQuietConnectionDoesNotEndTheOtherCalls() throws Exception {
        AtomicLong nanos = new AtomicLong();
        RaftTransport a = peers.start("a", SMALL, nanos::get);
        holding(peers.start("b").serving(SEVEN));
        Outcome patient = send(a.calling(SEVEN), 1, PATIENT_MILLIS);
        Outcome hasty = send(a.calling(SEVEN), 1, 3000);
        CallHandler.Reply reply = held.take();
        held.take();

        nanos.addAndGet(SECONDS.toNanos(4));

        assertThat(hasty.get()).contains("timed out");
        reply.answer("at last".getBytes(UTF_8));
        assertThat(patient.get()).isEqualTo("at last");
    }

    @Test
    void theProofOfACallerCoversItsLane() {
        ClusterSecret secret = new ClusterSecret("a secret of the nodes");
        ByteString challenge = ByteString.copyFrom(new byte[ClusterSecret.BYTES]);
        Hello root = new Hello("c1", "a", "b");
        Hello calls = root.on(Lane.CALLS);
        ByteString proof = secret.proof(ClusterSecret.Side.CALLER, calls, challenge, calls, ByteString.EMPTY);

        assertThat(Hello.decode(calls.encode())).isEqualTo(calls);
        assertThat(secret.isProven(proof, ClusterSecret.Side.CALLER, calls, challenge, calls, ByteString.EMPTY))
                .isTrue();
        assertThat(secret.isProven(proof, ClusterSecret.Side.CALLER, root, challenge, root, ByteString.EMPTY))
                .isFalse();
    }

    @Test
    void theEnvelopeStandsBetweenHeaderAndBody() {
        ByteBuf frame = FrameFormat.encode(
                UnpooledByteBufAllocator.DEFAULT, MessageKind.REQUEST, 5, new Envelope(7, 2), 86, new byte[] {9});

        assertThat(ByteBufUtil.hexDump(frame))
                .startsWith("19000000")
                .endsWith("0500000000000000" + "02" + "01" + "5600" + "07000000" + "02000000" + "09");
    }

    @Test
    void aLargeEntryKeepsItsEnvelope() throws Exception {
        AppendEntriesRequest append = AppendEntriesRequest.newBuilder()
                .setGroupId("g")
                .setServerId("a:1")
                .setPeerId("b:1")
                .setTerm(1)
                .setPrevLogTerm(1)
                .setPrevLogIndex(1)
                .setCommittedIndex(1)
                .setData(ByteString.copyFrom(new byte[600 << 10]))
                .build();

        Frame frame = decode(FrameFormat.encode(
                UnpooledByteBufAllocator.DEFAULT, MessageKind.REQUEST, 5, SEVEN, MessageNumbers.of(append), append));

        assertThat(frame.envelope()).isEqualTo(SEVEN);
        assertThat(MessageNumbers.parse(frame)).isEqualTo(append);
    }

    @Test
    void onlyARequestMayHaveAnEnvelope() {
        ByteBuf frame =
                FrameFormat.encode(UnpooledByteBufAllocator.DEFAULT, MessageKind.RESPONSE, 5, SEVEN, 86, new byte[0]);

        assertThatThrownBy(() -> decode(frame)).isInstanceOf(CorruptedFrameException.class);
    }

    private static Frame decode(ByteBuf frame) {
        EmbeddedChannel channel = new EmbeddedChannel();
        FrameDecoder decoder = new FrameDecoder(
                1 << 20, Allocator.unlimited(), StallTimer.ofInput(channel, TransportOptions.defaults()));
        decoder.trust();
        channel.pipeline().addLast(decoder);
        channel.writeInbound(frame);
        return channel.readInbound();
    }
}
