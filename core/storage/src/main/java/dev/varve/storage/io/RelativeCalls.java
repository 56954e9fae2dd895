package dev.varve.storage.io;

import dev.varve.storage.io.FileSystem.Guard;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardOpenOption;
import java.util.Objects;
import java.util.Set;

/**
 * Changes a directory by openat(2), unlinkat(2) and renameat(2), after its {@link Guard} has agreed.
 *
 * <p>Each method returns false if it has changed nothing, for any reason. The caller then makes the call by path, which
 * also works on Windows, and whose errors name the whole path and a full disk.
 */
final class RelativeCalls {

    private RelativeCalls() {}

    private interface Call {
        boolean make(SecureDirectoryStream<Path> directory, Path name) throws IOException;
    }

    /** Creates an empty file. */
    static boolean create(Path file, Guard guard) {
        return inParent(file, (directory, name) -> {
            guard.check();
            Set<StandardOpenOption> options = Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
            directory.newByteChannel(name, options, PrivateFiles.ofFile(file)).close();
            return true;
        });
    }

    /** Deletes a file or an empty directory. */
    static boolean delete(Path file, Guard guard) {
        return inParent(file, (directory, name) -> {
            boolean isDirectory = Files.isDirectory(file, LinkOption.NOFOLLOW_LINKS);
            guard.check();
            if (isDirectory) {
                directory.deleteDirectory(name);
            } else {
                directory.deleteFile(name);
            }
            return true;
        });
    }

    static boolean rename(Path from, Path to, Guard guard) {
        return inParent(
                from,
                (source, oldName) -> inParent(to, (target, newName) -> {
                    guard.check();
                    source.move(oldName, target, newName);
                    return true;
                }));
    }

    private static boolean inParent(Path path, Call call) {
        Path absolute = path.toAbsolutePath();
        try (DirectoryStream<Path> parent = Files.newDirectoryStream(Objects.requireNonNull(absolute.getParent()))) {
            return parent instanceof SecureDirectoryStream<Path> directory
                    && call.make(directory, Objects.requireNonNull(absolute.getFileName()));
        } catch (IOException e) {
            return false;
        }
    }
}
