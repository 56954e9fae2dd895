package dev.varve.systemtests;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/**
 * Upgrades a cluster of 0.4.0 whose memory allows values of 24 MiB. An old node would refuse their messages. Unlike in
 * {@link RollingUpgradeTest} there is no TLS, which is too slow for such values without the optimizing compiler.
 */
@Tag("proof")
@EnabledIfSystemProperty(named = TwoVersions.OLDER, matches = ".+")
class ValueLimitUpgradeTest {

    private static final Duration PAUSE = Duration.ofMillis(500);

    private final Map<String, Integer> ports = new HashMap<>();

    @Test
    void largerValuesWaitForTheLastUpgradeAndFormerOnesDoNot(@TempDir Path directory) throws Exception {
        String former = "f".repeat(8 << 20);
        String larger = "l".repeat(24 << 20);
        for (String name : NAMES) {
            ports.put(name, FreePort.find());
        }
        TwoVersions versions = new TwoVersions(directory);
        versions.upgrade("n2");
        versions.upgrade("n3");
        ClusterProcesses.Starter starter = (name, jvm, arguments) ->
                versions.command(name, with(jvm, "-Xmx192m"), with(arguments, "--resp=127.0.0.1:" + ports.get(name)));
        try (ClusterProcesses cluster =
                new ClusterProcesses(directory, NAMES, List.of("--memory=512MiB"), (_, _, port) -> port, starter)) {
            cluster.start().awaitWhole();
            for (String leader : List.of("n1", "n2")) {
                lead(cluster, leader);
                for (String name : NAMES) {
                    assertThat(call(cluster, name, "SET", "former", former)).isEqualTo("+OK");
                    assertThat(call(cluster, name, "HSET", "hash", "f", former.substring(1000)))
                            .startsWith(":");
                    assertThat(call(cluster, name, "HSET", "larger", "f", larger))
                            .startsWith("-ERR")
                            .contains("--max-");
                    assertThat(call(
                                    cluster,
                                    name,
                                    "EVAL",
                                    "redis.call('set', KEYS[1], string.rep('l', 9e6))",
                                    "1",
                                    "larger"))
                            .startsWith("-ERR")
                            .contains("--max-value-bytes");
                    assertThat(call(cluster, name, "EXISTS", "larger")).isEqualTo(":0");
                }
            }
            assertThat(cluster.get("n2", "/v1/cluster").body()).contains("\"level\":8");
            assertThat(cluster.node("n1").log()).doesNotContain("maxFrameBytes");

            assertThat(cluster.node("n1").stop()).isZero();
            versions.upgrade("n1");
            cluster.node("n1").start();
            cluster.awaitWhole();
            assertThat(call(cluster, "n3", "HSET", "larger", "f", larger)).startsWith(":");
            assertThat(call(cluster, "n1", "HSTRLEN", "larger", "f")).isEqualTo(":" + larger.length());
        }
    }

    private static List<String> with(List<String> words, String last) {
        return Stream.concat(words.stream(), Stream.of(last)).toList();
    }

    private static void lead(ClusterProcesses cluster, String name) {
        try (VarveClient admin = cluster.client(name)) {
            cluster.node(name).await(name + " leads", PAUSE, () -> {
                try {
                    admin.change("POST", "/v1/cluster/transfer-leadership?to=" + name);
                } catch (VarveException e) { // Such as an earlier transfer that is in progress.
                    System.out.println(e.getMessage());
                }
                return cluster.awaitLeader(null).equals(name);
            });
        }
    }

    /** Repeats a command while a busy machine keeps it from a definite reply. */
    private String call(ClusterProcesses cluster, String node, String... command) {
        String[] reply = {""};
        cluster.node(node).await("a reply to " + command[0], PAUSE, () -> {
            try (RedisConnection redis = new RedisConnection(ports.get(node))) {
                reply[0] = redis.call(command);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            System.out.println(command[0] + " on " + node + ": " + reply[0]);
            return !reply[0].startsWith("-LOADING") && !reply[0].startsWith("-UNKNOWN");
        });
        return reply[0];
    }
}
