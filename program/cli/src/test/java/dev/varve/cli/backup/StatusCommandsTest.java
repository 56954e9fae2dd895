package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.source.Attempt;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.BackupStatus;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.Event;
import dev.varve.protocol.EventList;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.server.VarveServer;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** What the commands tell a server about backups and restores, and how they show it. */
class StatusCommandsTest {

    private final Shell shell = new Shell();

    @TempDir
    private Path directory;

    private VarveServer server;
    private String url;
    private String repository;

    @BeforeEach
    void start() throws IOException {
        serve("data");
        repository = directory.toRealPath().resolve("backups").toString();
        shell.environment.put("TMPDIR", directory.toString());
        try (VarveClient client = VarveClient.connect(url)) {
            client.put("app/a".getBytes(UTF_8), "value".getBytes(UTF_8));
        }
    }

    private void serve(String data) {
        server = VarveServer.start(ServerOptions.builder(directory.resolve(data))
                .http("127.0.0.1", 0)
                .build());
        url = "http://127.0.0.1:" + server.httpAddress().getPort();
        shell.environment.put("VARVE_URL", url);
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private String output(String... arguments) {
        assertThat(shell.run(arguments)).as(shell.err()).isEqualTo(ExitCode.OK);
        return shell.out();
    }

    private List<RepositoryStatus> status() {
        return BackupOverview.parse(output("backup", "status", "-o", "json")).repositories();
    }

    @Test
    void twoSpellingsOfAPlaceAreOneRepositoryUntilItIsDropped() throws IOException {
        output("backup", "create", repository);
        Path link = Files.createSymbolicLink(directory.resolve("link"), Path.of(repository));
        output("backup", "create", link + "/");
        output("backup", "report", repository + "/../backups");
        output("backup", "create", repository + "2");
        assertThat(output("backup", "status", "-o", "raw").lines()).containsExactly(repository, repository + "2");
        assertThat(status().getFirst().repository())
                .extracting(RepositoryStatus.Place::id)
                .isNotNull();

        output("backup", "drop", repository);
        assertThat(output("backup", "status", "-o", "raw").lines()).containsExactly(repository + "2");
        assertThat(shell.run("backup", "drop", repository)).isNotEqualTo(ExitCode.OK);
        assertThat(shell.err()).contains("varve backup status");
    }

    @Test
    void aRepositoryIsDroppedByThePathThatCreatedIt() {
        String relative = Path.of("").toAbsolutePath().relativize(Path.of(repository)) + "/";
        output("backup", "create", relative);
        assertThat(output("backup", "drop", relative)).startsWith("Dropped " + repository + " from");
        assertThat(status()).isEmpty();
    }

    @Test
    void anUndoSaysThatTheMomentHasNoKeyWithItsPrefix() {
        output("backup", "create", repository);
        assertThat(output("restore", repository, "--prefix", "ap/", "--into", url))
                .endsWith("Nothing was written: no such key existed at that moment. Check --prefix and --to.\n");
        assertThat(output("restore", repository, "--prefix", "app/", "--into", url))
                .endsWith("Nothing was written: no key has to be put back.\n");
        assertThat(shell.run("restore", repository, "--prefix", "ap/", "--into", url, "--yes"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.run("restore", repository, "--prefix", "app/", "--into", url, "--yes"))
                .isEqualTo(ExitCode.OK);
    }

    @Test
    void aRepositoryThatCannotBeOpenedIsReportedByCreateAndByRun() throws IOException {
        output("backup", "create", repository);
        Path marker = Path.of(repository, "varve-repository");
        Path away = Files.move(marker, directory.resolve("marker"));

        assertThat(shell.run("backup", "create", repository)).isEqualTo(ExitCode.FAILED);
        assertThat(shell.run("backup", "run", repository)).isEqualTo(ExitCode.FAILED);
        assertThat(output("backup", "status")).contains("FAILING   the backup", "FAILING   the archive");
        assertThat(shell.run("doctor", "-o", "raw")).isNotEqualTo(ExitCode.OK);
        assertThat(shell.out()).contains("warning\tfailed-backup");

        Files.move(away, marker);
        output("backup", "create", repository);
        assertThat(status()).hasSize(1);
        assertThat(output("backup", "status")).contains("failed    the backup", "FAILING   the archive");
        assertThat(output("events", "--kind", "backup", "--since", "1h"))
                .contains("!  backup", "The backup in " + repository + " works again.");
    }

    @Test
    void aWorkingArchiverEndsTheFailureOfAnotherOneThatHasExited() throws IOException {
        RepositoryLabel label =
                new RepositoryLabel(new DirectoryRepository(Environment.system(), Path.of(repository)), null);
        Instant now = Environment.system().wallClock().instant();
        List<Attempt> works = List.of(new Attempt(Attempt.Task.ARCHIVE, now, null));
        ConnectionOptions connection = new ConnectionOptions(shell.environment);
        try (BackupSource running = NodeSource.of(connection, false, 0, label).getFirst();
                BackupSource mistyped =
                        NodeSource.of(connection, false, 0, label).getFirst()) {
            running.reportAttempts(works);
            mistyped.reportAttempts(List.of(new Attempt(Attempt.Task.ARCHIVE, now, "The key is wrong.")));
            running.report(new BackupStatus(now, now, null, List.of(), List.of(), 0));
            running.reportAttempts(works);
        }
        assertThat(output("backup", "status")).contains("failed    the archive").doesNotContain("FAILING");
    }

    @Test
    void aDrillPrintsNoLogOfItsScratchStore() {
        output("backup", "create", repository);
        Logger scrubber = (Logger) LoggerFactory.getLogger("dev.varve.storage.maintenance.Scrubber");
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        scrubber.addAppender(lines);
        try {
            output("backup", "verify", "--restore", repository);
        } finally {
            scrubber.detachAppender(lines);
        }
        assertThat(lines.list).isEmpty();
        assertThat(scrubber.isInfoEnabled()).isTrue();
    }

    @Test
    void aDeleteItsUndoAndARestoreAreEvents() {
        output("backup", "create", repository);
        try (VarveClient client = VarveClient.connect(url)) {
            ToolClient.of(client).document("DELETE", "/v1/keys?prefix=app/%1B", null, null);
            ToolClient.of(client).document("DELETE", "/v1/keys?prefix=app/", null, null);
        }
        output("restore", repository, "--prefix", "app/", "--into", url, "--yes");
        assertThat(output("events"))
                .contains("A range of keys was deleted. From app/ to before app0.", "Keys were restored")
                .doesNotContain("\033");
        assertThat(shell.run("events", "--since", "night")).isEqualTo(ExitCode.USAGE);

        output("restore", repository, "--data", directory.resolve("restored").toString());
        server.close();
        serve("restored");
        assertThat(EventList.parse(output("events", "-o", "json")).events())
                .extracting(Event::action)
                .containsExactly("store", "first");
        assertThat(status()).isEmpty();
    }
}
