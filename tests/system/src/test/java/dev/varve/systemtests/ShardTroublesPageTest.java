package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Console;
import dev.varve.cli.Main;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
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
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Causes the troubles of shards in docs/manual/troubles.md, and mends them with the lines of that page. Like an
 * operator, it takes the shards, nodes, keys and jobs for these lines from the output of the commands.
 */
@Tag("proof")
@Timeout(600)
class ShardTroublesPageTest {

    private static final Path PAGE = Checkout.file("docs/manual/troubles.md");
    private static final List<String> NODES = List.of("n1", "n2", "n3", "n4");

    /** A copy of {@link #LARGE_VALUES} takes a minute and a half, and one of an empty shard a moment. */
    private static final String SLOW_COPIES = "--catch-up-bytes-per-second=1MiB";

    private static final int LARGE_VALUES = 360;
    private static final int VALUE_BYTES = 256 << 10;
    private static final int READERS = 4;

    @TempDir
    private Path directory;

    private final ExecutorService background = Executors.newVirtualThreadPerTaskExecutor();
    private final Queue<String> lines = new ArrayDeque<>();
    private String urls = "";

    private record Run(int exitCode, String text) {}

    @Test
    void anOperatorFindsAndMendsEachTrouble() throws Exception {
        try (background;
                ClusterProcesses cluster = new ClusterProcesses(
                        directory,
                        NODES,
                        List.of("--memory=40MiB", SLOW_COPIES),
                        (_, _, listened) -> listened,
                        (_, jvm, arguments) -> Program.command(jvm, arguments))) {
            cluster.start().awaitCaughtUp();
            urls = String.join(
                    ",", NODES.stream().map(node -> cluster.node(node).url()).toList());
            change("shards enable --yes --paused");

            oneShardTakesAllTheLoad(cluster);
            String returned = aShardHasLostAReplica(cluster);
            aMoveDoesNotEnd(cluster, returned);
            await("doctor", run -> !run.text.replace("[shard-balancer]", "").contains("[shard"));
        }
    }

    private void oneShardTakesAllTheLoad(ClusterProcesses cluster) throws IOException {
        open("One shard takes all the load");
        AtomicBoolean stop = new AtomicBoolean();
        try {
            for (int i = 0; i < READERS; i++) {
                Random random = new Random(i);
                VarveClient client = cluster.client(NODES.get(i));
                background.execute(() -> readUntil(stop, client, random));
            }
            await("doctor", run -> run.text.contains("[shard-load]") && run.text.contains("varve top --once"));
            String middle = find(next(), "MIDDLE OF THE LOAD\n1 +\\d+% .* (user:\\d+)\n")
                    .group(1);
            change(next().replace("user:51", middle));
            await("doctor", run -> !run.text.contains("[shard-load]"));
            find("top --once", "\n2 +[2-7]\\d% ");
        } finally {
            stop.set(true);
        }
        change(next().replace("--from n3 --to n4", "--from " + nodesOf(2).getLast() + " --to " + without(2)));
    }

    private static void readUntil(AtomicBoolean stop, VarveClient client, Random random) {
        try (client) {
            while (!stop.get()) {
                try {
                    client.get(("user:" + random.nextInt(10, 100)).getBytes(UTF_8));
                } catch (VarveException e) { // It was load all the same.
                }
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2));
            }
        }
    }

    /** Returns the node that was lost. It runs again, and has no replica. */
    private String aShardHasLostAReplica(ClusterProcesses cluster) throws IOException {
        open("A shard has lost a replica");
        String lost =
                nodesOf(1).stream().filter(nodesOf(2)::contains).findFirst().orElseThrow();
        String doctor = next();
        String move = next();
        String list = next();
        cluster.node(lost).kill();

        for (int shard = 1; shard <= 2; shard++) {
            String remedy = "shard-replica.*run 'varve shards move " + shard + " --from " + lost + " --to (\\w+)'";
            String target = find(doctor + " -o raw", remedy).group(1);
            assertThat(run(doctor).exitCode).isEqualTo(1);
            assertThat(run(list).exitCode).isEqualTo(1);
            awaitLackingShards(cluster, lost, 3 - shard);
            change(move.replace("1 --from n3 --to n4", shard + " --from " + lost + " --to " + target));
        }
        await(list, run -> run.exitCode == 0);
        await(doctor, run -> run.text.contains("[silent-node]") && !run.text.contains("[shard-replica]"));
        awaitLackingShards(cluster, lost, 0);
        cluster.node(lost).start();
        return lost;
    }

    private static void awaitLackingShards(ClusterProcesses cluster, String lost, int count) {
        List<ServerProcess> running = NODES.stream()
                .filter(node -> !node.equals(lost))
                .map(cluster::node)
                .toList();
        running.getFirst()
                .await(
                        count + " shards lack a replica",
                        Duration.ofMillis(200),
                        () -> running.stream()
                                        .mapToDouble(node -> metric(node, "varve_shards_lacking_replicas"))
                                        .sum()
                                == count);
    }

    private static double metric(ServerProcess node, String name) {
        try (VarveClient client = node.client()) {
            return node.metric(client, name);
        }
    }

    private void aMoveDoesNotEnd(ClusterProcesses cluster, String target) throws Exception {
        open("A shard job does not end");
        Random random = new Random(1);
        try (VarveClient client = cluster.client(nodesOf(1).getFirst())) {
            for (int i = 0; i < LARGE_VALUES; i++) {
                byte[] value = new byte[VALUE_BYTES];
                random.nextBytes(value);
                client.put(("large/" + i).getBytes(UTF_8), value);
            }
        }
        change("shards split m"); // It flushes, so the move must copy the values.
        find("du", "90.0 MiB +360 .* large/");
        List<String> before = nodesOf(1);
        CompletableFuture<Run> move = CompletableFuture.supplyAsync(
                () -> await(
                        "shards move 1 --from " + before.getLast() + " --to " + target,
                        run -> run.text.contains("Job ")),
                background);

        String list = next();
        String job = find(list, "job (\\d+) moves the replica of shard 1 .*, since .*: copying the data")
                .group(1);
        ServerProcess node = cluster.node(target);
        Path copy = directory.resolve(target).resolve("data/shards/1");
        node.await("the target has begun its copy", () -> Files.exists(copy));
        node.await("the job has an age", () -> metric(node, "varve_shard_job_age_seconds") > 0);
        Run cancel = run(next().replace("7", job));

        assertThat(cancel.exitCode).as(cancel.text).isZero();
        assertThat(cancel.text).contains("Job " + job + " is cancelled.");
        assertThat(move.get().exitCode).isEqualTo(1);
        assertThat(move.get().text).contains("was cancelled: an operator asked for that");
        assertThat(nodesOf(1)).isEqualTo(before);
        node.await("the target has deleted its copy", () -> !Files.exists(copy));
        assertThat(lines).isEmpty();
    }

    // ---- The page and the commands ----

    private void open(String title) throws IOException {
        assertThat(lines).as("the rest of the last section").isEmpty();
        String section =
                Files.readString(PAGE).split("\n## " + title + "\n", -1)[1].split("\n## ", -1)[0];
        Pattern.compile("(?m)^varve (.*?)( +#.*)?$")
                .matcher(section)
                .results()
                .forEach(line -> lines.add(line.group(1)));
    }

    private String next() {
        return lines.remove();
    }

    private Run run(String line) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Map<String, String> environment = Map.of("VARVE_URL", urls, "HOME", directory.toString());
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(out, true, UTF_8),
                false,
                environment,
                Ticker.system());
        return new Run(Main.PROGRAM.run(console, line.split(" ", -1)), out.toString(UTF_8));
    }

    /** Repeats a command until its result passes a test. */
    private Run await(String line, Predicate<Run> test) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(Program.PATIENCE_SECONDS);
        while (true) {
            Run run = run(line);
            if (test.test(run)) {
                return run;
            }
            assertThat(System.nanoTime() - deadline)
                    .as("%s:%n%s", line, run.text)
                    .isNegative();
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(300));
        }
    }

    private MatchResult find(String line, String regex) {
        Pattern pattern = Pattern.compile(regex);
        String text = await(line, run -> pattern.matcher(run.text).find()).text;
        return pattern.matcher(text).results().findFirst().orElseThrow();
    }

    /** Repeats a change while the cluster refuses it, as it does during an election. */
    private void change(String line) {
        Run run = await(line, each -> each.exitCode == 0 || each.text.contains("Job "));
        assertThat(run.exitCode).as("%s:%n%s", line, run.text).isZero();
    }

    private List<String> nodesOf(int shard) {
        ShardStatus status = ShardStatus.parse(await("shards list -o json", run -> run.exitCode == 0).text);
        return Objects.requireNonNull(status.shard(shard)).replicas().stream()
                .filter(replica -> !replica.state().equals("leaving"))
                .map(ShardStatus.Replica::node)
                .toList();
    }

    private String without(int shard) {
        List<String> have = nodesOf(shard);
        return NODES.stream().filter(node -> !have.contains(node)).findFirst().orElseThrow();
    }
}
