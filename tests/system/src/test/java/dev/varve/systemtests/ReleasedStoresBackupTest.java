package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.Restore;
import dev.varve.backup.restore.RestoreResult;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.StoppedStoreSource;
import dev.varve.backup.tasks.BackupCreation;
import dev.varve.backup.tasks.Destination;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The backup before an upgrade: stores of released versions, whose processes were killed under load, are backed up,
 * stay unchanged, and restore whole.
 */
@Tag("proof")
@Timeout(300)
class ReleasedStoresBackupTest {

    @TempDir
    private Path directory;

    private record Restored(Path data, Environment environment, RestoreResult result) {}

    @ParameterizedTest
    @CsvSource({
        "0.1.0/server, server/data",
        "0.1.0/cluster, n1/data n2/data n3/data",
        "0.2.0/server, server/data",
        "0.2.0/cluster, n1/data n2/data n3/data",
        "0.3.0/server, server/data",
        "0.3.0/cluster, n1/data n2/data n3/data",
        "0.4.0/server, server/data",
        "0.4.0/cluster, n1/data n2/data n3/data",
        "0.5.0/server, server/data",
        "0.5.0/cluster, n1/data n2/data n3/data",
        "0.6.0/server, server/data",
        "0.6.0/cluster, n1/data n2/data n3/data"
    })
    void aStoppedStoreIsBackedUpStaysUnchangedAndRestoresWhole(String name, String stores) throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack(name, directory.resolve("released"));
        List<Restored> all = new ArrayList<>();
        for (String store : stores.split(" ", -1)) {
            all.add(backUpAndRestore(archive.directory().resolve(store), directory.resolve("work" + all.size())));
        }

        // Only the member with the longest log is certain to have every acknowledged write.
        Restored newest = all.stream()
                .max(Comparator.comparingLong(each -> each.result.moment().revision()))
                .orElseThrow();
        try (Store store = EmbeddedStore.open(newest.data, StoreOptions.defaults(), newest.environment)) {
            archive.checkContents(store, false);
            if (archive.hasUsers()) {
                assertThat(newest.result.users()).isPositive();
                archive.deadlines()
                        .forEach((key, deadline) -> assertThat(
                                        store.keyVersion(HexFormat.of().parseHex(key))
                                                        .deadlineMicros()
                                                != 0)
                                .as("%s has a deadline", key)
                                .isEqualTo(deadline != 0));
            }
        }
        archive.expectIncarnation(newest.result.incarnation());
        ReleasedServers.checkTwice(Objects.requireNonNull(newest.data.getParent()), archive);
    }

    @ParameterizedTest
    @ValueSource(strings = {"0.3.0", "0.4.0", "0.5.0", "0.6.0"})
    void theStoreOfAProgramIsBackedUpWithItsDataAtRest(String version) throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack(version + "/embedded", directory.resolve("released"));
        Restored restored = backUpAndRestore(archive.directory().resolve("embedded"), directory.resolve("work"));
        try (Store store = EmbeddedStore.open(restored.data, StoreOptions.defaults(), restored.environment)) {
            archive.checkContents(store, false);
            assertThat(store.stats().valueSegments()).isPositive();
            store.put(ReleasedArchive.NEW, ReleasedArchive.NEW);
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.HIGHEST);
        }
    }

    private static Restored backUpAndRestore(Path data, Path work) throws IOException {
        Environment environment = aDayAfterTheFounding(data);
        Path scratch = Files.createDirectories(work.resolve("scratch"));
        List<String> before = fingerprint(data);
        BackupCreation.Result backup;
        try (BackupSource source = StoppedStoreSource.open(environment, data, scratch)) {
            backup = BackupCreation.create(
                    new Destination(
                            new DirectoryRepository(environment, work.resolve("repository")),
                            null,
                            OptionalLong.empty()),
                    List.of(source),
                    scratch,
                    new TaskContext(environment, Pause.REAL, ProgressListener.NONE));
        }
        assertThat(fingerprint(data)).isEqualTo(before);
        assertThat(scratch).isEmptyDirectory();
        Path restored = work.resolve("data");
        return new Restored(
                restored, environment, Restore.run(backup.repository(), environment, restored, Moment.LATEST));
    }

    private static Environment aDayAfterTheFounding(Path data) throws IOException {
        long founded = ReleasedArchive.manifest(data).identity().createdMicros();
        return ReleasedArchive.aDayAfter(Instant.ofEpochMilli(founded / 1000));
    }

    /** Returns name, modification time, size and checksum of a directory and of everything in it. */
    private static List<String> fingerprint(Path data) throws IOException {
        List<String> lines = new ArrayList<>();
        try (Stream<Path> paths = Files.walk(data)) {
            for (Path path : paths.sorted().toList()) {
                CRC32C checksum = new CRC32C();
                if (Files.isRegularFile(path)) {
                    try (InputStream in = new CheckedInputStream(Files.newInputStream(path), checksum)) {
                        in.transferTo(OutputStream.nullOutputStream());
                    }
                }
                lines.add(path + " " + Files.getLastModifiedTime(path) + " " + Files.size(path) + " "
                        + checksum.getValue());
            }
        }
        return lines;
    }
}
