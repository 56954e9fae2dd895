package dev.varve.http.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class ReplicaSumsTest {

    private record Writes(int shard, long count) {}

    private final ReplicaSums<Writes> sums = new ReplicaSums<>(Writes::shard);

    private long count(Writes... replicas) {
        sums.set(List.of(replicas));
        return sums.count("writes", Writes::count);
    }

    @Test
    void aCounterKeepsWhatAReplicaHadCountedWhenItLeftOrWasReplaced() {
        assertThat(count(new Writes(0, 1), new Writes(1, 10), new Writes(2, 100)))
                .isEqualTo(111);
        assertThat(count(new Writes(0, 2), new Writes(1, 20))).isEqualTo(122);
        assertThat(count(new Writes(0, 2), new Writes(1, 5))).isEqualTo(127);
        assertThat(count(new Writes(0, 3))).isEqualTo(128);
        assertThat(count(new Writes(0, 3), new Writes(2, 1))).isEqualTo(129);
        assertThat(sums.sum(Writes::count)).isEqualTo(4);
    }

    @Test
    void withoutShardsACounterIsThatOfTheStore() {
        assertThat(count(new Writes(0, 10))).isEqualTo(10);
        assertThat(count(new Writes(0, 1))).isEqualTo(1);
    }
}
