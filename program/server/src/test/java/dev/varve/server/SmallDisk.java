package dev.varve.server;

import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * A real directory that reports the size and the free space of a small disk. Linked files count once. It refuses no
 * write, so a test must check {@link #highestFullness}. Thread-safe.
 */
final class SmallDisk {

    private static final long FRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final Path directory;
    private final long sizeBytes;

    /** Guarded by this, like the following fields. */
    private long usedBytes;

    private long highestBytes;
    private long measuredNanos = System.nanoTime() - FRESH_NANOS;

    SmallDisk(Path directory, long sizeBytes) {
        this.directory = directory;
        this.sizeBytes = sizeBytes;
    }

    Environment environment() {
        Environment system = Environment.system();
        InvocationHandler handler = (_, method, arguments) -> {
            try {
                return switch (method.getName()) {
                    case "totalBytes" -> sizeBytes;
                    case "usableBytes" -> Math.max(0, sizeBytes - usedBytes());
                    default -> method.invoke(system.files(), arguments);
                };
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        };
        Object files =
                Proxy.newProxyInstance(FileSystem.class.getClassLoader(), new Class<?>[] {FileSystem.class}, handler);
        return new Environment((FileSystem) files, system.ticker(), system.wallClock(), system.random());
    }

    synchronized double fullness() {
        return (double) usedBytes / sizeBytes;
    }

    synchronized double highestFullness() {
        return (double) highestBytes / sizeBytes;
    }

    private synchronized long usedBytes() throws IOException {
        if (System.nanoTime() - measuredNanos >= FRESH_NANOS) {
            Map<Object, Long> sizes = new HashMap<>();
            Files.walkFileTree(directory, new SimpleFileVisitor<>() {
                @Override
                public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                    sizes.put(attributes.fileKey(), attributes.size());
                    return FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult visitFileFailed(Path file, IOException e) {
                    return FileVisitResult.CONTINUE; // It was just deleted.
                }

                @Override
                public FileVisitResult postVisitDirectory(Path visited, IOException e) {
                    return FileVisitResult.CONTINUE;
                }
            });
            usedBytes = sizes.values().stream().mapToLong(size -> size).sum();
            highestBytes = Math.max(highestBytes, usedBytes);
            measuredNanos = System.nanoTime();
        }
        return usedBytes;
    }
}
