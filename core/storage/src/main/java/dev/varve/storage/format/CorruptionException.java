package dev.varve.storage.format;

import dev.varve.storage.io.FileCache;
import dev.varve.storage.io.IoErrors;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.NoSuchFileException;
import org.jspecify.annotations.Nullable;

/** A file is damaged: it holds bytes that Varve cannot have written, or the device cannot read it. */
public final class CorruptionException extends IOException {

    private static final long serialVersionUID = 1L;

    private final String file;
    private final long offset;
    private final String reason;

    /**
     * @param file the name of the damaged file
     * @param offset offset of the damage in bytes
     * @param reason what is wrong there
     */
    public CorruptionException(String file, long offset, String reason) {
        this(file, offset, reason, null);
    }

    private CorruptionException(String file, long offset, String reason, @Nullable Throwable cause) {
        super(file + " is damaged at offset " + offset + ": " + reason, cause);
        this.file = file;
        this.offset = offset;
        this.reason = reason;
    }

    /**
     * The exception for bytes that cannot be read. A read error of the device counts as damage.
     *
     * @param cause the read error; returned itself if it is a {@code CorruptionException}, or if the file has been
     *     closed
     */
    public static IOException unreadable(String file, long offset, IOException cause) {
        if (cause instanceof CorruptionException
                || cause instanceof ClosedChannelException
                || cause instanceof IoErrors.NotOpenedException) {
            return cause;
        }
        return new CorruptionException(file, offset, "it cannot be read: " + cause.getMessage(), cause);
    }

    /**
     * Returns an opener for a file that is opened in the middle of a read. It reports a missing file as damage, and any
     * other failure so that {@link #unreadable} does not take it for damage.
     */
    public static FileCache.Opener reporting(FileName name, FileCache.Opener opener) {
        return () -> {
            try {
                return opener.open();
            } catch (NoSuchFileException e) {
                throw missing(name);
            } catch (IOException e) {
                throw new IoErrors.NotOpenedException(e);
            }
        };
    }

    /** Returns the damage of a file that the store needs, and that does not exist. */
    public static CorruptionException missing(FileName name) {
        return new CorruptionException(name.toString(), 0, "the file is missing");
    }

    /** True if the device could not read the bytes. A later attempt may succeed. */
    public boolean isUnreadable() {
        return getCause() != null;
    }

    /** A new exception with the same contents, for another thread or caller to throw. */
    public CorruptionException again() {
        return new CorruptionException(file, offset, reason, getCause());
    }

    /** The name of the damaged file. */
    public String file() {
        return file;
    }

    /** Offset of the damage in the file, in bytes. */
    public long offset() {
        return offset;
    }

    /** What is wrong there. */
    public String reason() {
        return reason;
    }
}
