package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.protocol.FindingsReport;
import dev.varve.testkit.MissingTool;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;

/** For tests that do what a message says. They write command lines as users do, and copy commands from the output. */
abstract class AdviceFixture extends FollowFixture {

    private static final Pattern WORD = Pattern.compile("'([^']*)'|\"([^\"]*)\"|(\\S+)");

    private final List<ServerSocket> mocks = new ArrayList<>();
    private final List<Process> processes = new ArrayList<>();

    @BeforeEach
    void setVariables() {
        shell.environment.put("VARVE_URL", url(server));
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
    }

    @AfterEach
    void endMocksAndProcesses() throws Exception {
        for (Process process : processes) {
            process.destroyForcibly().waitFor();
        }
        for (ServerSocket mock : mocks) {
            mock.close();
        }
    }

    /** Splits a line as a shell does. {@code ./} at the beginning of a word is the directory of the test. */
    String[] words(String line) {
        return WORD.matcher(line)
                .results()
                .map(word -> word.group(word.group(1) != null ? 1 : word.group(2) != null ? 2 : 3))
                .map(word -> word.startsWith("./") ? directory + word.substring(1) : word)
                .toArray(String[]::new);
    }

    /** Returns all that the last command has printed, in one line. */
    String said() {
        return (shell.out() + shell.err()).replaceAll("\\s+", " ");
    }

    /** Returns the first group of a pattern in the output of the last command. */
    String advised(String pattern) {
        Matcher advice = Pattern.compile(pattern).matcher(said());
        assertThat(advice.find()).as(() -> pattern + " in: " + said()).isTrue();
        return advice.group(1);
    }

    void works(String line) {
        assertThat(shell.run(words(line))).as(() -> line + ": " + said()).isEqualTo(ExitCode.OK);
    }

    void fails(String line) {
        assertThat(shell.run(words(line))).as(() -> line + ": " + said()).isIn(ExitCode.FAILED, ExitCode.USAGE);
    }

    /** Runs a line that fails, and then its corrected form. */
    void corrected(String line, String wrong, String right) {
        assertThat(line).contains(wrong);
        fails(line);
        works(line.replace(wrong, right));
    }

    /** Runs a line that fails, and then the same line with more options. */
    void worksOnlyWith(String line, String options) {
        fails(line);
        works(line + " " + options);
    }

    /** Runs {@code --check}, and returns the severity and the id of each finding. The output is then its table. */
    List<String> check(String source) {
        shell.run(words("import " + source + " --check -o json"));
        assertThat(shell.out()).as(shell::err).startsWith("{");
        List<String> findings = FindingsReport.parse(shell.out()).findings().stream()
                .map(finding -> finding.severity().text() + " " + finding.id())
                .toList();
        shell.run(words("import " + source + " --check"));
        return findings;
    }

    /** Sends a line with quotes to a server. */
    void tell(RedisAddress server, String line) throws Exception {
        try (RedisConnection redis = connect(server)) {
            redis.call(words(line));
        }
    }

    Path write(String name, String text) throws IOException {
        Path file = directory.resolve(name);
        Files.createDirectories(file.getParent());
        return Files.writeString(file, text);
    }

    /** Runs another program in the directory of the test, and returns its output. */
    String execute(String input, String line) throws Exception {
        Path output = directory.resolve("program.log");
        ProcessBuilder program = new ProcessBuilder(words(line))
                .directory(directory.toFile())
                .redirectInput(write("program.in", input).toFile())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile());
        program.environment().put("REDISCLI_AUTH", "s3cret");
        try {
            program.start().waitFor();
        } catch (IOException e) {
            Assumptions.abort(MissingTool.skip(words(line)[0] + " is not installed: " + e.getMessage()));
        }
        return new String(Files.readAllBytes(output), UTF_8);
    }

    /** Starts the program in a process of its own. {@link #awaitOutput} reads what it prints. */
    Process launch(String line) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx512m",
                "-XX:TieredStopAtLevel=1",
                "--enable-native-access=ALL-UNNAMED",
                "-Dvarve.warm-up=false",
                "-cp",
                System.getProperty("java.class.path"),
                "dev.varve.cli.Main"));
        command.addAll(List.of(words(line)));
        return start(command);
    }

    /** Starts a process that ends with the test. */
    Process start(List<String> command) throws IOException {
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("process.log").toFile())
                .start();
        processes.add(process);
        return process;
    }

    void awaitOutput(Process process, String wanted) throws Exception {
        for (long end = System.nanoTime() + 4 * TIMEOUT.toNanos(); ; TimeUnit.MILLISECONDS.sleep(20)) {
            boolean isInTime = process.isAlive() && System.nanoTime() < end;
            String output = new String(Files.readAllBytes(directory.resolve("process.log")), UTF_8);
            if (output.contains(wanted)) {
                Shell.observer.accept(output);
                return;
            }
            assertThat(isInTime).as(output).isTrue();
        }
    }

    /** Starts a server that {@linkplain #answer answers} as no Redis of the tests would, and returns its address. */
    String mock(Map<String, String> replies) throws IOException {
        ServerSocket listener = new ServerSocket(0, 8, InetAddress.getLoopbackAddress());
        mocks.add(listener);
        for (int connections = 0; connections < 4; connections++) {
            Thread.ofVirtual().start(() -> {
                while (!listener.isClosed()) {
                    try {
                        answer(listener, replies);
                    } catch (UncheckedIOException e) {
                        // The client has left, or the test has ended.
                    }
                }
            });
        }
        return "redis://127.0.0.1:" + listener.getLocalPort();
    }

    /** Returns the replies of a Redis with the key {@code a}, whose {@code INFO} has these fields. */
    static Map<String, String> withInfo(String... fields) {
        String info = "rdb_changes_since_last_save:0\r\n" + String.join("\r\n", fields);
        return Map.ofEntries(
                entry("PING", "+PONG"),
                entry("INFO", "$" + info.length() + "\r\n" + info),
                entry("INFO replication", "$0\r\n"),
                entry("INFO commandstats", "$0\r\n"),
                entry("REPLCONF check", "-ERR syntax error"),
                entry("PSYNC ?", "-ERR value is not an integer or out of range"),
                entry("FUNCTION LIST", "*0"),
                entry("SCAN 0", "*2\r\n$1\r\n0\r\n*1\r\n$1\r\na"),
                entry("TYPE a", "+string"),
                entry("GET a", "$1\r\n1"),
                entry("PTTL a", ":-1"));
    }
}
