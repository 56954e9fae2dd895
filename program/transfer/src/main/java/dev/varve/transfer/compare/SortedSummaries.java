package dev.varve.transfer.compare;

import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.summary.KeySummary;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * An external merge sort of summaries by their keys. Sorted runs go into one temporary file, which has no name once it
 * is open. Add all summaries first, and then take them. For one thread.
 */
final class SortedSummaries implements AutoCloseable {

    static final int RUN_BYTES = 32 << 20;

    /** The memory of a summary, besides the bytes of its key. */
    private static final int SUMMARY_BYTES = 100;

    private static final int BUFFER_BYTES = 16 << 10;
    private static final Comparator<KeySummary> BY_KEY = Comparator.comparing(KeySummary::key, Arrays::compareUnsigned);

    /** A sorted run, and the first of its summaries that is not taken. */
    private record Head(KeySummary summary, Iterator<KeySummary> rest) {}

    private final Path directory;
    private final int runBytes;
    private final PriorityQueue<Head> heads = new PriorityQueue<>(Comparator.comparing(Head::summary, BY_KEY));
    private List<KeySummary> unsorted = new ArrayList<>();
    private long unsortedBytes;
    private long count;
    private @Nullable FileChannel file;

    /** @param runBytes the memory from which on a run goes into the file */
    SortedSummaries(Path directory, int runBytes) {
        this.directory = directory;
        this.runBytes = runBytes;
    }

    /** @throws TransferException if the file cannot be written */
    void add(KeySummary summary) {
        unsorted.add(summary);
        count++;
        unsortedBytes += SUMMARY_BYTES + summary.key().length;
        if (unsortedBytes >= runBytes) {
            try {
                spill();
            } catch (IOException e) {
                throw failure(e);
            }
        }
    }

    /** Returns how many summaries were added. */
    long count() {
        return count;
    }

    private void spill() throws IOException {
        if (file == null) {
            file = FileChannel.open(Files.createTempFile(directory, "varve-keys-", ""), READ, WRITE, DELETE_ON_CLOSE);
        }
        DataInputStream in = new DataInputStream(new BufferedInputStream(from(file, file.position()), BUFFER_BYTES));
        DataOutputStream out =
                new DataOutputStream(new BufferedOutputStream(Channels.newOutputStream(file), BUFFER_BYTES));
        unsorted.sort(BY_KEY);
        for (KeySummary summary : unsorted) {
            summary.write(out);
        }
        out.flush();
        advance(Stream.generate(() -> read(in)).limit(unsorted.size()).iterator());
        unsorted.clear();
        unsortedBytes = 0;
    }

    /** Reads a file without moving its position. */
    private static InputStream from(FileChannel file, long start) {
        return new InputStream() {
            private long position = start;

            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                int read = file.read(ByteBuffer.wrap(bytes, offset, length), position);
                position += Math.max(0, read);
                return read;
            }

            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
            }
        };
    }

    private KeySummary read(DataInputStream in) {
        try {
            return KeySummary.read(in);
        } catch (IOException e) {
            throw failure(e);
        }
    }

    private void advance(Iterator<KeySummary> run) {
        if (run.hasNext()) {
            heads.add(new Head(run.next(), run));
        }
    }

    /** Returns the summary with the lowest key that is not taken, or null. */
    @Nullable
    KeySummary peek() {
        if (!unsorted.isEmpty()) {
            unsorted.sort(BY_KEY);
            advance(unsorted.iterator());
            unsorted = List.of();
        }
        Head head = heads.peek();
        return head == null ? null : head.summary();
    }

    /** Like {@link #peek}, and moves on. Of several summaries with the same key, it returns one. */
    @Nullable
    KeySummary take() {
        KeySummary first = peek();
        while (first != null
                && !heads.isEmpty()
                && BY_KEY.compare(heads.element().summary(), first) == 0) {
            advance(heads.remove().rest());
        }
        return first;
    }

    private TransferException failure(IOException cause) {
        return new TransferException(
                "The keys cannot be sorted in " + directory + ": "
                        + Wording.failure(cause).replaceFirst("\\.?$", ".")
                        + " Name another directory with TMPDIR.",
                cause);
    }

    @Override
    public void close() throws IOException {
        if (file != null) {
            file.close();
        }
    }
}
