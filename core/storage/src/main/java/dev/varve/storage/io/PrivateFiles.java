package dev.varve.storage.io;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates every file and directory that may hold values or secrets. They are private: users other than the owner and
 * the group have no rights. The mode is set by the call that creates them, so nobody can open them in between.
 *
 * <p>The group gets what the umask allows, and a setgid directory decides which group that is. Kubernetes shares a
 * volume in this way ({@code fsGroup}). On a file system without modes, as on Windows, new files inherit the rights of
 * their directory.
 */
public final class PrivateFiles {

    private static final Logger logger = LoggerFactory.getLogger(PrivateFiles.class);

    /** The mode of a new file before the umask is applied, for open(2). Equal to {@link #FILE}. */
    static final int FILE_MODE = 0660;

    private static final String FILE = "rw-rw----";
    private static final String DIRECTORY = "rwxrwx---";
    private static final String OWNER_ONLY_FILE = "rw-------";
    private static final String OWNER_ONLY_DIRECTORY = "rwx------";

    /** The JDK's name for {@code st_mode}. Unlike POSIX permissions, it includes the setgid bit. */
    private static final String MODE = "unix:mode";

    private static final int S_IRWXO = 07;
    private static final int ALLPERMS = 07777;

    private PrivateFiles() {}

    /**
     * Creates a file, and opens it for writing.
     *
     * @throws java.nio.file.FileAlreadyExistsException if the file exists
     */
    public static FileChannel create(Path file) throws IOException {
        return FileChannel.open(file, Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE), ofFile(file));
    }

    /** Opens a file for writing, and with the further options. Creates a missing file, and restricts an older one. */
    public static FileChannel open(Path file, OpenOption... options) throws IOException {
        restrict(file);
        Set<OpenOption> all = new HashSet<>(List.of(options));
        all.addAll(List.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE));
        return FileChannel.open(file, all, ofFile(file));
    }

    /**
     * Creates a directory in an existing one.
     *
     * @throws java.nio.file.FileAlreadyExistsException if the name exists
     */
    public static void createDirectory(Path directory) throws IOException {
        Files.createDirectory(directory, mode(directory, DIRECTORY));
    }

    /** Creates a directory and its missing parents. An existing directory keeps its mode. */
    public static void createDirectories(Path directory) throws IOException {
        Files.createDirectories(directory, mode(directory, DIRECTORY));
    }

    /** Like {@link #createDirectory}, but the group gets no rights either. */
    static void createOwnerOnlyDirectory(Path directory) throws IOException {
        Files.createDirectory(directory, mode(directory, OWNER_ONLY_DIRECTORY));
    }

    /** Creates an empty file for which the group has no rights either, or gives an existing file that mode. */
    public static void touchOwnerOnly(Path file) throws IOException {
        Set<OpenOption> options = Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        FileChannel.open(file, options, mode(file, OWNER_ONLY_FILE)).close();
        if (hasModes(file)) {
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(OWNER_ONLY_FILE));
        }
    }

    /**
     * Writes a file that only its owner can read, or replaces it as a whole. It is not synced, so it can be missing or
     * empty after a power cut.
     *
     * @param temporary a name in the same directory, for the file while it is incomplete
     * @throws IOException if the file cannot be written, or if its file system has no modes
     */
    public static void writeSecret(Path file, Path temporary, String text) throws IOException {
        if (!hasModes(file)) {
            throw new IOException("the file system of " + file + " cannot hide a file from other users");
        }
        Files.deleteIfExists(temporary);
        Files.createFile(temporary, mode(temporary, OWNER_ONLY_FILE));
        Files.writeString(temporary, text, StandardCharsets.UTF_8);
        Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
    }

    /** See {@link FileSystem#restrictEntries}. */
    static void restrictEntries(Path directory) throws IOException {
        boolean isRestricted = true;
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, "[!.]*")) {
            for (Path entry : entries) {
                isRestricted &= Files.isSymbolicLink(entry) || restrict(entry);
            }
        }
        if (!isRestricted && !restrict(directory)) {
            logger.warn(
                    "other users of this machine may read the files in {}, and this user cannot change their modes;"
                            + " run 'chmod -R o=' on it as its owner, or mount it with a stricter mode",
                    directory);
        }
    }

    /**
     * Takes all rights of other users from a regular file or a directory. A device or a pipe keeps its mode.
     *
     * @return false if the system refuses: the file belongs to another user, or the mount dictates the modes
     */
    private static boolean restrict(Path path) throws IOException {
        if (!hasModes(path) || !(Files.isRegularFile(path) || Files.isDirectory(path))) {
            return true;
        }
        try {
            int mode = (int) Files.getAttribute(path, MODE);
            if ((mode & S_IRWXO) != 0) {
                Files.setAttribute(path, MODE, mode & ALLPERMS & ~S_IRWXO);
            }
            return true;
        } catch (NoSuchFileException deletedMeanwhile) {
            return true;
        } catch (FileSystemException refused) {
            return false;
        }
    }

    /** Returns the attributes with which a file is created. */
    static FileAttribute<?>[] ofFile(Path file) {
        return mode(file, FILE);
    }

    private static FileAttribute<?>[] mode(Path path, String permissions) {
        return hasModes(path)
                ? new FileAttribute<?>[] {
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(permissions))
                }
                : new FileAttribute<?>[0];
    }

    private static boolean hasModes(Path path) {
        return path.getFileSystem().supportedFileAttributeViews().contains("unix");
    }
}
