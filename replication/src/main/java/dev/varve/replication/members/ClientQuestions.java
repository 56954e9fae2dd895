package dev.varve.replication.members;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.RaftTransport;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Carries questions about clients to the other members, without knowing what they mean. Thread-safe. */
public final class ClientQuestions {

    private static final long ANSWER_MILLIS = 1000;
    private static final byte[] NO_ANSWER = {};

    /** The most open questions to one node. Raft's own calls share the link, and must always find room. */
    private static final int OPEN_MAX = 128;

    private static final long PAUSE_MILLIS = 20;

    /** After this time nobody waits for an answer. A question that stayed open would keep its place on the link. */
    private static final long ABANDONED_MILLIS = 3 * ANSWER_MILLIS;

    /** Answers the questions of other members. Must not block. */
    @FunctionalInterface
    public interface Answerer {

        Answerer NONE = question -> CompletableFuture.completedFuture(NO_ANSWER);

        /** Returns the answer, which is empty if there is none. */
        CompletionStage<byte[]> answer(byte[] question);
    }

    private final RaftTransport transport;
    private final Supplier<List<String>> others;
    private final Supplier<PeerStatusTable> statuses;
    private final Map<String, Semaphore> places = new ConcurrentHashMap<>();

    /** Starts to answer the questions of other members. {@code others} returns their names. */
    public ClientQuestions(
            RaftTransport transport,
            Supplier<List<String>> others,
            Supplier<PeerStatusTable> statuses,
            Answerer answerer) {
        this.transport = transport;
        this.others = others;
        this.statuses = statuses;

        transport.handle(MessageIds.QUESTION, (from, body, reply) -> {
            var _ = answerer.answer(body)
                    .exceptionally(failure -> NO_ANSWER)
                    .toCompletableFuture()
                    .completeOnTimeout(NO_ANSWER, ABANDONED_MILLIS, TimeUnit.MILLISECONDS)
                    .thenAccept(reply::answer);
        });
    }

    /**
     * Returns the answers by the names of the nodes. A silent or unreachable node is missing. The answer of a node that
     * is too old is empty.
     */
    public CompletableFuture<Map<String, byte[]>> ask(byte[] question) {
        Map<String, byte[]> answers = new ConcurrentSkipListMap<>();
        List<CompletableFuture<?>> calls = new ArrayList<>();
        for (String node : others.get()) {
            if (!statuses.get().isReachable(node)) {
                continue;
            }
            if (statuses.get().newestMessage(node).orElse(0) < MessageIds.QUESTION) {
                answers.put(node, NO_ANSWER);
            } else {
                CallFuture call = new CallFuture();
                send(node, question, ANSWER_MILLIS, call);
                // A transport that closes drops the questions that wait for a place.
                calls.add(call.orTimeout(ABANDONED_MILLIS, TimeUnit.MILLISECONDS)
                        .handle((body, failure) -> body == null ? null : answers.put(node, body)));
            }
        }
        return CompletableFuture.allOf(calls.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> answers);
    }

    /** Sends a question when its node has a free place. It waits for that at most half of its time. */
    private void send(String node, byte[] question, long leftMillis, CallFuture call) {
        Semaphore free = places.computeIfAbsent(node, _ -> new Semaphore(OPEN_MAX));
        if (!call.isDone() && free.tryAcquire()) {
            var _ = call.whenComplete((_, _) -> free.release());
            transport.call(node, MessageIds.QUESTION, question, leftMillis, call);
        } else if (leftMillis > ANSWER_MILLIS / 2) {
            transport.schedule(() -> send(node, question, leftMillis - PAUSE_MILLIS, call), PAUSE_MILLIS);
        } else {
            call.failed(true, "too many questions are open");
        }
    }
}
