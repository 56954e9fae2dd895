package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Console;
import dev.varve.cli.Main;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.Checkout;
import dev.varve.testkit.MissingTool;
import dev.varve.testkit.network.FreePort;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs every line of the move in docs/manual/move-from-redis.md, with two real Redis servers. Then it runs the lines of
 * docs/manual/redis.md that set up users.
 */
@Tag("proof")
@Timeout(900)
class RedisPageTest {

    private static final Path MOVE_PAGE = Checkout.file("docs/manual/move-from-redis.md");
    private static final Path CLIENTS_PAGE = Checkout.file("docs/manual/redis.md");
    private static final List<String> JVM = List.of("-Xmx160m", "-XX:TieredStopAtLevel=1");

    private final List<Process> processes = new ArrayList<>();
    private final Deque<String> lines = new ArrayDeque<>();
    private final Map<String, String> environment = new HashMap<>();

    @TempDir
    private Path directory;

    private int oldPort;
    private int newPort;
    private int respPort;

    @BeforeEach
    void readPages() throws IOException {
        String move = Files.readString(MOVE_PAGE);
        commands(move.substring(0, move.indexOf("\n## Import files\n"))).forEach(lines::add);
        commands(Files.readString(CLIENTS_PAGE))
                .filter(line -> line.startsWith("./varve "))
                .forEach(lines::add);
    }

    private static Stream<String> commands(String text) {
        return Pattern.compile("(?s)```sh\n(.*?)```")
                .matcher(text)
                .results()
                .flatMap(block -> block.group(1).strip().lines())
                .map(String::strip);
    }

    @AfterEach
    void stop() throws InterruptedException {
        for (Process process : processes.reversed()) {
            process.destroy();
            Program.exitCode(process);
        }
    }

    /** Returns the words of the page's next line, which must have a given text, with the addresses of this test. */
    private List<String> next(String expected) {
        String line = lines.removeFirst();
        assertThat(line).startsWith("./varve ").contains(expected);
        return new ArrayList<>(List.of(line.substring("./varve ".length())
                .replace("127.0.0.1:6380", "127.0.0.1:" + respPort)
                .replace("old:6379", "127.0.0.1:" + oldPort)
                .replace("new:6379", "127.0.0.1:" + newPort)
                .replace("dump.rdb", directory.resolve("old.rdb").toString())
                .split(" ", -1)));
    }

    /** Starts a process, and waits until it has printed a text. */
    private Process start(List<String> command, String ready) throws IOException, InterruptedException {
        Path output = directory.resolve("output-" + processes.size());
        Process process = Program.start(command, output);
        processes.add(process);
        while (!Files.readString(output).contains(ready)) {
            if (process.waitFor(50, TimeUnit.MILLISECONDS)) {
                throw new AssertionError(command + " has ended: " + Files.readString(output));
            }
        }
        return process;
    }

    private int startRedis(String name) throws InterruptedException, IOException {
        int port = FreePort.find();
        List<String> command = new ArrayList<>(List.of(System.getProperty("varve.redis.program", "redis-server")));
        command.addAll(List.of("--bind", "127.0.0.1", "--port", "" + port, "--dir", directory.toString()));
        command.addAll(List.of("--dbfilename", name + ".rdb", "--save", "", "--repl-diskless-sync-delay", "0"));
        try {
            start(command, "Ready to accept connections");
        } catch (IOException e) {
            Assumptions.abort(MissingTool.skip("redis-server is not installed: " + e.getMessage()));
        }
        return port;
    }

    private void startVarve() throws IOException, InterruptedException {
        respPort = FreePort.find();
        List<String> words = next("server --resp");
        int port = FreePort.find();
        words.addAll(List.of("--http", "127.0.0.1:" + port));
        words.addAll(List.of("--data", directory.resolve("data").toString()));
        start(Program.command(JVM, words), "try ");
        environment.put("VARVE_URL", "http://127.0.0.1:" + port);
    }

    /** Runs a command in this process, and returns its standard output. */
    private String succeed(List<String> words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(err, true, UTF_8),
                false,
                environment,
                Ticker.system());
        int exitCode = Main.PROGRAM.run(console, words.toArray(String[]::new));
        assertThat(exitCode)
                .as("%s: %s%s", words, out.toString(UTF_8), err.toString(UTF_8))
                .isZero();
        return out.toString(UTF_8);
    }

    /** Sends commands, and returns the last reply. */
    private static String send(int port, String... commands) throws IOException {
        String reply = "";
        try (RedisConnection redis = new RedisConnection(port)) {
            for (String command : commands) {
                reply = redis.call(command.split(" ", -1));
                assertThat(reply).as(command).doesNotStartWith("-");
            }
        }
        return reply;
    }

    @Test
    void aTeamMovesInAndGoesBack() throws Exception {
        oldPort = startRedis("old");
        send(oldPort, "SET visits 1", "RPUSH jobs a b", "HSET account:7 name Ann", "ZADD ranks 0.1 ann");
        send(oldPort, "XADD orders 1-1 item tea", "XGROUP CREATE orders packers 0", "SELECT 3", "SADD tags a");
        try (RedisConnection redis = new RedisConnection(oldPort)) {
            redis.call(
                    "FUNCTION", "LOAD", "#!lua name=shop\nredis.register_function('seven', function() return 7 end)");
        }
        assertThat(succeed(next("--check"))).contains("Nothing needs action.");

        startVarve();
        follow();
        assertThat(succeed(next("--verify"))).contains("6 keys: no difference");
        assertThat(send(respPort, "GET visits")).isEqualTo("\"2\"");

        send(oldPort, "DEL ranks", "SET session:7 ann EX 9000");
        succeed(afterRehearsal(next("--mirror")));
        assertThat(send(respPort, "EXISTS ranks")).isEqualTo(":0");
        send(oldPort, "DEL session:7", "SAVE");
        succeed(afterRehearsal(next("dump.rdb")));
        assertThat(send(respPort, "EXISTS session:7")).isEqualTo(":0");

        send(respPort, "INCR visits", "LPOP jobs");
        newPort = startRedis("new");
        succeed(next("export"));
        assertThat(succeed(next("--verify"))).contains("4 keys: no difference");
        assertThat(send(newPort, "GET visits")).isEqualTo("\"3\"");
        assertThat(send(newPort, "FCALL seven 0")).isEqualTo(":7");
        assertThat(send(newPort, "XPENDING orders packers")).startsWith("[:1, ");

        environment.put(
                "VARVE_SECRET",
                succeed(List.of("user", "add", "root", "--admin")).strip());
        succeed(next("user add"));
        succeed(next("user grant"));
        assertThat(lines).isEmpty();
    }

    /** The page shows these commands in place of a move, but here one has finished before them. */
    private static List<String> afterRehearsal(List<String> words) {
        words.add("--replace-live-data");
        return words;
    }

    /** The programs write while the import follows. SIGTERM stands for Ctrl-C. */
    private void follow() throws IOException, InterruptedException {
        List<String> words = next("--follow");
        words.add("--url=" + environment.get("VARVE_URL"));
        Path output = directory.resolve("output-" + processes.size());
        Process following = start(Program.command(JVM, words), "Following: ");
        send(oldPort, "INCR visits", "LPOP jobs", "XREADGROUP GROUP packers ann STREAMS orders >");
        following.destroy();
        int exitCode = Program.exitCode(following);
        assertThat(exitCode).as(Files.readString(output)).isZero();
    }
}
