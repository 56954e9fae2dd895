package dev.varve.insight.reports;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.NodeReports;
import dev.varve.protocol.NodeReports.Missing;
import dev.varve.protocol.NodeReports.Node;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.SpaceUsage;
import dev.varve.service.admin.Questions.Answers;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The reports of other nodes have a bounded size, and a bad one spoils no other. */
class NodeSurveyTest {

    private static SpaceUsage usage(int children, int nameBytes) {
        SpaceUsage.Child child = new SpaceUsage.Child(ShownKey.of(new byte[nameBytes]), false, 1, 1L << 50, true);
        return new SpaceUsage(children, 1, false, true, 5, Collections.nCopies(children, child));
    }

    private static byte[] json(SpaceUsage usage) {
        return SpaceUsage.FORM.toJson(NodeReports.of("any", usage)).getBytes(UTF_8);
    }

    @Test
    void aReportThatCannotBeReadIsMissing() {
        SpaceUsage usage = usage(1, 1);
        Answers answers = new Answers(
                Map.of("a", new byte[1], "b", "{\"no".getBytes(UTF_8), "d", json(usage), "e", json(usage(20, 60_000))),
                List.of(new Missing("c", Missing.SILENT)));

        NodeReports<SpaceUsage> joined = NodeSurvey.join(SpaceUsage.FORM, new Node<>("z", usage), answers);

        assertThat(joined.nodes()).containsExactly(new Node<>("z", usage), new Node<>("d", usage));
        assertThat(joined.missing())
                .map(missing -> missing.node() + " " + missing.reason())
                .containsExactly("a failed", "b failed", "c silent", "e failed");
    }

    @Test
    void theLargestUsageFitsIntoAReport() {
        assertThat(json(usage(1000, 263))).hasSizeLessThan(NodeSurvey.REPORT_BYTES_MAX / 2);
    }
}
