package dev.varve.transfer.files;

import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * New files and directories that still need an fsync. Many fsyncs run at once, so that they share the commits of the
 * file system's journal. For one thread.
 */
final class PendingSyncs {

    private static final int PATHS_MAX = 4096;
    private static final int THREADS = 32;

    private final FileSystem files;
    private final Set<Path> paths = new HashSet<>();

    PendingSyncs(FileSystem files) {
        this.files = files;
    }

    /** Adds a complete file or a new directory, and the directory that has its name. */
    void add(Path path) throws IOException {
        paths.add(path);
        paths.add(Objects.requireNonNull(path.getParent()));
        if (paths.size() >= PATHS_MAX) {
            sync();
        }
    }

    /** Makes everything durable that was added. */
    void sync() throws IOException {
        List<Future<?>> syncs = new ArrayList<>();
        try (ExecutorService threads = Executors.newFixedThreadPool(THREADS)) {
            paths.forEach(path -> syncs.add(threads.submit(() -> sync(path))));
        }
        paths.clear();
        for (Future<?> sync : syncs) {
            if (sync.state() != Future.State.SUCCESS) {
                Throwable cause = sync.state() == Future.State.FAILED ? sync.exceptionNow() : null;
                throw cause instanceof IOException failure ? failure : new IOException("an fsync did not end", cause);
            }
        }
    }

    private Path sync(Path path) throws IOException {
        if (files.isDirectory(path)) {
            files.syncDirectory(path);
        } else {
            try (StoreFile file = files.open(path)) {
                file.sync();
            }
        }
        return path;
    }
}
