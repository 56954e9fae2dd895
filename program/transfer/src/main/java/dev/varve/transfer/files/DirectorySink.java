package dev.varve.transfer.files;

import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.PrivateFiles;
import dev.varve.transfer.Streams;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.exporter.FileSink;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/**
 * A file for each entry. Nothing is ever written outside the directory: neither by a key's parts, nor through a link.
 */
public final class DirectorySink implements FileSink {

    private final Path root;
    private final boolean overwrite;
    private final int rootBytes;
    private final Folders folders = new Folders();
    private final PendingSyncs syncs;
    private @Nullable Path lastParent;

    public DirectorySink(Path directory, boolean overwrite) throws IOException {
        // Only channels can open a file whose name is not valid in the encoding of the locale.
        this(directory, overwrite, DiskFileSystem.byChannels());
    }

    /** @param files makes the directory and its files durable */
    DirectorySink(Path directory, boolean overwrite, FileSystem files) throws IOException {
        files.createDirectories(directory);
        this.syncs = new PendingSyncs(files);
        this.root = directory.toRealPath();
        this.rootBytes = PathKeys.key(Path.of("/"), root).length + 1; // With the slash before it.
        this.overwrite = overwrite;
    }

    @Override
    public Path spoolDirectory() {
        return root;
    }

    @Override
    public @Nullable String write(byte[] key, InputStream value) throws IOException {
        String refusal = PathKeys.refusal(key);
        if (refusal == null) {
            refusal = rootBytes + key.length > PathKeys.PATH_BYTES_MAX ? "its path is too long" : folders.refusal(key);
        }
        if (refusal != null) {
            return refusal;
        }
        Path file = PathKeys.file(root, key);
        Path parent = file.getParent();
        if (parent != null && !parent.equals(lastParent)) {
            if (!makeDirectories(parent)) {
                return "there is a file where its directory would be";
            }
            lastParent = parent;
        }
        if (Files.isDirectory(file, LinkOption.NOFOLLOW_LINKS)) {
            return "there is a directory where its file would be";
        }
        if (overwrite && Files.isSymbolicLink(file)) {
            throw new TransferException(
                    "The file " + file + " is a symbolic link, which export does not follow. Remove it.");
        }
        try (OutputStream out = Channels.newOutputStream(
                overwrite
                        ? PrivateFiles.open(file, StandardOpenOption.TRUNCATE_EXISTING)
                        : PrivateFiles.create(file))) {
            try {
                value.transferTo(out);
            } catch (IOException e) {
                Files.delete(file); // The next export would take the beginning for somebody's file.
                throw e;
            }
        } catch (FileAlreadyExistsException e) {
            if (!has(file, value)) {
                throw new TransferException("The file " + file + " exists already. Use --overwrite to replace it.", e);
            }
        }
        syncs.add(file);
        return null;
    }

    private static boolean has(Path file, InputStream value) throws IOException {
        if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            return false;
        }
        try (InputStream existing = Files.newInputStream(file)) {
            return Streams.haveSameBytes(existing, value);
        }
    }

    /** Makes the directory and those above it; returns false if one of them is a file. */
    private boolean makeDirectories(Path directory) throws IOException {
        if (directory.equals(root)) {
            return true;
        }
        if (Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
            // Seen from the root down, so that no part of the path is a link that leads elsewhere.
            if (!directory.toRealPath().startsWith(root)) {
                throw new TransferException("The directory " + directory + " leads out of " + root
                        + " through a symbolic link. Remove the link.");
            }
            return true;
        }
        Path parent = directory.getParent();
        if (parent != null && !makeDirectories(parent)) {
            return false;
        }
        if (Files.isSymbolicLink(directory)) {
            throw new TransferException(
                    "The directory " + directory + " is a symbolic link, which export does not follow. Remove it.");
        }
        if (Files.exists(directory, LinkOption.NOFOLLOW_LINKS)) {
            return false;
        }
        PrivateFiles.createDirectory(directory);
        syncs.add(directory);
        return true;
    }

    @Override
    public boolean keepsTtl() {
        return false;
    }

    @Override
    public boolean keepsParts() {
        return true;
    }

    @Override
    public void finish() throws IOException {
        syncs.sync();
    }

    @Override
    public void close() {}
}
