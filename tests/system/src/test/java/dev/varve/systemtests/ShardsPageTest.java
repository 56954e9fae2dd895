package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.Console;
import dev.varve.cli.Main;
import dev.varve.protocol.ShardStatus;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.Checkout;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Runs every line of docs/manual/shards.md, and the backup of shards in backup.md. The nodes are processes, and other
 * commands run in this one.
 */
@Tag("proof")
@Timeout(600)
@Execution(ExecutionMode.SAME_THREAD)
class ShardsPageTest {

    private static final Path PAGE = Checkout.file("docs/manual/shards.md");
    private static final Path BACKUPS = Checkout.file("docs/manual/backup.md");
    private static final List<String> JVM = List.of("-Xmx160m", "-XX:TieredStopAtLevel=1");
    private static final List<String> KEYS = List.of("apple", "kiwi", "melon", "orange", "plum", "tomato");

    private final int port = 25_000 + 10 * ThreadLocalRandom.current().nextInt(500);

    @TempDir
    private Path directory;

    private @Nullable Process cluster;

    @AfterEach
    void stop() throws InterruptedException {
        Process running = cluster;
        cluster = null;
        if (running != null) {
            running.destroy();
            assertThat(Program.exitCode(running)).isZero();
        }
    }

    /** Returns the commands of a page from a heading to the next one, without the name of the program. */
    private List<String> lines(Path page, String heading) throws IOException {
        String text = Files.readString(page);
        int start = text.indexOf("# " + heading + "\n");
        List<String> lines = Pattern.compile("(?s)```sh\n(.*?)```")
                .matcher(text.substring(start, text.indexOf("\n##", start)))
                .results()
                .flatMap(block -> block.group(1).lines())
                .map(line -> line.replaceFirst("^varve ", "")
                        .replaceFirst(" +#.*", "")
                        .replace("/mnt/backup", path("backup"))
                        .replace("keys.ndjson", path("keys.ndjson")))
                .toList();
        assertThat(lines).as(heading).isNotEmpty();
        return lines;
    }

    private String path(String name) {
        return directory.resolve(name).toString();
    }

    /** Starts {@code dev-cluster}, and returns what it has printed when it is ready. */
    private String start(String line) throws IOException, InterruptedException {
        List<String> words = new ArrayList<>(List.of(line.split(" ", -1)));
        words.addAll(List.of("--data", path("data"), "--http-port=" + port, "--raft-port=" + (port + 5)));
        Path output = Files.createTempFile(directory, "output", "");
        Process process = Program.start(Program.command(JVM, words), output);
        cluster = process;
        while (!Files.readString(output).contains("try ")) {
            if (process.waitFor(50, TimeUnit.MILLISECONDS)) {
                cluster = null;
                throw new AssertionError(Files.readString(output));
            }
        }
        return Files.readString(output);
    }

    private record Run(int exitCode, String out, String err) {}

    private Run run(String line) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Map<String, String> environment = Map.of("VARVE_URL", "http://127.0.0.1:" + port, "HOME", path("home"));
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(err, true, UTF_8),
                false,
                environment,
                Ticker.system());
        int exitCode = Main.PROGRAM.run(console, line.split(" ", -1));
        return new Run(exitCode, out.toString(UTF_8), err.toString(UTF_8));
    }

    private String succeed(String line) {
        Run run = run(line);
        assertThat(run.exitCode).as("%s: %s", line, run).isZero();
        return run.out;
    }

    private void refuse(String line) {
        Run run = run(line);
        assertThat(run.exitCode).as("%s: %s", line, run).isEqualTo(1);
        assertThat(run.err).as(line).contains("shards", "--url");
    }

    @Test
    void aTrialHasFourShardsOnFiveNodesKeepsThemAndDrainsANode() throws Exception {
        String line = lines(PAGE, "Try them").getFirst();
        List<String> shards =
                start(line).lines().filter(each -> each.startsWith("shard ")).toList();

        assertThat(shards)
                .map(each -> each.substring(each.indexOf("keys")))
                .containsExactly(
                        "keys below 'g'",
                        "keys from 'g' to below 'n'",
                        "keys from 'n' to below 't'",
                        "keys from 't' on");
        assertThat(ShardStatus.parse(succeed("shards list -o json")).nodes())
                .map(ShardStatus.Node::replicas)
                .containsExactlyInAnyOrder(2, 2, 2, 3, 3);
        KEYS.forEach(key -> succeed("put " + key + " " + key));

        stop();

        assertThat(start(line)).contains(shards).doesNotContain("Job ");
        runGrowing();
        KEYS.forEach(key -> assertThat(succeed("get " + key)).startsWith(key));
    }

    private void runGrowing() throws IOException {
        List<String> lines = new ArrayList<>(lines(PAGE, "Keep keys together"));
        lines.addAll(lines(PAGE, "Drain a node"));
        lines.addAll(lines(PAGE, "The balancer"));
        for (String line : lines) {
            succeed(line);
            if (line.startsWith("cluster drain")) {
                assertThat(succeed(line + " --stop")).contains("can get replicas again");
                assertThat(succeed(line)).contains("has no replica and no vote");
            }
        }
        ShardStatus status = ShardStatus.parse(succeed("shards list -o json"));
        assertThat(status.nodes()).map(ShardStatus.Node::name).containsExactlyInAnyOrder("n1", "n2", "n3", "n4");
        assertThat(status.balancer())
                .extracting("paused", "maxShardBytes", "replaceAfterSeconds", "restSeconds")
                .containsExactly(false, 4L << 30, 1800L, 300L);
    }

    @Test
    void aRunningClusterGetsShardsAndItsBackupsGoOn() throws Exception {
        start("dev-cluster --nodes 4");
        KEYS.forEach(key -> succeed("put " + key + " " + key.repeat(200)));

        List<String> lines = new ArrayList<>(lines(PAGE, "Enable shards"));
        lines.add(lines(PAGE, "Keep keys together").getFirst());
        lines.addAll(lines(PAGE, "Split, move and merge by hand"));
        lines.addAll(lines(BACKUPS, "Back up shards"));
        for (String line : lines) {
            succeed(line.startsWith("shards move") ? withNodesOfThisCluster(line) : line);
        }

        assertThat(Files.readString(Path.of(path("keys.ndjson")))).contains(KEYS);
        assertThat(succeed("shards list")).contains("below 'm'", "kept together: 'bull:'");
        assertThat(succeed("cluster status")).contains("3 shards");
        assertThat(succeed("status")).contains("3 in the cluster");
        assertThat(succeed("backup list " + path("backup"))).contains("2 backups", "3 shards");
        assertThat(succeed("backup verify " + path("backup"))).contains("Nothing is damaged");
        String before = succeed("backup list -o raw " + path("backup"))
                .lines()
                .findFirst()
                .orElseThrow();
        stop();

        succeed("restore " + path("backup") + " --to " + before + " --data " + path("restored"));
        try (Store restored = Store.open(Path.of(path("restored")), StoreOptions.defaults())) {
            KEYS.forEach(
                    key -> assertThat(restored.get(key.getBytes(UTF_8))).as(key).isNotNull());
        }
        checkStoppedNode();
    }

    /** The cluster has chosen the three nodes of the first shard. */
    private String withNodesOfThisCluster(String move) {
        ShardStatus status = ShardStatus.parse(succeed("shards list -o json"));
        List<String> have = status.shards().getFirst().replicas().stream()
                .filter(ShardStatus.Replica::serves)
                .map(ShardStatus.Replica::node)
                .toList();
        String spare = Stream.of("n1", "n2", "n3", "n4")
                .filter(node -> !have.contains(node))
                .findFirst()
                .orElseThrow();
        return move.replace("--from n3", "--from " + have.getLast()).replace("--to n4", "--to " + spare);
    }

    private void checkStoppedNode() throws IOException {
        Path node = Stream.of("n1", "n2")
                .map(directory.resolve("data")::resolve)
                .filter(data -> Files.exists(data.resolve("shards/1")))
                .findFirst()
                .orElseThrow();
        for (Path store : List.of(node, node.resolve("shards/1"))) {
            refuse("backup create " + path("other") + " --data " + store);
            assertThatThrownBy(() -> Store.open(store, StoreOptions.defaults())).hasMessageContaining("with shards");
        }
        assertThat(succeed("verify " + node)).contains("the root and ", "No damage");
        assertThat(succeed("inspect " + node)).contains("directory shards/1");

        try (Stream<Path> files = Files.list(node.resolve("shards/1"))) {
            Files.delete(files.filter(file -> file.toString().endsWith(".table"))
                    .findFirst()
                    .orElseThrow());
        }
        Run verify = run("verify " + node);
        assertThat(verify.exitCode).isEqualTo(1);
        assertThat(verify.out).contains("DAMAGED  shards/1/");
        assertThat(run("doctor --data " + node).out).contains("shards/1/");
    }
}
