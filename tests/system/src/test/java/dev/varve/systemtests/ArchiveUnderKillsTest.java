package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.Restore;
import dev.varve.client.PutOptions;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Kills the leader and {@code backup run} in turn while a client writes. The archive must have no gap.
 * {@code -Dvarve.backup.kills=N} sets the number of kills.
 */
@Tag("proof")
class ArchiveUnderKillsTest {

    private static final int KILLS = Integer.getInteger("varve.backup.kills", 2);

    @TempDir
    private Path directory;

    private final Set<String> acknowledged = new TreeSet<>();
    private int written;

    @Test
    void theArchiveHasNoGapWhileTheLeaderAndTheCommandAreKilled() throws Exception {
        try (ClusterProcesses cluster = new ClusterProcesses(directory).start();
                VarveClient client = cluster.client(cluster.names().getFirst())) {
            Process run = startRun(cluster);
            try {
                awaitArchived(cluster, client);
                for (int kill = 0; kill < KILLS; kill++) {
                    write(client);
                    if (kill % 2 == 0) {
                        ServerProcess leader = cluster.node(cluster.awaitLeader(null));
                        leader.kill();
                        leader.launch();
                    } else {
                        run.destroyForcibly().waitFor();
                        run = startRun(cluster);
                    }
                    awaitArchived(cluster, client);
                }
                run.destroy();
                assertThat(run.waitFor()).as(log()).isZero();
            } finally {
                run.destroyForcibly().waitFor();
            }
        }
        assertThat(log()).doesNotContain("has a gap").endsWith("Stopped.\n");
        OpenRepository repository = OpenRepository.open(repository(), null);
        assertThat(Catalog.read(repository).periods()).hasSize(1);
        Path restored = directory.resolve("restored");
        var _ = Restore.run(repository, Environment.system(), restored, Moment.LATEST);
        try (Store store = Store.open(restored, StoreOptions.defaults())) {
            assertThat(acknowledged).isNotEmpty().allMatch(key -> store.get(key.getBytes(UTF_8)) != null);
        }
    }

    private Process startRun(ClusterProcesses cluster) throws IOException {
        String urls =
                cluster.names().stream().map(name -> cluster.node(name).url()).collect(Collectors.joining(","));
        List<String> arguments = List.of(
                "backup", "run", repository().location(), "--url", urls, "--interval=100ms", "--work-dir=" + directory);
        return new ProcessBuilder(Program.command(List.of("-Xmx128m", "-XX:TieredStopAtLevel=1"), arguments))
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(
                        directory.resolve("run.log").toFile()))
                .start();
    }

    private Repository repository() {
        return new DirectoryRepository(Environment.system(), directory.resolve("repository"));
    }

    private String log() throws IOException {
        return Files.readString(directory.resolve("run.log"));
    }

    /** Writes 20 keys, and repeats those that a change of the leader fails. */
    private void write(VarveClient client) {
        int wanted = acknowledged.size() + 20;
        for (int tries = 0; acknowledged.size() < wanted; tries++) {
            String key = "key/" + written++;
            try {
                client.put(key.getBytes(UTF_8), new byte[100]);
                acknowledged.add(key);
            } catch (VarveException e) {
                assertThat(tries).as(e.getMessage()).isLessThan(40);
            }
        }
    }

    /** Writes, and waits until the repository can restore these writes. */
    private void awaitArchived(ClusterProcesses cluster, VarveClient client) {
        write(client);
        String revision = client.put("last".getBytes(UTF_8), new byte[1], PutOptions.defaults());
        long number = Long.parseLong(revision.substring(revision.indexOf('-') + 1));
        cluster.node(cluster.names().getFirst())
                .await("the archive", Duration.ofMillis(100), () -> lastRevision() >= number);
    }

    private long lastRevision() {
        try {
            OpenRepository repository = OpenRepository.find(repository(), null);
            List<Period> periods =
                    repository == null ? List.of() : Catalog.read(repository).periods();
            return periods.isEmpty() ? 0 : periods.getLast().lastRevision();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
