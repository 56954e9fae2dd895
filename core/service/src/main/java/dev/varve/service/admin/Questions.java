package dev.varve.service.admin;

import dev.varve.protocol.NodeReports.Missing;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sequencer.sharing.Tenant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** Asks all nodes about their clients and their state, and answers for this one. Nothing blocks. Thread-safe. */
public final class Questions {

    /** What a question is about. The numbers travel between nodes, and 17 is reserved. */
    public enum Topic {
        /** The address of the port for Redis clients. */
        ADDRESS(1),
        /** The connections of Redis clients. */
        CONNECTIONS(2),
        /** The channels that have subscribers. */
        CHANNELS(3),
        /** The recent load and state of a node. */
        HISTORY(4),
        /** Its slow requests. */
        SLOW(5),
        /** Its busiest keys, prefixes, users and clients. */
        TOP(6),
        /** The space of its keys. */
        USAGE(7),
        /** The measurements from which findings are made. */
        FINDINGS(16),
        /** The scripts that {@code SCRIPT KILL} ends. */
        SCRIPTS(18),
        /** The parts of the journal that the asking node lacks. */
        JOURNAL(19),

        /** The sizes of the prefixes that have a quota, and the last reads of their keys. */
        QUOTAS(20),
        /** The subscribers that receive a message. */
        RECEIVERS(21),
        /** The scripts that a node has cached. */
        SCRIPT_CACHE(22);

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

    /**
     * What the other nodes have answered.
     *
     * @param byNode the answers, none of them empty, in the order of the nodes' names
     * @param missing the other nodes, each with the reason
     */
    public record Answers(Map<String, byte[]> byNode, List<Missing> missing) {

        /** No node was asked. */
        public static final Answers NONE = new Answers(Map.of(), List.of());
    }

    private static final Rpc<byte[], byte[]> CALL = Rpc.of(MessageIds.QUESTION, Codec.BYTES, Codec.BYTES);
    private static final byte[] NO_ANSWER = {};
    private static final long ANSWER_MILLIS = 1000;

    /** After this time nobody waits for an answer. A question that stayed open would keep its place on the link. */
    private static final long ABANDONED_MILLIS = 3 * ANSWER_MILLIS;

    /** Clients can cause many questions, which must leave room for the node's own calls. */
    private static final Tenant TENANT = Tenant.user("(questions)");

    private final ServedStore served;
    private final Map<Integer, Answerer> answerers = new ConcurrentHashMap<>();

    Questions(ServedStore served) {
        this.served = served;
        NodeHost host = served.host();
        if (host != null) {
            host.serve(CALL, question -> answerInTime(host.peers(), question));
        }
    }

    /** Answers the questions on a topic from now on. */
    public void answer(Topic topic, Answerer answerer) {
        answerers.put(topic.number, answerer);
    }

    private CompletableFuture<byte[]> answerInTime(Peers peers, byte[] question) {
        CompletableFuture<byte[]> answer = answerHere(question).toCompletableFuture();
        Deadline deadline = peers.in(ABANDONED_MILLIS);
        CompletableFuture<byte[]> inTime = answer.isDone()
                ? answer
                : peers.tasks().start(TENANT, () -> deadline.await(answer) ? answer.join() : NO_ANSWER);
        return inTime.exceptionally(_ -> NO_ANSWER);
    }

    private CompletionStage<byte[]> answerHere(byte[] question) {
        Answerer answerer = question.length == 0 ? null : answerers.get((int) question[0]);
        return answerer == null
                ? CompletableFuture.completedFuture(NO_ANSWER)
                : answerer.answer(Arrays.copyOfRange(question, 1, question.length));
    }

    /** Returns the answers of the other nodes, by their names. Empty answers and silent nodes are missing. */
    public CompletionStage<Map<String, byte[]>> askOthers(Topic topic, byte[] question) {
        return askEach(topic, question).thenApply(Answers::byNode);
    }

    /** Asks the other nodes, and waits up to a second. Also names those that gave no answer. */
    public CompletionStage<Answers> askEach(Topic topic, byte[] question) {
        byte[] body = body(topic, question);
        NodeHost host = served.host();
        CompletableFuture<Map<String, byte[]>> replies = host == null
                ? CompletableFuture.completedFuture(Map.of())
                : host.peers()
                        .start(TENANT, () -> ask(host.peers(), host.members().reachable(), body));
        return replies.exceptionally(_ -> Map.of()).thenApply(each -> sort(each, served.view()));
    }

    /** Asks one other node of a cluster. The answer is empty if it gives none in time. */
    public CompletableFuture<byte[]> askOne(String node, Topic topic, byte[] question, Tenant tenant, long millis) {
        Peers peers = Objects.requireNonNull(served.host()).peers();
        byte[] body = body(topic, question);
        return peers.tasks()
                .start(tenant, () -> peers.call(node, NodeHost.NODE, CALL, body, peers.in(millis)))
                .exceptionally(_ -> NO_ANSWER);
    }

    /** Asks some other nodes, and returns the answers that are not empty. It waits, so a task calls it. */
    public Map<String, byte[]> ask(List<String> nodes, Topic topic, byte[] question, long millis) {
        Peers peers = Objects.requireNonNull(served.host()).peers();
        Map<String, byte[]> answers =
                new TreeMap<>(peers.all(nodes, NodeHost.NODE, CALL, body(topic, question), peers.in(millis))
                        .values());
        answers.values().removeIf(answer -> answer.length == 0);
        return answers;
    }

    private static byte[] body(Topic topic, byte[] question) {
        byte[] body = new byte[1 + question.length];
        body[0] = (byte) topic.number;
        System.arraycopy(question, 0, body, 1, question.length);
        return body;
    }

    /** A silent node is missing. */
    private static Map<String, byte[]> ask(Peers peers, List<String> nodes, byte[] question) {
        return peers.all(nodes, NodeHost.NODE, CALL, question, peers.in(ANSWER_MILLIS))
                .values();
    }

    /** @param replies an empty reply comes from a node that does not know the topic, or does not serve clients yet */
    static Answers sort(Map<String, byte[]> replies, ClusterView view) {
        Map<String, byte[]> answers = new TreeMap<>(replies);
        answers.values().removeIf(answer -> answer.length == 0);
        List<Missing> missing = new ArrayList<>();
        for (ClusterView.MemberView member : view.members()) {
            String name = member.name();
            boolean joins = member.reachable() && !member.voter() && !member.learner();
            if (!name.equals(view.node()) && !answers.containsKey(name) && !joins) {
                boolean older = replies.containsKey(name) && member.http() != null;
                missing.add(new Missing(name, older ? Missing.OLDER : Missing.SILENT));
            }
        }
        return new Answers(answers, missing);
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
