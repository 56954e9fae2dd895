package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.PutOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The backup commands, against a server in this process. */
class BackupCommandsTest {

    private final Shell shell = new Shell();

    @TempDir
    private Path directory;

    private VarveServer server;
    private VarveClient client;
    private String repository;

    @BeforeEach
    void start() {
        server = VarveServer.start(ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .build());
        String url = "http://127.0.0.1:" + server.httpAddress().getPort();
        client = VarveClient.connect(url);
        repository = directory.resolve("my backups").toString();
        shell.environment.put("VARVE_URL", url);
        shell.environment.put("TMPDIR", directory.toString());
        put("first");
    }

    @AfterEach
    void stop() {
        client.close();
        server.close();
    }

    private void put(String key) {
        client.put(key.getBytes(UTF_8), "value".getBytes(UTF_8));
    }

    private int backup(String command, String... arguments) {
        return shell.run(Stream.concat(Stream.of("backup", command, repository), Stream.of(arguments))
                .toArray(String[]::new));
    }

    private String output(String command, String... arguments) {
        assertThat(backup(command, arguments)).as(shell.err()).isEqualTo(ExitCode.OK);
        return shell.out();
    }

    private void assertFails(int exitCode, String message, String command, String... arguments) {
        assertThat(backup(command, arguments)).as(shell.err()).isEqualTo(exitCode);
        assertThat(shell.err()).contains(message).doesNotContain("Exception");
    }

    @Test
    void backupsAreCreatedListedVerifiedAndPruned() throws IOException {
        assertThat(output("create")).containsPattern("backup    \\d{8}T.*\ntime      .*Z, revision \\d+\nfrom      ");
        assertThat(shell.err()).isEqualTo("Created the repository " + repository + ".\n");
        put("second");
        String name = output("create", "-o", "json").replaceFirst("(?s)^\\{\"name\":\"([^\"]+)\".*}\n$", "$1");
        assertThat(ToolClient.of(client).page("/metrics").text())
                .containsPattern("(?m)^varve_backup_timestamp_seconds [1-9]");

        assertThat(output("list")).contains("2 backups", "never verified", name, "one moment", "o....");
        assertThat(output("verify")).endsWith("Nothing is damaged or missing.\n");
        assertThat(output("list", "-o", "json")).contains("\"verified\":\"2", "\"periods\":[{\"from\":", name);

        assertThat(output("prune", "--keep", "30d", "--yes")).endsWith("Nothing is older than needed.\n");
        assertThat(output("prune", "--keep", "6m")).containsPattern("keep      the last 6 minutes, since 2\\S+Z\n");
        assertThat(output("prune", "--keep", "1ms")).endsWith("Nothing was deleted. Repeat with --yes.\n");
        assertThat(output("list", "-o", "raw").lines()).hasSize(2);
        for (int tries = 0; !output("list", "-o", "raw").equals(name + "\n"); tries++) {
            assertThat(tries)
                    .as("the clock of a file system can lag by some milliseconds")
                    .isLessThan(1_000);
            assertThat(output("prune", "--keep", "1ms", "--yes", "-o", "json")).startsWith("{\"deleted\":true");
        }

        try (Stream<Path> files = Files.list(Path.of(repository, "files"))) {
            Files.write(files.findFirst().orElseThrow(), new byte[100]);
        }
        assertThat(backup("verify")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).contains(" is damaged: ", "spoiled   the backup " + name, "Nothing can be restored.");
        assertThat(backup("list")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).contains("1 object damaged or missing", "spoiled", "Nothing can be restored.");
        assertThat(backup("list", "-o", "json")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).contains("\"spoiledBackups\":[\"" + name, "\"periods\":[]");
    }

    @Test
    void oneBackupIsDeletedAndAPruneNeedsNoLock() {
        String first = output("create", "-o", "raw").strip();
        put("second");
        String second = output("create", "-o", "raw").strip();
        assertFails(ExitCode.USAGE, "is not the name of a backup", "delete", "latest");
        assertThat(output("delete", second)).endsWith("Nothing was deleted. Repeat with --yes.\n");
        assertThat(output("delete", second, "--yes", "-o", "json")).startsWith("{\"deleted\":true");
        assertThat(output("list", "-o", "raw").lines()).containsExactly(first);
        assertFails(ExitCode.FAILED, "No other backup can be restored", "delete", first, "--yes");
        assertThat(output("prune", "--keep", "30d", "--yes", "--no-lock")).contains("deleted   ", "kept      1 backup");
    }

    private BackupProgress progress() {
        return BackupProgress.parse(
                ToolClient.of(client).page("/v1/backup/status").text());
    }

    @Test
    void reportTellsTheServerWhatCanBeRestored() throws IOException {
        String name = output("create", "-o", "raw").strip();
        assertThat(progress().backups()).extracting(BackupProgress.Backup::name).containsExactly(name);
        var _ = output("verify");
        assertThat(progress().verified()).isNull();
        assertThat(output("report")).isEqualTo("Reported 1 backup and 1 period.\n");
        assertThat(progress().verified()).isNotNull();

        try (Stream<Path> files = Files.list(Path.of(repository, "files"))) {
            Files.write(files.findFirst().orElseThrow(), new byte[100]);
        }
        assertThat(backup("verify")).isEqualTo(ExitCode.FAILED);
        var _ = output("report");
        assertThat(progress().damagedObjects()).isOne();
        assertThat(progress().backups().getFirst().spoiled()).isTrue();
        assertThat(progress().periods()).isEmpty();

        try (VarveServer other = VarveServer.start(ServerOptions.builder(directory.resolve("other"))
                .http("127.0.0.1", 0)
                .build())) {
            String url = "http://127.0.0.1:" + other.httpAddress().getPort();
            assertFails(ExitCode.FAILED, "the server has another one", "report", "--url", url);
        }
    }

    @Test
    void runArchivesTheLogWhoseKeysAreShownWithoutControlCharacters() throws Exception {
        var _ = output("create");
        put("orders/1");
        put("orders/\u001b[2J\n\u009b\u202e");
        client.put(new byte[] {(byte) 0xff}, new byte[1]);
        client.deletePrefix("orders/".getBytes(UTF_8));
        Shell running = new Shell();
        running.environment.putAll(shell.environment);
        Thread run = Thread.ofPlatform()
                .daemon()
                .start(() -> running.run("backup", "run", repository, "--interval", "50ms"));
        try {
            for (int tries = 0; !output("log").contains("deleteRange"); tries++) {
                assertThat(tries).as(running.err()).isLessThan(6_000);
                Thread.sleep(20);
            }
        } finally {
            run.interrupt();
            run.join();
        }

        assertThat(output("log")
                        .replaceAll("(?m)^\\S+Z  [0-9a-f]{16}-\\d+  ", "")
                        .lines())
                .containsExactly(
                        "put          orders/1  5 bytes",
                        "put          orders/\\x1b[2J\\n\\x9b\\u{202e}  5 bytes",
                        "put          0xff  1 byte",
                        "deleteRange  orders/ to orders0");
        assertThat(output("log", "-o", "json"))
                .matches("[ -~\n]*")
                .contains("\"key64\":\"/w==\"", "\"end\":\"orders0\"");
        assertThat(output("log", "--key", "orders/1").lines()).hasSize(2);
        assertThat(output("log", "--prefix", "orders/", "--deletes").lines()).hasSize(1);
        assertThat(output("log", "--around", "2000-01-01T01:00:00+01:00").lines())
                .hasSize(4);
        assertThat(output("log", "--to", "2000-01-01T00:00:00Z")).isEmpty();
        assertThat(shell.err()).startsWith("No archived change matches.");
        assertThat(output("list")).contains("o====");
    }

    /** Runs {@code backup run} with an interval that never passes, and stops it after some writes. */
    private void archive(Runnable writes) throws Exception {
        var _ = output("create");
        Shell running = new Shell();
        running.environment.putAll(shell.environment);
        FutureTask<Integer> exit =
                new FutureTask<>(() -> running.run("backup", "run", repository, "--interval", "30m"));
        Thread run = Thread.ofPlatform().daemon().start(exit);
        try {
            for (int tries = 0; progress().archive() == null; tries++) {
                assertThat(tries).as(running.err()).isLessThan(6_000);
                Thread.sleep(20);
            }
            writes.run();
        } finally {
            run.interrupt();
        }
        assertThat(exit.get()).as(running.err()).isEqualTo(ExitCode.OK);
        assertThat(running.err()).contains("are archived.");
    }

    @Test
    void aStoppedRunHasTheLastWritesAndLogSaysWhatItLeavesOut() throws Exception {
        archive(() -> {
            for (int i = 0; i < 25; i++) {
                put("orders/" + i);
            }
            client.delete("orders/1".getBytes(UTF_8));
            client.deletePrefix("orders/".getBytes(UTF_8));
        });

        assertThat(output("log", "--around", "5 minutes ago").lines())
                .hasSize(21)
                .last()
                .asString()
                .contains("deleteRange");
        assertThat(shell.err())
                .containsPattern("--around '5 minutes ago' is 2\\S+Z\\.")
                .contains("The list is cut", "leaves out 1 delete of single keys", "--from 2", "--deletes");
        assertThat(output("log", "--around", "now", "--deletes").lines()).hasSize(2);
        assertThat(shell.err()).doesNotContain("is cut");
        assertThat(output("log", "--expiries")).isEmpty();

        String restored = directory.resolve("restored").toString();
        assertThat(shell.run("restore", repository, "--data", restored, "--to", "@1000"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).startsWith("--to '@1000' is 1970-01-01T00:16:40.000Z.");
    }

    @Test
    void expiriesAreNotListedAsDeletes() throws Exception {
        archive(() -> {
            byte[] key = "session".getBytes(UTF_8);
            client.put(key, key, PutOptions.defaults().withTtl(Duration.ofMillis(1)));
            while (client.get(key) != null) {
                Thread.onSpinWait();
            }
            put("session"); // This write logs the expiry, unless the server has done so.
            client.delete("first".getBytes(UTF_8));
        });
        assertThat(output("log", "--deletes").lines())
                .singleElement()
                .asString()
                .endsWith("delete       first");
        assertThat(output("log", "--expiries").lines())
                .singleElement()
                .asString()
                .endsWith("expire       session");
        assertThat(output("log", "--deletes", "--expiries").lines()).hasSize(2);
    }

    private RepositoryStatus.Drill reportedDrill() {
        return Objects.requireNonNull(BackupOverview.parse(
                        ToolClient.of(client).page("/v1/backup/status").text())
                .repositories()
                .getFirst()
                .drill());
    }

    @Test
    void aDrillIsRecordedReportedAndLeavesNoFiles() throws IOException {
        var _ = output("create");
        Path work = Files.createDirectory(directory.resolve("work"));
        assertThat(output("verify", "--restore", "--work-dir", work.toString()))
                .containsPattern("restored  2.*\nopen      after .*\nscrubbed  .*\nThe drill passed in ");
        assertThat(reportedDrill().error()).isNull();
        assertThat(progress().verified()).isNotNull();
        assertThat(output("list")).containsPattern("The last drill was .* ago, and passed in ");

        try (Stream<Path> files = Files.list(Path.of(repository, "files"))) {
            Files.write(files.findFirst().orElseThrow(), new byte[100]);
        }
        String url = Objects.requireNonNull(shell.environment.remove("VARVE_URL"));
        assertFails(ExitCode.FAILED, "No server was told", "verify", "--restore", "--work-dir=" + work, "-o", "json");
        assertThat(shell.out()).contains("\"drill\":{\"time\":", "\"moment\":null,\"error\":\"");
        assertThat(work).isEmptyDirectory();
        var _ = output("report", "--url", url);
        assertThat(reportedDrill().error()).contains("damaged");

        assertFails(ExitCode.USAGE, "only with --restore", "verify", "--work-dir", work.toString());
        assertFails(ExitCode.USAGE, "is not a directory", "verify", "--restore", "--work-dir", work + "/none");
    }

    @Test
    void aRepositoryWithoutABackupDoesNotPassAVerification() throws IOException {
        Files.delete(
                Path.of(repository, "backups", output("create", "-o", "raw").strip()));
        assertThat(backup("verify")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).contains("has no backup, so nothing can be restored");
        assertThat(output("list")).contains("never verified");
    }

    @Test
    void aLinkInTheWorkDirectoryIsNotTakenForAnAbandonedDownload() throws IOException {
        Path other = Files.createDirectory(directory.resolve("other"));
        Path table = Files.createFile(other.resolve("0000000100000003.table"));
        Files.setLastModifiedTime(table, FileTime.fromMillis(0));
        Files.createSymbolicLink(directory.resolve("varve-backup-0123456789abcdef"), other);
        var _ = output("create");
        assertThat(table).exists();
    }

    @Test
    void aStoppedStoreIsBackedUpAndARunningOneIsRefused() {
        String data = directory.resolve("data").toString();
        assertFails(ExitCode.FAILED, "A server is using the store", "create", "--data", data);
        server.close();
        assertThat(output("create", "--data", data)).contains("(" + data + ")");
        repository = Path.of(data, "backups").toString();
        assertFails(ExitCode.USAGE, "inside the data directory", "create", "--data", data);
        assertThat(Path.of(repository)).doesNotExist();
    }

    @Test
    void badInputIsRefusedBeforeAnythingIsWritten() throws IOException {
        for (String command : List.of("list", "log", "verify")) {
            assertFails(ExitCode.FAILED, "There is no repository in " + repository, command);
        }
        assertFails(ExitCode.USAGE, "--keep", "prune");
        assertFails(ExitCode.USAGE, "'30' is not a duration", "prune", "--keep", "30");
        assertFails(ExitCode.USAGE, "16 hexadecimal digits", "create", "--accept", "yes");
        assertFails(ExitCode.USAGE, "Leave out --url and --stale", "create", "--stale", "--data", "x");
        assertFails(ExitCode.USAGE, "--interval is 2h", "run", "--interval", "2h");
        assertFails(ExitCode.USAGE, "a time with a zone", "log", "--around", "2026-12-23T10:00:00");
        assertFails(ExitCode.USAGE, "either --key or --prefix", "log", "--key", "a", "--prefix", "b");
        Path file = Files.writeString(directory.resolve("file"), "text");
        assertFails(ExitCode.FAILED, "--work-dir", "create", "--work-dir", file.toString());
        assertThat(Path.of(repository)).doesNotExist();

        for (String command : List.of("create", "run")) {
            repository = file.toString();
            assertFails(ExitCode.FAILED, "is a file", command);
            repository = directory.resolve("data").toString();
            assertFails(ExitCode.FAILED, "is not a repository, and is not empty", command);
        }
    }
}
