package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ClientOptions;
import dev.varve.client.PrefixCopy;
import dev.varve.client.VarveClient;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * One Java client increments a counter many times, while leaders are killed. Each increment must count once, and have a
 * result of its own. {@code -Dvarve.increments=100000} makes more, over 50 deaths.
 */
@Tag("proof")
class IncrementsTest {

    private static final int INCREMENTS = Integer.getInteger("varve.increments", 1_000);
    private static final int KILLS = Math.max(1, INCREMENTS / 2_000);
    private static final byte[] COUNTER = "counter".getBytes(UTF_8);

    @TempDir
    private Path directory;

    @Test
    void eachIncrementCountsOnceThoughLeadersDie() throws Exception {
        AtomicInteger done = new AtomicInteger();
        try (ClusterProcesses cluster = new ClusterProcesses(directory).start();
                VarveClient client = VarveClient.connect(urls(cluster), patient());
                PrefixCopy copy = client.copy(COUNTER)) {
            List<CompletableFuture<Long>> results = new ArrayList<>();
            for (int i = 0; i < INCREMENTS; i++) {
                results.add(client.async().increment(COUNTER, 1).whenComplete((_, _) -> done.incrementAndGet()));
            }
            String killed = "";
            for (int kills = 0; kills < KILLS; kills++) {
                int goal = (int) ((kills + 1L) * INCREMENTS / (KILLS + 1));
                killed = cluster.awaitLeader(null);
                ServerProcess leader = cluster.node(killed);
                leader.await(goal + " increments", () -> done.get() >= goal);
                leader.kill();
                if (kills + 1 < KILLS) {
                    leader.start();
                }
            }
            assertThat(results.stream().map(CompletableFuture::join).sorted())
                    .containsExactlyElementsOf(
                            LongStream.rangeClosed(1, INCREMENTS).boxed().toList());
            byte[] last = Integer.toString(INCREMENTS).getBytes(UTF_8);
            assertThat(client.get(COUNTER)).isEqualTo(last);
            cluster.node(cluster.awaitLeader(killed))
                    .await("the copy", () -> Arrays.equals(copy.entries().get(COUNTER), last));
            System.out.printf("%,d increments over %d deaths of leaders: each counted once%n", INCREMENTS, KILLS);
        }
    }

    private static ClientOptions patient() {
        return ClientOptions.defaults().withRetryFor(Duration.ofSeconds(Program.PATIENCE_SECONDS));
    }

    private static String urls(ClusterProcesses cluster) {
        return cluster.names().stream().map(name -> cluster.node(name).url()).collect(Collectors.joining(","));
    }
}
