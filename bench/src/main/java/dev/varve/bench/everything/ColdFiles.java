package dev.varve.bench.everything;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.SplittableRandom;

/** Drops files from the page cache of Linux, and measures what the device needs for a cold read. Not thread-safe. */
final class ColdFiles {

    private static final int POSIX_FADV_DONTNEED = 4;
    private static final int PAGE_BYTES = 4096;
    private static final int SAMPLE_BYTES = 32 << 20;

    private final MethodHandle open = function("open", FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT));
    private final MethodHandle close = function("close", FunctionDescriptor.of(JAVA_INT, JAVA_INT));
    private final MethodHandle fadvise =
            function("posix_fadvise", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT));

    private final SplittableRandom random = new SplittableRandom(1);
    private final ByteBuffer buffer = ByteBuffer.allocateDirect(SAMPLE_BYTES / 2);
    private final Path sample;

    /** @param directory gets a file from which the device's time is measured */
    ColdFiles(Path directory) throws IOException {
        byte[] bytes = new byte[SAMPLE_BYTES];
        random.nextBytes(bytes);
        sample =
                Files.write(directory.resolve("sample"), bytes, StandardOpenOption.CREATE_NEW, StandardOpenOption.SYNC);
    }

    @SuppressWarnings("restricted") // Java has no other way to drop pages.
    private static MethodHandle function(String name, FunctionDescriptor descriptor) {
        Linker linker = Linker.nativeLinker();
        return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), descriptor);
    }

    /** Drops the clean pages of all files below a path. Pages that a process has touched through a mapping stay. */
    void drop(Path path) throws IOException {
        Files.walkFileTree(path, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                if (attributes.size() > 0 && !file.endsWith("LOCK")) { // Closing the file would release its lock.
                    dropFile(file);
                }
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException e) {
                return FileVisitResult.CONTINUE; // A merge has deleted it.
            }
        });
    }

    private void dropFile(Path file) {
        try (Arena arena = Arena.ofConfined()) {
            int descriptor = (int) open.invokeExact(arena.allocateFrom(file.toString()), 0);
            if (descriptor >= 0) {
                int _ = (int) fadvise.invokeExact(descriptor, 0L, 0L, POSIX_FADV_DONTNEED);
                int _ = (int) close.invokeExact(descriptor);
            }
        } catch (Throwable e) {
            throw new IllegalStateException("cannot drop the pages of " + file, e);
        }
    }

    /** Returns the least that a cold request needs: one page to find its data, and then so many bytes in one read. */
    long readNanos(long bytes) throws IOException {
        dropFile(sample);
        try (FileChannel file = FileChannel.open(sample)) {
            long begin = System.nanoTime();
            read(file, PAGE_BYTES);
            read(file, Math.clamp(bytes, PAGE_BYTES, buffer.capacity()));
            return System.nanoTime() - begin;
        }
    }

    private void read(FileChannel file, int bytes) throws IOException {
        long position = (long) random.nextInt(1, (SAMPLE_BYTES - bytes) / PAGE_BYTES) * PAGE_BYTES;
        var _ = file.read(buffer.clear().limit(bytes), position);
    }
}
