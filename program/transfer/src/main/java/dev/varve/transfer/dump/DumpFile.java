package dev.varve.transfer.dump;

import dev.varve.redis.rdb.RdbException;
import dev.varve.redis.rdb.RdbFile;
import dev.varve.redis.rdb.RdbVersions;
import dev.varve.storage.StoreOptions;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.files.StoredFile;
import dev.varve.transfer.files.TarFile;
import dev.varve.transfer.files.ZipSource;
import dev.varve.transfer.text.CountedInput;
import dev.varve.transfer.text.Unpacked;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.function.LongConsumer;

/** Opens an RDB or AOF file, which may be compressed, and words its flaws. */
public final class DumpFile {

    /** The head of a compressed file lies within so many bytes. A block of lz4 can have 4 MiB. */
    private static final int PEEKED_BYTES_MAX = 8 << 20;

    private static final String NEW_FILE =
            "Copy the file again, in binary mode, or let Redis write a new one. Or import from redis://HOST.";

    /** What a file or directory is. */
    public enum Kind {
        RDB,
        AOF,
        OTHER
    }

    private DumpFile() {}

    /**
     * Recognizes a stream by its first bytes, which stay unread.
     *
     * @throws TransferException if it is an archive, or only the base of a log
     */
    public static Kind kind(String name, BufferedInputStream in) throws IOException {
        in.mark(PEEKED_BYTES_MAX);
        byte[] head = head(name, in);
        in.reset();
        in.mark(0);
        if (TarFile.begins(head) || ZipSource.begins(head)) {
            throw new TransferException(
                    name + " is a zip or tar file, which import reads twice. Save it in a file, and import that.");
        }
        return switch (Role.of("", head)) {
            case SNAPSHOT -> Kind.RDB;
            case LOG -> Kind.AOF;
            case BASE -> throw AofFiles.onlyBase(name, "rdb");
            default -> Kind.OTHER;
        };
    }

    private static byte[] head(String name, InputStream in) {
        InputStream kept = new FilterInputStream(in) {
            @Override
            public void close() {}
        };
        byte[] head = new byte[StoredFile.HEAD_BYTES];
        int count = 0;
        try (InputStream content = Unpacked.open(name, kept)) {
            count = Math.max(0, content.read(head));
            if ("RV*#".indexOf(head[0]) >= 0) { // Any other text need not wait for more.
                count += content.readNBytes(head, count, head.length - count);
            }
        } catch (IOException e) {
            // The next reader meets the same failure, and reports it.
        }
        return Arrays.copyOf(head, count);
    }

    /**
     * Opens the content of a file.
     *
     * @param read receives how many more bytes of the file itself were read
     */
    public static CountedInput open(StoredFile file, LongConsumer read) {
        try {
            return new CountedInput(Unpacked.open(file.path(), file.opener(), read));
        } catch (IOException e) {
            throw flaw(file.path(), 0, e);
        }
    }

    /**
     * Reads a snapshot.
     *
     * @throws TransferException if that fails. Its cause is an {@link IOException} if the input has ended or failed
     */
    static void readSnapshot(String name, CountedInput in, RdbFile.Visitor visitor) {
        RdbFile file = null;
        try {
            file = new RdbFile(in, StoreOptions.VALUE_BYTES_BOUND);
            file.read(visitor);
        } catch (IOException | RdbException e) {
            if (e instanceof RdbException && file != null && file.isNewer()) {
                throw new TransferException(
                        name + " has version " + file.version() + " of the RDB format, which is newer than "
                                + RdbVersions.NEWEST_SERVERS + ". It cannot be read at byte " + in.count() + ": "
                                + e.getMessage() + ". Import from redis://HOST without --follow, which works with"
                                + " any version.",
                        e);
            }
            throw flaw(name, in.count(), e);
        }
    }

    private static TransferException flaw(String name, long offset, Exception cause) {
        return new TransferException(
                switch (cause) {
                    case EOFException _ -> name + " is truncated: it ends after " + offset + " bytes. " + NEW_FILE;
                    case RdbException _ ->
                        name + " cannot be read as RDB, at byte " + offset + ": " + cause.getMessage() + ". "
                                + NEW_FILE;
                    default -> name + ": " + Wording.failure(cause);
                },
                cause);
    }

    /** Call it behind a snapshot. Redis ignores any other bytes there. */
    static void requireEnd(String name, CountedInput in) {
        try {
            if (in.peek() == '*' || in.peek() == '#') {
                throw new TransferException("Commands follow the snapshot in " + name + ", so it is an AOF. Import it"
                        + " alone, from a file, with --format aof.");
            } else if (in.peek() == 'R' || in.peek() == 'V') {
                throw new TransferException("Another snapshot follows the first one in " + name + ". Name the snapshot"
                        + " of each shard as a file of its own, all in one command.");
            }
        } catch (IOException e) {
            throw flaw(name, in.count(), e);
        }
    }
}
