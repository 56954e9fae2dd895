package dev.varve.transfer.importer;

import dev.varve.storage.io.PrivateFiles;
import dev.varve.storage.io.Ticker;
import dev.varve.transfer.PartFile;
import dev.varve.transfer.TransferException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Which items of a source the server has acknowledged: a file that an interrupted import leaves for the next run.
 *
 * <p>Lines of text, each with a CRC32C of what stands before it. The first line names the source and its state. The
 * next one has the incarnation of the store, and the time when the import into it began. The others are ranges of
 * ordinals, each with the sum of a mark for every item in it. Reading ends at the first line that is not whole, and
 * what follows it is cut off; so a torn or damaged journal only means that some entries are sent again. It is therefore
 * not forced to the disk either.
 *
 * <pre>
 * varve import journal 3: zip of 15224 entries, 54321 bytes, 1700000000000 #1a2b3c4d
 * store 677b0bfd6bec8399 2026-03-01T10:15:30Z #c4d5e6f7
 * 0-511 5f2a99c0de41b702 #5e6f7081
 * 513-600 91d0c3aa07f6e355 #92a3b4c5
 * </pre>
 *
 * <p>The marks are compared while the next run reads the source. So a source may change behind the items at its
 * beginning that are acknowledged without a gap, as when a malformed line is corrected. Only these items count then.
 *
 * <p>Thread-safe.
 */
public final class Journal implements AutoCloseable {

    private static final String MAGIC = "varve import journal ";
    private static final String HEADER = MAGIC + "3: ";
    private static final String STORE = "store ";
    private static final int PENDING_MAX = 512;
    private static final long FLUSH_NANOS = 200_000_000;

    /** Allows for the time that a request takes, and for small steps of the clocks. */
    private static final Duration END_MARGIN = Duration.ofMinutes(1);

    private final @Nullable Path file;
    private final @Nullable FileChannel channel;
    private final Ordinals acknowledged = new Ordinals();
    private final Ordinals pending = new Ordinals();
    private final Ticker ticker;
    private long flushedAt;
    /** What an earlier run had acknowledged without a gap. */
    private Ordinals.Range beginning = acknowledged.beginning();
    /** The sum of the marks of those items of the beginning that this run has read. */
    private long marksRead;
    /** Null until a server has answered. */
    private @Nullable Target target;

    /**
     * The store that has acknowledged the items.
     *
     * @param began a time before the first of them was sent
     */
    private record Target(String incarnation, Instant began) {
        static Target parse(String line) {
            int space = line.lastIndexOf(' ');
            return new Target(line.substring(STORE.length(), space), Instant.parse(line.substring(space + 1)));
        }

        String line() {
            return seal(STORE + incarnation + " " + began);
        }
    }

    private Journal(@Nullable Path file, @Nullable FileChannel channel, Ticker ticker) {
        this.file = file;
        this.channel = channel;
        this.ticker = ticker;
        this.flushedAt = ticker.nanos();
    }

    /** A journal that is kept in memory alone: the next run begins anew. */
    public static Journal none(Ticker ticker) {
        return new Journal(null, null, ticker);
    }

    /**
     * Opens the journal, or makes one.
     *
     * @param fingerprint names the source and its state
     * @param restart true to forget what an earlier run left
     * @param ticker tells when the file is due
     * @throws TransferException if another process uses it, or the file is something else
     */
    public static Journal open(Path file, String fingerprint, boolean restart, Ticker ticker) throws IOException {
        Path directory = file.toAbsolutePath().getParent();
        if (directory != null) {
            PrivateFiles.createDirectories(directory);
        }
        FileChannel channel = PrivateFiles.open(file, StandardOpenOption.READ);
        try {
            if (!PartFile.lock(channel)) {
                throw new TransferException("Another import is using the journal " + file
                        + ". Wait for it, or name another file with --resume.");
            }
            Journal journal = new Journal(file, channel, ticker);
            journal.read(channel, fingerprint, restart);
            return journal;
        } catch (IOException | RuntimeException e) {
            channel.close();
            throw e;
        }
    }

    private void read(FileChannel from, String fingerprint, boolean restart) throws IOException {
        // One that was torn may end within the first line; somebody else's file must not be cut.
        String begin = text(from, MAGIC.length());
        if (!MAGIC.startsWith(begin)) {
            throw new TransferException(
                    "The file " + file + " is not an import journal. Name another file with --resume.");
        }
        String text = restart ? "" : begin + text(from, from.size() - begin.length());
        int end = 0;
        String header = null;
        while (true) {
            int newline = text.indexOf('\n', end);
            String line = newline < 0 ? null : content(text.substring(end, newline));
            if (line == null || (header == null && !line.startsWith(HEADER))) {
                break; // A journal of another version is begun anew.
            }
            if (header == null) {
                header = line;
            } else if (line.startsWith(STORE)) {
                target = Target.parse(line);
            } else {
                int dash = line.indexOf('-');
                int space = line.indexOf(' ');
                acknowledged.add(
                        Long.parseLong(line, 0, dash, 10),
                        Long.parseLong(line, dash + 1, space, 10),
                        Long.parseUnsignedLong(line, space + 1, line.length(), 16));
            }
            end = newline + 1;
        }
        beginning = acknowledged.beginning();
        if (!(HEADER + fingerprint).equals(header)) {
            acknowledged.clear();
            if (beginning.last() >= 0) {
                acknowledged.add(0, beginning.last(), beginning.marks());
            }
            end = 0;
        }
        from.truncate(end);
        from.position(end);
        if (end == 0) {
            write(seal(HEADER + fingerprint) + (target == null ? "" : target.line()) + lines(acknowledged));
        }
    }

    /**
     * The next so many characters, if there are as many. By the one channel: closing another one of the same file would
     * end the lock.
     */
    private static String text(FileChannel from, long length) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(Math.toIntExact(length));
        while (bytes.hasRemaining() && from.read(bytes) >= 0) {
            // On to the rest.
        }
        return new String(bytes.array(), 0, bytes.position(), StandardCharsets.ISO_8859_1);
    }

    /** What a whole line says, null for any other. */
    private static @Nullable String content(String line) {
        int mark = line.lastIndexOf(" #");
        return mark >= 0 && seal(line.substring(0, mark)).equals(line + '\n') ? line.substring(0, mark) : null;
    }

    private static String seal(String content) {
        CRC32C crc = new CRC32C();
        crc.update(content.getBytes(StandardCharsets.ISO_8859_1));
        return content + " #" + Long.toHexString(crc.getValue()) + '\n';
    }

    private static String lines(Ordinals ordinals) {
        StringBuilder lines = new StringBuilder();
        for (Ordinals.Range range : ordinals.ranges()) {
            lines.append(seal(range.first() + "-" + range.last() + " " + Long.toHexString(range.marks())));
        }
        return lines.toString();
    }

    /**
     * Records the store that the server has, or checks that it is still the one that acknowledged the items.
     *
     * @throws TransferException if it is another one
     */
    synchronized void checkStore(String incarnation, Instant now) throws IOException {
        if (target == null || acknowledged.count() == 0) {
            target = new Target(incarnation, now);
            write(target.line());
        } else if (!target.incarnation().equals(incarnation)) {
            throw new TransferException(
                    "The server now has another store than the one that acknowledged " + acknowledged.count()
                            + " entries (incarnation " + incarnation + " instead of " + target.incarnation()
                            + "). Use --restart to import everything again.");
        }
    }

    /** Whether the time to live of an acknowledged item may be over by now. */
    synchronized boolean mayHaveEnded(Item item, Instant now) {
        Duration ttl = item.ttl();
        return ttl != null && (target == null || target.began().plus(ttl).isBefore(now.plus(END_MARGIN)));
    }

    /**
     * Whether an earlier run, or this one, had the item acknowledged. One thread asks for all items of the source in
     * their order.
     *
     * @throws TransferException if the items up to this one are not those that an earlier run had acknowledged
     */
    public synchronized boolean contains(Item item) {
        long ordinal = item.ordinal();
        if (ordinal <= beginning.last()) {
            marksRead += mark(item);
            if (ordinal == beginning.last() && marksRead != beginning.marks()) {
                throw changed();
            }
        }
        return acknowledged.contains(ordinal);
    }

    /** Takes the place of {@link #contains} for an item that needs no request, so that it leaves no gap. */
    synchronized void passOver(Item item) throws IOException {
        if (!contains(item)) {
            acknowledge(List.of(item));
        }
    }

    /**
     * The source has no more items.
     *
     * @throws TransferException if an earlier run had more of them acknowledged
     */
    synchronized void checkEnd(long items) {
        if (items <= beginning.last()) {
            throw changed();
        }
    }

    private TransferException changed() {
        return new TransferException(
                "The part of the source that was already imported has changed, or --prefix has (journal " + file
                        + "). Use --restart to import everything again.");
    }

    /** A hash of the item and its place. */
    private static long mark(Item item) {
        long hash = item.ordinal() * 0x9E3779B97F4A7C15L + item.checksum();
        hash = (hash ^ (hash >>> 32)) * 0xD6E8FEB86659FD93L;
        return hash ^ (hash >>> 32);
    }

    /** How many items are acknowledged. */
    public synchronized long count() {
        return acknowledged.count();
    }

    /** Notes that the server has acknowledged these items; soon on file. */
    synchronized void acknowledge(List<Item> items) throws IOException {
        for (Item item : items) {
            long mark = mark(item);
            acknowledged.add(item.ordinal(), item.ordinal(), mark);
            pending.add(item.ordinal(), item.ordinal(), mark);
        }
        if (pending.count() >= PENDING_MAX || ticker.nanos() - flushedAt >= FLUSH_NANOS) {
            flush();
        }
    }

    private void flush() throws IOException {
        String lines = lines(pending);
        pending.clear();
        flushedAt = ticker.nanos();
        write(lines);
    }

    private void write(String lines) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(lines.getBytes(StandardCharsets.ISO_8859_1));
        while (channel != null && bytes.hasRemaining()) {
            channel.write(bytes);
        }
    }

    /** The import is complete: nothing is left to resume. */
    public synchronized void delete() throws IOException {
        pending.clear();
        if (file != null) {
            Files.deleteIfExists(file);
        }
    }

    /** Null if the journal is in memory alone. */
    public @Nullable Path file() {
        return file;
    }

    @Override
    public synchronized void close() throws IOException {
        if (channel != null && channel.isOpen()) {
            if (pending.count() > 0) {
                flush();
            }
            channel.close();
        }
    }
}
