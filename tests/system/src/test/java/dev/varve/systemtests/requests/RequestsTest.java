package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.requests.Division.Sending;
import dev.varve.testkit.Seeds;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Lets a missing row fail the quick build too, which leaves out the tests that use the rows. */
class RequestsTest {

    private static final int WAYS = 4;

    /** The steps of the tests use the sample's remainder of this number, or of a divisor. */
    private static final int STEPS = 40;

    private static final int SEEDS = 200;

    @Test
    void anEntryWithoutARowIsFound() {
        List<Row> fewer = Requests.all().stream()
                .filter(row -> !row.line().startsWith("getset ")
                        && !row.line().equals("script flush")
                        && !row.line().startsWith("DELETE /v1/key?"))
                .toList();

        assertThat(Requests.withoutRow(fewer)).containsExactlyInAnyOrder("getset", "script flush", "DELETE /v1/key");
    }

    @Test
    void eachItemGoesToOneClusterUnlessBothNeedIt() {
        List<Integer> items = IntStream.range(0, 96).boxed().toList();
        for (int split : List.of(2, 8)) {
            Division plain = new Division(split, false, false, Seeds.first());
            Division sharded = new Division(split, true, false, Seeds.first());

            List<Integer> onShards = sharded.forCluster(items, _ -> false);

            assertThat(onShards).hasSize(items.size() / split).isSorted();
            assertThat(plain.forCluster(items, _ -> false))
                    .isEqualTo(items.stream()
                            .filter(item -> !onShards.contains(item))
                            .toList());
            assertThat(plain.forCluster(items, item -> item < 3)).startsWith(0, 1, 2);
            assertThat(sharded.forCluster(items, item -> item < 3)).startsWith(0, 1, 2);
        }
    }

    @Test
    void withoutTheOptionsNothingIsLeftOut() {
        for (boolean shards : List.of(false, true)) {
            Division whole = new Division(0, shards, false, Seeds.first());

            assertThat(whole.forCluster(List.of(1, 2, 3), _ -> false)).containsExactly(1, 2, 3);
            assertThat(whole.encryptions()).containsExactly(false, true);
        }
    }

    /** All seeds have the same remainder, so the steps of the tests would take the same rows with each. */
    @Test
    void eachRowMeetsEachClusterByEachWayAtOneOffset() {
        List<Row> rows = Requests.all();
        for (boolean shards : List.of(false, true)) {
            Set<Sending> byWay = new HashSet<>();
            Set<Map.Entry<Row, Boolean>> byEncryption = new HashSet<>();
            for (long turn = 0; turn < SEEDS; turn++) {
                Division division = new Division(2, shards, true, 1 + turn * STEPS);
                List<Row> own = division.forCluster(rows, Row::cleansUp);
                List<Sending> sendings = division.byOneWay(own, WAYS);
                assertThat(sendings.stream().map(Sending::row).toList()).isEqualTo(own);
                byWay.addAll(sendings);
                boolean encrypted = division.encryptions().getFirst();
                own.forEach(row -> byEncryption.add(Map.entry(row, encrypted)));
            }

            assertThat(byWay).hasSize(WAYS * Set.copyOf(rows).size());
            assertThat(byEncryption).hasSize(2 * Set.copyOf(rows).size());
        }
    }
}
