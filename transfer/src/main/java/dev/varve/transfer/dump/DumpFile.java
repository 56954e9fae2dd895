package dev.varve.transfer.dump;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.rdb.RdbException;
import dev.varve.redis.rdb.RdbFile;
import dev.varve.redis.rdb.RdbVersions;
import dev.varve.storage.StoreOptions;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.text.CountedInput;
import dev.varve.transfer.text.Unpacked;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.LongConsumer;
import java.util.regex.Pattern;

/** An RDB or AOF file, which gzip may have compressed. Recognizes such files, and words their flaws. */
public final class DumpFile {

    /** The head of a compressed file lies within so many bytes. */
    private static final int PEEKED_BYTES_MAX = 1 << 20;

    private static final int HEAD_BYTES = 16;

    /** A command, or the timestamp that may precede it. */
    private static final Pattern COMMANDS = Pattern.compile("\\*[0-9]+\r\n\\$|#TS:[0-9]");

    private static final String NEW_FILE =
            "Copy the file again, in binary mode, or let Redis write a new one. Or import from redis://HOST.";

    /** What a file or directory is. */
    public enum Kind {
        RDB,
        AOF,
        OTHER
    }

    private DumpFile() {}

    /** Recognizes a file or a directory, by its name or its first bytes. */
    public static Kind kind(Path path) throws IOException {
        if (AofFiles.manifest(path) != null) {
            return Kind.AOF;
        } else if (Files.isDirectory(path)) {
            return Kind.OTHER;
        }
        String name = Unpacked.nameOf(String.valueOf(path.getFileName()));
        if (name.endsWith(".rdb") || name.endsWith(".aof")) {
            return name.endsWith(".rdb") ? Kind.RDB : Kind.AOF;
        }
        try (BufferedInputStream in = new BufferedInputStream(Files.newInputStream(path))) {
            Kind kind = kind(path.toString(), in);
            return kind == Kind.RDB && name.contains(".aof") ? Kind.AOF : kind; // An AOF may begin with a snapshot.
        }
    }

    /** Recognizes a stream by its first bytes, which stay unread. */
    public static Kind kind(String name, BufferedInputStream in) throws IOException {
        in.mark(PEEKED_BYTES_MAX);
        byte[] head;
        try {
            InputStream content = Unpacked.open(name, in);
            head = content.readNBytes(1);
            if (head.length == 1 && "RV*#".indexOf(head[0]) >= 0) { // Any other text need not wait for more.
                head = ((char) head[0] + new String(content.readNBytes(HEAD_BYTES), ISO_8859_1)).getBytes(ISO_8859_1);
            }
        } catch (IOException e) {
            head = new byte[0]; // The next reader meets the same failure, and reports it.
        }
        in.reset();
        in.mark(0);
        return RdbFile.begins(head)
                ? Kind.RDB
                : COMMANDS.matcher(new String(head, ISO_8859_1)).lookingAt() ? Kind.AOF : Kind.OTHER;
    }

    /**
     * Opens the content of a file.
     *
     * @param read receives how many more bytes of the file itself were read
     */
    public static CountedInput open(Path file, LongConsumer read) throws IOException {
        InputStream reporting = new FilterInputStream(Files.newInputStream(file)) {
            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                int count = in.read(bytes, offset, length);
                read.accept(Math.max(0, count));
                return count;
            }
        };
        try {
            return new CountedInput(Unpacked.open(file.toString(), reporting));
        } catch (IOException e) {
            reporting.close();
            throw flaw(file.toString(), 0, e);
        } catch (RuntimeException e) {
            reporting.close();
            throw e;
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

    /** Returns whether commands follow a snapshot. Redis ignores any other bytes behind it. */
    static boolean hasCommands(CountedInput in) throws IOException {
        return in.peek() == '*' || in.peek() == '#';
    }
}
