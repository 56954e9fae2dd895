package dev.varve.backup.restore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.format.BackupException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class NewClusterTest {

    private final NewCluster onA = new NewCluster(List.of("a", "b", "c"), "a", "friday");
    private final NewCluster onC = new NewCluster(List.of("c", "b", "a"), "c", "friday");

    @Test
    void allMachinesDealTheShardsAlikeAndBySize() {
        SortedMap<Integer, Long> sizes = new TreeMap<>(Map.of(1, 10L, 2, 90L, 3, 40L, 4, 40L, 5, 40L, 6, 0L));

        assertThat(onA.deal(sizes))
                .isEqualTo(onC.deal(sizes))
                .isEqualTo(Map.of(2, "a", 3, "b", 4, "c", 5, "b", 1, "c", 6, "a"));
        assertThat(onA.deal(new TreeMap<>(Map.of(1, 0L, 2, 0L, 3, 0L))).values())
                .containsExactly("a", "b", "c");
    }

    @Test
    void noNodeGetsMoreShardsThanItMustOrCanHold() throws BackupException {
        SortedMap<Integer, Long> sizes = new TreeMap<>(Map.of(1, 1L << 40, 2, 1L << 40));
        IntStream.rangeClosed(3, 192).forEach(shard -> sizes.put(shard, 1L));

        assertThat(Collections.frequency(onA.deal(sizes).values(), "c")).isEqualTo(64);
        onA.requireRoom(192);
        assertThatThrownBy(() -> onA.requireRoom(193)).hasMessageContaining("at least 4 nodes");
    }

    @Test
    void theIncarnationDependsOnTheNodesButNotOnTheirOrderOrTheMachine() {
        assertThat(onA.incarnation(List.of("x")))
                .isPositive()
                .isEqualTo(onC.incarnation(List.of("x")))
                .isNotEqualTo(onA.incarnation(List.of("y")))
                .isNotEqualTo(new NewCluster(List.of("a", "b"), "a", "friday").incarnation(List.of("x")));
    }

    @Test
    void mistakesInTheNamesAreRefused() {
        assertThatThrownBy(() -> new NewCluster(List.of("a", "b"), "c", "x")).hasMessageContaining("not among");
        assertThatThrownBy(() -> new NewCluster(List.of("a", "a"), "a", "x")).hasMessageContaining("twice");
        assertThatThrownBy(() -> new NewCluster(List.of("a", "b=host:1"), "a", "x"))
                .hasMessageContaining("Each name in --nodes");
        assertThatThrownBy(() -> new NewCluster(List.of("a", "b"), "a", null)).hasMessageContaining("--restore-id");
        assertThatThrownBy(() -> new NewCluster(List.of("a", "b"), "a", "")).hasMessageContaining("--restore-id");
    }
}
