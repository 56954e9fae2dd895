package dev.varve.systemtests;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.Change;
import dev.varve.client.Changes;
import dev.varve.client.PutOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.Watch;
import dev.varve.protocol.ShardStatus;
import dev.varve.testkit.network.FreePort;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Values of the default limit, and transactions beyond a batch, with {@code --memory 512MiB}. That is the least memory
 * with a limit above 8 MiB. The processes have the launcher's heaps, and end if these overflow.
 */
@Tag("proof")
@Execution(ExecutionMode.SAME_THREAD)
class ValueLimitTest {

    private static final int LIMIT = 24 << 20;
    private static final int WRITERS = 16;

    /** A longer run: {@code -Dvarve.leader-changes=40}. */
    private static final int LEADER_CHANGES = Integer.getInteger("varve.leader-changes", 6);

    private static final int ATTEMPTS_MAX = 20;
    private static final String OPTIONS = "-ERR .*--max-value-bytes.*--memory.*";

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path directory;

    private final String largest = randomText();
    private final Map<String, Integer> ports = new ConcurrentHashMap<>();
    private final Map<String, String> memory = new HashMap<>();
    private final List<ServerProcess> servers = new ArrayList<>();
    private final List<Process> tools = new ArrayList<>();
    private final SoftAssertions softly = new SoftAssertions();

    @AfterEach
    void stop() {
        tools.forEach(tool -> tool.destroyForcibly().onExit().join());
        servers.forEach(ServerProcess::close);
        servers.forEach(server -> softly.assertThat(server.log().lines().filter(line -> line.contains("OutOf")))
                .isEmpty());
        softly.assertAll();
    }

    @Test
    void oneServerTakesThemAndKeepsThemWithLessMemory() throws Exception {
        ServerProcess server = single("one").start();
        writeEachKind("one", server);
        expect("one", "\\+OK", "EVAL", "return redis.call('set', KEYS[1], ARGV[1])", "1", "result", largest);
        for (int megabytes = 28; megabytes <= 40; megabytes += 4) { // No repetition could help.
            softly.assertThat(shown(exec("one", "SET", megabytes, 1_000_000))).matches("-ERR .*limit.*--memory.*");
        }
        softly.assertThat(putItem(server, largest + "x".repeat(2 << 20)).body()).contains("--max-value-bytes");
        server.kill();

        memory.put("one", "256MiB");
        ServerProcess smaller = single("one").start();
        expect("one", ":" + LIMIT, "HSTRLEN", "renamed", "second");
        expect("one", ":" + LIMIT, "STRLEN", "string");
        expect("one", OPTIONS, "HSET", "renamed", "third", largest);
        expect("one", "-ERR .*--memory.*", "HGET", "renamed", "second");
        expect("one", ":1", "HSET", "renamed", "small", "v");
        try (VarveClient client = smaller.client()) {
            assertThat(client.get("string".getBytes(ISO_8859_1))).isEqualTo(largest.getBytes(ISO_8859_1));
        }
        expect("one", ":1", "HDEL", "renamed", "second");
        expect("one", ":2", "DEL", "renamed", "string");
    }

    @Test
    void aClusterTakesThemThroughAFollowerOnceAllMembersHaveTheMemory() throws Exception {
        memory.put("n3", "256MiB");
        ClusterProcesses cluster = cluster();
        expect("n2", "-ERR .*node 'n3'.*--max-value-bytes.*--memory.*", "HSET", "early", "f", largest);
        cluster.node("n3").kill();
        expect("n2", "-LOADING .*node 'n3'.*", "HSET", "early", "f", largest);
        expect("n2", ":0", "EXISTS", "early");

        memory.remove("n3");
        ServerProcess third = again(cluster, "n3").start();
        expect("n2", ":1", "HSET", "early", "f", largest);
        third.kill();
        writeEachKind("n2", cluster.node("n2"));

        third.start(); // It reads all large entries from the leader's log.
        expectLargest("n3", "HGET", "renamed", "second");
        third.kill();
        third.wipe();
        memory.put("n3", "256MiB");
        ServerProcess small = again(cluster, "n3");
        small.launch();
        small.await("the refusal", () -> small.log().contains("or with --max-value-bytes " + LIMIT));
        small.kill();
        third.start();
        expectLargest("n3", "HGET", "early", "f");
    }

    @Test
    void shardsTakeThemAndMergeThem() throws Exception {
        ClusterProcesses cluster = cluster();
        try (VarveClient admin = cluster.client("n1")) {
            ShardChanges shards = new ShardChanges(admin, cluster.node("n1"));
            shards.enable();
            shards.split("t");
            writeEachKind("n2", cluster.node("n2"));
            expect("n3", ":1", "HSET", "upper", "f", largest);
            expect("n3", "-ERR .*shards keep.*", "COPY", "string", "upper-string");
            expect("n3", "-ERR .*shards keep.*", "RENAME", "upper", "lower");
            shards.merge("t");
        }
        expectLargest("n1", "HGET", "upper", "f");
        expectLargest("n3", "HGET", "renamed", "second");
    }

    @Test
    void manyWritersOverflowNoHeapAndTheArchiveRestoresTheirFields() throws Exception {
        ClusterProcesses cluster = cluster();
        Path repository = directory.resolve("repository");
        Process archiver = tool(
                "backup",
                "run",
                repository.toString(),
                "--interval=1s",
                "--work-dir=" + directory,
                "--url="
                        + String.join(
                                ",", servers.stream().map(ServerProcess::url).toList()));
        cluster.node("n1").await("the first backup", () -> toolsLog().contains("Made the backup"));
        writeAtOnce(WRITERS);
        cluster.awaitCaughtUp();
        // The archiver may be behind, and has little time for the rest when it is stopped.
        cluster.node("n1")
                .await("the archive has all fields", () -> sizeOf(repository.toFile()) > (long) WRITERS * LIMIT);
        archiver.destroy();
        assertThat(Program.exitCode(archiver)).as(this::toolsLog).isZero();
        cluster.close();

        Process restore = tool("restore", repository.toString(), "--data=" + directory.resolve("restored/data"));
        assertThat(Program.exitCode(restore)).as(this::toolsLog).isZero();
        single("restored").start();
        for (int i = 0; i < WRITERS; i++) {
            expectLargest("restored", "HGET", "hash-" + i, "f");
        }
    }

    @Test
    void writersToShardsWithDifferentLeadersOverflowNoHeap() throws Exception {
        ClusterProcesses cluster = cluster();
        try (VarveClient admin = cluster.client("n1")) {
            ShardChanges shards = new ShardChanges(admin, cluster.node("n1"));
            shards.enable();
            shards.split("hash-3");
            shards.split("hash-6");
            ToolClient.of(admin).change("POST", "/v1/shards/balancer?paused=false&rest=1");
            cluster.node("n1")
                    .await(
                            "several leaders",
                            () -> shards.status().shards().stream()
                                            .map(ShardStatus.Shard::leader)
                                            .filter(Objects::nonNull)
                                            .distinct()
                                            .count()
                                    > 1);
            ToolClient.of(admin).change("POST", "/v1/shards/balancer?paused=true");
        }
        writeAtOnce(9);
        expectLargest("n2", "HGET", "hash-8", "f");
    }

    /** A frozen leader comes back with its writes and its messages, while it has to catch up with the next one. */
    @Test
    void manyWritersOverflowNoHeapWhileLeadersChange() throws Exception {
        ClusterProcesses cluster = cluster();
        AtomicInteger acknowledged = new AtomicInteger();
        AtomicBoolean changing = new AtomicBoolean(true);
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            List<Future<String>> writers = new ArrayList<>();
            for (int i = 0; i < WRITERS; i++) {
                String node = NAMES.get(i % NAMES.size());
                String key = "hash-" + i;
                writers.add(threads.submit(() -> {
                    String reply = "";
                    for (int left = ATTEMPTS_MAX; changing.get() || (!reply.startsWith(":") && left-- > 0); ) {
                        reply = call(node, "HSET", key, "f", largest);
                        assertThat(shown(reply)).matches(":[01]|-(LOADING|UNKNOWN) .*");
                        acknowledged.addAndGet(reply.startsWith(":") ? 1 : 0);
                    }
                    return reply;
                }));
            }
            try {
                for (int change = 0; change < LEADER_CHANGES; change++) {
                    int before = acknowledged.get();
                    cluster.node("n1").await("writes go on", () -> acknowledged.get() > before + 1);
                    String leader = cluster.awaitLeader(null);
                    cluster.signal(leader, "STOP");
                    try {
                        cluster.awaitLeader(leader);
                        int frozen = acknowledged.get();
                        if (change % 2 == 1) { // It then has to catch up.
                            cluster.node("n1").await("the others write", () -> acknowledged.get() > frozen + 1);
                        }
                    } finally {
                        cluster.signal(leader, "CONT");
                    }
                }
            } finally {
                changing.set(false);
            }
            for (Future<String> writer : writers) {
                assertThat(writer.get()).startsWith(":");
            }
        }
        for (int i = 0; i < WRITERS; i++) {
            expectLargest(NAMES.get((i + 1) % NAMES.size()), "HGET", "hash-" + i, "f");
        }
    }

    private void writeAtOnce(int count) throws Exception {
        List<Callable<Void>> writers = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            String node = NAMES.get(i % NAMES.size());
            String key = "hash-" + i;
            writers.add(() -> {
                String reply = "-UNKNOWN"; // Leaders change on a busy machine.
                for (int attempt = 0; attempt < ATTEMPTS_MAX && reply.startsWith("-UNKNOWN"); attempt++) {
                    reply = served(node, "HSET", key, "f", largest);
                }
                assertThat(reply).startsWith(":");
                return null;
            });
        }
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<Void> writer : threads.invokeAll(writers)) {
                writer.get();
            }
        }
    }

    /** All keys are below "t". Leaves the largest value in the hash "renamed" and in "string". */
    private void writeEachKind(String node, ServerProcess server) throws Exception {
        expect(node, ":1", "HSET", "hash", "first", "small");
        expect(node, ":1", "HSET", "hash", "second", largest);
        expect(node, OPTIONS, "HSET", "hash", "first", "other", "third", largest + "x".repeat(2000));
        expect(node, OPTIONS, "HSET", "hash", "third", largest + "x".repeat(2 << 20));
        expect(node, "\\+OK", "RENAME", "hash", "renamed");
        expect(node, "\\[\"small\", nil]", "HMGET", "renamed", "first", "third");
        expectLargest(node, "HGET", "renamed", "second");
        expect(node, ":1", "RPUSH", "list", largest);
        expectLargest(node, "LPOP", "list");
        try (VarveClient client = server.client()) {
            byte[] key = "string".getBytes(ISO_8859_1);
            try (Watch watch = client.watch(key, client.put(key, key, PutOptions.defaults()))) {
                assertThat(served(node, "MSET", "string", largest, "beside", "small"))
                        .isEqualTo("+OK");
                Changes next = watch.next();
                while (next.changes().isEmpty()) {
                    next = watch.next();
                }
                assertThat(((Change.Put) next.changes().getFirst()).value().length)
                        .isEqualTo(LIMIT);
            }
        }
        expect(node, ":1", "EXPIRE", "string", "100000");
        expectLargest(node, "GET", "string");

        String third = largest.substring(0, 5 << 20);
        expect(node, "\\+OK", "MSET", "m1", third, "m2", third, "m3", third);
        expect(node, ":3", "EXISTS", "m1", "m2", "m3");
        transaction(node, "RPUSH");
        transaction(node, "SET");

        HttpResponse<String> answer = putItem(server, largest);
        softly.assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
        expectLargest(node, "GETDEL", "item");
    }

    private static HttpResponse<String> putItem(ServerProcess server, String value) throws Exception {
        HttpRequest batch = HttpRequest.newBuilder(URI.create(server.url() + "/v1/batch"))
                .POST(HttpRequest.BodyPublishers.ofString(
                        "{\"if\":[{\"key\":\"item\",\"exists\":false}],\"do\":[{\"put\":{\"key\":\"item\",\"value64\":\""
                                + Base64.getEncoder().encodeToString(value.getBytes(ISO_8859_1)) + "\"}}]}"))
                .build();
        try (HttpClient http = HttpClient.newHttpClient()) {
            return http.send(batch, HttpResponse.BodyHandlers.ofString());
        }
    }

    /** Writes 10,000 keys with 11 MB. */
    private void transaction(String node, String command) throws IOException {
        int count = 10_000;
        softly.assertThat(shown(exec(node, command, count, 1100))).as(command).startsWith("[");
        expect(node, ":2", "EXISTS", command + 1, command + count);
    }

    private String exec(String node, String command, int count, int valueBytes) throws IOException {
        try (RedisConnection redis = new RedisConnection(ports.get(node))) {
            redis.call("MULTI");
            for (int i = 1; i <= count; i++) {
                redis.send(command, command + i, "s".repeat(valueBytes));
            }
            for (int i = 1; i <= count; i++) {
                assertThat(redis.reply()).isEqualTo("+QUEUED");
            }
            return redis.call("EXEC");
        }
    }

    private void expect(String node, String pattern, String... command) throws IOException {
        String reply = pattern.startsWith("-LOADING") ? call(node, command) : served(node, command);
        softly.assertThat(shown(reply)).as("%s %s", command[0], command[1]).matches(pattern);
    }

    private void expectLargest(String node, String... command) throws IOException {
        String reply = served(node, command);
        softly.assertThat(reply.length() == LIMIT + 2 && reply.startsWith(largest, 1))
                .as("%s %s: %s", command[0], command[1], shown(reply))
                .isTrue();
    }

    /** Repeats a command that has had no effect, since the machine may be busy. */
    private String served(String node, String... command) throws IOException {
        String reply = call(node, command);
        for (int i = 1; i < ATTEMPTS_MAX && reply.startsWith("-LOADING"); i++) {
            System.out.println("Repeating " + command[0] + " after " + reply);
            reply = call(node, command);
        }
        return reply;
    }

    private String call(String node, String... command) throws IOException {
        try (RedisConnection redis = new RedisConnection(ports.get(node))) {
            return redis.call(command);
        }
    }

    private static long sizeOf(File file) {
        File[] children = file.listFiles();
        return children == null
                ? file.length()
                : Stream.of(children).mapToLong(ValueLimitTest::sizeOf).sum();
    }

    private static String shown(String reply) {
        return reply.substring(0, Math.min(reply.length(), 400));
    }

    private static String randomText() {
        byte[] bytes = new byte[LIMIT];
        new Random(1).nextBytes(bytes);
        return new String(bytes, ISO_8859_1);
    }

    // ---- Processes ----

    private ServerProcess single(String name) throws IOException {
        ports.put(name, FreePort.find());
        servers.add(new ServerProcess(directory.resolve(name), line -> server(name, line)));
        return servers.getLast();
    }

    private ClusterProcesses cluster() throws IOException {
        for (String name : NAMES) {
            ports.put(name, FreePort.find());
        }
        ClusterProcesses cluster = new ClusterProcesses(
                directory, NAMES, List.of(), (_, _, port) -> port, (name, _, line) -> server(name, line));
        NAMES.forEach(name -> servers.add(cluster.node(name)));
        cluster.start().awaitWhole();
        return cluster;
    }

    /** Returns another process for a node, with its present memory. */
    private ServerProcess again(ClusterProcesses cluster, String name) throws IOException {
        servers.add(cluster.process(name, name));
        return servers.getLast();
    }

    private List<String> server(String name, List<String> line) {
        Stream<String> own =
                Stream.of("--memory=" + memory.getOrDefault(name, "512MiB"), "--resp=127.0.0.1:" + ports.get(name));
        return command(Stream.concat(line.stream(), own).toList());
    }

    private Process tool(String... arguments) throws IOException {
        tools.add(Program.start(command(List.of(arguments)), directory.resolve("tools.log")));
        return tools.getLast();
    }

    private String toolsLog() {
        try {
            return Files.readString(directory.resolve("tools.log"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<String> command(List<String> arguments) {
        List<String> jvm = new ArrayList<>(LauncherOptions.of(arguments));
        jvm.addAll(List.of("-XX:TieredStopAtLevel=1", "-Dvarve.warm-up=false"));
        return Program.command(jvm, arguments);
    }
}
