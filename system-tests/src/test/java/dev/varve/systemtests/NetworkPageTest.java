package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.varve.testkit.network.FreePort;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.ProcessBuilder.Redirect;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Runs every command of docs/operations/network.md. The machines are directories and loopback addresses of this one,
 * and {@code ssh} changes to such a directory. All tests share the cluster.
 */
@EnabledOnOs(OS.LINUX)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Execution(ExecutionMode.SAME_THREAD)
@Tag("proof")
@Timeout(120)
class NetworkPageTest {

    private static final Path PAGE = Path.of("../docs/operations/network.md");
    private static final int PIPELINED_PAIRS = 100;

    private final List<Process> processes = new ArrayList<>();
    private final List<Process> nodes = new ArrayList<>();

    /** The free port that takes the place of each port of the page. */
    private final Map<String, Integer> ports = new HashMap<>();

    private List<String> commands;
    private Path directory;

    @BeforeAll
    void startTheCluster(@TempDir Path temporary) throws Exception {
        directory = temporary;
        Files.createFile(directory.resolve("127.0.0.1.err"));
        for (String port : List.of("8080", "7080", "6379", "6380", "9090")) {
            ports.put(port, FreePort.find());
        }
        String java = Program.command(List.of("-Xmx160m", "-XX:TieredStopAtLevel=1"), List.of()).stream()
                .map(word -> "'" + word + "'")
                .collect(Collectors.joining(" "));
        program("varve", "exec " + java + " \"$@\"");
        program("ssh", "mkdir -p '" + directory + "'/\"$1\" && cd '" + directory + "'/\"$1\" && exec sh -c \"$2\"");
        commands = blocks("sh");
        assertThat(commands).hasSize(5);
        await(run(commands.get(0), "own"));
        for (int machine = 1; machine <= 3; machine++) {
            nodes.add(run(commands.get(1), "127.0.0." + machine));
        }
        await(run(commands.get(2), "own"));
    }

    /** Returns the page's blocks in a language, with the addresses of this machine. */
    private List<String> blocks(String language) throws IOException {
        String page = Pattern.compile("\\b(" + String.join("|", ports.keySet()) + ")\\b")
                .matcher(Files.readString(PAGE).replace("10.0.0.", "127.0.0."))
                .replaceAll(port -> String.valueOf(ports.get(port.group())));
        return Pattern.compile("(?s)```" + language + "\n(.*?)```")
                .matcher(page)
                .results()
                .map(block -> block.group(1))
                .toList();
    }

    private void program(String name, String line) throws IOException {
        Path file = Files.createDirectories(directory.resolve("bin")).resolve(name);
        Files.writeString(file, "#!/bin/sh\n" + line + "\n");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    @AfterAll
    void stop() {
        processes.forEach(NetworkPageTest::kill);
    }

    private static void kill(Process process) {
        process.descendants().forEach(ProcessHandle::destroyForcibly);
        process.destroyForcibly().onExit().join();
    }

    private Process run(String script, String machine) throws IOException {
        Path place = Files.createDirectories(directory.resolve(machine));
        ProcessBuilder shell = new ProcessBuilder("bash", "-e", "-o", "pipefail", "-c", script)
                .directory(place.toFile())
                .redirectOutput(
                        Redirect.appendTo(directory.resolve(machine + ".out").toFile()))
                .redirectError(
                        Redirect.appendTo(directory.resolve(machine + ".err").toFile()));
        shell.environment().put("PATH", directory.resolve("bin") + ":" + System.getenv("PATH") + ":/usr/sbin");
        Process process = shell.start();
        processes.add(process);
        return process;
    }

    private String said(String file) throws IOException {
        return Files.readString(directory.resolve(file), UTF_8);
    }

    private void await(Process process) throws Exception {
        boolean ended = process.waitFor(5, TimeUnit.MINUTES);
        assertThat(ended && process.exitValue() == 0)
                .as("%s; node 1: %s", said("own.err"), said("127.0.0.1.err"))
                .isTrue();
    }

    @Test
    @Order(1)
    void threeMachinesBecomeAClusterWithTlsAndTwoUsers() throws Exception {
        assertThat(said("own.out")).endsWith("Turku");

        StringBuilder logs = new StringBuilder();
        for (int machine = 1; machine <= 3; machine++) {
            logs.append(said("127.0.0." + machine + ".err")).append(said("127.0.0." + machine + ".out"));
        }
        assertThat(logs.toString()).contains("user-add");
        for (String file : List.of("own/first-admin", "own/app-secret")) {
            String secret = said(file).replaceFirst("^ann:", "").strip();
            assertThat(secret).startsWith("vrv_");
            assertThat(logs.toString()).as("the logs have no secrets").doesNotContain(secret);
        }
    }

    @Test
    @Order(2)
    void prometheusReadsEveryNodeAsAUserWithTheRightMonitor() throws Exception {
        assumeInstalled("prometheus");
        Files.writeString(
                directory.resolve("own/prometheus.yml"),
                blocks("yaml").getFirst().replace("15s", "1s"));
        String variables = commands.get(2)
                .lines()
                .filter(line -> line.startsWith("export "))
                .collect(Collectors.joining("\n"));
        Process prometheus = run(variables + "\n" + commands.get(4), "own");
        URI query = URI.create("http://127.0.0.1:" + ports.get("9090") + "/api/v1/query?query=sum(varve_ready)");
        awaitWhileRunning(prometheus, () -> {
            try (var answer = query.toURL().openStream()) {
                return new String(answer.readAllBytes(), UTF_8).contains(",\"3\"]");
            }
        });
        kill(prometheus);
    }

    /** Runs last, because it kills a node. */
    @Test
    @Order(3)
    void haproxyKeepsIdleConnectionsAndPipelinesAndAvoidsADeadNode() throws Exception {
        assumeInstalled("haproxy");
        Files.writeString(
                directory.resolve("own/haproxy.cfg"),
                "global\n    stats socket unix@stats\n" + blocks("haproxy").getFirst());
        Process haproxy = run(commands.get(3), "own");
        awaitWhileRunning(haproxy, () -> count(askHaproxy("show stat"), ",L7OK,200,") == 3);

        try (RedisClient idle = new RedisClient();
                RedisClient busy = new RedisClient()) {
            String value = "v".repeat(4096);
            busy.send(("SET app/k " + value + "\r\nGET app/k\r\n").repeat(PIPELINED_PAIRS));
            for (int i = 0; i < PIPELINED_PAIRS; i++) {
                assertThat(List.of(busy.line(), busy.line(), busy.line())).containsExactly("+OK", "$4096", value);
            }
            String sessions = askHaproxy("show sess");
            assertThat(count(sessions, "be=varve .* rq.*,rx=2[34]d.* rp.*,rx=2[34]d"))
                    .as("HAProxy would close both connections only after weeks: %s", sessions)
                    .isEqualTo(2);
            idle.send("PING\r\n");
            assertThat(idle.line()).isEqualTo("+PONG");
        }

        kill(nodes.getLast());
        for (int i = 0; i < nodes.size(); i++) { // One of them is the dead node's turn.
            new RedisClient().close();
        }
        awaitWhileRunning(haproxy, () -> count(askHaproxy("show stat"), "varve,n3,.*,DOWN,") == 1);
    }

    private void assumeInstalled(String program) throws Exception {
        assumeTrue(Program.exitCode(run("command -v " + program, "own")) == 0, program + " is not installed");
    }

    private void awaitWhileRunning(Process program, Callable<Boolean> condition) throws Exception {
        while (true) {
            try {
                if (condition.call()) {
                    return;
                }
            } catch (IOException notListeningYet) {
                // The next round asks again.
            }
            assertThat(program.waitFor(50, TimeUnit.MILLISECONDS))
                    .as("the program has ended: %s", said("own.err"))
                    .isFalse();
        }
    }

    private String askHaproxy(String command) throws IOException {
        try (SocketChannel stats = SocketChannel.open(UnixDomainSocketAddress.of(directory.resolve("own/stats")))) {
            stats.write(ByteBuffer.wrap((command + "\n").getBytes(UTF_8)));
            return new String(Channels.newInputStream(stats).readAllBytes(), UTF_8);
        }
    }

    private static long count(String text, String pattern) {
        return Pattern.compile(pattern).matcher(text).results().count();
    }

    /** A connection of the user {@code app} through HAProxy. */
    private final class RedisClient implements AutoCloseable {

        private final Socket socket;
        private final BufferedReader replies;

        RedisClient() throws IOException {
            socket = new Socket(InetAddress.getLoopbackAddress(), Objects.requireNonNull(ports.get("6380")));
            socket.setSoTimeout(60_000);
            replies = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
            send("AUTH " + said("own/app-secret").strip() + "\r\n");
            assertThat(line()).isEqualTo("+OK");
        }

        void send(String requests) throws IOException {
            socket.getOutputStream().write(requests.getBytes(UTF_8));
        }

        String line() throws IOException {
            return String.valueOf(replies.readLine());
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }
}
