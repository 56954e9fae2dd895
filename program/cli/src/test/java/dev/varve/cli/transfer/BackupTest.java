package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Exports from and imports into a real server. */
class BackupTest {

    private static VarveServer server;
    private static VarveClient client;

    @TempDir
    private Path directory;

    private final Shell shell = new Shell();

    @BeforeAll
    static void start(@TempDir Path data) {
        server = serve(data);
        client = VarveClient.connect(url(server));
    }

    @AfterAll
    static void stop() {
        client.close();
        server.close();
    }

    @BeforeEach
    void empty() {
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
        shell.environment.put("VARVE_URL", url(server));
        client.deletePrefix(new byte[0]);
    }

    private static VarveServer serve(Path data) {
        return VarveServer.start(ServerOptions.builder(data)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
    }

    private static String url(VarveServer server) {
        return "http://127.0.0.1:" + server.httpAddress().getPort();
    }

    private void varve(int exitCode, String... arguments) {
        int actual = shell.run(arguments);
        assertThat(actual).as(shell.err()).isEqualTo(exitCode);
    }

    /** Sends a command in which each character stands for one byte. */
    private static @Nullable Object redis(String... command) throws IOException {
        RedisAddress address = RedisAddress.parse(
                "redis://127.0.0.1:" + requireNonNull(server.respAddress()).getPort(), null);
        try (RedisConnection redis = RedisConnection.open(address, null, Duration.ofSeconds(30))) {
            redis.send(List.of(command).stream()
                    .map(word -> word.getBytes(ISO_8859_1))
                    .toArray(byte[][]::new));
            redis.flush();
            Object reply = redis.receive();
            return reply instanceof byte[] bytes ? new String(bytes, ISO_8859_1) : reply;
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"backup.ndjson", "backup.csv"})
    void whatARedisClientStoresComesBack(String name) throws IOException {
        List<List<String>> commands = List.of(
                List.of("SET", "century", "1", "EX", "3153600000"),
                List.of("SET", "millennium", "2", "EX", "31536000000"),
                List.of("SET", "latest", "3", "PXAT", "" + Long.MAX_VALUE),
                List.of("SET", "empty", ""),
                List.of("SET", "\0", "\0"),
                List.of("SET", "=\r\n", "\u00f8\u00ff", "EX", "1000"),
                List.of("SET", "\u00ff".repeat(4096), "the last possible key"));
        List<Long> millisLeft = new ArrayList<>();
        for (List<String> command : commands) {
            assertThat(redis(command.toArray(String[]::new))).isEqualTo("OK");
            millisLeft.add((Long) redis("PTTL", command.get(1)));
        }
        String file = directory.resolve(name).toString();
        varve(ExitCode.OK, "range");
        varve(ExitCode.OK, "export", file, "--wait", "1ms");
        client.deletePrefix(new byte[0]);
        varve(ExitCode.OK, "import", file);

        assertThat(redis("DBSIZE")).isEqualTo((long) commands.size());
        for (int i = 0; i < commands.size(); i++) {
            String key = commands.get(i).get(1);
            long before = millisLeft.get(i);
            assertThat(redis("GET", key)).isEqualTo(commands.get(i).get(2));
            assertThat((Long) redis("PTTL", key)).isBetween(before < 0 ? before : before - 600_000, before);
        }
    }

    @Test
    void binaryValuesAreRestoredInBatches() {
        shell.input(IntStream.range(0, 3000)
                .mapToObj(i -> "{\"key\":\"s/" + i + "\",\"value64\":\"/wA=\"}\n")
                .collect(Collectors.joining())
                .getBytes(UTF_8));
        long before = revision();
        varve(ExitCode.OK, "import", "-", "--parallel", "2", "--resume", directory + "/journal");
        assertThat(revision() - before).isLessThan(1500);
        assertThat(client.count(RangeQuery.prefix(new byte[0]))).isEqualTo(3000);
        assertThat(client.get("s/2999".getBytes(UTF_8))).containsExactly(-1, 0);
    }

    private static long revision() {
        String token = client.list(RangeQuery.prefix(new byte[] {1})).revision();
        return Long.parseLong(token.substring(token.indexOf('-') + 1));
    }

    /** Imports sessions up to a malformed last line, corrects that line, and returns the command to repeat. */
    private String[] interruptedImport(String ttl) throws IOException {
        String sessions = IntStream.range(0, 50)
                .mapToObj(i -> "{\"key\":\"s/" + i + "\",\"value\":\"ann\",\"ttl\":\"" + ttl + "\"}\n")
                .collect(Collectors.joining());
        Path file = Files.writeString(directory.resolve("sessions.ndjson"), sessions + "?");
        String[] command = {"import", file.toString(), "--resume", directory + "/journal"};
        varve(ExitCode.FAILED, command);
        assertThat(shell.err()).contains("50 entries are acknowledged");
        Files.writeString(file, sessions);
        return command;
    }

    @Test
    void aJournalIsNotUsedForAnotherStore() throws IOException {
        String[] command = interruptedImport("1ms"); // So short that missing keys prove nothing.
        try (VarveServer other = serve(directory.resolve("other"))) {
            shell.environment.put("VARVE_URL", url(other));
            varve(ExitCode.FAILED, command);
            assertThat(shell.err()).contains("another store", "--restart");
        }
        shell.environment.put("VARVE_URL", url(server));
        client.deletePrefix(new byte[0]);
        varve(ExitCode.OK, command);
        assertThat(shell.err()).contains("50 were there from an earlier run");
    }

    @Test
    void sessionsThatWereDeletedBeforeTheirTimeAreNotTakenForImported() throws IOException {
        String[] command = interruptedImport("1d");
        client.deletePrefix(new byte[0]);
        varve(ExitCode.FAILED, command);
        assertThat(shell.err()).contains("does not have this key", "--restart");
        varve(ExitCode.OK, "import", command[1], command[2], command[3], "--restart");
        assertThat(client.count(RangeQuery.prefix(new byte[0]))).isEqualTo(50);
    }
}
