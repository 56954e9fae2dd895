package dev.varve.transfer.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
class SpoolTest {

    private static final int BLOCKS = 30;

    private final byte[] stream = new byte[BLOCKS * Spool.BLOCK_BYTES + 77];
    private final CountDownLatch isTaken = new CountDownLatch(1);
    private final BlockingQueue<String> said = new LinkedBlockingQueue<>();
    private final List<FileChannel> files = new CopyOnWriteArrayList<>();

    @TempDir
    private Path directory;

    /** @param fails whether each write of a file fails */
    private Spool.Disk disk(long sizeBytes, boolean fails) {
        return new Spool.Disk() {
            @Override
            public FileChannel createFile() throws IOException {
                files.add(new Spool.Directory(directory).createFile());
                if (fails) {
                    files.getLast().close();
                }
                return files.getLast();
            }

            @Override
            public long freeBytes() throws IOException {
                return sizeBytes - (fails ? 0 : files.getLast().size());
            }
        };
    }

    private Spool start(Spool.Disk disk) {
        Random random = new Random(1);
        random.nextBytes(stream);
        ByteArrayInputStream in = new ByteArrayInputStream(stream);
        return Spool.start(
                buffer -> {
                    int count = in.read(buffer, 0, 1 + random.nextInt(buffer.length));
                    if (count < 0) {
                        isTaken.countDown();
                        throw new EOFException();
                    }
                    return count;
                },
                disk,
                said::add);
    }

    private void assertDeliversAll(Spool spool) throws IOException {
        assertThat(Arrays.mismatch(spool.readNBytes(stream.length), stream)).isEqualTo(-1);
        assertThatThrownBy(spool::read).isInstanceOf(EOFException.class);
        assertThat(spool.await(Duration.ofDays(1))).isTrue();
        assertThat(files).noneMatch(FileChannel::isOpen);
    }

    @Test
    void takesAStreamThatNobodyReadsAndThenItsFailure() throws Exception {
        try (Spool spool = start(disk(1L << 40, false))) {
            isTaken.await();
            assertThat(files.getFirst().size()).isEqualTo((long) (BLOCKS - Spool.BLOCKS_IN_MEMORY) * Spool.BLOCK_BYTES);
            assertThat(directory).isEmptyDirectory();
            assertDeliversAll(spool);
            assertThat(said).isEmpty();
        }
    }

    @Test
    void takesHalfOfASmallDiskAndThenWaitsForItsReader() throws Exception {
        try (Spool spool = start(disk(10L * Spool.BLOCK_BYTES, false))) {
            assertThat(said.take()).contains("half of the free space", "TMPDIR");
            assertThat(files.getFirst().size()).isEqualTo(5L * Spool.BLOCK_BYTES);
            assertDeliversAll(spool);
            assertThat(said).isEmpty();
        }
    }

    @Test
    void losesNothingIfTheFileCannotBeCreatedOrWritten() throws Exception {
        for (Spool.Disk disk : List.of(new Spool.Directory(directory.resolve("missing")), disk(1L << 40, true))) {
            try (Spool spool = start(disk)) {
                assertThat(said.take()).contains("Cannot buffer");
                assertDeliversAll(spool);
            }
        }
    }

    @Test
    void deliversNoDamagedBlock() throws Exception {
        try (Spool spool = start(disk(1L << 40, false))) {
            isTaken.await();
            int intact = Spool.BLOCKS_IN_MEMORY * Spool.BLOCK_BYTES;
            files.getFirst().write(ByteBuffer.wrap(new byte[] {(byte) ~stream[intact + 9]}), 9);
            spool.skipNBytes(intact);
            assertThatThrownBy(spool::read).hasMessageContaining("damaged");
            assertThatThrownBy(spool::read).hasMessageContaining("damaged");
        }
        assertThat(files).noneMatch(FileChannel::isOpen);
    }
}
