package dev.varve.sharding.admin;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.commands.shards.Descriptor;
import dev.varve.replication.node.Survivor;
import dev.varve.storage.KeyRange;
import java.util.List;
import org.junit.jupiter.api.Test;

class OutcomesTest {

    private static final Descriptor HOME = Descriptor.standIn(4, KeyRange.all());

    private static Survivor on(String node, long lastIndex) {
        return new Survivor(
                node + ":1", 0, true, false, 2, lastIndex, 5, List.of(), List.of(), HOME, List.of(), 0, HOME, 5);
    }

    @Test
    void aHomeStaysWhileOnlyAnOlderNodeHasItsLatestLog() {
        for (List<Survivor> replicas : List.of(List.of(on("old", 9)), List.of(on("new", 8), on("old", 9)))) {
            assertThatThrownBy(() -> Outcomes.requireReadable(replicas, "new"::equals))
                    .hasMessageContainingAll("node 'old'", "shard 4", "Upgrade that node");
        }
    }

    @Test
    void anOlderNodeDoesNotMatterIfAnotherOneHasAsMuch() {
        for (List<Survivor> replicas : List.of(
                List.<Survivor>of(),
                List.of(on("old", 9), on("new", 9)),
                List.of(on("new", 9), on("old", 9)),
                List.of(on("old", 8), on("new", 9)))) {
            assertThatCode(() -> Outcomes.requireReadable(replicas, "new"::equals))
                    .doesNotThrowAnyException();
        }
    }
}
