package dev.varve.transfer.follow;

import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.varve.storage.io.IoErrors;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Takes a stream as fast as it arrives, and keeps it for a slower reader. Redis drops a replica that lets its output
 * buffer grow.
 *
 * <p>A thread of the spool fills blocks. A few of them stay in memory, and the others go into a temporary file, which
 * takes at most half of the free space. If the file cannot grow, that thread waits for the reader. The reader gets a
 * failure of the stream only after all bytes before it.
 */
final class Spool extends InputStream {

    static final int BLOCK_BYTES = 256 << 10;
    static final int BLOCKS_IN_MEMORY = 4;

    private static final int READ_BYTES = 64 << 10;

    /** The stream. It ends with an exception. */
    interface Feed {
        /** Waits for bytes, and returns their number. */
        int read(byte[] buffer) throws IOException;
    }

    /** The place of the file. Its text names that place for the user. */
    interface Disk {
        FileChannel createFile() throws IOException;

        long freeBytes() throws IOException;
    }

    /** The file has no name once it is open, so it ends with the process. */
    record Directory(Path path) implements Disk {

        static Directory temporary() {
            return new Directory(Path.of(System.getProperty("java.io.tmpdir")));
        }

        @Override
        public FileChannel createFile() throws IOException {
            return FileChannel.open(Files.createTempFile(path, "varve-stream-", ""), READ, WRITE, DELETE_ON_CLOSE);
        }

        @Override
        public long freeBytes() {
            return path.toFile().getUsableSpace();
        }

        @Override
        public String toString() {
            return path.toString();
        }
    }

    private sealed interface Block {}

    private record InMemory(byte[] bytes) implements Block {}

    private record InFile(FileChannel file, long position, long checksum) implements Block {}

    private final Disk disk;
    private final Consumer<String> say;

    // Guarded by this. The bytes are in the order: head, blocks, tail.
    private ByteBuffer head = ByteBuffer.allocate(0);
    private final Deque<Block> blocks = new ArrayDeque<>();
    private final ByteBuffer tail = ByteBuffer.allocate(BLOCK_BYTES);
    private int blocksInMemory;
    private @Nullable IOException failure;
    private boolean hasWarned;

    private @Nullable FileChannel file;
    private long fileBytes;

    /** The positions in the file whose blocks were read. */
    private final Deque<Long> vacant = new ArrayDeque<>();

    private Spool(Disk disk, Consumer<String> say) {
        this.disk = disk;
        this.say = say;
    }

    /** Starts to read. The caller closes the spool, and also makes a waiting feed fail. */
    static Spool start(Feed feed, Disk disk, Consumer<String> say) {
        Spool spool = new Spool(disk, say);
        Thread.ofPlatform().name("varve-spool").daemon().start(() -> spool.fill(feed));
        return spool;
    }

    // ---- The thread that fills it ----

    private void fill(Feed feed) {
        byte[] buffer = new byte[READ_BYTES];
        IOException end = new IOException("its stream could not be buffered");
        try {
            while (true) {
                add(buffer, feed.read(buffer));
            }
        } catch (IOException e) {
            end = e;
        } finally {
            fail(end);
        }
    }

    private synchronized void add(byte[] bytes, int length) throws IOException {
        for (int from = 0; from < length; ) {
            if (failure != null) {
                throw failure;
            } else if (tail.hasRemaining()) {
                int count = Math.min(length - from, tail.remaining());
                tail.put(bytes, from, count);
                from += count;
                notifyAll();
            } else if (blocksInMemory < BLOCKS_IN_MEMORY) {
                blocks.add(new InMemory(takeTail()));
                blocksInMemory++;
            } else if (!spillTail()) {
                pause(0);
            }
        }
    }

    private byte[] takeTail() {
        byte[] bytes = Arrays.copyOf(tail.array(), tail.position());
        tail.clear();
        return bytes;
    }

    /** Returns false if the file cannot take the block. */
    private boolean spillTail() {
        try {
            file = file != null ? file : disk.createFile();
            if (vacant.isEmpty()) {
                if (disk.freeBytes() < fileBytes + 2 * BLOCK_BYTES) {
                    throw new IOException("the buffer has taken half of the free space");
                }
                vacant.add(fileBytes);
                fileBytes += BLOCK_BYTES;
            }
            for (ByteBuffer rest = ByteBuffer.wrap(tail.array()); rest.hasRemaining(); ) {
                file.write(rest, vacant.getFirst() + rest.position());
            }
            blocks.add(new InFile(file, vacant.removeFirst(), checksum(tail.array())));
            tail.clear();
            return true;
        } catch (IOException e) {
            if (!hasWarned) {
                say.accept("Cannot buffer more of Redis's stream in " + disk + ": " + IoErrors.describe(e)
                        + ". Redis now keeps the writes in its output buffer. To use another directory, set TMPDIR.");
            }
            hasWarned = true;
            return false;
        }
    }

    private synchronized void fail(IOException cause) {
        failure = failure != null ? failure : cause;
        notifyAll();
    }

    // ---- The reader ----

    private boolean hasBytes() {
        return head.hasRemaining() || !blocks.isEmpty() || tail.position() > 0;
    }

    /** Returns whether a read would not wait, after waiting at most this long for that. */
    synchronized boolean await(Duration time) throws IOException {
        if (!hasBytes() && failure == null) {
            pause(time.toMillis());
        }
        return hasBytes() || failure != null;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public synchronized int read(byte[] bytes, int offset, int length) throws IOException {
        if (length == 0) {
            return 0;
        }
        while (!hasBytes()) {
            if (failure != null) {
                throw failure;
            }
            pause(0);
        }
        if (!head.hasRemaining()) {
            head = ByteBuffer.wrap(blocks.isEmpty() ? takeTail() : takeBlock());
            notifyAll();
        }
        int count = Math.min(length, head.remaining());
        head.get(bytes, offset, count);
        return count;
    }

    private byte[] takeBlock() throws IOException {
        byte[] bytes = switch (blocks.getFirst()) {
            case InMemory block -> {
                blocksInMemory--;
                yield block.bytes;
            }
            case InFile block -> load(block);
        };
        blocks.removeFirst();
        if (blocks.isEmpty()) {
            deleteFile();
        }
        return bytes;
    }

    private byte[] load(InFile block) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(BLOCK_BYTES);
        while (bytes.hasRemaining() && block.file.read(bytes, block.position + bytes.position()) >= 0) {
            // A read may return a part.
        }
        if (checksum(bytes.array()) != block.checksum) {
            throw new IOException("the buffer of its stream in " + disk + " is damaged");
        }
        vacant.add(block.position);
        return bytes.array();
    }

    private static long checksum(byte[] bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return crc.getValue();
    }

    /** @param millis 0 to wait without a limit */
    @SuppressWarnings("WaitNotInLoop") // The callers look again.
    private void pause(long millis) throws InterruptedIOException {
        try {
            wait(millis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
    }

    private void deleteFile() {
        try {
            if (file != null) {
                file.close();
            }
        } catch (IOException ignored) {
            // Nothing in the file is needed any more.
        }
        file = null;
        fileBytes = 0;
        vacant.clear();
    }

    @Override
    public synchronized void close() {
        fail(new IOException("the import has ended"));
        blocks.clear();
        tail.clear();
        deleteFile();
    }
}
