package dev.varve.storage.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Set;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * A file for systems without {@link LinuxCalls}. It is slower, since it maps nothing. So Windows can also delete and
 * truncate it while it is open.
 *
 * <p>A {@code FileChannel} closes itself for all threads when one of them is interrupted. Reopening it would not help:
 * the file may have been deleted, and the result of an fsync would be lost. An {@link AsynchronousFileChannel} ignores
 * interrupts, so this class uses one, and waits for each call. It takes no buffers of a confined arena.
 */
final class ChannelFile implements StoreFile {

    static final boolean WINDOWS = System.getProperty("os.name").startsWith("Windows");

    private static final ExecutorService CALLING_THREAD = new CallingThread();

    private final Path file;
    private final AsynchronousFileChannel channel;

    ChannelFile(Path file, OpenOption... options) throws IOException {
        this.file = file;
        this.channel = open(file, options);
    }

    /**
     * Windows completes calls on the threads of an executor, so it gets the JVM's pool. Elsewhere the executor makes
     * the blocking call, which the caller can do without a switch of threads.
     */
    private static AsynchronousFileChannel open(Path file, OpenOption... options) throws IOException {
        return AsynchronousFileChannel.open(
                file, Set.of(options), WINDOWS ? null : CALLING_THREAD, PrivateFiles.ofFile(file));
    }

    /**
     * Makes the entries of a directory durable. On Windows, Java cannot open a directory, so this only checks that it
     * exists. NTFS records changes of names in its journal.
     */
    static void syncDirectory(Path directory) throws IOException {
        if (!WINDOWS) {
            try (AsynchronousFileChannel opened = open(directory, StandardOpenOption.READ)) {
                opened.force(true);
            }
        } else if (!directory.toFile().exists()) {
            throw new NoSuchFileException(directory.toString());
        }
    }

    /** Waits for a call. An interrupt does not end the wait, and the thread's interrupt flag stays set. */
    private static int await(Future<Integer> call) throws IOException {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return call.get();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
        int begin = target.position();
        while (target.hasRemaining()) {
            if (await(channel.read(target, position + target.position() - begin)) < 0) {
                break;
            }
        }
        return target.position() - begin;
    }

    @Override
    public boolean readResident(ByteBuffer target, long position) {
        return false;
    }

    @Override
    public void write(ByteBuffer source, long position) throws IOException {
        int begin = source.position();
        try {
            while (source.hasRemaining()) {
                await(channel.write(source, position + source.position() - begin));
            }
        } catch (IOException e) {
            throw DiskFileSystem.cause(e, file, source.remaining());
        }
    }

    @Override
    public void sync() throws IOException {
        if (Thread.currentThread().isVirtual()) {
            PlatformSync.run(() -> channel.force(false));
        } else {
            channel.force(false);
        }
    }

    @Override
    public long size() throws IOException {
        return channel.size();
    }

    @Override
    public void truncate(long size) throws IOException {
        channel.truncate(size);
    }

    @Override
    public void preallocate(long size) throws IOException {
        DiskFileSystem.fillWithZeroes(this, size);
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }

    /** Runs each task at once on the thread that submits it. It has no threads, so it never ends. */
    private static final class CallingThread extends AbstractExecutorService {

        @Override
        public void execute(Runnable task) {
            task.run();
        }

        @Override
        public void shutdown() {}

        @Override
        public List<Runnable> shutdownNow() {
            return List.of();
        }

        @Override
        public boolean isShutdown() {
            return false;
        }

        @Override
        public boolean isTerminated() {
            return false;
        }

        @Override
        public boolean awaitTermination(long timeout, TimeUnit unit) {
            return false;
        }
    }
}
