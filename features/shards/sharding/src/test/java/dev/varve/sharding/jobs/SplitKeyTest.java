package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class SplitKeyTest {

    private final SplitKey sample = new SplitKey(0);

    private void keys(String prefix, int count) {
        for (int i = 0; i < count; i++) {
            sample.key(bytes(prefix + (1_000_000 + i)), 100, 1);
        }
    }

    private @Nullable String choice(String... kept) {
        byte[] key = sample.choose(0, Stream.of(kept).map(Scene::bytes).toList());
        return key == null ? null : new String(key, UTF_8);
    }

    @Test
    void theShortestKeyInTheMiddleThirdWins() {
        keys("app/", 10_000);
        keys("cache/", 30_000);
        keys("queue/", 60_000);
        assertThat(choice()).isEqualTo("q");
    }

    @Test
    void keptPrefixesLeaveTheNearestKeyOutsideThem() {
        keys("app/", 5_000);
        keys("queue/", 90_000);
        keys("users/", 1);
        assertThat(choice()).startsWith("queue/10");
        assertThat(choice("queue/")).isEqualTo("q");
        assertThat(choice("queue/", "app/")).isEqualTo("q");
    }

    @Test
    void theRowsOfACollectionCountForItsKey() {
        sample.key(bytes("a"), 10, 1);
        sample.row(bytes("a"), 10, 100);
        sample.key(bytes("ab"), 500, 1);
        sample.key(bytes("c"), 500, 1);
        assertThat(choice()).isEqualTo("ab");
    }

    @Test
    void theChildOfAVeryLargeShardGetsOnePart() {
        keys("k", 100_000);
        assertThat(sample.choose(10, List.of())).asString(UTF_8).isEqualTo("k109");
    }

    @Test
    void theBalancerSplitsNoCrumbsOffALargeCollection() {
        sample.key(bytes("a"), 10, 1);
        sample.row(bytes("a"), 1000, 1000);
        keys("b", 100);
        assertThat(choice()).isEqualTo("b");
        assertThat(sample.choose(2, List.of())).isNull();
    }

    @Test
    void oneKeyOrOneKeptPrefixCannotBeSplit() {
        assertThat(choice()).isNull();
        keys("a/", 1);
        assertThat(choice()).isNull();
        keys("a/b", 5);
        assertThat(choice("a/")).isNull();
    }
}
