package dev.varve.replication.rpc;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.Envelope;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.TransportOptions;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Node a calls scripted replicas of one shard on a, b and c. Its clock moves only when a test says so. */
@Timeout(60)
class PeersTest {

    private static final int SHARD = 7;
    private static final int CALLS_OF_CALLEE = 300;
    private static final Codec<String> TEXT = Codec.ofFields(BodyWriter::text, BodyReader::text);
    private static final Rpc<String, String> WRITE = Rpc.of(MessageIds.NEWEST, TEXT, TEXT.orFailure());
    private static final Rpc<String, String> READ = WRITE.repeatable();

    private final dev.varve.replication.transport.Peers network = new dev.varve.replication.transport.Peers();
    private final AtomicLong nanos = new AtomicLong();
    private final Map<String, RaftTransport> replicas = new HashMap<>();
    private final Map<String, Integer> newest = new ConcurrentHashMap<>();
    private final BlockingQueue<CallHandler.Reply> held = new LinkedBlockingQueue<>();
    private final Tasks tasks = new Tasks("a", Runnable::run);
    private final Peers peers = new Peers(new Known(), nanos::get, tasks);
    private volatile String leader = "b";
    private volatile String successor = "b";

    private final class Known implements Directory {
        @Override
        public String node() {
            return "a";
        }

        @Override
        public RaftTransport transport(int shard, int message) {
            return replicas.get("a");
        }

        @Override
        public List<String> replicas(int shard) {
            return List.of("b", "c");
        }

        @Override
        public String leader(int shard) {
            return leader;
        }

        @Override
        public void doubt(int shard) {
            leader = successor;
        }

        @Override
        public OptionalInt newestMessage(String node) {
            return newest.containsKey(node) ? OptionalInt.of(newest.get(node)) : OptionalInt.empty();
        }

        @Override
        public void awaitUsers(long revision, long deadlineNanos, Consumer<StoreException> callback) {
            callback.accept(null);
        }
    }

    @BeforeEach
    void start() throws IOException {
        TransportOptions options = new TransportOptions(16 << 20, CALLS_OF_CALLEE, 64 << 20, 256, 60_000);
        for (String node : List.of("a", "b", "c")) {
            replicas.put(node, network.start(node, options, nanos::get).serving(Envelope.of(SHARD)));
            newest.put(node, MessageIds.NEWEST);
        }
        answers("b");
        answers("c");
    }

    @AfterEach
    void close() throws IOException {
        tasks.close();
        network.close();
    }

    private void answers(String node) {
        script(node, WRITE.handledBy(request -> completedFuture(node + " got " + request)));
    }

    private void script(String node, CallHandler handler) {
        replicas.get(node).handle(WRITE.number(), handler);
    }

    private void holds(String node) {
        script(node, (_, _, reply) -> held.add(reply));
    }

    private void refuses(String node, Kind kind) {
        script(node, WRITE.handledBy(_ -> {
            throw new StoreException(kind, node + " refuses");
        }));
    }

    private void pass(long millis) {
        nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(millis));
    }

    private Deadline late() {
        return peers.in(3_600_000);
    }

    /** Lets the clock run until a task has ended. */
    private <T> T whileTimePasses(CompletableFuture<T> task, long millisPerLook) throws InterruptedException {
        while (!task.isDone()) {
            pass(millisPerLook);
            Thread.sleep(5);
        }
        return Tasks.join(task);
    }

    private static StoreException failure(Supplier<?> call) {
        return catchThrowableOfType(
                StoreException.class, () -> assertThat(call.get()).isNull());
    }

    @Test
    void theFailureOfAHandlerReachesTheCaller() {
        assertThat(peers.call("b", SHARD, WRITE, "x", late())).isEqualTo("b got x");

        refuses("b", Kind.NOT_ALLOWED);
        assertThat(failure(() -> peers.leader(SHARD, WRITE, "x", late())))
                .hasMessage("b refuses")
                .returns(Kind.NOT_ALLOWED, StoreException::kind);
    }

    @Test
    void aFailureWithoutBytesEndsTheCallAsUnknown() {
        Rpc<String, String> plain = Rpc.of(WRITE.number(), TEXT, TEXT);
        script("b", plain.handledBy(_ -> CompletableFuture.failedFuture(new StoreException(Kind.IO, "no disk"))));

        assertThat(failure(() -> peers.call("b", SHARD, plain, "x", late())))
                .hasMessageContaining("no disk")
                .matches(StoreException::outcomeUnknown);
    }

    @Test
    void thisNodeIsCalledFirstAndWithoutBytes() {
        Codec<String> none = Codec.of(_ -> null, _ -> null);
        Rpc<String, String> rpc = Rpc.of(WRITE.number(), none, none);
        assertThat(failure(() -> peers.call("a", SHARD, rpc, "x", late())).kind())
                .isEqualTo(Kind.NO_LEADER);

        script("a", rpc.handledBy(CompletableFuture::completedFuture));
        assertThat(peers.anyReplica(SHARD, rpc, "x", late())).isEqualTo(new Peers.Answered<>("a", "x"));
    }

    @Test
    void aCallToThisNodeEndsAtItsDeadline() {
        script("a", WRITE.handledBy(_ -> {
            pass(1000);
            return new CompletableFuture<>();
        }));

        assertThat(failure(() -> peers.call("a", SHARD, WRITE, "x", peers.in(1000))))
                .matches(StoreException::outcomeUnknown);
    }

    @Test
    void aLostAnswerIsUnknownAndOnlyARepeatableCallIsSentAgain() {
        AtomicInteger calls = new AtomicInteger();
        script("b", (_, _, reply) -> {
            calls.incrementAndGet();
            reply.fail("lost");
        });
        successor = "c";

        assertThat(failure(() -> peers.leader(SHARD, WRITE, "x", late()))).matches(StoreException::outcomeUnknown);
        assertThat(calls).hasValue(1);
        assertThat(peers.leader(SHARD, READ, "x", late())).isEqualTo("c got x");
        assertThat(calls).hasValue(2);
    }

    @Test
    void aRefusedCallGoesToTheNewLeader() {
        refuses("b", Kind.NO_LEADER);
        successor = "c";

        assertThat(peers.leader(SHARD, WRITE, "x", late())).isEqualTo("c got x");
    }

    @Test
    void aLaterRefusalDoesNotHideAnUnknownOutcome() {
        script("b", (_, _, reply) -> reply.fail("lost"));
        script("c", WRITE.handledBy(_ -> {
            pass(1000);
            throw new StoreException(Kind.NO_LEADER, "nothing was changed");
        }));
        successor = "c";

        assertThat(failure(() -> peers.leader(SHARD, READ, "x", peers.in(1000))))
                .matches(StoreException::outcomeUnknown);
    }

    @Test
    void aLateAnswerIsIgnored() throws Exception {
        holds("b");
        CompletableFuture<String> call = peers.send("b", SHARD, WRITE, "x", Tenant.SYSTEM, peers.in(100));
        CallHandler.Reply reply = held.take();
        pass(100);
        assertThat(failure(() -> Tasks.join(call))).matches(StoreException::outcomeUnknown);

        reply.answer(WRITE.answer().encoder().apply("late"));
        answers("b");
        assertThat(peers.call("b", SHARD, WRITE, "y", late())).isEqualTo("b got y");
    }

    @Test
    void aMalformedAnswerIsUnknownAndAReadGoesOn() {
        script("b", (_, _, reply) -> reply.answer(new byte[] {0, 9}));

        assertThat(failure(() -> peers.call("b", SHARD, WRITE, "x", late())))
                .hasMessageContaining("malformed")
                .matches(StoreException::outcomeUnknown);
        assertThat(peers.anyReplica(SHARD, READ, "x", late()).node()).isEqualTo("c");
    }

    @Test
    void aBusyNodeHasNotTakenTheCall() throws Exception {
        holds("b");
        for (int i = 0; i < CALLS_OF_CALLEE; i++) {
            replicas.get("a").call("b", WRITE.number(), new byte[0], 3_600_000, new CallFuture());
            var _ = held.take();
        }

        assertThat(failure(() -> peers.call("b", SHARD, WRITE, "x", late())).kind())
                .isEqualTo(Kind.NO_LEADER);
        assertThat(peers.anyReplica(SHARD, READ, "x", late()).node()).isEqualTo("c");
    }

    @Test
    void aFrozenNodeIsPassedAndThenAskedLast() throws Exception {
        holds("b");
        replicas.get("b").handle(MessageIds.SHARD_LEADER, (_, _, _) -> {});
        var read = tasks.start(() -> peers.anyReplica(SHARD, READ, "x", late()));
        var _ = held.take();

        assertThat(whileTimePasses(read, 50).node()).isEqualTo("c");
        assertThat(peers.anyReplica(SHARD, READ, "y", late()).node()).isEqualTo("c");
        assertThat(held).isEmpty();
    }

    @Test
    void aNodeThatKeepsAnyCallUntilItsDeadlineIsAskedLastUntilItAnswers() throws Exception {
        holds("b");
        CompletableFuture<String> call = peers.send("b", SHARD, WRITE, "x", Tenant.SYSTEM, peers.in(100));
        var _ = held.take();
        pass(100);
        assertThat(failure(() -> Tasks.join(call))).matches(StoreException::outcomeUnknown);
        answers("b");
        assertThat(peers.anyReplica(SHARD, READ, "x", late()).node()).isEqualTo("c");

        var _ = peers.call("b", SHARD, WRITE, "x", late());
        assertThat(peers.anyReplica(SHARD, READ, "x", late()).node()).isEqualTo("b");
    }

    @Test
    void aSlowNodeThatAnswersProbesKeepsTheCall() throws Exception {
        Semaphore probes = new Semaphore(0);
        holds("b");
        replicas.get("b").handle(MessageIds.SHARD_LEADER, (_, _, reply) -> {
            reply.answer(new byte[0]);
            probes.release();
        });
        var read = tasks.start(() -> peers.anyReplica(SHARD, READ, "x", late()));
        CallHandler.Reply reply = held.take();
        for (int probe = 0; probe < 4; probe++) {
            pass(RemoteCall.PATIENCE_MILLIS);
            while (!probes.tryAcquire(200, TimeUnit.MILLISECONDS)) {
                pass(100);
            }
            replicas.get("a").call("b", MessageIds.SHARD_LEADER, new byte[0], 60_000, new CallFuture());
            probes.acquire();
        }

        reply.answer(READ.answer().encoder().apply("slow"));
        assertThat(Tasks.join(read)).isEqualTo(new Peers.Answered<>("b", "slow"));
    }

    @Test
    void aNodeGetsNoMessageThatItMayNotKnow() {
        newest.remove("c");
        Rpc<String, String> later = Rpc.of(MessageIds.NEWEST + 1, TEXT, TEXT.orFailure());

        Peers.Answers<String> all = peers.all(List.of("b", "c"), SHARD, later, "x", late());

        assertThat(all.values()).isEmpty();
        assertThat(all.failures().values())
                .extracting(failure -> Tasks.reason(failure).kind())
                .containsExactly(Kind.UNSUPPORTED_VERSION, Kind.NO_LEADER);
    }

    @Test
    void allNodesAreCalledAtOnceAndEachMayFail() throws Exception {
        holds("b");
        holds("c");
        var all = tasks.start(() -> peers.all(List.of("a", "b", "c"), SHARD, WRITE, "x", late()));
        for (CallHandler.Reply reply : List.of(held.take(), held.take())) {
            reply.answer(WRITE.answer().encoder().apply("yes"));
        }

        assertThat(Tasks.join(all).values()).containsExactly(Map.entry("b", "yes"), Map.entry("c", "yes"));
        assertThat(Tasks.join(all).failures()).containsOnlyKeys("a");
    }

    @Test
    void aGreedyUserWaitsForItsOwnCallsAndOthersPass() throws Exception {
        Tenant greedy = Tenant.user("greedy");
        holds("b");
        for (int i = 0; i < CallPlaces.PLACES; i++) {
            var _ = peers.send("b", SHARD, WRITE, "x", greedy, late());
        }
        assertThat(failure(() -> Tasks.join(peers.send("c", SHARD, WRITE, "x", greedy, late())))
                        .kind())
                .isEqualTo(Kind.OVERLOADED);
        var waiting = tasks.start(greedy, () -> peers.call("c", SHARD, WRITE, "more", late()));

        assertThat(Tasks.join(tasks.start(Tenant.user("modest"), () -> peers.call("c", SHARD, WRITE, "x", late()))))
                .isEqualTo("c got x");
        assertThat(Tasks.join(peers.send("c", SHARD, WRITE, "x", null, late()))).isEqualTo("c got x");
        assertThat(waiting).isNotDone();
        held.take().fail("ended");
        assertThat(whileTimePasses(waiting, 1)).isEqualTo("c got more");
    }
}
