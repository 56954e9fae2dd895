package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.Console;
import dev.varve.cli.Main;
import dev.varve.client.Change;
import dev.varve.client.PositionLostException;
import dev.varve.client.VarveClient;
import dev.varve.client.Watch;
import dev.varve.client.WriteBatch;
import dev.varve.protocol.ShardStatus;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.Checkout;
import dev.varve.testkit.network.FreePort;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs every line of the recovery of shards in docs/manual/troubles.md. The nodes are processes. */
@Tag("proof")
@Timeout(400)
class ShardRecoveryPageTest {

    private static final Path PAGE = Checkout.file("docs/manual/troubles.md");
    private static final List<String> KEYS = List.of("apple", "kiwi", "melon", "tomato");
    private static final List<String> LOST = List.of("n1", "n2");

    @TempDir
    private Path directory;

    private final int respPort = FreePort.find();
    private String url = "";
    private String secret = "";

    ShardRecoveryPageTest() throws IOException {}

    private record Run(int exitCode, String out, String err) {}

    /** Returns the blocks of commands, without the name of the program. {@link #run} sets their variables. */
    private static Queue<List<String>> blocks() throws IOException {
        String page = Files.readString(PAGE);
        int start = page.indexOf("\n### Recover shards\n");
        return new ArrayDeque<>(Pattern.compile("(?s)```sh\n(.*?)```")
                .matcher(page.substring(start, page.indexOf("\n##", start + 1)))
                .results()
                .map(block -> block.group(1)
                        .lines()
                        .filter(line -> !line.startsWith("export "))
                        .map(line -> line.replaceFirst("^varve ", "").replaceFirst(" +#.*", ""))
                        .toList())
                .toList());
    }

    private Run run(String line) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Map<String, String> environment = Map.of(
                "VARVE_URL",
                url,
                "VARVE_SECRET",
                secret,
                "HOME",
                directory.resolve("home").toString());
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

    /** Returns all that the commands have printed. */
    private String expect(int exitCode, List<String> lines) {
        StringBuilder printed = new StringBuilder();
        for (String line : lines) {
            Run run = run(line);
            assertThat(run.exitCode).as("%s: %s", line, run).isEqualTo(exitCode);
            printed.append(run.err).append(run.out);
        }
        return printed.toString();
    }

    private boolean takesAdminSecret() {
        try {
            secret = Files.readAllLines(directory.resolve("n3/data/admin-secret"))
                    .getLast();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return run("cluster status -o json --timeout 2s").out.contains("n3");
    }

    private boolean hasAllReplicas() {
        Run list = run("shards list -o json");
        return list.exitCode == 0
                && ShardStatus.parse(list.out).shards().stream()
                        .allMatch(shard -> shard.replicas().size() == 3
                                && shard.replicas().stream().allMatch(ShardStatus.Replica::serves));
    }

    @Test
    void theLastOfThreeNodesBringsTheClusterBack() throws Exception {
        tell(this::tellStory);
    }

    @Test
    void aWatchBeginsAgainAndTheArchiveGoesOnWhenTheSurvivorLacksTheLastWrite() throws Exception {
        tell(this::loseAWrite);
    }

    @Test
    void theCopiesTakeAWrongRecoveryBack() throws Exception {
        tell(this::recoverTooEarly);
    }

    private void recoverTooEarly(ClusterProcesses cluster) throws IOException {
        ServerProcess survivor = cluster.node("n3");
        url = cluster.node("n1").url();
        expect(0, List.of("shards enable --yes --paused", "put apple old"));
        redis("SETRANGE early 200000 x", ":200001"); // A chunked string raises the level, which needs all nodes.
        expect(0, List.of("cluster verify"));
        survivor.kill();
        expect(0, List.of("put kiwi lost"));
        redis("SETRANGE long 200000 y", ":200001");
        redis("HSET hash field " + "v".repeat(5000), ":1");
        String before = run("export -").out;
        LOST.forEach(node -> cluster.node(node).kill());

        survivor.launch();
        survivor.awaitLive();
        url = survivor.url();
        survivor.await("the survivor takes its new admin secret", this::takesAdminSecret);
        assertThat(expect(0, List.of("shards recover --all --yes")))
                .contains("keeps a copy of the root in " + copy("n3", 0), "of shard 1 in " + copy("n3", 1));
        secret = "";
        expect(0, List.of("del apple", "del early"));
        assertThat(putBack(copy("n3", 1))).contains("2 keys were written");
        assertThat(putBack(copy("n3", 0))).contains("Nothing was written");
        assertThat(expect(2, List.of("restore " + copy("n3", 1) + " --data " + directory.resolve("new"))))
                .contains("Use --into");

        cluster.node("n1").launch();
        survivor.await(
                "doctor lists the copies of the returned node",
                () -> run("doctor -o json").out.matches("(?s).*replicas on n1, [^\"]*0\\.saved[^\"]*1\\.saved.*"));
        assertThat(putBack(copy("n1", 1))).contains("3 keys were written");
        assertThat(run("export -").out).contains("kiwi").isEqualTo(before);
    }

    private void redis(String command, String reply) throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), respPort)) {
            socket.getOutputStream().write(bytes(command + "\r\nQUIT\r\n"));
            assertThat(new String(socket.getInputStream().readAllBytes(), UTF_8))
                    .startsWith(reply);
        }
    }

    private Path copy(String node, int shard) throws IOException {
        try (Stream<Path> all = Files.list(directory.resolve(node + "/data/shards"))) {
            return all.filter(path -> path.toString().contains("/" + shard + ".saved-"))
                    .findFirst()
                    .orElseThrow();
        }
    }

    private String putBack(Path copy) throws IOException {
        return expect(
                0,
                Files.readAllLines(PAGE).stream()
                        .filter(line -> line.startsWith("varve restore "))
                        .map(line -> line.replaceFirst("varve restore \\S+", "restore " + copy)
                                .replaceFirst("http\\S+", url))
                        .toList());
    }

    private interface Story {
        void tell(ClusterProcesses cluster) throws Exception;
    }

    private void tell(Story story) throws Exception {
        try (ClusterProcesses cluster = new ClusterProcesses(
                directory,
                ClusterProcesses.NAMES,
                List.of(),
                (_, _, listened) -> listened,
                (node, jvm, arguments) -> Program.command(
                        jvm,
                        node.equals("n1")
                                ? Stream.concat(arguments.stream(), Stream.of("--resp=127.0.0.1:" + respPort))
                                        .toList()
                                : arguments))) {
            try {
                story.tell(cluster.start());
            } catch (AssertionError e) {
                throw new AssertionError(e.getMessage() + "\n" + cluster.logs(), e);
            }
        }
    }

    private void tellStory(ClusterProcesses cluster) throws IOException {
        Queue<List<String>> blocks = blocks();
        ServerProcess survivor = cluster.node("n3");
        url = survivor.url();
        expect(0, List.of("shards enable --yes --paused", "shards split m"));
        expect(0, KEYS.stream().map(key -> "put " + key + " " + key).toList());
        expect(0, List.of("user add app --write app/"));
        expect(0, List.of("cluster verify")); // So the survivor has all keys.
        assertThat(expect(1, List.of("shards recover 0 --from n3 --yes"))).contains("needs no recovery");
        for (String node : LOST) {
            cluster.node(node).kill();
        }
        for (String node : LOST) {
            cluster.node(node).wipe();
        }

        assertThat(expect(1, blocks.remove())).contains("n1", "n2");
        survivor.kill();
        survivor.launch();
        survivor.await("the survivor takes its new admin secret", this::takesAdminSecret);
        assertThat(expect(0, blocks.remove()))
                .contains(quoted("SHARD  FROM"), quoted("Warning: later writes"), quoted("Warning: this cannot"));
        assertThat(expect(0, blocks.remove())).contains(quoted("Recovering shard 2"), quoted("Recovered the root"));
        secret = "";
        assertThat(expect(0, List.of("shards recover --all"))).contains("Nothing was recovered");
        KEYS.forEach(key -> assertThat(expect(0, List.of("get " + key))).startsWith(key));
        expect(0, List.of("put later later"));

        for (String node : LOST) {
            cluster.node(node).launch();
        }
        LOST.forEach(node -> cluster.node(node).awaitReady());
        expect(0, blocks.remove());
        survivor.await("each shard has three replicas", this::hasAllReplicas);
        expect(0, blocks.remove());
        assertThat(blocks).isEmpty();

        survivor.kill();
        url = cluster.node("n1").url();
        assertThat(expect(0, List.of("get later", "get tomato"))).contains("later", "tomato");
    }

    private void loseAWrite(ClusterProcesses cluster) throws Exception {
        ServerProcess survivor = cluster.node("n3");
        String backup = directory.resolve("backup").toString();
        Path log = directory.resolve("archiver.log");
        url = cluster.node("n1").url();
        expect(0, List.of("shards enable --yes --paused", "shards split m", "put apple old", "put tomato old"));
        List<String> line = List.of("backup", "run", backup, "--interval", "200ms", "--url", url);
        Process archiver = Program.start(Program.command(List.of("-Xmx160m", "-XX:TieredStopAtLevel=1"), line), log);
        try {
            awaitArchived(survivor, backup);
            survivor.kill();
            String lost;
            try (VarveClient client = cluster.client("n1")) {
                lost = client.write(new WriteBatch()
                                .put(bytes("apple"), bytes("lost"))
                                .put(bytes("tomato"), bytes("lost")))
                        .revision();
            }
            awaitArchived(cluster.node("n1"), backup);
            LOST.forEach(node -> cluster.node(node).kill());
            survivor.launch();
            survivor.awaitLive();
            url = survivor.url();
            survivor.await("the survivor takes its new admin secret", this::takesAdminSecret);
            expect(0, List.of("shards recover 0 --from n3 --yes"));
            secret = "";
            List<String> oneAtATime = List.of(
                    "shards recover 1 --from n3 --dry-run",
                    "shards recover 1 --from n3 --yes",
                    "shards recover 2 --from n3 --yes");
            String done = "Shard 2 is recovered from node n3, in epoch 1. It has one replica until others are added.";
            assertThat(expect(0, oneAtATime)).contains(done);

            assertThat(expect(0, List.of("get apple", "get tomato"))).doesNotContain("lost");
            try (VarveClient client = survivor.client();
                    Watch watch = client.watch(new byte[0], null)) {
                assertThatThrownBy(() -> client.watch(new byte[0], lost)).isInstanceOf(PositionLostException.class);
                client.put(bytes("kiwi"), bytes("later"));
                assertThat(Objects.requireNonNull(watch.next()).changes())
                        .singleElement()
                        .isInstanceOfSatisfying(
                                Change.Put.class, put -> assertThat(put.key()).isEqualTo(bytes("kiwi")));
            }
            awaitArchived(survivor, backup);
            archiver.destroy();
            assertThat(Program.exitCode(archiver)).isZero();
            assertThat(Files.readString(log)).contains("shard 2 was recovered");
            String undo = "restore " + backup + " --all --overwrite --yes --work-dir " + directory + " --into " + url;
            assertThat(expect(0, List.of("backup verify " + backup, undo))).contains("no key has to be put back");
            assertThat(expect(0, List.of(undo + " --to " + lost))).contains("2 keys were written");
        } catch (AssertionError e) {
            throw new AssertionError(e.getMessage() + "\n" + Files.readString(log), e);
        } finally {
            archiver.destroyForcibly().waitFor();
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    /** Waits until a period has the present, and a second more than the clocks of the shards can differ. */
    private void awaitArchived(ServerProcess node, String backup) {
        Instant wanted = Instant.now().plusSeconds(1);
        node.await("the archive has reached " + wanted, Duration.ofMillis(300), () -> {
            var _ = run("put tick tock");
            return Pattern.compile("\"to\":\"([^\"]+)\"")
                    .matcher(run("backup list -o json " + backup).out)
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
