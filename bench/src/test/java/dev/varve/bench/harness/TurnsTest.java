package dev.varve.bench.harness;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class TurnsTest {

    @Test
    void eachContenderIsFirstAndFollowsEachOtherOneEquallyOften() {
        for (int count = 1; count <= 6; count++) {
            List<Integer> contenders = IntStream.range(0, count).boxed().toList();
            List<Integer> firsts = new ArrayList<>();
            List<List<Integer>> neighbours = new ArrayList<>();
            int squares = count % 2 + 1;
            for (int round = 0; round < squares * count; round++) {
                List<Integer> order = Turns.order(contenders, round);
                assertThat(order).containsExactlyInAnyOrderElementsOf(contenders);
                firsts.add(order.getFirst());
                for (int i = 1; i < count; i++) {
                    neighbours.add(order.subList(i - 1, i + 1));
                }
            }

            assertThat(firsts.subList(0, count)).containsExactlyInAnyOrderElementsOf(contenders);
            assertThat(neighbours).hasSize(squares * count * (count - 1));
            for (List<Integer> pair : neighbours) {
                assertThat(Collections.frequency(neighbours, pair)).isEqualTo(squares);
            }
        }
    }
}
