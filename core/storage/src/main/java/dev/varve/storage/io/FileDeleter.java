package dev.varve.storage.io;

import java.io.IOException;
import java.nio.file.Path;

/** Deletes files that a running store no longer needs. See {@link DeletedFiles}. Thread-safe. */
@FunctionalInterface
public interface FileDeleter {

    /** Like {@link FileSystem#delete}, but the space of the file may become free later. */
    void delete(Path file) throws IOException;
}
