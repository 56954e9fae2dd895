package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

@NeedsLinuxCalls
class MemoryFilesTest {

    private static final Path DIRECTORY = Path.of("/nowhere");

    @Test
    void aStoreKeepsItsDataUntilItsFilesAreClosed() throws Exception {
        Environment system = Environment.system();
        byte[] key = {1};
        byte[] value = new byte[100_000];
        value[99_999] = 7;
        long before = openInMemory();
        try (MemoryFiles files = new MemoryFiles()) {
            Environment memory = new Environment(files, system.ticker(), system.wallClock(), system.random());
            for (int opening = 0; opening < 3; opening++) {
                try (Store store = Store.open(DIRECTORY, StoreOptions.defaults(), memory)) {
                    assertThat(store.get(key)).isEqualTo(opening == 0 ? null : value);
                    store.put(key, value);
                }
            }
            assertThat(openInMemory()).isGreaterThan(before);
        }
        assertThat(DIRECTORY).doesNotExist();
        assertThat(openInMemory()).isEqualTo(before);
    }

    @Test
    void namesAreThoseOfThisObjectAlone() throws Exception {
        Path first = DIRECTORY.resolve("first");
        Path second = DIRECTORY.resolve("second");
        try (MemoryFiles files = new MemoryFiles();
                StoreFile written = files.create(first)) {
            written.write(ByteBuffer.wrap(new byte[] {1, 2, 3}), 0);
            assertThatThrownBy(() -> files.create(first)).isInstanceOf(FileAlreadyExistsException.class);
            files.create(second).close();
            files.rename(first, second);
            assertThat(files.list(DIRECTORY)).containsExactly("second");
            assertThatThrownBy(() -> files.open(first)).isInstanceOf(NoSuchFileException.class);
            try (StoreFile read = files.openForRead(second)) {
                files.delete(second);
                assertThat(read.size()).isEqualTo(3); // An open file outlives its name.
            }
            assertThat(files.exists(DIRECTORY)).isFalse();
        }
    }

    /** Counts the descriptors of this process that belong to files in memory. */
    private static long openInMemory() throws IOException {
        try (Stream<Path> descriptors = Files.list(Path.of("/proc/self/fd"))) {
            return descriptors.filter(MemoryFilesTest::isInMemory).count();
        }
    }

    private static boolean isInMemory(Path descriptor) {
        try {
            return Files.readSymbolicLink(descriptor).toString().startsWith("/memfd:varve");
        } catch (IOException e) {
            return false; // That of the list itself.
        }
    }
}
