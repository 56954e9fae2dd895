package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.varve.testkit.Checkout;
import dev.varve.testkit.MissingTool;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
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

/** Runs the commands of docs/manual/cluster.md that create a cluster and connect to it. All tests share the cluster. */
@EnabledOnOs(OS.LINUX)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Execution(ExecutionMode.SAME_THREAD)
@Tag("proof")
@Timeout(120)
class ClusterPageTest {

    private static final int PIPELINED_PAIRS = 100;

    private Machines machines;
    private List<Process> nodes;
    private Path directory;

    @BeforeAll
    void startTheCluster(@TempDir Path temporary) throws Exception {
        directory = temporary;
        machines = new Machines(directory);
        nodes = machines.startCluster();
    }

    @AfterAll
    void stop() {
        machines.close();
    }

    @Test
    @Order(1)
    void threeMachinesBecomeAClusterWithTlsAndTwoUsers() throws Exception {
        assertThat(machines.said("own.out")).endsWith("Turku");

        StringBuilder logs = new StringBuilder();
        for (int machine = 1; machine <= 3; machine++) {
            logs.append(machines.said("127.0.0." + machine + ".err"))
                    .append(machines.said("127.0.0." + machine + ".out"));
        }
        assertThat(logs.toString()).contains("user-add");
        for (String file : List.of("own/first-admin", "own/app-secret")) {
            String secret = machines.said(file).replaceFirst("^ann:", "").strip();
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
                machines.block("Prometheus", "yaml").replace("15s", "1s"));
        Process prometheus = machines.run(machines.variables() + machines.block("Prometheus", "sh"), "own");
        URI query = URI.create("http://127.0.0.1:" + machines.port("9090") + "/api/v1/query?query=sum(varve_ready)");
        awaitWhileRunning(prometheus, () -> {
            try (var answer = query.toURL().openStream()) {
                return new String(answer.readAllBytes(), UTF_8).contains(",\"3\"]");
            }
        });
        Machines.kill(prometheus);
    }

    /** In place of systemd, a function runs the command of the unit. No file changes its owner. */
    @Test
    @Order(3)
    void aNodeThatWasStartedByHandBecomesAService() throws Exception {
        List<String> commands = machines.section("Start the nodes with systemd", "sh");
        assertThat(commands).hasSize(2);
        String sudo =
                """
                sudo() {
                    case $1 in
                        chown) ;;
                        systemctl) cd %s && %s ;;
                        *) "$@" ;;
                    esac
                }
                """.formatted(ofUnit("WorkingDirectory"), ofUnit("ExecStart").replace("/usr/bin/", ""));
        Path root = directory.resolve("root");
        Files.createDirectories(root.resolve("etc/varve"));
        Files.createDirectories(root.resolve("var/lib"));
        String script = (sudo + commands.get(1) + commands.get(0))
                .replace(" -g varve", "")
                .replaceAll("/etc/varve|/var/lib/varve", Matcher.quoteReplacement(root.toString()) + "$0");

        Machines.kill(nodes.getFirst());
        Process service = machines.run(script, "127.0.0.1");
        String read =
                "curl -sSf -m 5 --cacert ca.crt -u \":$(cat app-secret)\" 'https://127.0.0.1:%d/v1/key?key=app/city'"
                        .formatted(machines.port("8080"));
        awaitWhileRunning(service, () -> Program.exitCode(machines.run(read, "own")) == 0);

        assertThat(root.resolve("var/lib/varve/data"))
                .as("the node uses the moved directory")
                .doesNotExist();
        assertThat(directory.resolve("127.0.0.1/varve/data")).doesNotExist();
    }

    private static String ofUnit(String setting) throws IOException {
        return Files.readAllLines(Checkout.file("packaging/varve.service")).stream()
                .filter(line -> line.startsWith(setting + "="))
                .findFirst()
                .orElseThrow()
                .substring(setting.length() + 1);
    }

    /** Runs last, because it kills a node. */
    @Test
    @Order(4)
    void haproxyKeepsIdleConnectionsAndPipelinesAndAvoidsADeadNode() throws Exception {
        assumeInstalled("haproxy");
        Files.writeString(
                directory.resolve("own/haproxy.cfg"),
                "global\n    stats socket unix@stats\n" + machines.block("HAProxy for Redis clients", "haproxy"));
        Process haproxy = machines.run(machines.block("HAProxy for Redis clients", "sh"), "own");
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

        Machines.kill(nodes.getLast());
        for (int i = 0; i < nodes.size(); i++) { // One of them is the dead node's turn.
            new RedisClient().close();
        }
        awaitWhileRunning(haproxy, () -> count(askHaproxy("show stat"), "varve,n3,.*,DOWN,") == 1);
    }

    private void assumeInstalled(String program) throws Exception {
        assumeTrue(
                Program.exitCode(machines.run("command -v " + program, "own")) == 0,
                () -> MissingTool.skip(program + " is not installed"));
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
                    .as("the program has ended: %s", machines.said("own.err"))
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
            socket = new Socket(InetAddress.getLoopbackAddress(), machines.port("6380"));
            socket.setSoTimeout(60_000);
            replies = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
            send("AUTH " + machines.said("own/app-secret").strip() + "\r\n");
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
