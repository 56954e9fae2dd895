package dev.varve.transfer;

import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.io.PrivateFiles;
import java.io.BufferedOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.CopyOption;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Objects;

/** A file that bears the suffix {@code .part} until it is whole and on the disk. */
public final class PartFile extends FilterOutputStream {

    private static final int BUFFER_BYTES = 256 << 10;

    private final Path file;
    private final Path part;
    private final FileChannel channel;
    private boolean replaces;

    private PartFile(Path file, Path part, FileChannel channel) {
        super(new BufferedOutputStream(Channels.newOutputStream(channel), BUFFER_BYTES));
        this.file = file;
        this.part = part;
        this.channel = channel;
    }

    /**
     * Begins to write a file.
     *
     * @throws TransferException if somebody else is writing it
     */
    public static PartFile create(Path file) throws IOException {
        Path part = file.resolveSibling(file.getFileName() + ".part");
        FileChannel channel = PrivateFiles.open(part);
        try {
            // Who had it until now may have given it its name, so that it must not be touched.
            if (!lock(channel) || !Files.exists(part)) {
                throw new TransferException(
                        "Another export is writing " + file + ". Wait for it, or name another file.");
            }
            channel.truncate(0); // An export that was broken off may have left something.
            return new PartFile(file, part, channel);
        } catch (IOException | RuntimeException e) {
            channel.close();
            throw e;
        }
    }

    /**
     * Locks a file until the channel is closed, or, on Linux, any other of this process on the same file; false if
     * somebody has it.
     */
    public static boolean lock(FileChannel channel) throws IOException {
        try {
            FileLock lock = channel.tryLock();
            return lock != null;
        } catch (OverlappingFileLockException e) {
            return false;
        }
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        out.write(bytes, offset, length);
    }

    /** Lets {@link #finish} replace a file of the same name. */
    public PartFile replacing() {
        replaces = true;
        return this;
    }

    /** Gives the file its name. */
    public void finish() throws IOException {
        out.flush();
        channel.force(true);
        try {
            Files.move(part, file, replaces ? new CopyOption[] {StandardCopyOption.ATOMIC_MOVE} : new CopyOption[0]);
        } catch (FileAlreadyExistsException e) {
            throw new TransferException("Another program has created " + file + " meanwhile, and that file stays.", e);
        }
        DiskFileSystem.instance().syncDirectory(directory());
    }

    public Path directory() {
        return Objects.requireNonNull(file.toAbsolutePath().getParent(), "a file lies in a directory");
    }

    @Override
    public void close() throws IOException {
        try (OutputStream closing = out) {
            closing.flush();
        }
    }
}
