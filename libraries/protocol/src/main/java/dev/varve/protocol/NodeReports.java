package dev.varve.protocol;

import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * The answer of a route that takes {@code nodes=all}. It has the same form for one node and for all:
 *
 * <pre>{@code
 * {"nodes":[{"node":"n1",...},{"node":"n2",...}],"missing":[{"node":"n3","reason":"silent"}]}
 * }</pre>
 *
 * The fields of a report follow the name of its node. Each kind of report has a {@link Form}, such as {@link
 * History#FORM}.
 *
 * @param nodes the reports. The first is that of the node that answers the client
 * @param missing the nodes that were asked and gave no report
 */
public record NodeReports<T>(List<Node<T>> nodes, List<Missing> missing) {

    public NodeReports {
        nodes = List.copyOf(nodes);
        missing = List.copyOf(missing);
    }

    /** Returns the answer of one node. */
    public static <T> NodeReports<T> of(String node, T report) {
        return new NodeReports<>(List.of(new Node<>(node, report)), List.of());
    }

    /** The report of one node. */
    public record Node<T>(String node, T report) {}

    /**
     * A node without a report.
     *
     * @param reason one of the constants. A newer server may give others
     */
    public record Missing(String node, String reason) {

        /** The node did not answer in time. */
        public static final String SILENT = "silent";

        /** The node runs a version that has no such report. */
        public static final String OLDER = "older";

        /** The node answered, but could not make the report. */
        public static final String FAILED = "failed";

        void write(JsonWriter json) {
            json.text("node", node);
            json.text("reason", reason);
        }

        static Missing read(JsonFields json) {
            return new Missing(json.text("node"), json.text("reason"));
        }
    }

    /** Returns the report of the node that answered the client. */
    public T own() {
        return nodes.getFirst().report;
    }

    /** Returns the same answer with each report changed. */
    public NodeReports<T> map(UnaryOperator<T> change) {
        return new NodeReports<>(
                nodes.stream()
                        .map(node -> new Node<>(node.node, change.apply(node.report)))
                        .toList(),
                missing);
    }

    /** The JSON writer and reader for one kind of report. */
    public static final class Form<T> {

        private final BiConsumer<T, JsonWriter> writer;
        private final Function<JsonFields, T> reader;

        Form(BiConsumer<T, JsonWriter> writer, Function<JsonFields, T> reader) {
            this.writer = writer;
            this.reader = reader;
        }

        public String toJson(NodeReports<T> answer) {
            return JsonWriter.line(json -> {
                json.objects("nodes", answer.nodes, (node, fields) -> {
                    fields.text("node", node.node);
                    writer.accept(node.report, fields);
                });
                json.objects("missing", answer.missing, Missing::write);
            });
        }

        /** Reads the answer of a server of any version that has the route. */
        public NodeReports<T> parse(String text) {
            JsonFields json = JsonFields.parse(text);
            List<Node<T>> nodes = json.objects("nodes", node -> new Node<>(node.text("node"), reader.apply(node)));
            if (nodes.isEmpty()) {
                throw new UnexpectedAnswerException("\"nodes\" is missing");
            }
            return new NodeReports<>(nodes, json.objects("missing", Missing::read));
        }
    }
}
