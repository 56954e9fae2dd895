package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.Restore;
import dev.varve.client.PutOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.BackupHold;
import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.Routes;
import dev.varve.storage.Cursor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Backups of servers that are processes of their own: the members of a cluster, and a server that is reset. */
@Tag("proof")
class BackupServersTest {

    private static final List<String> JVM = List.of("-Xmx128m", "-XX:TieredStopAtLevel=1");

    @TempDir
    private Path directory;

    private @Nullable Process run;

    private void startRun(String urls) throws IOException {
        List<String> arguments = List.of(
                "backup",
                "run",
                directory.resolve("repository").toString(),
                "--url=" + urls,
                "--interval=200ms",
                "--work-dir=" + directory);
        run = Program.start(Program.command(JVM, arguments), directory.resolve("run.log"));
    }

    @AfterEach
    void killRun() throws InterruptedException {
        if (run != null) {
            Program.exitCode(run.destroyForcibly());
        }
    }

    private String runLog() {
        try {
            return Files.readString(directory.resolve("run.log"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Waits until the command reports that all writes before now are archived. */
    private void awaitArchived(ServerProcess server) {
        Instant now = Instant.now();
        try (VarveClient client = server.client()) {
            server.await("the archive has all writes", Duration.ofMillis(50), () -> {
                assertThat(Objects.requireNonNull(run).isAlive()).isTrue();
                Instant archived = BackupProgress.parse(ToolClient.of(client)
                                .document("GET", Routes.BACKUP_STATUS, null, null)
                                .text())
                        .archive();
                return archived != null && archived.isAfter(now);
            });
        } catch (AssertionError e) {
            throw new AssertionError(runLog(), e);
        }
    }

    private OpenRepository repository() throws IOException {
        return OpenRepository.open(
                new DirectoryRepository(Environment.system(), directory.resolve("repository")), null);
    }

    private Map<String, String> restored(Moment moment) throws IOException {
        Path data = Files.createTempDirectory(directory, "restored");
        Restore.run(repository(), Environment.system(), data, moment);
        Map<String, String> entries = new HashMap<>();
        try (Store store = Store.open(data, StoreOptions.defaults());
                Cursor cursor = store.range(KeyRange.all())) {
            while (cursor.next()) {
                entries.put(new String(cursor.key(), UTF_8), new String(cursor.value(), UTF_8));
            }
        }
        return entries;
    }

    @Test
    void aFollowerSendsNoLogButGivesACurrentHoldAndWithoutALeaderAStaleOne() throws Exception {
        try (ClusterProcesses cluster = new ClusterProcesses(directory)) {
            checkWhatAFollowerGives(cluster.start());
            assertThat(cluster.logs())
                    .containsPattern("\"action\":\"backup-hold\",\"target\":\"\\w{32}\",\"outcome\":\"ok\"");
        }
    }

    private static void checkWhatAFollowerGives(ClusterProcesses cluster) throws Exception {
        String leader = cluster.awaitLeader(null);
        String follower = cluster.names().stream()
                .filter(name -> !name.equals(leader))
                .findFirst()
                .orElseThrow();
        try (VarveClient client = cluster.node(follower).client();
                VarveClient once = cluster.node(follower).clientThatNeverRepeats()) {
            long revision = Long.parseLong(client.put("last".getBytes(UTF_8), new byte[1], PutOptions.defaults())
                    .replaceFirst(".*-", ""));
            assertThat(hold(client, "").revision()).isGreaterThanOrEqualTo(revision);
            assertThat(logStatusesOfFollowers(cluster)).isNotEmpty().containsOnly(503);

            cluster.names().stream()
                    .filter(name -> !name.equals(follower))
                    .forEach(name -> cluster.node(name).kill());
            assertThatThrownBy(() -> hold(once, "?timeout=300ms")).isInstanceOf(VarveException.class);
            assertThat(hold(once, "?stale=true").revision()).isGreaterThanOrEqualTo(revision);
        }
    }

    /** Asks every node for its log. The leader may have changed, so each answer's header says who gave it. */
    private static List<Integer> logStatusesOfFollowers(ClusterProcesses cluster) throws Exception {
        List<Integer> statuses = new ArrayList<>();
        for (String name : cluster.names()) {
            HttpResponse<String> log = cluster.get(name, Routes.BACKUP_LOG + "?from=1");
            if (!log.headers().firstValue("Varve-Leader").orElseThrow().startsWith(name + "=")) {
                statuses.add(log.statusCode());
            }
        }
        return statuses;
    }

    private static BackupHold hold(VarveClient client, String query) {
        return BackupHold.parse(ToolClient.of(client)
                .document("POST", Routes.BACKUP_HOLDS + query, null, null)
                .text());
    }

    @Test
    void aServerThatIsResetToAnOldCopyBeginsANewTimeline() throws Exception {
        try (ServerProcess server = new ServerProcess(directory.resolve("server"), JVM, "--memory=40MiB")) {
            Path data = directory.resolve("server/data");
            Path copy = directory.resolve("copy");
            Map<String, String> old = put(server.start(), "common", 5);
            server.kill();
            copy(data, copy);

            server.start();
            startRun(server.url());
            awaitArchived(server);
            Map<String, String> lost = put(server, "lost", 10);
            awaitArchived(server);
            Instant beforeReset = Instant.now();
            awaitArchived(server);
            put(server, "also lost", 1);
            awaitArchived(server);
            killRun();

            server.kill();
            server.wipe();
            copy(copy, data);
            // The new history passes the end of the archive, with the same indexes and the same term.
            Map<String, String> later = put(server.start(), "later", 20);
            startRun(server.url());
            awaitArchived(server);
            later.putAll(put(server, "latest", 5));
            awaitArchived(server);
            killRun();

            assertThat(runLog()).contains("gap", "another history");
            assertThat(Catalog.read(repository()).periods())
                    .map(Period::timeline)
                    .hasSize(2)
                    .doesNotContainNull()
                    .doesNotHaveDuplicates();
            later.putAll(old);
            assertThat(restored(Moment.LATEST)).isEqualTo(later);
            lost.putAll(old);
            assertThat(restored(Moment.parse(beforeReset.toString()))).isEqualTo(lost);
        }
    }

    private static Map<String, String> put(ServerProcess server, String prefix, int keys) {
        Map<String, String> written = new HashMap<>();
        try (VarveClient client = server.client()) {
            for (int i = 0; i < keys; i++) {
                client.put((prefix + i).getBytes(UTF_8), prefix.repeat(100).getBytes(UTF_8));
                written.put(prefix + i, prefix.repeat(100));
            }
        }
        return written;
    }

    private static void copy(Path from, Path to) throws IOException {
        Files.createDirectories(to);
        try (Stream<Path> files = Files.list(from)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                Files.copy(file, to.resolve(file.getFileName()), StandardCopyOption.COPY_ATTRIBUTES);
            }
        }
    }
}
