package dev.varve.cli.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.Entry;
import dev.varve.client.NotFoundException;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.testkit.network.FreePort;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.AnnotatedElementContext;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.io.TempDirFactory;

/** The real server as a process of its own, and the real client. */
class ServeProcessTest {

    private static final byte[] BINARY = {0, (byte) 0xFF, '&', '+', '%', '/', ' ', '\n'};

    @TempDir
    private Path directory;

    private final List<Process> processes = new ArrayList<>();

    @AfterEach
    void kill() {
        processes.forEach(Process::destroyForcibly);
    }

    private Process start(String... arguments) throws IOException {
        List<String> line = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx256m",
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                "dev.varve.cli.Main",
                "server"));
        line.addAll(List.of(arguments));
        Process process = new ProcessBuilder(line)
                .redirectError(directory.resolve("err" + processes.size()).toFile())
                .start();
        processes.add(process);
        return process;
    }

    private String err(int process) throws IOException {
        return Files.readString(directory.resolve("err" + process));
    }

    /** Reads what a server says when it has started, and returns its URL. */
    private static String url(Process server) throws IOException {
        List<String> lines = new ArrayList<>();
        BufferedReader out = server.inputReader(UTF_8);
        for (String line = out.readLine(); line != null; line = out.readLine()) {
            lines.add(line);
            if (line.startsWith("try ")) {
                break;
            }
        }
        assertThat(lines).hasSize(6);
        assertThat(lines.get(4)).matches("console http://127.0.0.1:\\d+/console/");
        assertThat(lines.get(5))
                .matches("try     curl -X PUT \"http://127.0.0.1:\\d+/v1/key\\?key=myKey\" -d \"myValue\"");
        return lines.get(3).substring("http    ".length());
    }

    private static int exitCode(Process process) throws InterruptedException {
        assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        return process.exitValue();
    }

    /** Makes a temporary directory on Linux's tmpfs. */
    static final class InMemory implements TempDirFactory {
        @Override
        public Path createTempDirectory(AnnotatedElementContext element, ExtensionContext context) throws IOException {
            return Files.createTempDirectory(Path.of("/dev/shm"), "varve");
        }
    }

    @Test
    @Tag("proof")
    @EnabledOnOs(OS.LINUX)
    void itWarnsAtItsStartIfARebootDeletesTheData(@TempDir(factory = InMemory.class) Path data) throws Exception {
        Process server = start("--data", data.resolve("new").toString(), "--http", "127.0.0.1:0");
        assertThat(url(server)).startsWith("http://");
        server.destroy();

        assertThat(exitCode(server)).isZero();
        assertThat(err(0)).containsOnlyOnce("is in memory (tmpfs), so a reboot deletes it. Move the data");
    }

    @Test
    @Tag("proof")
    void itServesKeepsAndStopsInOrder() throws Exception {
        String data = directory.resolve("data").toString();
        Process first = start("--data", data, "--http", "127.0.0.1:0", "--max-string-bytes", "9000000");
        try (VarveClient client = VarveClient.connect(url(first))) {
            client.put(BINARY, BINARY);
            client.put("empty".getBytes(UTF_8), new byte[0]);
            client.putBatch("{\"a\":\"1\",\"b\":\"é\"}".getBytes(UTF_8));
            assertThat(client.get(BINARY)).isEqualTo(BINARY);
            assertThat(client.get("empty".getBytes(UTF_8))).isEmpty();
            assertThat(client.get("none".getBytes(UTF_8))).isNull();
            Assertions.assertThatThrownBy(() -> client.delete("none".getBytes(UTF_8)))
                    .isInstanceOf(NotFoundException.class);
            byte[] large = new byte[8 << 20];
            Arrays.fill(large, (byte) 0xFE);
            client.put("large".getBytes(UTF_8), large);
            assertThat(Arrays.equals(client.get("large".getBytes(UTF_8)), large))
                    .isTrue();
            Assertions.assertThatThrownBy(() -> client.put("huge".getBytes(UTF_8), new byte[9 << 20]))
                    .isInstanceOfSatisfying(
                            RefusedException.class, e -> assertThat(e.status()).isEqualTo(413))
                    .hasMessageContaining("--max-string-bytes");
            List<Entry> entries = new ArrayList<>();
            try (RangeReader range = client.range(RangeQuery.prefix(new byte[0]))) {
                for (Entry entry = range.nextEntry(); entry != null; entry = range.nextEntry()) {
                    entries.add(entry);
                }
            }
            assertThat(entries).hasSize(5);
            assertThat(entries.getFirst().key()).isEqualTo(BINARY);
            assertThat(Arrays.equals(entries.getLast().value(), large)).isTrue();
        }
        first.destroy();
        assertThat(exitCode(first)).isZero();
        assertThat(err(0)).contains("Stopped.").doesNotContain("WARNING");

        Process second = start("--data", data, "--http", "127.0.0.1:0", "--compression=zstd");
        String url = url(second);
        Shell shell = new Shell();
        assertThat(shell.run("get", "b", "--url", url)).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("é");
        assertThat(shell.run("status", "--url", url)).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).contains("ready").contains("store      revision 5;");
        assertThat(shell.run("cluster", "status", "--url", url)).isEqualTo(ExitCode.OK);
        assertThat(shell.out())
                .startsWith("single server ")
                .contains(url)
                .containsPattern("applied [1-9]")
                .contains("0 behind; leader; varve ");
        assertThat(shell.run("scrub", "--url", url)).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).containsPattern("verified [1-9][0-9]* files with [1-9].*; 0 damaged places found");

        assertThat(exitCode(start("--data", data, "--http", "127.0.0.1:0"))).isEqualTo(ExitCode.FAILED);
        assertThat(err(2))
                .startsWith("varve: ")
                .contains(data)
                .contains("--data")
                .doesNotContain("\tat ");
        String port = url.substring(url.lastIndexOf(':') + 1);
        String other = directory.resolve("other").toString();
        assertThat(exitCode(start("--data", other, "--http", "127.0.0.1:" + port)))
                .isEqualTo(ExitCode.FAILED);
        assertThat(err(3)).contains(port).contains("--http").doesNotContain("\tat ");
        second.destroy();
        assertThat(exitCode(second)).isZero();
        assertThat(err(1).lines().filter(line -> line.contains("\"action\":\"scrub\"")))
                .singleElement()
                .asString()
                .as("one JSON object")
                .startsWith("{\"time\":\"")
                .endsWith("\"outcome\":\"ok\"}");
        assertThat(shell.run("verify", data)).as(shell.out()).isEqualTo(ExitCode.OK);
    }

    @Test
    @Tag("proof")
    void aNodeThatWaitsForItsClusterStopsWithExitCode0() throws Exception {
        int http = FreePort.find();
        String raft = "127.0.0.1:" + FreePort.find();
        Process node = start(
                "--data=" + directory.resolve("data"),
                "--http=127.0.0.1:" + http,
                "--node-id=a",
                "--raft=" + raft,
                "--peers=a=" + raft + ",b=127.0.0.1:" + FreePort.find(),
                "--bootstrap");
        while (!isListening(http)) {
            assertThat(node.waitFor(20, TimeUnit.MILLISECONDS)).as(err(0)).isFalse();
        }

        node.destroy();

        assertThat(exitCode(node)).isZero();
        assertThat(err(0)).contains("Stopped.").doesNotContain("ERROR");
    }

    private static boolean isListening(int port) {
        try (Socket _ = new Socket(InetAddress.getLoopbackAddress(), port)) {
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    @Test
    @Tag("proof")
    @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    @EnabledOnOs(OS.LINUX)
    void aServerThatStillReadsItsOptionsStopsWithExitCode0() throws Exception {
        Path pipe = directory.resolve("options");
        assertThat(exitCode(new ProcessBuilder("mkfifo", pipe.toString()).start()))
                .isZero();
        Process server = start("--data=" + directory.resolve("data"), "--config=" + pipe);
        try (OutputStream _ = Files.newOutputStream(pipe)) { // Opens when the server does, which then waits for text.
            server.destroy();

            assertThat(exitCode(server)).isZero();
        }
    }

    @Test
    void aBudgetThatCannotHoldIsTakenWithTheLeastOneThatDoes() {
        assertThat(warnings("--memory=64MiB")).contains("holds is --memory=256MiB, or 192MiB if --max-value-bytes");
        assertThat(warnings("--memory=256MiB")).doesNotContain("holds");
        assertThat(warnings("--memory=1GiB", "--max-value-bytes=64MiB")).contains("holds is --memory=1332MiB");
        assertThat(warnings("--memory=128MiB", "--max-value-bytes=4MiB", "--max-batch-bytes=4MiB"))
                .contains("holds is --memory=192MiB.");
    }

    /** The options are accepted. The start fails only at its address. */
    private String warnings(String... options) {
        Shell shell = new Shell();
        List<String> words = new ArrayList<>(List.of("server", "--data", directory.toString(), "--http=0.0.0.0:0"));
        words.addAll(List.of(options));
        assertThat(shell.run(words.toArray(String[]::new))).isEqualTo(ExitCode.FAILED);
        return shell.err();
    }

    @Test
    void wrongSettingsAreToldWithoutStartingAnything() {
        Shell shell = new Shell();
        String data = directory.resolve("none").toString();
        for (String wrong : List.of(
                "--http=localhost",
                "--max-value-bytes=1TiB",
                "--memory=1k",
                "--node-id=a b",
                "--log-level=loud",
                "--compression=much",
                "--idle-timeout=5")) {
            assertThat(shell.run("server", "--data", data, wrong)).as(wrong).isEqualTo(ExitCode.USAGE);
            assertThat(shell.err()).as(wrong).contains(wrong.substring(2, wrong.indexOf('=')));
        }
        for (String beyond : List.of(
                "--max-key-bytes=64KiB",
                "--max-value-bytes=1GB",
                "--max-batch-bytes=0",
                "--snapshot-age=1ms",
                "--election-timeout=499ms",
                "--election-timeout=11s",
                "--request-timeout=2h",
                "--max-connections=0",
                "--memory=900000g")) {
            assertThat(shell.run("server", "--data", data, beyond)).as(beyond).isEqualTo(ExitCode.USAGE);
            assertThat(shell.err())
                    .startsWith("varve: " + beyond.substring(0, beyond.indexOf('=')) + " is ")
                    .contains(" must be between ")
                    .as("a name of the Java API")
                    .doesNotContainPattern("[a-z]{2}[A-Z]");
        }
        assertThat(shell.run("server", "--data", data, "--max-level=8")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("--max-level is 8, but must be at least 9", "Remove the option");
        assertThat(shell.run("server", "--data", data, "--http=0.0.0.0:0")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("--insecure");
        assertThat(shell.run("server", "--data", data, "--raft=0.0.0.0:0", "--node-id=a", "--bootstrap"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("--raft").contains("--cluster-secret-file");
        for (String founding : List.of("--bootstrap", "--bootstrap=3", "--bootstrap=0", "--bootstrap=some")) {
            String peers = founding.endsWith("3") ? "--peers=a=kv:7080,b=kv:7081" : "--peers=kv:7080";
            assertThat(shell.run("server", "--data", data, "--raft=127.0.0.1:0", "--node-id=a", peers, founding))
                    .as(founding)
                    .isEqualTo(ExitCode.USAGE);
            assertThat(shell.err()).contains("--bootstrap", "number");
        }
        shell.environment.put("VARVE_MAX_CONNECTIONS", "many");
        assertThat(shell.run("server", "--data", data)).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("VARVE_MAX_CONNECTIONS");
        assertThat(directory.resolve("none")).doesNotExist();
    }
}
