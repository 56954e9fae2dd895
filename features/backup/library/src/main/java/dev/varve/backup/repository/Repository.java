package dev.varve.backup.repository;

import dev.varve.backup.format.BackupException;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.List;

/**
 * Stores objects under names such as {@code files/NAME}. The part of a name before its last slash is its folder. Names
 * have only ASCII letters, digits and {@code - _ . /}. Creating an instance touches nothing. Thread-safe.
 *
 * <p>A listing shows every put and delete that has returned. Implementations retry what is worth retrying. They throw
 * {@link BackupException} where a repetition cannot help, as when the credentials are refused.
 */
public interface Repository extends Closeable {

    /** The folder of the locks of running commands. */
    String LOCKS = "locks";

    /** Begins the name of the lock of a command that creates the repository. That lock is in the top folder. */
    String CREATION_LOCK = "create";

    /** The folder of the marks of damaged and missing objects. */
    String DAMAGED = "damaged";

    /** Writes the bytes of an object. It may be called again for a retry, and does not close the stream. */
    @FunctionalInterface
    interface Contents {
        void writeTo(OutputStream out) throws IOException;
    }

    /**
     * An object in a listing.
     *
     * @param name its whole name, with its folder
     * @param sizeBytes its stored size
     * @param modified when it was put, by the repository's clock. This is the only way to read that clock
     */
    record Listed(String name, long sizeBytes, Instant modified) {

        /** Returns the name without its folder. */
        public String simpleName() {
            return name.substring(name.lastIndexOf('/') + 1);
        }
    }

    /** Returns the path or URL, for messages. It has no credentials. */
    String location();

    /** Stores or replaces an object, atomically and durably. After a failure the object is unchanged or complete. */
    void put(String name, Contents contents) throws IOException;

    /**
     * Like {@link #put}, but leaves an existing object unchanged where the storage can do that. Some stores silently
     * replace it all the same. So the caller takes a lock first, and reads the object afterwards.
     */
    default void putIfAbsent(String name, Contents contents) throws IOException {
        put(name, contents);
    }

    /**
     * Opens an object. If a connection breaks, reads throw; they never just end.
     *
     * @throws NoSuchFileException if the object does not exist
     */
    InputStream get(String name) throws IOException;

    /**
     * Lists the objects directly in a folder, in any order. A folder that does not exist is empty.
     *
     * @param folder without a slash at its end; empty for the top
     */
    List<Listed> list(String folder) throws IOException;

    /** True if a listing shows an object. */
    default boolean isListed(String name) throws IOException {
        return list(name.substring(0, Math.max(0, name.lastIndexOf('/')))).stream()
                .anyMatch(object -> object.name().equals(name));
    }

    /** Lists the simple names of the folders directly in a folder, in any order. Some may be empty. */
    List<String> folders(String folder) throws IOException;

    /** Deletes an object durably. Does nothing if it does not exist. */
    void delete(String name) throws IOException;

    /** Deletes objects in any order. After a failure any of them may be left. */
    default void deleteAll(List<String> names) throws IOException {
        for (String name : names) {
            delete(name);
        }
    }

    /** Makes durable what a listing of a folder shows. A killed command may have changed it without an fsync. */
    default void sync(String folder) throws IOException {}

    /** Removes what killed commands have left of incomplete puts that were last written before a time. */
    default void removeLeftovers(Instant before) throws IOException {}

    @Override
    default void close() throws IOException {}
}
