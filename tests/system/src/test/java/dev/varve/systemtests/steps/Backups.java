package dev.varve.systemtests.steps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.ShardStaging;
import dev.varve.cli.Console;
import dev.varve.cli.Main;
import dev.varve.server.VarveServer;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Runs {@code varve backup create} and {@code varve restore} in this process. */
final class Backups {

    private final Cluster cluster;
    private final Clients clients;
    private final Path directory;
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    /** The traces that the last backup must have; none until one has succeeded. */
    private volatile Set<String> expected = Set.of();

    Backups(Cluster cluster, Clients clients, Path directory) {
        this.cluster = cluster;
        this.clients = clients;
        this.directory = directory;
    }

    /** Makes a backup. It may fail. */
    void create() {
        Set<String> before = clients.keptTraces();
        if (varve("backup", "create", directory.resolve("repository").toString())) {
            expected = before;
        }
    }

    boolean exist() {
        return !expected.isEmpty();
    }

    /** Does the work of {@code varve restore --shard} on the simulated disk of a node. It may fail. */
    boolean stage(int shard, Machine machine) {
        try (Repository objects = new DirectoryRepository(Environment.system(), directory.resolve("repository"))) {
            var _ = ShardStaging.run(
                    OpenRepository.open(objects, null),
                    machine.environment(),
                    machine.data,
                    shard,
                    ProgressListener.NONE);
            return true;
        } catch (IOException e) { // A node with a new disk may not have joined yet.
            machine.lastFailure = "restore --shard " + shard + " -> " + e;
            return false;
        }
    }

    /** Repeats a backup that has failed. Then restores it, and checks that it has all earlier writes. */
    void check() {
        if (expected.isEmpty()) {
            create();
        }
        Path copy = directory.resolve("copy");
        boolean restored = !expected.isEmpty()
                && varve(
                        "restore",
                        directory.resolve("repository").toString(),
                        "--data",
                        copy.toString(),
                        "--node-id",
                        "copy");
        assertThat(restored).as(output.toString(UTF_8)).isTrue();
        try {
            Machine machine = new Machine("copy", new SimulatedFileSystem(), copy);
            try (VarveServer _ = machine.startAlone()) {
                cluster.until("the restored cluster has all keys", () -> {
                    Map<String, String> keys = Clients.entries(machine.exchange("GET /v1/keys?limit=100000", "", ""));
                    return keys != null && keys.keySet().containsAll(expected);
                });
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private boolean varve(String... words) {
        String urls = Cluster.NODES.stream()
                .map(node -> "http://" + cluster.network.front(node))
                .collect(Collectors.joining(","));
        Console console = new Console(
                InputStream.nullInputStream(),
                output,
                new PrintStream(output, true, UTF_8),
                false,
                Map.of("VARVE_URL", urls, "XDG_STATE_HOME", directory.toString()),
                Ticker.system());
        return Main.PROGRAM.run(console, words) == 0;
    }
}
