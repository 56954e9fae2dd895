package dev.varve.server.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.SelectStrategy;
import org.junit.jupiter.api.Test;

class YieldingSelectTest {

    private int yields;
    private final YieldingSelect select = new YieldingSelect(() -> yields++);

    private int yieldsInIdleRounds() throws Exception {
        yields = 0;
        for (int round = 0; round < 100; round++) {
            assertThat(select.calculateStrategy(() -> 7, false)).isEqualTo(SelectStrategy.SELECT);
        }
        return yields;
    }

    @Test
    void onlyALoopWithManyWritersYieldsAndOnlyForSomeRounds() throws Exception {
        select.answered(3);
        assertThat(yieldsInIdleRounds()).isZero();

        select.answered(4);
        assertThat(yieldsInIdleRounds()).isEqualTo(16);
    }

    @Test
    void aLoopWithTasksNeitherYieldsNorSleeps() throws Exception {
        select.answered(64);

        assertThat(select.calculateStrategy(() -> 7, true)).isEqualTo(7);
        assertThat(yields).isZero();
    }
}
