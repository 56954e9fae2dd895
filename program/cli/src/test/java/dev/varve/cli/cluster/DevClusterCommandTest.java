package dev.varve.cli.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.FakeServer;
import dev.varve.cli.Shell;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class DevClusterCommandTest {

    @TempDir
    private Path directory;

    private final Shell shell = new Shell();

    /** Below those that the system gives out. */
    private static final int FREE = 21_500;

    private int start(int httpPort, int raftPort, String... more) {
        List<String> arguments = new ArrayList<>(List.of("dev-cluster", "--data"));
        arguments.addAll(List.of(directory.resolve("data").toString(), "--http-port=" + httpPort));
        arguments.add("--raft-port=" + raftPort);
        arguments.addAll(List.of(more));
        return shell.run(arguments.toArray(String[]::new));
    }

    @Test
    void aPortThatIsTakenIsNamedBeforeAnyNodeIsStarted() throws IOException {
        try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            int port = taken.getLocalPort();
            assertThat(start(port, FREE)).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("port " + port, "n1", "--http-port");
            assertThat(start(FREE, port)).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("port " + port, "n1", "--raft-port");
            assertThat(start(FREE, FREE + 10, "--resp=" + port)).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("port " + port, "n1", "--resp");
            assertThat(directory.resolve("data")).doesNotExist();
        }
    }

    @Test
    void portsThatCannotBeAreWrongUsage() {
        assertThat(start(65_534, 20_000)).isEqualTo(ExitCode.USAGE);
        assertThat(start(20_000, 0)).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("--raft-port");
    }

    @Test
    void shardsNeedThreeNodesAndAFewLetters() {
        assertThat(start(FREE, FREE + 10, "--nodes=2", "--shards=2")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("--nodes 3");
        assertThat(start(FREE, FREE + 10, "--shards=13")).isEqualTo(ExitCode.USAGE);
        assertThat(directory.resolve("data")).doesNotExist();
    }

    /** A machine on which a minute passes between two looks. */
    @Test
    void nodesThatLiveAreWaitedForHoweverLongTheyTake() throws Exception {
        AtomicLong minutes = new AtomicLong();
        ByteArrayOutputStream said = new ByteArrayOutputStream();
        Console console = new Console(
                InputStream.nullInputStream(),
                OutputStream.nullOutputStream(),
                new PrintStream(said, true, StandardCharsets.UTF_8),
                false,
                Map.of(),
                () -> TimeUnit.MINUTES.toNanos(minutes.incrementAndGet()));
        Process living = new ProcessBuilder("sleep", "300").start();
        Process dead = new ProcessBuilder("true").start();
        try (FakeServer server = new FakeServer()) {
            DevClusterCommand command = new DevClusterCommand(console);
            String port = server.url().substring(server.url().lastIndexOf(':') + 1);
            new CommandLine(command).parseArgs("--http-port", port);
            server.unready.set(5);
            assertThat(command.awaitReady(1, Map.of(1, living), new CountDownLatch(1)))
                    .isTrue();
            assertThat(said.toString(StandardCharsets.UTF_8))
                    .contains("Waiting for n1 (log ", "n1.log): it is not ready: No leader. Wait.");

            dead.waitFor();
            server.unready.set(5);
            assertThatThrownBy(() -> command.awaitReady(1, Map.of(1, living, 2, dead), new CountDownLatch(1)))
                    .isInstanceOf(Failure.class)
                    .hasMessageContaining("n2 has exited");
        } finally {
            living.destroyForcibly();
        }
    }
}
