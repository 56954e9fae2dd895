package dev.varve.server;

import static dev.varve.server.ShardedCluster.until;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.History;
import dev.varve.protocol.HistorySeries;
import dev.varve.protocol.ShardStatus;
import dev.varve.replication.node.ShardReplica;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What the status, the history and the metrics say during and after a merge. */
@Tag("proof")
@Timeout(180)
class ShardedInsightTest {

    private static String get(ShardedCluster cluster, String node, String target) {
        try {
            RawClient.Answer answer = cluster.call(node, "GET " + target, null, "");
            assertThat(answer.status()).as(answer.text()).isEqualTo(200);
            return answer.text();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static History history(ShardedCluster cluster, String node) {
        return History.FORM.parse(get(cluster, node, "/v1/admin/history")).own();
    }

    @Test
    void aMergeIsNoOutageAndItsRetiredShardsHaveNeitherLagNorLiveData(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 3, "m")) {
            String node = cluster.nodes().getFirst();
            Random random = new Random(1);
            for (String key : List.of("a", "z")) {
                String value = random.ints(1 << 20, '!', '~')
                        .mapToObj(Character::toString)
                        .collect(Collectors.joining());
                assertThat(cluster.call(node, "PUT /v1/key?key=" + key, null, value)
                                .status())
                        .isLessThan(300);
            }

            CompletableFuture<Integer> merged =
                    CompletableFuture.supplyAsync(() -> cluster.merge(1, 2), Thread::startVirtualThread);
            List<ShardStatus.Shard> seen = new ArrayList<>();
            while (!merged.isDone()) {
                seen.addAll(ShardStatus.parse(get(cluster, node, "/v1/shards")).shards());
            }
            assertThat(seen)
                    .filteredOn(shard -> shard.id() == merged.join())
                    .allMatch(shard -> shard.starting() == (shard.leader() == null));

            // An election adds an entry to the log, and a retired shard never gets another write.
            String leader = cluster.leader(1);
            cluster.transfer(
                    1,
                    cluster.nodes().stream()
                            .filter(each -> !each.equals(leader))
                            .findFirst()
                            .orElseThrow());
            long elected = history(cluster, node).times().stream().reduce(0L, Math::max);
            until(
                    "the nodes have exchanged their positions",
                    () -> history(cluster, node).times().stream()
                                    .filter(time -> time > elected)
                                    .count()
                            >= 2);
            for (String each : cluster.nodes()) {
                ShardReplica retired = Objects.requireNonNull(cluster.host(each).replica(1));
                until(
                        each + " has no lag",
                        () -> retired.lag() == 0
                                && history(cluster, each).of(HistorySeries.LAG).last() == 0);
            }

            History history = history(cluster, node);
            assertThat(history.of(HistorySeries.FILE_BYTES).last())
                    .as("the merged shard has a link to one value, and a copy of the other")
                    .isBetween(3.0 * (1 << 20), 3.5 * (1 << 20));
            assertThat(history.of(HistorySeries.RETIRED_BYTES).last()).isBetween(1.0 * (1 << 20), 1.5 * (1 << 20));
            assertThat(history.of(HistorySeries.LIVE_BYTES).last()).isBetween(2.0 * (1 << 20), 3.9 * (1 << 20));
            assertThat(get(cluster, node, "/metrics").lines().filter(line -> line.startsWith("varve_file_bytes ")))
                    .singleElement()
                    .satisfies(line -> assertThat(Double.valueOf(line.substring(line.indexOf(' '))))
                            .isBetween(3.0 * (1 << 20), 3.5 * (1 << 20)));
            assertThat(get(cluster, node, "/metrics").lines().filter(line -> line.startsWith("varve_live_bytes ")))
                    .singleElement()
                    .matches(line -> Double.parseDouble(line.substring(line.indexOf(' '))) < 3.9 * (1 << 20));
        }
    }
}
