package dev.varve.protocol;

import java.util.List;

/**
 * The problems that a node can see: the answer of {@value Routes#FINDINGS}.
 *
 * <pre>{@code
 * {"findings":[{"id":"slow-disk","severity":"warning","node":"n3","message":"...","remedy":"..."}],
 *  "nodes":[{"node":"n1","fileSystem":"ext4","syncMicros":900,...}],"missing":[{"node":"n2","reason":"silent"}]}
 * }</pre>
 *
 * @param findings the most severe first
 * @param nodes the measurements of the nodes that were asked, first those of the node that answers
 * @param missing the nodes that were asked and gave no measurements
 */
public record FindingsReport(List<Finding> findings, List<NodeFacts> nodes, List<NodeReports.Missing> missing) {

    public FindingsReport {
        findings = findings.stream().sorted(Finding.BY_SEVERITY).toList();
        nodes = List.copyOf(nodes);
        missing = List.copyOf(missing);
    }

    /** True if there is an error or a warning. */
    public boolean needsAction() {
        return findings.stream().anyMatch(Finding::needsAction);
    }

    public String toJson() {
        return JsonWriter.line(json -> {
            json.objects("findings", findings, Finding::write);
            json.objects("nodes", nodes, NodeFacts::write);
            json.objects("missing", missing, NodeReports.Missing::write);
        });
    }

    /** Reads the answer of a server of any version that has the route. */
    public static FindingsReport parse(String text) {
        JsonFields json = JsonFields.parse(text);
        if (!json.has("findings")) { // Another program must not pass for a healthy server.
            throw new UnexpectedAnswerException("\"findings\" is missing");
        }
        return new FindingsReport(
                json.objects("findings", Finding::read),
                json.objects("nodes", NodeFacts::read),
                json.objects("missing", NodeReports.Missing::read));
    }
}
