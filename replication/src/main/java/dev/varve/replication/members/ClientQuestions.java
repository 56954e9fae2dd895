package dev.varve.replication.members;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.RaftTransport;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Supplier;

/** Carries questions about clients to the other members, without knowing what they mean. Thread-safe. */
public final class ClientQuestions {

    private static final long ANSWER_MILLIS = 1000;
    private static final byte[] NO_ANSWER = {};

    /** Answers the questions of other members. Must not block. */
    @FunctionalInterface
    public interface Answerer {

        /** Returns the answer, which is empty if there is none. */
        CompletionStage<byte[]> answer(byte[] question);
    }

    private final RaftTransport transport;
    private final Supplier<List<String>> others;
    private final PeerStatusTable statuses;
    private volatile Answerer answerer = question -> CompletableFuture.completedFuture(NO_ANSWER);

    /** Creates the questions of one member. The supplier returns the names of the others. */
    public ClientQuestions(RaftTransport transport, Supplier<List<String>> others, PeerStatusTable statuses) {
        this.transport = transport;
        this.others = others;
        this.statuses = statuses;
    }

    /** Starts to take questions. They get no answer until there is an answerer. */
    public void listen() {
        transport.handle(MessageIds.QUESTION, (from, body, reply) -> {
            var _ = answerer.answer(body).exceptionally(failure -> NO_ANSWER).thenAccept(reply::answer);
        });
    }

    public void answerBy(Answerer own) {
        answerer = own;
    }

    /**
     * Returns the answers by the names of the nodes. A silent or unreachable node is missing. The answer of a node that
     * is too old is empty.
     */
    public CompletableFuture<Map<String, byte[]>> ask(byte[] question) {
        Map<String, byte[]> answers = new ConcurrentSkipListMap<>();
        List<CompletableFuture<?>> calls = new ArrayList<>();
        for (String node : others.get()) {
            if (!statuses.isReachable(node)) {
                continue;
            }
            if (statuses.newestMessage(node).orElse(0) < MessageIds.QUESTION) {
                answers.put(node, NO_ANSWER);
            } else {
                CallFuture call = new CallFuture();
                transport.call(node, MessageIds.QUESTION, question, ANSWER_MILLIS, call);
                calls.add(call.handle((body, failure) -> body == null ? null : answers.put(node, body)));
            }
        }
        return CompletableFuture.allOf(calls.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> answers);
    }
}
