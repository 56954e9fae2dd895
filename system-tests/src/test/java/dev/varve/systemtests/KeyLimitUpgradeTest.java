package dev.varve.systemtests;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Upgrades a cluster of 0.5.0, whose default limit for keys is 4 KiB, to the default of 16 KiB. */
@Tag("proof")
@EnabledIfSystemProperty(named = TwoVersions.OLDER, matches = ".+")
class KeyLimitUpgradeTest {

    private static final Duration PAUSE = Duration.ofMillis(300);
    private static final String FORMER = "f".repeat(4096);
    private static final String LONG = "l".repeat(16 << 10);

    private final Map<String, Integer> ports = new HashMap<>();

    @TempDir
    Path directory;

    /** @param options those of both versions */
    private ClusterProcesses mixedCluster(TwoVersions versions, String... options) throws IOException {
        for (String name : NAMES) {
            ports.put(name, FreePort.find());
        }
        versions.upgrade("n2");
        versions.upgrade("n3");
        ClusterProcesses.Starter starter = (name, jvm, arguments) -> {
            List<String> all = new ArrayList<>(arguments);
            all.add("--resp=127.0.0.1:" + ports.get(name));
            return versions.command(name, jvm, all);
        };
        return new ClusterProcesses(directory, NAMES, List.of(options), (_, _, port) -> port, starter);
    }

    @Test
    void longKeysWaitForTheLastUpgradeAndFormerOnesDoNot() throws Exception {
        TwoVersions versions = new TwoVersions(directory);
        try (ClusterProcesses cluster = mixedCluster(versions)) {
            cluster.start().awaitWhole();
            for (String leader : List.of("n1", "n2")) {
                lead(cluster, leader);
                for (String name : NAMES) {
                    assertThat(call(cluster, name, "SET", FORMER, name)).isEqualTo("+OK");
                    assertThat(call(cluster, name, "SET", LONG, name))
                            .startsWith("-ERR")
                            .contains("limit is 4096");
                    assertThat(call(cluster, name, "EVAL", "redis.call('set', ARGV[1], 1)", "0", LONG))
                            .startsWith("-ERR")
                            .contains("limit is 4096");
                    assertThat(call(cluster, name, "EXISTS", LONG)).isEqualTo(":0");
                    assertThat(call(cluster, name, "HDEL", "", "f")).startsWith("-ERR the key is empty");
                    assertThat(call(cluster, name, "EVAL", "return 1", "1", "")).isEqualTo(":1");
                }
            }
            await(cluster, "n2", reply -> reply.contains("node 'n1' runs version 0.5.0"), "SET", LONG, "early");

            assertThat(cluster.node("n1").stop()).isZero();
            versions.upgrade("n1");
            assertThat(call(cluster, "n2", "SET", LONG, "early")).contains("node 'n1' runs version 0.5.0");
            cluster.node("n1").start();
            cluster.awaitWhole();
            await(cluster, "n1", "+OK"::equals, "SET", LONG, "rows");
            assertThat(call(cluster, "n1", "HDEL", "", "f")).isEqualTo(":0");

            useOnShardsAndInBackups(cluster);

            for (String name : NAMES) {
                cluster.node(name).kill();
            }
            cluster.node("n2").launch();
            cluster.node("n3").launch();
            cluster.node("n2").awaitReady();
            assertThat(call(cluster, "n2", "SET", LONG, "while n1 is away")).isEqualTo("+OK");
        }
    }

    /** The keys differ in their last byte, so the boundary of the shards is as long as they are. */
    private void useOnShardsAndInBackups(ClusterProcesses cluster) throws Exception {
        String stem = LONG.substring(1);
        String url = "--url=" + cluster.node("n2").url();
        varve("shards", "enable", "--yes", url);
        varve("shards", "split", stem + "m", url);
        await(cluster, "n3", "+OK"::equals, "MSET", stem + "a", "below", stem + "z", "above");
        String repository = directory.resolve("backups").toString();
        varve("backup", "create", repository, url);
        try (VarveClient client = cluster.client("n1")) {
            RangeQuery all = RangeQuery.between((stem + "a").getBytes(UTF_8), (stem + "z").getBytes(UTF_8));
            assertThat(client.count(all)).isEqualTo(3);
            client.deletePrefix(stem.getBytes(UTF_8));
            assertThat(client.count(all)).isZero();
            varve(
                    "restore",
                    repository,
                    "--all",
                    "--yes",
                    "--into",
                    cluster.node("n2").url());
            assertThat(client.get(all.end())).asString(UTF_8).isEqualTo("above");
            assertThat(client.count(all)).isEqualTo(3);
        }
    }

    @Test
    void aLimitOfTheOperatorHoldsAllThroughTheUpgrade() throws Exception {
        try (ClusterProcesses cluster = mixedCluster(new TwoVersions(directory), "--max-key-bytes=16KiB")) {
            cluster.start().awaitWhole();
            for (String leader : List.of("n2", "n1")) {
                lead(cluster, leader);
                for (String name : NAMES) {
                    await(cluster, name, reply -> reply.startsWith("-ERR the key is empty"), "HDEL", "", "f");
                    try (VarveClient client = cluster.client(name)) {
                        assertThat(call(cluster, name, "SET", LONG, leader + name))
                                .isEqualTo("+OK");
                        assertThat(client.get(LONG.getBytes(UTF_8)))
                                .asString(UTF_8)
                                .isEqualTo(leader + name);
                    }
                }
            }
        }
    }

    private void varve(String... arguments) throws Exception {
        Path output = Files.createTempFile(directory, "output", "");
        int exitCode = Program.exitCode(Program.start(Program.command(List.of(), List.of(arguments)), output));
        assertThat(exitCode).as(Files.readString(output)).isZero();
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
        return await(cluster, node, reply -> !reply.matches("-(LOADING|UNKNOWN) .*"), command);
    }

    private String await(ClusterProcesses cluster, String node, Predicate<String> isFinal, String... command) {
        String[] reply = {""};
        cluster.node(node).await("the reply to " + command[0], PAUSE, () -> {
            try (RedisConnection redis = new RedisConnection(ports.get(node))) {
                reply[0] = redis.call(command);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            System.out.println(command[0] + " on " + node + ": " + reply[0]);
            return isFinal.test(reply[0]);
        });
        return reply[0];
    }
}
