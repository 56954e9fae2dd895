package dev.varve.storage.io;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The portable file calls. The test kit's conformance test has what they share with all file systems. */
@Timeout(60)
class ChannelFileTest {

    private final DiskFileSystem files = DiskFileSystem.byChannels();

    @TempDir
    Path directory;

    private static ByteBuffer bytes(String text) {
        return ByteBuffer.wrap(text.getBytes(US_ASCII));
    }

    private void makeEachCall(StoreFile file) throws Exception {
        file.preallocate(100);
        file.write(bytes("abc"), 0);
        file.writeLazily(bytes("def"), 3);
        file.sync();
        file.truncate(6);
        assertThat(file.size()).isEqualTo(6);
        ByteBuffer found = ByteBuffer.allocate(10);
        assertThat(file.read(found, 0)).isEqualTo(6);
        assertThat(found.flip()).isEqualTo(bytes("abcdef"));
        files.syncDirectory(directory);
        files.lock(directory.resolve("LOCK")).close();
    }

    @Test
    void anInterruptedThreadMakesEachCallAndKeepsItsFlag() throws Exception {
        Thread.currentThread().interrupt();
        try (StoreFile file = files.create(directory.resolve("f"))) {
            makeEachCall(file);
        } finally {
            assertThat(Thread.interrupted()).isTrue();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void interruptsDuringTheCallsLeaveTheFileOpen(boolean virtual) throws Exception {
        try (StoreFile file = files.create(directory.resolve("f"))) {
            FutureTask<Void> calls = new FutureTask<>(() -> {
                for (int i = 0; i < 5; i++) {
                    makeEachCall(file);
                }
                return null;
            });
            Thread thread = (virtual ? Thread.ofVirtual() : Thread.ofPlatform()).start(calls);
            while (!calls.isDone()) {
                thread.interrupt();
                LockSupport.parkNanos(20_000);
            }
            calls.get();
            makeEachCall(file);
        }
    }

    @Test
    void aClosedFileRefusesCalls() throws IOException {
        StoreFile file = files.create(directory.resolve("f"));
        file.close();
        assertThatThrownBy(() -> file.read(ByteBuffer.allocate(1), 0)).isInstanceOf(ClosedChannelException.class);
        assertThatThrownBy(() -> file.write(bytes("a"), 0)).isInstanceOf(ClosedChannelException.class);
        assertThatThrownBy(file::sync).isInstanceOf(ClosedChannelException.class);
    }

    @Test
    void aMissingDirectoryCannotBeSynced() {
        assertThatThrownBy(() -> files.syncDirectory(directory.resolve("missing")))
                .isInstanceOf(NoSuchFileException.class);
    }

    @Test
    @EnabledOnOs(value = OS.LINUX, disabledReason = "the test needs /dev/full")
    void failuresOfTheDeviceReachTheCaller() throws IOException {
        try (StoreFile full = files.open(Path.of("/dev/full"))) {
            assertThatThrownBy(() -> full.write(bytes("a"), 0)).isInstanceOf(IOException.class);
            assertThatThrownBy(full::sync).isInstanceOf(IOException.class);
        }
    }
}
