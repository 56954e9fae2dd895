package dev.varve.storage.io;

import java.io.Closeable;
import java.nio.file.Path;
import java.util.function.BooleanSupplier;

/** The thread of a node that frees its {@link DeletedFiles}. It starts when the first file waits. Thread-safe. */
public final class Reclaimer implements Closeable {

    private final DeletedFiles deleted;
    private final OwnedThread thread = new OwnedThread("varve-reclaimer", this::run);

    /** Guarded by this. */
    private boolean started;

    /** See {@link DeletedFiles#DeletedFiles}. */
    public Reclaimer(FileSystem files, DeletedFiles.Room room, BooleanSupplier logIsIdle) {
        this.deleted = new DeletedFiles(files, room, logIsIdle, this::wake);
    }

    /** Returns the deleter for the files of the store in a directory, and for those of its holds. */
    public FileDeleter deleterOf(Path storeDirectory, FileSystem.Guard guard) {
        return file -> deleted.delete(file, storeDirectory, guard);
    }

    private synchronized void wake() {
        if (!started && !thread.isStopping()) {
            started = true;
            try {
                thread.start();
            } catch (OutOfMemoryError e) { // The system has no thread left.
                deleted.close();
            }
        }
        thread.wake();
    }

    private void run() {
        try (deleted) { // No file may wait for a thread that has died.
            while (!thread.isStopping()) {
                long pauseNanos = deleted.step();
                if (pauseNanos == DeletedFiles.NOTHING_LEFT) {
                    thread.await(Long.MAX_VALUE);
                } else {
                    var _ = thread.pause(pauseNanos);
                }
            }
        }
    }

    /** Ends the thread, and frees all files. */
    @Override
    public void close() {
        synchronized (this) {
            thread.stop();
        }
        thread.join();
        deleted.close();
    }
}
