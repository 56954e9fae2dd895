package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.Console;
import dev.varve.cli.Main;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.protocol.ShardStatus;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.network.FreePort;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Archives a cluster through a merge while a client moves money between its shards, and restores both sides of it. */
@Tag("proof")
@Timeout(900)
class MergedShardsRestoreTest {

    private static final List<String> JVM = List.of("-Xmx160m", "-XX:TieredStopAtLevel=1");

    /** The shards 1, 2 and 3 begin at the first key, at m, and at t. */
    private static final List<String> ACCOUNTS = List.of("anna", "paul", "zoe");

    /** One key of each partner that is written once. */
    private static final List<String> FIXED = List.of("fixed", "never");

    @TempDir
    private Path directory;

    private final List<AutoCloseable> running = new ArrayList<>();

    @AfterEach
    void stop() throws Exception {
        for (AutoCloseable each : running.reversed()) {
            each.close();
        }
    }

    @Test
    void bothSidesOfAMergeAreRestoredAndItsPartnersArePruned() throws Exception {
        ClusterProcesses cluster = new ClusterProcesses(
                directory,
                ClusterProcesses.NAMES,
                List.of("--memory=128MiB"),
                (_, _, port) -> port,
                (_, jvm, arguments) -> Program.command(jvm, arguments));
        running.add(cluster);
        cluster.start();
        ServerProcess node = cluster.node("n1");
        String url =
                cluster.names().stream().map(name -> cluster.node(name).url()).collect(Collectors.joining(","));
        for (String line : List.of("enable --yes", "pause", "split m", "split t", "set --rest 1s")) {
            succeed(url, "shards " + line);
        }
        Path log = directory.resolve("archiver.log");
        Process archiver = Program.start(
                Program.command(JVM, List.of("backup", "run", path("backup"), "--interval", "1s", "--url", url)), log);
        running.add(() -> archiver.destroyForcibly().waitFor());
        awaitArchived(node, Instant.EPOCH);
        FIXED.forEach(key -> succeed(url, "put " + key + " value"));
        List<String> revisions = revisions(node);

        mergeUnderLoad(cluster, url);
        awaitArchived(node, Instant.now());

        assertThat(revisions(node)).isEqualTo(revisions);
        for (String key : FIXED) {
            assertThat(succeed(url, "backup log " + path("backup") + " --prefix " + key + " --around " + Instant.now()))
                    .as("a copy is no change")
                    .containsOnlyOnce(key);
        }
        Matcher end = end();
        long merge = Long.parseLong(end.group(2));
        try (ServerProcess after = restore("after", end.group(1) + "-" + merge, List.of(3, 4))) {
            assertThat(revisions(after)).isEqualTo(revisions);
        }
        node.await(
                "the partners are gone",
                Duration.ofSeconds(1),
                () -> status(url).retired().isEmpty());
        node.await("the node has deleted them", () -> !Files.exists(directory.resolve("n1/data/shards/2")));
        try (VarveClient client = node.client()) {
            assertThatThrownBy(() -> ToolClient.of(client).document("POST", "/v1/backup/holds?shard=2", null, null))
                    .hasMessageContaining("is gone");
            assertThatThrownBy(() -> ToolClient.of(client).document("GET", "/v1/backup/log?shard=2&from=1", null, null))
                    .hasMessageContaining("is gone");
        }
        awaitArchived(node, Instant.now());
        archiver.destroy();
        assertThat(Program.exitCode(archiver)).as(Files.readString(log)).isZero();
        assertThat(Files.readString(log)).doesNotContain("gap");
        cluster.names().forEach(name -> cluster.node(name).kill());

        try (ServerProcess before = restore("before", end.group(1) + "-" + (merge - 1), List.of(1, 2, 3))) {
            assertThat(revisions(before)).isEqualTo(revisions);
            mergeAgainAndPrune(before);
        }
    }

    /** Backups follow each other during the merge, so that their holds meet its steps. */
    private void mergeUnderLoad(ClusterProcesses cluster, String url) {
        AtomicBoolean done = new AtomicBoolean();
        Stream<Runnable> tasks = Stream.of(
                () -> {
                    try (VarveClient client = cluster.client("n2")) {
                        for (int turn = 0; !done.get(); turn++) {
                            client.write(new WriteBatch()
                                    .increment(bytes(ACCOUNTS.get(turn % 3)), -turn)
                                    .increment(bytes(ACCOUNTS.get((turn + 1) % 3)), turn));
                        }
                    }
                },
                () -> {
                    while (!done.get()) {
                        succeed(url, "backup create " + path("backup"));
                    }
                });
        List<CompletableFuture<Void>> work = tasks.map(
                        task -> CompletableFuture.runAsync(task, Thread::startVirtualThread))
                .toList();
        try {
            succeed(url, "shards merge 1 2");
        } finally {
            done.set(true);
        }
        work.forEach(CompletableFuture::join);
        succeed(url, "backup verify --restore " + path("backup"));
    }

    private void mergeAgainAndPrune(ServerProcess node) {
        String url = node.url();
        String incarnation =
                "%16s".formatted(tag(node, "fixed").split("-", -1)[0]).replace(' ', '0');
        succeed(url, "backup create " + path("backup") + " --accept " + incarnation);
        succeed(url, "shards merge 1 2");
        succeed(url, "backup create " + path("backup"));
        succeed(url, "backup prune " + path("backup") + " --keep 1ms --yes");
        assertThat(directory.resolve("backup/shards/1")).doesNotExist();
        assertThat(directory.resolve("backup/shards/2")).doesNotExist();
        succeed(url, "backup verify --restore " + path("backup"));
    }

    /** Returns the incarnation and the revision in the name of an end. */
    private Matcher end() throws IOException {
        try (Stream<Path> objects = Files.list(directory.resolve("backup/shards/2/backups"))) {
            Matcher end = Pattern.compile("end-(\\p{XDigit}{16})-0-(\\d+)-4")
                    .matcher(objects.toList().toString());
            assertThat(end.find()).isTrue();
            return end;
        }
    }

    /** Restores a moment onto one machine, starts that, and checks its shards and accounts. */
    private ServerProcess restore(String name, String moment, List<Integer> shards) throws IOException {
        succeed(
                "",
                "restore " + path("backup") + " --data " + path(name + "/data") + " --node-id " + name + " --to "
                        + moment);
        ServerProcess node = new ServerProcess(
                directory.resolve(name), JVM, "--node-id", name, "--raft", "127.0.0.1:" + FreePort.find());
        running.add(node);
        node.start();
        node.await("all shards have a leader", () -> run(node.url(), "shards list").exitCode == 0);
        assertThat(status(node.url()).shards()).map(ShardStatus.Shard::id).containsExactlyInAnyOrderElementsOf(shards);
        try (VarveClient client = node.client()) {
            client.write(new WriteBatch().increment(bytes("anna"), 1).increment(bytes("paul"), -1));
            Map<String, String> all = ClusterProcesses.entries(client, "");
            assertThat(ACCOUNTS.stream()
                            .mapToLong(key -> Long.parseLong(all.getOrDefault(key, "0")))
                            .sum())
                    .as("the sum of %s", all)
                    .isZero();
        }
        return node;
    }

    /** Returns the revisions of the fixed keys, without the incarnation. */
    private static List<String> revisions(ServerProcess node) {
        return FIXED.stream().map(key -> tag(node, key).split("-", -1)[1]).toList();
    }

    private static String tag(ServerProcess node, String key) {
        try (VarveClient client = node.client()) {
            return requireNonNull(requireNonNull(client.getEntry(bytes(key))).revision());
        }
    }

    private ShardStatus status(String url) {
        return ShardStatus.parse(run(url, "shards list -o json").out);
    }

    /** The period of an idle cluster does not grow, so this writes. */
    private void awaitArchived(ServerProcess node, Instant time) {
        node.await("the archive has reached " + time, Duration.ofMillis(500), () -> {
            succeed(node.url(), "put tick tock");
            return Pattern.compile("\"to\":\"([^\"]+)\"")
                    .matcher(run(node.url(), "backup list -o json " + path("backup")).out)
                    .results()
                    .anyMatch(to -> Instant.parse(to.group(1)).isAfter(time));
        });
    }

    private record Run(int exitCode, String out, String err) {}

    private Run run(String url, String line) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Map<String, String> environment =
                Map.of("VARVE_URL", url, "HOME", path("home"), "TMPDIR", directory.toString());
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

    private String succeed(String url, String line) {
        Run run = run(url, line);
        assertThat(run.exitCode).as("%s: %s", line, run).isZero();
        return run.out;
    }

    private String path(String name) {
        return directory.resolve(name).toString();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
