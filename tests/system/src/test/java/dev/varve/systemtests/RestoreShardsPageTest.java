package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Console;
import dev.varve.cli.Main;
import dev.varve.client.CollectionPart;
import dev.varve.client.VarveClient;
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
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs an undo, and every line of "Restore shards" in docs/manual/backup.md, on the backups of a cluster whose clients
 * move money between shards. The nodes and {@code backup run} are processes, and the other commands run in this one.
 */
@Tag("proof")
@Timeout(900)
class RestoreShardsPageTest {

    private static final Path PAGE = Checkout.file("docs/manual/backup.md");
    private static final String TIME = "2026-12-23T10:00:00Z";
    private static final List<String> JVM = List.of("-Xmx160m", "-XX:TieredStopAtLevel=1");
    private static final List<String> OLD = List.of("n1", "n2", "n3");
    private static final List<String> NEW = List.of("n1", "n2", "n3", "n4");

    /** The shards begin at orders/5, and later at t. */
    private static final List<String> ACCOUNTS = List.of("anna", "karl", "paul", "rosa", "tina", "zoe");

    private static final String TRANSFERS = "transfers";
    private static final int ORDERS = 10;
    private static final List<String> HASHES = List.of("orders/1/items", "orders/8/items");

    @TempDir
    private Path directory;

    private final Deque<String> lines = new ArrayDeque<>();
    private final AtomicLong transfers = new AtomicLong();
    private final List<AutoCloseable> running = new ArrayList<>();
    private ClusterProcesses cluster;

    /** The files of options, with their text once the old cluster exists. It must not wait for the fourth machine. */
    private final Map<Path, String> laterOptions = new HashMap<>();

    @BeforeEach
    void prepare() throws IOException {
        String page = Files.readString(PAGE);
        int start = page.indexOf("\n## Restore shards\n");
        Pattern.compile("(?s)```sh\n(.*?)```")
                .matcher(page.substring(start, page.indexOf("\n## ", start + 1)))
                .results()
                .flatMap(block -> block.group(1).lines())
                .forEach(line -> lines.add(line.replaceFirst("^varve ", "")
                        .replace("/mnt/backup", path("backup"))
                        .replace("--data copy", "--data " + path("copy/data"))));
        cluster = new ClusterProcesses(directory, NEW, List.of("--memory=128MiB"), (_, _, port) -> port, this::server);
        running.add(cluster);
    }

    /** Puts the options of a node into its file, as the page has it. */
    private List<String> server(String name, List<String> jvm, List<String> arguments) {
        String options = String.join(" ", arguments.subList(1, arguments.size()))
                .replace(" --bootstrap", "")
                .replaceAll(" ?--([a-z-]+)[ =](\\S+)", "$1: $2\n");
        try {
            Path file = Files.createTempFile(directory, name, ".yaml");
            laterOptions.put(file, options + "bootstrap: true\n");
            Files.writeString(file, options.replaceFirst(",n4=\\S+", "") + "bootstrap: true\n");
            return Program.command(jvm, List.of("server", "--config", file.toString()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @AfterEach
    void stop() throws Exception {
        for (AutoCloseable each : running.reversed()) {
            each.close();
        }
    }

    @Test
    void anUndoAndARestoreOntoFourMachinesKeepTheSumOfTheAccounts() throws Exception {
        startOldCluster();
        Process archiver = startArchiver();
        long before;
        Instant moment;
        try (var _ = new Bank()) {
            transfer(20);
            succeed("shards split t");
            transfer(20);
            undoADelete();
            before = transfers.get();
            awaitArchived();
            moment = Instant.now();
            awaitArchived();
        }
        try (VarveClient client = cluster.client("n1")) {
            client.put(bytes("late"), bytes("after the moment"));
        }
        archiver.destroy();
        assertThat(Program.exitCode(archiver)).as(this::archiverLog).isZero();
        OLD.forEach(name -> cluster.node(name).kill());
        Files.move(data("n3"), Files.createDirectory(directory.resolve("old")).resolve("data"));

        String restore = lines.remove().replace(TIME, moment.toString());
        String incarnation = startRestoredCluster(restore);
        try (VarveClient client = cluster.client("n2")) {
            assertThat(checkAccounts(client)).isBetween(before, transfers.get());
            assertThat(client.get(bytes("late"))).isNull();
            client.put(bytes("new"), bytes("in the new cluster"));
            client.put(bytes("pear"), bytes("in the new cluster"));
        }
        assertThat(succeed("user list")).contains("app/");
        awaitAllReplicas();
        // The exit code is 1 while the balancer hands a shard to another leader.
        assertThat(run(lines.remove()).out).contains("from 'orders/5' to below 't'", "kept together: 'bull:'");
        succeed(lines.remove().replace("5b1f0c7e44d9a203", incarnation));

        restoreTheFirstMachineAgain(restore);
        NEW.forEach(name -> cluster.node(name).kill());
        restoreOntoOneMachine();
        assertThat(lines).isEmpty();
    }

    private void startOldCluster() throws IOException {
        for (String name : OLD) {
            cluster.node(name).launch();
        }
        OLD.forEach(name -> cluster.node(name).awaitReady());
        for (Map.Entry<Path, String> options : laterOptions.entrySet()) {
            Files.writeString(options.getKey(), options.getValue());
        }
        succeed("shards enable --yes");
        succeed("shards keep bull:");
        succeed("shards split orders/5");
        succeed("shards pause"); // The restored cluster must get its replicas all the same.
        succeed("user add app --read app/");
        try (VarveClient client = cluster.client("n1")) {
            for (int order = 0; order < ORDERS; order++) {
                client.put(bytes("orders/" + order), bytes("order " + order));
            }
            for (String hash : HASHES) {
                List<List<byte[]>> fields = List.of(List.of(bytes("field"), bytes("value")));
                client.write(new WriteBatch().put(new CollectionPart(bytes(hash), "hash", 0, fields, null)));
            }
            client.write(new WriteBatch().put(bytes("visit"), bytes("for a day"), Duration.ofDays(1)));
        }
    }

    private Process startArchiver() throws IOException {
        List<String> line = List.of("backup", "run", path("backup"), "--interval", "1s", "--url", urls(OLD));
        Process archiver = Program.start(Program.command(JVM, line), directory.resolve("archiver.log"));
        running.add(() -> archiver.destroyForcibly().waitFor());
        await("the first backup", () -> {
            assertThat(archiver.isAlive()).as(this::archiverLog).isTrue();
            return archivedUntil() != null;
        });
        return archiver;
    }

    private String archiverLog() {
        try {
            return Files.readString(directory.resolve("archiver.log"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the end of the last period; null if there is none. */
    private @Nullable Instant archivedUntil() {
        return Pattern.compile("\"to\":\"([^\"]+)\"")
                .matcher(run("backup list -o json " + path("backup")).out)
                .results()
                .map(to -> Instant.parse(to.group(1)))
                .max(Comparator.naturalOrder())
                .orElse(null);
    }

    /** Waits until the repository has the present, and a second more than the clocks of the shards can differ. */
    private void awaitArchived() {
        Instant wanted = Instant.now().plusSeconds(1);
        await("the archive has reached " + wanted, () -> {
            transfer(1);
            Instant until = archivedUntil();
            return until != null && until.isAfter(wanted);
        });
    }

    private void undoADelete() {
        succeed("del --prefix orders/ --yes");
        succeed("put orders/7 again");
        String now = Instant.now().toString();
        awaitArchived();

        String log = succeed("backup log " + path("backup") + " --around " + now + " --prefix orders/ --deletes");
        Matcher delete = Pattern.compile("(\\p{XDigit}{16}-\\d+) +deleteRange").matcher(log);
        assertThat(delete.find()).as(log).isTrue();
        String undo = "restore " + path("backup") + " --prefix orders/ --to before:" + delete.group(1) + " --into "
                + urls(OLD) + " --yes";

        assertThat(succeed(undo)).containsPattern("missing +11 ").containsPattern("different +1 ");
        HASHES.forEach(hash -> succeed("del " + hash));
        assertThat(succeed(undo + " --merge")).containsPattern("missing +2 ");
    }

    /** A node of the old cluster comes back, and then one machine is restored with another id. */
    private String startRestoredCluster(String restore) throws IOException {
        Set<String> incarnations = new HashSet<>();
        for (String name : List.of("n1", "n2", "n4")) {
            incarnations.add(restore(restore, name));
        }
        assertThat(incarnations).hasSize(1);
        ServerProcess old = cluster.process("old", "n3");
        running.add(old);
        old.launch();
        assertThat(lines.remove()).isEqualTo("server --config varve.yaml");
        for (String name : List.of("n1", "n2", "n4")) {
            cluster.node(name).launch();
        }
        awaitLog("n1", "n3: it belongs to the cluster");
        old.kill();

        assertThat(restore(restore.replace("friday", "monday"), "n3")).isNotIn(incarnations);
        cluster.node("n3").launch();
        cluster.node("n1").awaitReady();
        awaitLog("n3", "restore both with the same --to, --nodes and --restore-id");
        cluster.node("n3").kill();

        assertThat(restore(restore, "n3")).isIn(incarnations);
        cluster.node("n3").launch();
        NEW.forEach(name -> cluster.node(name).awaitReady());
        await("all shards have a leader", () -> run("shards list").exitCode == 0);
        return incarnations.iterator().next();
    }

    /** Restores onto an empty disk, and returns the incarnation. */
    private String restore(String line, String name) throws IOException {
        if (Files.exists(data(name))) {
            Files.move(data(name), Files.createTempDirectory(directory, "lost").resolve("data"));
        }
        String out = succeed(
                line.replace("--data data", "--data " + data(name)).replace("--node-id n1", "--node-id " + name));
        Matcher incarnation = Pattern.compile("cluster +(\\p{XDigit}{16}); all").matcher(out);
        assertThat(incarnation.find()).as(out).isTrue();
        assertThat(out.contains("and the root")).as(out).isEqualTo(name.equals("n1"));
        return incarnation.group(1);
    }

    private void restoreTheFirstMachineAgain(String restore) throws IOException {
        cluster.node("n1").kill();
        restore(restore, "n1");
        cluster.node("n1").start();
        awaitLog("n1", "deleting the restored store of shard");
        awaitAllReplicas();
        try (VarveClient client = cluster.node("n1").client()) {
            checkNewCluster(client);
        }
    }

    private void restoreOntoOneMachine() throws IOException {
        assertThat(succeed(lines.remove()))
                .contains("3 of 3: 1, 2, 3, and the root", "2 keys stay"); // The visit, and the journal of the merge.
        List<String> line =
                List.of(lines.remove().replace("7080", "" + FreePort.find()).split(" ", -1));
        ServerProcess copy = new ServerProcess(
                directory.resolve("copy"), JVM, line.subList(3, line.size()).toArray(String[]::new));
        running.add(copy);
        copy.start();
        copy.await("all shards have a leader", () -> run("shards list --url " + copy.url()).exitCode == 0);
        try (VarveClient client = copy.client()) {
            checkNewCluster(client);
            client.write(new WriteBatch().increment(bytes("anna"), 1).increment(bytes("zoe"), -1));
        }
    }

    private void checkNewCluster(VarveClient client) {
        checkAccounts(client);
        assertThat(ClusterProcesses.entries(client, "")).containsKeys("new", "pear");
    }

    /** Returns the number of transfers. */
    private long checkAccounts(VarveClient client) {
        Map<String, String> all = ClusterProcesses.entries(client, "");
        assertThat(ACCOUNTS.stream()
                        .mapToLong(account -> Long.parseLong(all.getOrDefault(account, "0")))
                        .sum())
                .as("the sum of %s", all)
                .isZero();
        assertThat(ClusterProcesses.entries(client, "orders/"))
                .hasSize(ORDERS)
                .containsEntry("orders/2", "order 2")
                .containsEntry("orders/7", "again");
        assertThat(all).containsKey("visit");
        HASHES.forEach(
                hash -> assertThat(client.collection(bytes(hash))).as(hash).isNotNull());
        return Long.parseLong(all.getOrDefault(TRANSFERS, "0"));
    }

    private void awaitAllReplicas() {
        await("each shard has three replicas", () -> {
            Run list = run("shards list -o json");
            return list.exitCode == 0
                    && ShardStatus.parse(list.out).shards().stream()
                            .allMatch(shard -> shard.replicas().stream()
                                            .filter(ShardStatus.Replica::serves)
                                            .count()
                                    == 3);
        });
    }

    /** Two clients that move money between accounts until they are closed. */
    private final class Bank implements AutoCloseable {
        private final List<CompletableFuture<Void>> clients = Stream.of("n1", "n2")
                .map(name -> CompletableFuture.runAsync(() -> work(name), Thread::startVirtualThread))
                .toList();
        private volatile boolean closed;

        private void work(String name) {
            try (VarveClient client = cluster.client(name)) {
                for (int turn = 0; !closed; turn++) {
                    client.write(new WriteBatch()
                            .increment(bytes(ACCOUNTS.get(turn % 6)), -turn)
                            .increment(bytes(ACCOUNTS.get((turn + 1 + turn % 5) % 6)), turn)
                            .increment(bytes(TRANSFERS), 1));
                    transfers.incrementAndGet();
                }
            }
        }

        @Override
        public void close() {
            closed = true;
            clients.forEach(CompletableFuture::join);
        }
    }

    private void transfer(int count) {
        long wanted = transfers.get() + count;
        await("more transfers", () -> transfers.get() >= wanted);
    }

    private void awaitLog(String name, String text) {
        cluster.node(name).await(text, () -> cluster.node(name).log().contains(text));
    }

    private void await(String what, BooleanSupplier condition) {
        try {
            cluster.node("n2").await(what, Duration.ofMillis(200), condition);
        } catch (AssertionError e) {
            throw new AssertionError(what + "\n" + run("shards list") + "\n" + archiverLog() + cluster.logs(), e);
        }
    }

    private record Run(int exitCode, String out, String err) {}

    private Run run(String line) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Map<String, String> environment =
                Map.of("VARVE_URL", urls(OLD), "HOME", path("home"), "TMPDIR", directory.toString());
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

    private String urls(List<String> names) {
        return names.stream().map(name -> cluster.node(name).url()).collect(Collectors.joining(","));
    }

    private Path data(String name) {
        return directory.resolve(name).resolve("data");
    }

    private String path(String name) {
        return directory.resolve(name).toString();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
