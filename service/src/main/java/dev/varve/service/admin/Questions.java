package dev.varve.service.admin;

import dev.varve.replication.node.ServedStore;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** Asks all nodes about their clients, and answers for this one. Nothing blocks. Thread-safe. */
public final class Questions {

    /** What a question is about. The numbers travel between nodes. */
    public enum Topic {
        /** The address of the port for Redis clients. */
        ADDRESS(1),
        /** The connections of Redis clients. */
        CONNECTIONS(2),
        /** The channels that have subscribers. */
        CHANNELS(3);

        private final int number;

        Topic(int number) {
            this.number = number;
        }
    }

    /** Answers the questions on one topic. It is called on any thread, must not block, and limits its answer's size. */
    @FunctionalInterface
    public interface Answerer {
        CompletionStage<byte[]> answer(byte[] question);
    }

    private static final byte[] NO_ANSWER = {};

    private final ServedStore served;
    private final Map<Integer, Answerer> answerers = new ConcurrentHashMap<>();

    Questions(ServedStore served) {
        this.served = served;
    }

    /** Answers the questions on a topic from now on. */
    public void answer(Topic topic, Answerer answerer) {
        answerers.put(topic.number, answerer);
        served.answerBy(this::answerHere);
    }

    private CompletionStage<byte[]> answerHere(byte[] question) {
        Answerer answerer = question.length == 0 ? null : answerers.get((int) question[0]);
        return answerer == null
                ? CompletableFuture.completedFuture(NO_ANSWER)
                : answerer.answer(Arrays.copyOfRange(question, 1, question.length));
    }

    /** Returns the answers of the other nodes, by their names. Empty answers and silent nodes are missing. */
    public CompletionStage<Map<String, byte[]>> askOthers(Topic topic, byte[] question) {
        byte[] body = new byte[1 + question.length];
        body[0] = (byte) topic.number;
        System.arraycopy(question, 0, body, 1, question.length);
        return served.askOthers(body);
    }

    /** Returns the answer of this node, and after it those of the others that answer within a second. */
    public CompletionStage<List<byte[]>> askAll(Topic topic, byte[] question) {
        Answerer own = Objects.requireNonNull(answerers.get(topic.number));
        return own.answer(question)
                .thenCombine(
                        askOthers(topic, question),
                        (here, others) -> Stream.concat(Stream.of(here), others.values().stream())
                                .toList());
    }
}
