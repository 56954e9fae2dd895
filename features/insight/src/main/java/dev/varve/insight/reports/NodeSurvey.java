package dev.varve.insight.reports;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.protocol.NodeReports;
import dev.varve.protocol.NodeReports.Missing;
import dev.varve.protocol.NodeReports.Node;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.Questions;
import dev.varve.service.admin.Questions.Answers;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gets one kind of report from this node and from the others, and answers their questions for it. Reports travel
 * between nodes as their JSON, with all keys. So fields can be added, and only the asking node needs to know the user.
 * Nothing blocks. Thread-safe.
 */
final class NodeSurvey<T> {

    /** The largest report of another node. Those of this version stay well below it. */
    static final int REPORT_BYTES_MAX = 1 << 20;

    private static final Logger logger = LoggerFactory.getLogger(NodeSurvey.class);

    /** The answer of a node that cannot make its report. An empty one would mean that it is older. */
    private static final byte[] FAILED = {0};

    private final Questions questions;
    private final Questions.Topic topic;
    private final NodeReports.Form<T> form;
    private final Supplier<String> node;
    private final Executor work;
    private final Function<ByteBuffer, CompletionStage<T>> reporter;

    /**
     * @param node returns the name of this node
     * @param work runs everything but the sending. It throws a {@link ServiceException} if too much is waiting
     * @param reporter makes the report of this node for a question. It ignores the bytes after those that it knows
     */
    NodeSurvey(
            Questions questions,
            Questions.Topic topic,
            NodeReports.Form<T> form,
            Supplier<String> node,
            Executor work,
            Function<ByteBuffer, CompletionStage<T>> reporter) {
        this.questions = questions;
        this.topic = topic;
        this.form = form;
        this.node = node;
        this.work = work;
        this.reporter = reporter;
        questions.answer(topic, this::answer);
    }

    private CompletionStage<T> own(Supplier<CompletionStage<T>> report) {
        try {
            return CompletableFuture.supplyAsync(report, work).thenCompose(made -> made);
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private CompletionStage<byte[]> answer(byte[] question) {
        return own(() -> reporter.apply(ByteBuffer.wrap(question)))
                .thenApply(report ->
                        form.toJson(NodeReports.of(node.get(), report)).getBytes(UTF_8))
                .exceptionally(failure -> {
                    logger.debug("Cannot make the report {} for another node", topic, failure);
                    return FAILED;
                });
    }

    /**
     * Returns the JSON of the reports. It fails only if the report of this node does.
     *
     * @param toOthers the question for the other nodes; null to ask none
     * @param shown returns what the user may see of a report
     */
    CompletionStage<byte[]> ask(byte[] question, byte @Nullable [] toOthers, UnaryOperator<T> shown) {
        return ask(() -> reporter.apply(ByteBuffer.wrap(question)), toOthers, shown);
    }

    /** The same, with another source of this node's report. */
    CompletionStage<byte[]> ask(
            Supplier<CompletionStage<T>> report, byte @Nullable [] toOthers, UnaryOperator<T> shown) {
        CompletionStage<Answers> others =
                toOthers == null ? CompletableFuture.completedFuture(Answers.NONE) : questions.askEach(topic, toOthers);
        return own(report)
                .thenCombineAsync(
                        others,
                        (own, answers) -> form.toJson(join(form, new Node<>(node.get(), own), answers)
                                        .map(shown))
                                .getBytes(UTF_8),
                        work);
    }

    static <T> NodeReports<T> join(NodeReports.Form<T> form, Node<T> own, Answers answers) {
        List<Node<T>> nodes = new ArrayList<>(List.of(own));
        List<Missing> missing = new ArrayList<>(answers.missing());
        answers.byNode().forEach((name, answer) -> {
            T report = read(form, name, answer);
            if (report == null) {
                missing.add(new Missing(name, Missing.FAILED));
            } else {
                nodes.add(new Node<>(name, report));
            }
        });
        missing.sort(Comparator.comparing(Missing::node));
        return new NodeReports<>(nodes, missing);
    }

    private static <T> @Nullable T read(NodeReports.Form<T> form, String name, byte[] answer) {
        if (answer.length == FAILED.length || answer.length > REPORT_BYTES_MAX) {
            return null;
        }
        try {
            return form.parse(new String(answer, UTF_8)).own();
        } catch (RuntimeException e) {
            logger.debug("Cannot read the report of the node {}", name, e);
            return null;
        }
    }
}
