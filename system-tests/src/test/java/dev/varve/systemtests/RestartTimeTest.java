package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.VarveClient;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares two versions: how long after its start is a killed follower of a cluster under load ready again? Each
 * version has a cluster. They take turns, and the other cluster is idle meanwhile.
 *
 * <p>{@code -Dvarve.restart.older} names the launcher of the older version. {@code -Dvarve.restart.launcher} replaces
 * that of this checkout, and {@code -Dvarve.restart.kills} sets the number of kills for each.
 *
 * <p>Run it on an idle machine. The median may be a tenth above that of the older version, which allows for noise. On
 * two processors it is 2.3 s.
 */
@Tag("proof")
@EnabledIfSystemProperty(named = RestartTimeTest.OLDER, matches = ".+")
class RestartTimeTest {

    static final String OLDER = "varve.restart.older";

    private static final int KILLS = Integer.getInteger("varve.restart.kills", 8);
    private static final int BATCHES = 100;
    private static final int BATCH_KEYS = 500;
    private static final int WRITERS = 8;

    /** Writes before a kill, and again while the node is down. */
    private static final int WRITES = 1000;

    /** Two medians of the same version differ by about this much. */
    private static final double NOISE_FACTOR = 1.1;

    @TempDir
    private Path directory;

    @Test
    void aKilledNodeIsReadyAsSoonAsInTheOlderVersion() throws Exception {
        double[] older = new double[KILLS];
        double[] newer = new double[KILLS];
        try (ClusterProcesses old = cluster("older", System.getProperty(OLDER));
                ClusterProcesses present =
                        cluster("newer", System.getProperty("varve.restart.launcher", Program.launcher()))) {
            fill(old.start());
            fill(present.start());
            for (int kill = 0; kill < KILLS; kill++) {
                older[kill] = restartSeconds(old);
                newer[kill] = restartSeconds(present);
                System.out.printf(
                        Locale.ROOT, "kill %d: older %.2f s, newer %.2f s%n", kill + 1, older[kill], newer[kill]);
            }
        }
        String summary = String.format(
                Locale.ROOT,
                "ready again, median of %d: older %.2f s, newer %.2f s",
                KILLS,
                median(older),
                median(newer));
        System.out.println(summary);
        assertThat(median(newer)).as(summary).isLessThan(NOISE_FACTOR * median(older));
    }

    private ClusterProcesses cluster(String name, String launcher) throws IOException, InterruptedException {
        return new ClusterProcesses(
                directory.resolve(name),
                ClusterProcesses.NAMES,
                List.of("--memory=512MiB"),
                (from, to, listened) -> listened,
                ClusterProcesses.Starter.of(Path.of(launcher)));
    }

    private static void fill(ClusterProcesses cluster) {
        try (VarveClient client = cluster.client("n1")) {
            for (int batch = 0; batch < BATCHES; batch++) {
                client.putBatch(IntStream.range(batch * BATCH_KEYS, (batch + 1) * BATCH_KEYS)
                        .mapToObj(i -> "\"key%09d\":\"%0256d\"".formatted(i, i))
                        .collect(Collectors.joining(",", "{", "}"))
                        .getBytes(UTF_8));
            }
        }
    }

    /** The clients use only the leader, as they would behind a load balancer that waits for {@code /readyz}. */
    private static double restartSeconds(ClusterProcesses cluster) throws IOException {
        String leads = cluster.awaitLeader(null);
        ServerProcess leader = cluster.node(leads);
        ServerProcess follower = cluster.node(leads.equals("n3") ? "n2" : "n3");
        double seconds;
        try (Acknowledgements writers = new Acknowledgements(
                IntStream.range(0, WRITERS).mapToObj(i -> leader.client()).toList())) {
            writers.await(WRITES, leader);
            follower.kill();
            writers.await(WRITES, leader);
            long begin = System.nanoTime();
            follower.start();
            seconds = (System.nanoTime() - begin) / 1e9;
            assertThat(writers.defects()).isEmpty();
        }
        cluster.awaitCaughtUp();
        return seconds;
    }

    private static double median(double[] values) {
        double[] sorted = values.clone();
        Arrays.sort(sorted);
        return (sorted[(sorted.length - 1) / 2] + sorted[sorted.length / 2]) / 2;
    }
}
