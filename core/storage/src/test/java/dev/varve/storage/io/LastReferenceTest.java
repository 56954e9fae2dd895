package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.varve.storage.io.FileSystem.Guard;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** On the real disk, {@link DeletedFiles} notices every other user of a file. */
@Timeout(60)
class LastReferenceTest {

    private final DiskFileSystem files = DiskFileSystem.instance();
    private final DeletedFiles deleted = new DeletedFiles(files, () -> 1L << 40, () -> false, () -> {});
    private final byte[] contents = new byte[5 << 20];

    @TempDir
    Path directory;

    private Path file;

    @BeforeEach
    void writeFile() throws IOException {
        new Random(1).nextBytes(contents);
        file = Files.write(directory.resolve("file"), contents);
        assumeTrue(
                LinuxCalls.instance() != null && files.kind(directory).matches("ext[234]|xfs"),
                "the temporary directory is not on ext4 or XFS");
    }

    /** Returns the number of steps. */
    private int deleteAndFree(Path path) throws IOException {
        deleted.delete(path, directory, Guard.NONE);
        assertThat(path).doesNotExist();
        int steps = 0;
        while (deleted.step() != DeletedFiles.NOTHING_LEFT) {
            steps++;
        }
        return steps;
    }

    private void assertWhole(byte[] bytes) {
        assertThat(Arrays.mismatch(bytes, contents)).isEqualTo(-1);
    }

    @Test
    void aFileWithoutOtherUsersIsFreedInSteps() throws IOException {
        try (StoreFile earlier = files.openForRead(file)) {
            assertThat(earlier.readMapped(new byte[1], 0, 1, 0)).isTrue();
        }
        assertThat(deleteAndFree(file)).isEqualTo(3);
    }

    @Test
    void aHardLinkKeepsEveryByte() throws IOException {
        Path link = Files.createLink(directory.resolve("link"), file);
        assertThat(deleteAndFree(file)).isZero();
        assertWhole(Files.readAllBytes(link));
    }

    @Test
    void theTargetOfASymbolicLinkKeepsEveryByte() throws IOException {
        assertThat(deleteAndFree(Files.createSymbolicLink(directory.resolve("link"), file)))
                .isZero();
        assertWhole(Files.readAllBytes(file));
    }

    @Test
    void anotherDescriptorKeepsEveryByte() throws IOException {
        try (StoreFile reader = files.openForRead(file)) {
            assertThat(deleteAndFree(file)).isZero();
            ByteBuffer bytes = ByteBuffer.allocate(contents.length);
            reader.read(bytes, 0);
            assertWhole(bytes.array());
        }
    }

    @Test
    void aMappingWhoseDescriptorIsClosedKeepsEveryByte() throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment mapped;
            try (FileChannel channel = FileChannel.open(file)) {
                mapped = channel.map(FileChannel.MapMode.READ_ONLY, 0, contents.length, arena);
            }
            assertThat(deleteAndFree(file)).isZero();
            assertWhole(mapped.toArray(ValueLayout.JAVA_BYTE));
        }
    }

    @Test
    void aReaderInAnotherProcessKeepsEveryByte() throws Exception {
        Process reader = new ProcessBuilder(
                        "sh", "-c", "exec 3<\"$0\"; printf x; read -r line; cat <&3", file.toString())
                .start();
        try {
            assertThat(reader.getInputStream().read()).isEqualTo('x');
            assertThat(deleteAndFree(file)).isZero();
            try (OutputStream input = reader.getOutputStream()) {
                input.write('\n');
            }
            assertWhole(reader.getInputStream().readAllBytes());
        } finally {
            reader.destroyForcibly().waitFor();
        }
    }

    @Test
    void otherFileSystemsAndChannelsCountNoReferences() {
        assertThat(files.countsReferences(file)).isTrue();
        assertThat(files.countsReferences(Path.of("/proc/version"))).isFalse();
        assertThat(files.countsReferences(directory.resolve("missing"))).isFalse();
        assertThat(DiskFileSystem.byChannels().countsReferences(file)).isFalse();
    }
}
