package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.RestoreOptions;
import dev.varve.backup.restore.RestoredKey;
import dev.varve.backup.restore.RestoredKeys;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One repository that {@code varve backup run} of an older version begins, and that of the present one continues. */
final class UpgradeArchive implements AutoCloseable {

    private static final List<String> JVM = List.of("-Xmx128m", "-XX:TieredStopAtLevel=1");

    private final Path directory;
    private final Map<String, String> variables;
    private @Nullable Process process;

    /** @param variables the addresses and credentials of the cluster, as environment variables */
    UpgradeArchive(Path directory, Map<String, String> variables) throws IOException {
        this.directory = Files.createDirectories(directory);
        this.variables = variables;
    }

    void startOlder() throws IOException {
        start(Stream.concat(Stream.of(System.getProperty(TwoVersions.OLDER)), arguments().stream())
                .toList());
    }

    void startPresent() throws IOException {
        start(Program.command(JVM, arguments()));
    }

    private List<String> arguments() {
        return List.of(
                "backup",
                "run",
                directory.resolve("repository").toString(),
                "--interval=1s",
                "--work-dir=" + directory);
    }

    private void start(List<String> command) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(Redirect.appendTo(directory.resolve("run.log").toFile()));
        builder.environment().putAll(variables);
        builder.environment().put("VARVE_JAVA_OPTS", String.join(" ", JVM));
        process = builder.start();
    }

    boolean hasBackup() {
        assertThat(Objects.requireNonNull(process).isAlive()).as(this::log).isTrue();
        return log().contains("Made the backup");
    }

    /** Stops the command, which first archives the last writes. */
    void stop() throws InterruptedException {
        Process running = Objects.requireNonNull(process);
        running.destroy();
        assertThat(Program.exitCode(running)).as(this::log).isZero();
    }

    private String log() {
        try {
            return Files.readString(directory.resolve("run.log"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the latest moment that the repository has now. */
    Moment end() throws IOException {
        var period = ClusterCatalog.read(open()).periods().getLast();
        return new Moment.AtRevision(period.incarnation(), period.lastRevision());
    }

    /** Returns how many backups the repository has. Each gap in the archive adds one. */
    long backups() throws IOException {
        return ClusterCatalog.read(open()).starts().size();
    }

    /** Restores the strings under a prefix, with the present version. */
    Map<String, String> restore(Moment moment, String prefix) throws IOException {
        Map<String, String> values = new TreeMap<>();
        try (RestoredKeys keys = RestoredKeys.open(
                open(),
                Environment.system(),
                Files.createTempDirectory(directory, "restored"),
                RestoreOptions.to(moment),
                prefix.getBytes(UTF_8),
                ProgressListener.NONE)) {
            do {
                for (RestoredKey key = keys.next(); key != null; key = keys.next()) {
                    values.put(new String(key.key(), UTF_8), new String(key.value(), UTF_8));
                }
            } while (keys.nextShard());
        }
        return values;
    }

    private OpenRepository open() throws IOException {
        return OpenRepository.open(
                new DirectoryRepository(Environment.system(), directory.resolve("repository")), null);
    }

    @Override
    public void close() {
        if (process != null) {
            process.destroyForcibly().onExit().join();
        }
    }
}
