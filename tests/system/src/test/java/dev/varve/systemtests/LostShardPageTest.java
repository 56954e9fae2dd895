package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.Console;
import dev.varve.cli.Main;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.Watch;
import dev.varve.client.WriteBatch;
import dev.varve.protocol.ShardStatus;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.Checkout;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs every line of "One shard is lost" in docs/manual/backup.md. The nodes are processes. */
@Tag("proof")
@Timeout(400)
class LostShardPageTest {

    private static final Path PAGE = Checkout.file("docs/manual/backup.md");

    @TempDir
    private Path directory;

    private String url = "";

    private record Run(int exitCode, String printed) {}

    /** Returns the blocks of commands, without the name of the program. */
    private Queue<List<String>> blocks() throws IOException {
        String page = Files.readString(PAGE);
        int start = page.indexOf("\n## One shard is lost\n");
        return new ArrayDeque<>(Pattern.compile("(?s)```sh\n(.*?)```")
                .matcher(page.substring(start, page.indexOf("\n## ", start + 1)))
                .results()
                .map(block -> block.group(1)
                        .lines()
                        .map(line -> line.replaceFirst("^varve ", "")
                                .replaceFirst(" +#.*", "")
                                .replace("/mnt/backup", backup())
                                .replace("--data data", "--data " + directory.resolve("n3/data")))
                        .toList())
                .toList());
    }

    private String backup() {
        return directory.resolve("backup").toString();
    }

    private Run run(String line) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Map<String, String> environment =
                Map.of("VARVE_URL", url, "HOME", directory.resolve("home").toString());
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(out, true, UTF_8),
                false,
                environment,
                Ticker.system());
        int exitCode = Main.PROGRAM.run(console, line.split(" ", -1));
        return new Run(exitCode, out.toString(UTF_8));
    }

    private String expect(int exitCode, List<String> lines) {
        StringBuilder printed = new StringBuilder();
        for (String line : lines) {
            Run run = run(line);
            assertThat(run.exitCode).as("%s: %s", line, run).isEqualTo(exitCode);
            printed.append(run.printed);
        }
        return printed.toString();
    }

    @Test
    void aShardThatHasLostAllReplicasIsRestoredWhileTheOthersKeepAllWrites() throws Exception {
        Path log = directory.resolve("archiver.log");
        try (ClusterProcesses cluster = new ClusterProcesses(
                directory,
                ClusterProcesses.NAMES,
                List.of(),
                (_, _, listened) -> listened,
                (_, jvm, arguments) -> Program.command(jvm, arguments))) {
            url = cluster.start().node("n1").url();
            expect(0, List.of("shards enable --yes --paused", "shards split m", "put apple old", "put plum old"));
            List<String> line = List.of("backup", "run", backup(), "--interval", "200ms", "--url", url);
            Process archiver =
                    Program.start(Program.command(List.of("-Xmx160m", "-XX:TieredStopAtLevel=1"), line), log);
            try {
                tellStory(cluster);
            } catch (AssertionError e) {
                throw new AssertionError(e.getMessage() + "\n" + Files.readString(log) + cluster.logs(), e);
            } finally {
                archiver.destroyForcibly().waitFor();
            }
        }
    }

    private void tellStory(ClusterProcesses cluster) throws IOException {
        Queue<List<String>> blocks = blocks();
        ServerProcess node = cluster.node("n1");
        awaitArchived(node);
        expect(0, List.of("put tomato archived"));
        awaitArchived(node);
        String position;
        try (VarveClient client = cluster.client("n1")) {
            position = client.write(new WriteBatch().put(bytes("kiwi"), bytes("before")))
                    .revision();
        }
        destroyShard2(cluster);
        expect(0, List.of("put banana outage"));
        node.await("doctor names the remedy", () -> run("doctor").printed.contains("--shard 2"));

        assertThat(expect(1, List.of("shards recover 2 --from n3 --restored --yes")))
                .contains("no restored store");
        assertThat(expect(0, blocks.remove())).contains(quoted("shard      2"), quoted("next       varve shards"));
        expect(0, List.of("put cherry outage"));
        assertThat(expect(0, blocks.remove()))
                .contains(quoted("Warning: later"), quoted("Warning: this cannot"), quoted("Shard 2 is recovered"));
        assertThat(expect(0, List.of("get apple", "get kiwi", "get banana", "get cherry", "get plum", "get tomato")))
                .isEqualToIgnoringWhitespace("old before outage outage old archived");
        assertCompacted(cluster, position);
        expect(0, List.of("put zebra later"));
        expect(0, blocks.remove());
        node.await("each shard has three replicas", this::hasAllReplicas);
        assertThat(expect(0, List.of("cluster verify", "events"))).contains("Recovered shard 2 on n3 from its archive");
        awaitArchived(node);
        expect(0, List.of("backup verify " + backup()));

        destroyShard2(cluster);
        assertThat(expect(0, blocks.remove())).contains("all keys of shard 2 are lost");
        assertThat(blocks).isEmpty();
        assertThat(run("get zebra").printed).doesNotContain("later");
        assertCompacted(cluster, position);
        expect(0, List.of("put zebra again", "get banana"));
    }

    /** The nodes stop together, since a leader would refill each replica at once. */
    private void destroyShard2(ClusterProcesses cluster) throws IOException {
        cluster.names().forEach(name -> cluster.node(name).kill());
        for (String name : cluster.names()) {
            try (Stream<Path> files = Files.walk(directory.resolve(name + "/data/shards/2"))) {
                for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(file);
                }
            }
        }
        cluster.start();
    }

    private static void assertCompacted(ClusterProcesses cluster, String position) {
        try (VarveClient client = cluster.client("n1")) {
            assertThatThrownBy(() -> {
                        try (Watch watch = client.watch(bytes("t"), position)) {
                            var _ = watch.next();
                        }
                    })
                    .isInstanceOfSatisfying(
                            RefusedException.class, e -> assertThat(e.code()).isEqualTo("compacted"));
        }
    }

    private boolean hasAllReplicas() {
        Run list = run("shards list -o json");
        return list.exitCode == 0
                && ShardStatus.parse(list.printed).shards().stream()
                        .allMatch(shard -> shard.replicas().size() == 3
                                && shard.replicas().stream().allMatch(ShardStatus.Replica::serves));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    /** Waits until a period has the present, and a second more than the clocks of the shards can differ. */
    private void awaitArchived(ServerProcess node) {
        Instant wanted = Instant.now().plusSeconds(1);
        node.await("the archive has reached " + wanted, Duration.ofMillis(300), () -> {
            var _ = run("put clock tick");
            return Pattern.compile("\"to\":\"([^\"]+)\"")
                    .matcher(run("backup list -o json " + backup()).printed)
                    .results()
                    .anyMatch(to -> Instant.parse(to.group(1)).isAfter(wanted));
        });
    }

    /** Returns the line of output in the page that begins with some words. */
    private static String quoted(String words) throws IOException {
        return Files.readAllLines(PAGE).stream()
                .filter(line -> line.startsWith(words))
                .findFirst()
                .orElseThrow();
    }
}
