package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@DisabledOnOs(OS.WINDOWS)
class PrivateFilesTest {

    @TempDir
    private Path directory;

    private static int mode(Path path) throws IOException {
        return (int) Files.getAttribute(path, "unix:mode") & 07777;
    }

    private static Path chmod(Path path, int mode) throws IOException {
        return Files.setAttribute(path, "unix:mode", mode);
    }

    private static List<Path> entries(Path directory) throws IOException {
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.toList();
        }
    }

    @Test
    void theGroupGetsWhatTheUmaskAllowsAndOthersGetNothing() throws IOException {
        int usualFile = mode(Files.createFile(directory.resolve("usual")));
        int usualDirectory = mode(Files.createDirectory(directory.resolve("usual.d")));
        Path files = directory.resolve("parent/files");

        DiskFileSystem.instance().createDirectories(files);
        PrivateFiles.create(files.resolve("created")).close();
        PrivateFiles.open(files.resolve("opened")).close();
        DiskFileSystem.instance().create(files.resolve("by-calls")).close();
        DiskFileSystem.byChannels().create(files.resolve("by-channel")).close();

        assertThat(List.of(mode(files), mode(files.getParent()))).containsOnly(usualDirectory & ~07);
        assertThat(entries(files))
                .hasSize(4)
                .allSatisfy(file -> assertThat(mode(file)).isEqualTo(usualFile & ~07));
    }

    @Test
    void anOlderFileIsRestrictedBeforeItIsWritten() throws IOException {
        Path file = chmod(Files.createFile(directory.resolve("older")), 0666);

        PrivateFiles.open(file).close();

        assertThat(mode(file)).isEqualTo(0660);
    }

    @Test
    void restrictingKeepsTheSetgidBitAndLeavesWhatIsNotOurs() throws IOException {
        Path store = chmod(Files.createDirectory(directory.resolve("store")), 02775);
        Path shards = chmod(Files.createDirectory(store.resolve("shards")), 02775);
        Path hidden = chmod(Files.createFile(store.resolve(".profile")), 0644);
        Path outside = chmod(Files.createFile(directory.resolve("outside")), 0644);
        Files.createSymbolicLink(store.resolve("link"), outside);

        DiskFileSystem.instance().restrictEntries(store);

        assertThat(List.of(mode(store), mode(shards), mode(hidden), mode(outside)))
                .containsExactly(02775, 02770, 0644, 0644);
    }

    @Test
    void openingAStoreRestrictsTheFilesThatEverybodyCouldRead() throws IOException {
        try (Store store = Store.open(directory, StoreOptions.defaults())) {
            store.put(new byte[] {1}, new byte[] {2});
        }
        for (Path file : entries(directory)) {
            chmod(file, 0644);
        }

        Store.open(directory, StoreOptions.defaults()).close();

        assertThat(entries(directory))
                .isNotEmpty()
                .allSatisfy(file -> assertThat(mode(file) & 07).isZero());
    }

    @Test
    void aFileSystemWithoutModesGetsItsFiles() throws IOException {
        try (var zip = FileSystems.newFileSystem(directory.resolve("a.zip"), Map.of("create", "true"))) {
            PrivateFiles.createDirectories(zip.getPath("/a/b"));
            PrivateFiles.open(zip.getPath("/a/b/c")).close();
            PrivateFiles.restrictEntries(zip.getPath("/a"));

            assertThat(Files.isRegularFile(zip.getPath("/a/b/c"))).isTrue();
        }
    }
}
