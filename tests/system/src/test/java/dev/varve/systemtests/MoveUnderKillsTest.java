package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A move from a Valkey cluster into three nodes with four shards, while programs write. A master of the source and a
 * node of the target are killed meanwhile.
 */
@Tag("proof")
@Timeout(900)
class MoveUnderKillsTest {

    private static final List<String> JVM = List.of("-Xmx160m", "-XX:TieredStopAtLevel=1");

    /** These lie in the slots of the first, second and third master. */
    private static final List<String> TAGS = List.of("{b}", "{c}", "{a}");

    /**
     * Most of these leave another state if they are lost or doubled. K and L share a slot, and N is a number.
     * {@code MSETEX} is left out, since any node of Valkey 9.1.0 stores its keys, whatever their slot.
     */
    private static final List<String> COMMANDS = List.of(
            "INCR K:count",
            "INCRBY K:count N",
            "APPEND K:text N",
            "RPUSH K:list N",
            "LMOVE K:list L:list LEFT RIGHT",
            "HINCRBY K:hash N 1",
            "HSETEX K:hash EX 9000 FIELDS 1 N N",
            "SADD K:set N N",
            "SPOP K:set",
            "ZINCRBY K:ranks 1 N",
            "ZPOPMIN K:ranks",
            "XADD K:stream MAXLEN 50 * n N",
            "SET K:lease N EX 9000",
            "MSET K:lease N L:lease N",
            "DELIFEQ K:lease N",
            "SET K:brief N PX 300");

    private final List<Process> processes = new ArrayList<>();
    private volatile boolean isWriting = true;
    private int marks;

    @TempDir
    private Path directory;

    @AfterEach
    void stop() {
        isWriting = false;
        processes.forEach(Process::destroyForcibly);
    }

    @Test
    void verifyFindsNoDifference() throws Exception {
        Map<String, Integer> respPorts = Map.of("n1", FreePort.find(), "n2", FreePort.find(), "n3", FreePort.find());
        ClusterProcesses.Starter starter = (name, jvmOptions, arguments) -> Program.command(
                jvmOptions,
                Stream.concat(arguments.stream(), Stream.of("--resp=127.0.0.1:" + respPorts.get(name)))
                        .toList());
        try (ValkeyCluster source = new ValkeyCluster();
                ClusterProcesses target = new ClusterProcesses(
                        directory, ClusterProcesses.NAMES, List.of("--memory=64MiB"), (_, _, port) -> port, starter)) {
            source.start(directory);
            String victim = startShards(target);
            String survivor = victim.equals("n1") ? "n2" : "n1";
            int survivorPort = Objects.requireNonNull(respPorts.get(survivor));
            String urls = Stream.concat(Stream.of(victim), target.names().stream())
                    .distinct()
                    .map(name -> target.node(name).url())
                    .collect(Collectors.joining(","));
            List<FutureTask<Long>> writers = List.of(write(source, 0), write(source, 0), write(source, 1));
            fill(source);

            Path output = directory.resolve("follow.log");
            Process following = start(output, source.port(0), urls, "--follow", "--wait=5m");
            catchUp(source, survivorPort, following, output);
            source.killMaster(0);
            target.node(victim).kill();
            catchUp(source, survivorPort, following, output);
            catchUp(source, survivorPort, following, output);

            isWriting = false;
            for (FutureTask<Long> writer : writers) {
                assertThat(writer.get()).isPositive();
            }
            following.destroy();
            int exitCode = Program.exitCode(following);
            assertThat(exitCode).as(Files.readString(output)).isZero();
            assertThat(Files.readString(output)).contains("The move is finished.");

            Path report = directory.resolve("verify.log");
            exitCode = Program.exitCode(start(report, source.port(1), urls, "--verify", "--tolerance=1m"));
            assertThat(Files.readString(report)).as(Files.readString(output)).contains("keys: no difference");
            assertThat(exitCode).isZero();
        }
    }

    /** Returns the node that leads the shard with the positions of the move. */
    private static String startShards(ClusterProcesses target) throws IOException {
        target.start().awaitCaughtUp();
        try (VarveClient client = target.client("n1")) {
            ServerProcess node = target.node("n1");
            ShardChanges shards = new ShardChanges(client, node);
            shards.enable();
            for (String key : List.of("g", "n", "t")) {
                node.await("the shards are idle", Duration.ofMillis(100), () -> isIdle(shards.status()));
                shards.split(key);
            }
            node.await("the shards are idle", Duration.ofMillis(100), () -> isIdle(shards.status()));
            assertThat(shards.status().shards()).hasSize(4);
            return Objects.requireNonNullElse(
                    shards.status().shards().getFirst().leader(), "n1");
        }
    }

    private static boolean isIdle(ShardStatus status) {
        return status.jobs().stream().noneMatch(ShardJob::isRunning)
                && status.shards().stream()
                        .flatMap(shard -> shard.replicas().stream())
                        .allMatch(replica -> List.of("leader", "follower").contains(replica.state()));
    }

    private static void fill(ValkeyCluster source) throws IOException, InterruptedException {
        try (ValkeyCluster.Client client = source.client(0)) {
            String script = "for i = 1, 3000 do redis.call('SET', string.char(97 + i % 26) .. KEYS[1] .. i, i) end";
            for (String tag : TAGS) {
                assertThat(client.call("EVAL", script, "1", tag)).isEqualTo("nil");
            }
        }
    }

    /** Starts a program that writes keys of all masters and all shards. It returns the number of its commands. */
    private FutureTask<Long> write(ValkeyCluster source, int database) {
        Random random = new Random(Seeds.fresh());
        FutureTask<Long> writer = new FutureTask<>(() -> {
            long count = 0;
            try (ValkeyCluster.Client client = source.client(database)) {
                for (; isWriting; count++, Thread.sleep(2)) {
                    String tag = "{" + random.nextInt(20) + "}";
                    String[] words = COMMANDS.get(random.nextInt(COMMANDS.size()))
                            .replace("K:", "ahov".charAt(random.nextInt(4)) + tag)
                            .replace("L:", "bipw".charAt(random.nextInt(4)) + tag)
                            .split(" ", -1);
                    for (int i = 0; i < words.length; i++) {
                        words[i] = words[i].equals("N") ? "" + random.nextInt(9) : words[i];
                    }
                    assertThat(client.call(words)).as(words[0]).doesNotStartWith("-");
                }
            }
            return count;
        });
        Thread.ofPlatform().daemon().start(writer);
        return writer;
    }

    private Process start(Path output, int sourcePort, String urls, String... options) throws IOException {
        List<String> words = new ArrayList<>(
                List.of("import", "valkey://127.0.0.1:" + sourcePort, "--all-databases", "--url=" + urls));
        words.addAll(List.of(options));
        processes.add(Program.start(Program.command(JVM, words), output));
        return processes.getLast();
    }

    /** Waits until the target has all that each master has now. */
    private void catchUp(ValkeyCluster source, int respPort, Process following, Path output) throws Exception {
        String mark = "mark-" + ++marks;
        try (ValkeyCluster.Client client = source.client(0);
                RedisConnection varve = new RedisConnection(respPort)) {
            for (String tag : TAGS) {
                assertThat(client.call("SET", tag, mark)).isEqualTo("+OK");
            }
            for (String tag : TAGS) {
                while (!varve.call("GET", tag).contains(mark)) {
                    assertThat(following.waitFor(100, TimeUnit.MILLISECONDS))
                            .as(Files.readString(output))
                            .isFalse();
                }
            }
        }
    }
}
