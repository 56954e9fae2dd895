package dev.varve.insight.findings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.varve.protocol.Finding;
import dev.varve.protocol.Finding.Severity;
import dev.varve.replication.members.ClusterView.RepeatedCopy;
import java.util.List;
import org.junit.jupiter.api.Test;

class CopyChecksTest {

    @Test
    void eachNodeGetsOneFindingThatIsAWarningWhileItCopies() {
        List<Finding> found = CopyChecks.check(
                "n1",
                List.of(
                        new RepeatedCopy("n3", 4, 5, false),
                        new RepeatedCopy("n2", 0, 3, false),
                        new RepeatedCopy("n3", 7, 2, true)));

        assertThat(found)
                .extracting(Finding::id, Finding::node, Finding::severity, Finding::message)
                .containsExactly(
                        tuple(
                                "repeated-copies",
                                "n2",
                                Severity.NOTE,
                                "n2 has begun 3 copies of the files of n1 in a row, because it lacked more log than n1"
                                        + " had kept."),
                        tuple(
                                "repeated-copies",
                                "n3",
                                Severity.WARNING,
                                "n3 has begun 2 copies of the files of shard 7 on n1 in a row, because it lacked more"
                                        + " log than n1 had kept. 2 of its replicas are affected."));
    }
}
