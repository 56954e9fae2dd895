package dev.varve.storage.files;

import dev.varve.storage.format.FileName;
import dev.varve.storage.io.FileSystem;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates the directory of a store as a whole. The directory is filled under a temporary name, and renamed when it is
 * complete and on the device. If the process dies before, the next attempt removes the leftovers.
 */
final class AtomicDirectory {

    private static final Logger logger = LoggerFactory.getLogger(AtomicDirectory.class);

    private final FileSystem files;

    /** Writes the files of a store. They and their names are on the device afterwards. */
    @FunctionalInterface
    interface Contents {
        void fill(Path directory) throws IOException;
    }

    AtomicDirectory(FileSystem files) {
        this.files = files;
    }

    /**
     * Creates the directory.
     *
     * @param target a directory that is empty or does not exist
     * @throws UnusableDirectoryException if the target is anything else
     */
    void write(Path target, Contents contents) throws IOException {
        Path parent = target.getParent();
        Path name = target.getFileName();
        if (parent == null || name == null) {
            throw new UnusableDirectoryException(target + " cannot be the directory of a store");
        }
        if (files.exists(target) && !files.list(target).isEmpty()) {
            throw new UnusableDirectoryException(
                    "the directory " + target + " is not empty; give an empty one, or one that does not exist yet");
        }
        Path temporary = parent.resolve(name + FileName.TEMPORARY_SUFFIX);
        requireOurs(temporary);
        files.createDirectories(temporary);
        AutoCloseable lock = lock(temporary);
        boolean locked = true;
        try {
            removeLeftovers(temporary);
            contents.fill(temporary);
            try {
                files.rename(temporary, target);
            } catch (AccessDeniedException e) { // Windows renames no directory that has an open file.
                locked = false;
                StoreDirectory.unlock(lock);
                files.rename(temporary, target);
            }
        } catch (IOException | RuntimeException e) {
            if (locked) { // Otherwise another copy may have begun there.
                abandon(temporary);
            }
            throw e;
        } finally {
            if (locked) {
                StoreDirectory.unlock(lock);
            }
        }
        files.syncDirectory(parent);
    }

    private AutoCloseable lock(Path temporary) throws IOException {
        try {
            return files.lock(temporary.resolve(FileName.LOCK));
        } catch (FileSystem.LockedException e) {
            throw e; // Another copy is being written there.
        } catch (IOException e) {
            abandon(temporary);
            throw e;
        }
    }

    /** Throws unless all files can be leftovers of an earlier copy, so that no other files are deleted. */
    private void requireOurs(Path temporary) throws IOException {
        List<String> names = files.exists(temporary) ? files.list(temporary) : List.of();
        for (String name : names) {
            if (!name.equals(FileName.LOCK) && !isOurs(name)) {
                throw new UnusableDirectoryException("the directory " + temporary + " is in the way: it holds " + name
                        + ", which is not a file of a store; move or remove the directory");
            }
        }
    }

    private void removeLeftovers(Path temporary) throws IOException {
        for (String name : files.list(temporary)) {
            if (!name.equals(FileName.LOCK)) {
                files.delete(temporary.resolve(name));
            }
        }
    }

    private static boolean isOurs(String name) {
        String stem = name.endsWith(FileName.TEMPORARY_SUFFIX)
                ? name.substring(0, name.length() - FileName.TEMPORARY_SUFFIX.length())
                : name;
        return FileName.parse(stem).isPresent() || stem.equals(FileName.CLOCK);
    }

    /** Removes an incomplete copy as far as possible. */
    private void abandon(Path temporary) {
        try {
            for (String name : files.list(temporary)) {
                files.delete(temporary.resolve(name));
            }
            files.delete(temporary);
        } catch (IOException e) {
            logger.warn("cannot remove {}, which is no longer needed: {}", temporary, e.getMessage());
        }
    }
}
