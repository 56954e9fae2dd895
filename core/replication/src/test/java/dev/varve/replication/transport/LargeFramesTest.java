package dev.varve.replication.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.google.protobuf.ByteString;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.CorruptedFrameException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
class LargeFramesTest {

    private static final int OWN = MessageIds.FORWARD + 1;
    private static final byte[] BODY = random(700_000);

    /** Other nodes may hold 1 MiB. */
    private final Allocator allocator = new Allocator(4 << 20, 0, Runnable::run);

    private final EmbeddedChannel channel = new EmbeddedChannel();

    private static byte[] random(int length) {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        return bytes;
    }

    private static byte[] request(long call, byte[] body) {
        return request(call, OWN, body);
    }

    private static byte[] request(long call, int message, byte[] body) {
        return ByteBufUtil.getBytes(
                FrameFormat.encode(UnpooledByteBufAllocator.DEFAULT, MessageKind.REQUEST, call, message, body));
    }

    private void receive(byte[] bytes, int from, int to, int step) {
        if (channel.pipeline().first() == null) {
            channel.freezeTime();
            TransportOptions options = TransportOptions.defaults();
            FrameDecoder decoder = new FrameDecoder(1 << 20, allocator, StallTimer.ofInput(channel, options));
            decoder.letWritesWait(options, () -> channel.config().setAutoRead(!decoder.isWaiting()));
            decoder.trust();
            channel.pipeline().addLast(decoder);
        }
        for (int at = from; at < to; at += step) {
            channel.writeInbound(Unpooled.wrappedBuffer(bytes, at, Math.min(step, to - at)));
        }
    }

    private void receive(byte[] bytes) {
        receive(bytes, 0, bytes.length, 64 << 10);
    }

    private FrameWriter writer() {
        channel.freezeTime();
        return new FrameWriter(StallTimer.ofOutput(channel, TransportOptions.defaults()));
    }

    private void pass(int seconds) {
        for (int i = 0; i < seconds; i++) {
            channel.advanceTimeBy(1, TimeUnit.SECONDS);
            channel.runPendingTasks();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {7, 1000, 1 << 20})
    void aFrameIsChargedFromItsHeaderOnUntilItIsReleased(int step) {
        byte[] bytes = request(1, BODY);
        receive(bytes, 0, 100, step);
        assertThat(allocator.usedBytes(Purpose.PEER))
                .as("the message and its decoded copy")
                .isEqualTo(2 << 20);

        receive(bytes, 100, bytes.length, 50 * step);

        Frame frame = channel.readInbound();
        assertThat(frame.body()).isEqualTo(BODY);
        frame.release();
        assertThat(allocator.usedBytes(Purpose.PEER)).isZero();
    }

    @Test
    void aRequestWithoutMemoryIsSkippedButVerified() {
        allocator.open(Purpose.PEER).charge(1);
        receive(request(1, BODY));
        receive(request(2, new byte[] {5}));

        assertThat(channel.<Frame>readInbound().isSkipped()).isTrue();
        assertThat(channel.<Frame>readInbound().body()).containsExactly(5);
        byte[] damaged = request(3, BODY);
        damaged[500_000]++;
        assertThatThrownBy(() -> receive(damaged)).isInstanceOf(CorruptedFrameException.class);
    }

    @Test
    void aSenderThatStopsWithinAFrameLosesItsConnectionAndTheMemory() {
        byte[] bytes = request(1, BODY);
        for (int i = 0; i < 10; i++) {
            receive(bytes, 100 * i, 100 * (i + 1), 100);
            pass(5);
        }
        assertThat(channel.isOpen()).as("a slow sender is connected").isTrue();

        pass(5);

        assertThat(channel.isOpen()).isFalse();
        assertThat(allocator.usedBytes(Purpose.PEER)).isZero();
        assertThatThrownBy(channel::checkException).hasMessageContaining("has not advanced");
    }

    @Test
    void aFrameDoesNotStallWhileItsReceiverPauses() {
        byte[] bytes = request(1, BODY);
        receive(bytes, 0, 100, 100);
        channel.config().setAutoRead(false);
        pass(60);
        assertThat(channel.isOpen()).isTrue();

        channel.config().setAutoRead(true);
        pass(10);

        assertThat(channel.isOpen()).isFalse();
    }

    @Test
    void aFrameDoesNotStallWhileItsReceiverAnswersEarlierCalls() {
        channel.pipeline().addLast(new Socket(), writer());
        Network.write(channel, Unpooled.wrappedBuffer(BODY), () -> {});

        for (int i = 0; i < 10; i++) {
            pass(5);
            assertThat(channel.isOpen()).isTrue();
            channel.writeInbound(Unpooled.wrappedBuffer(new byte[1]));
        }
    }

    @Test
    void aForwardedWriteWaitsForItsMemoryAndLaterRequestsStayBehindIt() {
        Account other = allocator.open(Purpose.PEER);
        other.charge(1);
        receive(request(1, MessageIds.FORWARD, BODY));
        receive(request(2, MessageIds.FORWARD, new byte[] {5}));
        pass(1);
        assertThat(channel.config().isAutoRead()).isFalse();
        assertThat(channel.inboundMessages()).isEmpty();

        other.close();
        pass(10);

        assertThat(channel.<Frame>readInbound().body()).isEqualTo(BODY);
        assertThat(channel.<Frame>readInbound().body()).containsExactly(5);
        assertThat(channel.config().isAutoRead()).isTrue();
        assertThat(allocator.usedBytes(Purpose.PEER)).isEqualTo(2 << 20);
    }

    @Test
    void afterAWaitInVainWritesAreSkippedUntilOneGetsMemory() {
        Account other = allocator.open(Purpose.PEER);
        other.charge(1);
        receive(request(1, MessageIds.FORWARD, BODY));
        pass(2);
        receive(request(2, MessageIds.FORWARD, BODY));
        assertThat(channel.<Frame>readInbound().isSkipped()).isTrue();
        assertThat(channel.<Frame>readInbound().isSkipped()).isTrue();
        assertThat(allocator.waiting()).isZero();

        other.close();
        receive(request(3, MessageIds.FORWARD, BODY));
        receive(request(4, MessageIds.FORWARD, BODY));

        assertThat(channel.inboundMessages()).hasSize(1);
        assertThat(allocator.waiting()).isOne();
        var _ = channel.close();
        assertThat(allocator.waiting()).isZero();
    }

    @Test
    void forwardedWritesThatExceedTheMemoryTogetherAllArriveInOrder() throws Exception {
        try (Peers peers = new Peers()) {
            RaftTransport caller = peers.start("a");
            peers.allocator = allocator;
            BlockingQueue<CallHandler.Reply> replies = new LinkedBlockingQueue<>();
            peers.start("b").handle(MessageIds.FORWARD, (_, _, reply) -> replies.add(reply));
            List<CompletableFuture<Object>> calls = Stream.generate(() -> call(caller, MessageIds.FORWARD))
                    .limit(8)
                    .toList();

            for (int i = 0; i < calls.size(); i++) {
                CallHandler.Reply reply = replies.take();
                while (i + 1 < calls.size() && allocator.waiting() == 0) {
                    assertThat(calls.get(i + 1)).as("the next write").isNotDone();
                    Thread.onSpinWait();
                }
                reply.answer(new byte[] {(byte) i});
            }

            for (int i = 0; i < calls.size(); i++) {
                assertThat(calls.get(i).get()).isEqualTo(new byte[] {(byte) i});
            }
        }
    }

    /** A socket that completes a write only when the test allows it. */
    private static final class Socket extends ChannelOutboundHandlerAdapter {
        final Queue<ChannelPromise> pending = new ArrayDeque<>();
        final ByteArrayOutputStream bytes = new ByteArrayOutputStream();

        @Override
        public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
            bytes.writeBytes(ByteBufUtil.getBytes((ByteBuf) message));
            ((ByteBuf) message).release();
            pending.add(promise);
        }

        @Override
        public void close(ChannelHandlerContext context, ChannelPromise promise) {
            while (!pending.isEmpty()) {
                pending.remove().setFailure(new IOException("closed"));
            }
            var _ = context.close(promise);
        }
    }

    @Test
    void framesLeaveInSlicesAndInOrder() {
        Socket socket = new Socket();
        channel.pipeline().addLast(socket, writer());
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        AtomicInteger released = new AtomicInteger();
        for (byte[] frame : new byte[][] {BODY, {1}, BODY, {2}}) {
            all.writeBytes(frame);
            Network.write(channel, Unpooled.wrappedBuffer(frame), released::incrementAndGet);
        }
        assertThat(socket.bytes.size()).isEqualTo(128 << 10);

        while (!socket.pending.isEmpty()) {
            socket.pending.remove().setSuccess();
            channel.runPendingTasks();
        }

        assertThat(socket.bytes.toByteArray()).isEqualTo(all.toByteArray());
        assertThat(released).hasValue(4);
        pass(60);
        assertThat(channel.isOpen()).isTrue();
    }

    @Test
    void aReceiverThatStopsWithinAFrameLosesItsConnectionAndTheMemoryIsFreed() {
        channel.pipeline().addLast(new Socket(), writer());
        AtomicInteger released = new AtomicInteger();
        Network.write(channel, Unpooled.wrappedBuffer(BODY), released::incrementAndGet);
        Network.write(channel, Unpooled.wrappedBuffer(BODY), released::incrementAndGet);

        pass(10);

        assertThat(channel.isOpen()).isFalse();
        assertThat(released).hasValue(2);
    }

    @Test
    void aLentEntryHasTheSameBytesAsOneThatJRaftHasCopied() {
        byte[] small = random(300);
        EntryMeta.Builder entry = EntryMeta.newBuilder().setTerm(3).setType(EntryType.ENTRY_TYPE_DATA);
        AppendEntriesRequest first = AppendEntriesRequest.newBuilder()
                .setGroupId("g")
                .setServerId("a:0")
                .setPeerId("b:0")
                .setTerm(3)
                .setPrevLogTerm(1)
                .setPrevLogIndex(1)
                .setCommittedIndex(1)
                .addEntries(entry.setDataLen(small.length))
                .build();
        AppendEntriesRequest copied = first.toBuilder()
                .addEntries(entry.setDataLen(BODY.length))
                .setData(ByteString.copyFrom(small).concat(ByteString.copyFrom(BODY)))
                .build();
        AppendEntriesRequest lent = first.toBuilder()
                .addEntries(entry.setDataLen(50).setChecksum(9))
                .setData(ByteString.copyFrom(Arrays.copyOf(small, small.length + 50)))
                .build();

        ByteBuf frame = FrameFormat.encodeLent(5, null, lent, ByteBuffer.wrap(BODY));

        assertThat(ByteBufUtil.getBytes(
                        frame, FrameFormat.HEADER_BYTES, frame.readableBytes() - FrameFormat.HEADER_BYTES))
                .isEqualTo(copied.toByteArray());
    }

    @Test
    void aBodyInPiecesHasTheBytesOfItsFields() {
        Random random = new Random(1);
        for (int round = 0; round < 20; round++) {
            BodyWriter out = new BodyWriter(random.nextInt(1 << random.nextInt(21)));
            ByteBuffer expected = ByteBuffer.allocate(4 << 20).order(ByteOrder.LITTLE_ENDIAN);
            for (int field = 0; field < 15; field++) {
                byte[] value = Arrays.copyOf(BODY, random.nextInt(1 << random.nextInt(12, 19)));
                out.longBytes(value).i64(field);
                expected.putInt(value.length).put(value).putLong(field);
            }
            assertThat(out.sizeBytes()).isEqualTo(expected.position());
            assertThat(ByteBuffer.wrap(out.bytes())).isEqualTo(expected.flip());
        }
    }

    @Test
    void aCallHoldsItsMemoryUntilItIsAnsweredAndAnotherOneIsRefusedMeanwhile() throws Exception {
        try (Peers peers = new Peers()) {
            RaftTransport caller = peers.start("a");
            peers.allocator = allocator;
            BlockingQueue<CallHandler.Reply> replies = new LinkedBlockingQueue<>();
            peers.start("b").handle(OWN, (_, _, reply) -> replies.add(reply));

            CompletableFuture<Object> first = call(caller, OWN);
            CallHandler.Reply reply = replies.take();
            assertThat(call(caller, OWN).get()).asString().contains("no free memory", "--memory");
            reply.answer(new BodyWriter(0).longBytes(BODY));

            assertThat((byte[]) first.get()).hasSize(Integer.BYTES + BODY.length);
            assertThat(allocator.usedBytes(Purpose.PEER)).isZero();
            try (Account all = allocator.open(Purpose.WORK)) {
                assertThat(all.awaitBlocking(allocator.clientBytes(), () -> false))
                        .isTrue();
            }
        }
    }

    @Test
    void aHandlerCanKeepTheMemoryOfASecondCopy() throws Exception {
        try (Peers peers = new Peers()) {
            RaftTransport caller = peers.start("a");
            peers.allocator = allocator;
            CompletableFuture<CallHandler.Reply> kept = new CompletableFuture<>();
            RaftTransport callee = peers.start("b");
            callee.handle(OWN, (_, _, reply) -> {
                reply.holdCopy();
                kept.complete(reply);
            });
            CompletableFuture<Long> held = new CompletableFuture<>();
            callee.handle(OWN + 1, (_, _, _) -> held.complete(allocator.usedBytes(Purpose.PEER)));
            CompletableFuture<Object> answer = call(caller, OWN);
            caller.call("b", OWN + 1, new byte[1], 60_000, new CallFuture());

            assertThat(held.get()).isEqualTo(2 << 20);
            kept.get().answer(new byte[1]);
            var _ = answer.get();
            assertThat(allocator.usedBytes(Purpose.PEER)).isZero();
        }
    }

    /** The result is the answer, or the reason why the peer was busy. */
    private static CompletableFuture<Object> call(RaftTransport caller, int message) {
        CompletableFuture<Object> result = new CompletableFuture<>();
        caller.call("b", message, BODY, 60_000, new CallCallback() {
            @Override
            public void answered(byte[] body) {
                result.complete(body);
            }

            @Override
            public void busy(String why) {
                result.complete(why);
            }

            @Override
            public void failed(boolean unsent, String why) {
                result.completeExceptionally(new IOException(why));
            }
        });
        return result;
    }
}
