package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.Entry;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.testkit.MissingTool;
import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.Meter;
import dev.varve.transfer.follow.Move;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/**
 * A Varve server in this process, and Redis servers on demand. The property {@code varve.redis.program} names another
 * program than {@code redis-server}. Tests are skipped if it is missing.
 */
abstract class RedisFixture {

    static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** A library with the function {@code seven}. */
    static final String LIBRARY = "#!lua name=shop\nredis.register_function('seven', function() return 7 end)";

    static final Meter SILENT = new Meter() {
        @Override
        public void step(long steps) {}

        @Override
        public void say(String line) {}
    };

    private static final String PROGRAM = System.getProperty("varve.redis.program", "redis-server");

    @TempDir
    Path directory;

    VarveServer server;
    private final Map<Integer, Process> started = new TreeMap<>();
    final Shell shell = new Shell();

    @BeforeEach
    void start() {
        server = serve("target");
    }

    VarveServer serve(String name) {
        return VarveServer.start(options(name).build());
    }

    ServerOptions.Builder options(String name) {
        return ServerOptions.builder(directory.resolve(name))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0));
    }

    @AfterEach
    void stop() throws InterruptedException {
        server.close();
        for (Process redis : started.values()) {
            redis.destroyForcibly();
            redis.waitFor();
        }
    }

    RedisAddress startRedis(String... more) throws Exception {
        int port = FreePort.find();
        Path home = Files.createDirectory(directory.resolve("redis-" + port));
        String settings = "port " + port + "\nbind 127.0.0.1\nsave \"\"\nrequirepass s3cret\nmasterauth s3cret\ndir "
                + home + "\n" + String.join("\n", more) + "\n";
        Files.writeString(home.resolve("redis.conf"), settings);
        return launchRedis(port);
    }

    /** Whether the program is a Redis from 8.2 on, which replicates some commands on streams inexactly. */
    static boolean hasInexactStreams() {
        try (var version = new ProcessBuilder(PROGRAM, "--version").start().getInputStream()) {
            return new String(version.readAllBytes(), UTF_8).matches("(?s)Redis server v=(?![1-7]\\.|8\\.[01]\\.).*");
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns when the replica has the data of its master. */
    RedisAddress startReplicaOf(RedisAddress master) throws Exception {
        RedisAddress replica = startRedis("replicaof 127.0.0.1 " + master.port(), "repl-diskless-sync-delay 0");
        await(replica, "INFO replication", "master_link_status:up");
        return replica;
    }

    static void awaitDeparture(RedisAddress replica, RedisAddress master) throws Exception {
        while (call(master, "INFO replication").contains("port=" + replica.port() + ",")) {
            TimeUnit.MILLISECONDS.sleep(20);
        }
    }

    void killRedis(RedisAddress redis) {
        Objects.requireNonNull(started.get(redis.port()))
                .destroyForcibly()
                .onExit()
                .join();
    }

    /** The server comes back with its settings, and without its keys. */
    void restartRedis(RedisAddress redis) throws Exception {
        killRedis(redis);
        launchRedis(redis.port());
    }

    private RedisAddress launchRedis(int port) throws Exception {
        Path home = directory.resolve("redis-" + port);
        try {
            started.put(
                    port,
                    new ProcessBuilder(PROGRAM, "-")
                            .redirectInput(home.resolve("redis.conf").toFile())
                            .redirectErrorStream(true)
                            .redirectOutput(home.resolve("redis.log").toFile())
                            .start());
        } catch (IOException e) {
            Assumptions.abort(MissingTool.skip("redis-server is not installed: " + e.getMessage()));
        }
        RedisAddress address = RedisAddress.parse("redis://:s3cret@127.0.0.1:" + port, null);
        connect(address).close();
        return address;
    }

    /** Waits for a server that is starting. */
    static RedisConnection connect(RedisAddress address) throws Exception {
        for (long end = System.nanoTime() + TIMEOUT.toNanos(); ; TimeUnit.MILLISECONDS.sleep(20)) {
            try {
                return RedisConnection.open(address, null, TIMEOUT);
            } catch (IOException e) {
                if (System.nanoTime() > end) {
                    throw e;
                }
            }
        }
    }

    /** Varve gives up on a write that stalls for 2.5 s, as on a busy machine. A single server still stores it. */
    private static @Nullable Object patiently(RedisConnection redis, String... command) throws IOException {
        while (true) {
            Object reply = redis.ask(command);
            if (!(reply instanceof RedisConnection.Refusal refusal)) {
                return reply;
            } else if (refusal.message().startsWith("UNKNOWN ")) {
                return patiently(redis, "DEL", "no such key"); // It is answered after the stalled write.
            } else if (!refusal.message().startsWith("LOADING ")) {
                throw new AssertionError(command[0] + ": " + refusal.message());
            }
        }
    }

    static String call(RedisAddress address, String command) throws Exception {
        try (RedisConnection redis = connect(address)) {
            Object reply = patiently(redis, command.split(" ", -1));
            return reply instanceof byte[] text ? new String(text, UTF_8) : String.valueOf(reply);
        }
    }

    static void await(RedisAddress address, String command, String wanted) throws Exception {
        for (long end = System.nanoTime() + 4 * TIMEOUT.toNanos();
                !call(address, command).contains(wanted); ) {
            assertThat(System.nanoTime()).as(wanted).isLessThan(end);
            TimeUnit.MILLISECONDS.sleep(20);
        }
    }

    static String as(String user, RedisAddress address) {
        return "redis://" + user + ":s3cret@127.0.0.1:" + address.port();
    }

    int importFrom(String url, String... options) {
        List<String> line = new ArrayList<>(List.of("import", url, "--url", url(server)));
        line.addAll(List.of(options));
        return shell.run(line.toArray(String[]::new));
    }

    static String url(VarveServer server) {
        return "http://127.0.0.1:" + server.httpAddress().getPort();
    }

    Map<String, Entry> stored() throws IOException {
        Map<String, Entry> stored = new TreeMap<>();
        try (VarveClient client = VarveClient.connect(url(server));
                RangeReader reader = client.entries(RangeQuery.prefix(new byte[0]))) {
            for (Entry entry = reader.nextEntry(); entry != null; entry = reader.nextEntry()) {
                if (entry.isString() && !Move.isMark(entry.key())) {
                    stored.put(new String(entry.key(), UTF_8), entry);
                }
            }
        }
        return stored;
    }

    /** Returns the strings of a reply, sorted if the command has no order. */
    static List<String> reply(RedisConnection redis, String command) throws IOException {
        Stream<String> strings = strings(redis.call(command.split(" ", -1)));
        return (command.matches("[HS].*") ? strings.sorted() : strings).toList();
    }

    private static Stream<String> strings(@Nullable Object reply) {
        return reply instanceof List<?> list
                ? list.stream().flatMap(RedisFixture::strings)
                : Stream.of(reply instanceof byte[] bytes ? new String(bytes, ISO_8859_1) : String.valueOf(reply));
    }

    /** Answers the commands of one connection by their first two words. */
    static void answer(ServerSocket listener, Map<String, String> replies) {
        try (Socket socket = listener.accept()) {
            BufferedReader in = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                List<String> words = new ArrayList<>();
                for (int left = Integer.parseInt(line.substring(1)); left > 0; left--) {
                    in.readLine();
                    words.add(in.readLine());
                }
                String command = String.join(" ", words.subList(0, Math.min(2, words.size())));
                socket.getOutputStream().write((replies.getOrDefault(command, "-ERR no") + "\r\n").getBytes(UTF_8));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the Redis port of the Varve server. */
    RedisAddress varve() {
        return RedisAddress.parse("redis://" + resp(), null);
    }

    String resp() {
        return "127.0.0.1:" + Objects.requireNonNull(server.respAddress()).getPort();
    }

    /** Sends commands over one connection. */
    static void send(RedisAddress address, String... commands) throws Exception {
        try (RedisConnection redis = connect(address)) {
            for (String command : commands) {
                patiently(redis, command.split(" ", -1));
            }
        }
    }

    static void eval(RedisAddress address, String script) throws Exception {
        try (RedisConnection redis = connect(address)) {
            patiently(redis, "EVAL", script, "0");
        }
    }

    static void loadLibrary(RedisAddress address, String code) throws Exception {
        try (RedisConnection redis = connect(address)) {
            patiently(redis, "FUNCTION", "LOAD", "REPLACE", code);
        }
    }

    static boolean has(RedisAddress address, String command) throws Exception {
        return !call(address, "COMMAND INFO " + command).equals("[null]");
    }

    /** Runs a command of the program against the Varve server, and checks its exit code. */
    void run(int exitCode, String... words) {
        List<String> line = new ArrayList<>(List.of(words));
        line.addAll(List.of("--url", url(server)));
        assertThat(shell.run(line.toArray(String[]::new)))
                .as(() -> line + ": " + shell.out() + shell.err())
                .isEqualTo(exitCode);
    }

    /** Adds a user who may write one prefix, as whom the following commands run. Returns the admin's secret. */
    String becomeUserOf(String prefix) {
        run(ExitCode.OK, "user", "add", "root", "--admin");
        shell.environment.put("VARVE_SECRET", shell.out().strip());
        run(ExitCode.OK, "user", "add", "app", "--write", prefix);
        return shell.environment.put("VARVE_SECRET", shell.out().strip());
    }

    /** Starts a Redis Cluster of two masters. The key {@code b} belongs to the first, and {@code a} to the second. */
    List<RedisAddress> startCluster() throws Exception {
        int bus = FreePort.find();
        RedisAddress first = startRedis("cluster-enabled yes", "cluster-port " + bus);
        RedisAddress second = startRedis("cluster-enabled yes", "cluster-port " + FreePort.find());
        call(first, "CLUSTER ADDSLOTSRANGE 0 8000");
        call(second, "CLUSTER ADDSLOTSRANGE 8001 16383");
        call(second, "CLUSTER MEET 127.0.0.1 " + first.port() + " " + bus);
        await(first, "CLUSTER INFO", "cluster_state:ok");
        await(second, "CLUSTER INFO", "cluster_state:ok");
        return List.of(first, second);
    }
}
