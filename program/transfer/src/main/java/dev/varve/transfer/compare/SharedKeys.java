package dev.varve.transfer.compare;

import dev.varve.transfer.summary.KeySummary;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Finds a key that two of several sources have. Many names are sorted in a temporary file. For one thread. */
public final class SharedKeys implements AutoCloseable {

    private static final int NAME_START = 2 * Integer.BYTES;

    /** A key, and the numbers of two sources that have it. */
    public record Shared(int database, byte[] name, int first, int second) {}

    /** Each row is a database, the length of a name, the name and a source. So the rows of a key are neighbours. */
    private final SortedSummaries rows;

    /** @param directory for the temporary file */
    public SharedKeys(Path directory) {
        this.rows = new SortedSummaries(directory, SortedSummaries.RUN_BYTES);
    }

    public void add(int source, int database, byte[] name) {
        ByteBuffer row = ByteBuffer.allocate(NAME_START + name.length + Integer.BYTES);
        rows.add(KeySummary.of(row.putInt(database)
                .putInt(name.length)
                .put(name)
                .putInt(source)
                .array()));
    }

    /** Call it after all keys are added. Returns null if no two sources have the same key. */
    public @Nullable Shared find() {
        byte[] previous = {};
        for (KeySummary next = rows.take(); next != null; next = rows.take()) {
            byte[] row = next.key();
            int end = row.length - Integer.BYTES;
            if (row.length == previous.length && Arrays.equals(row, 0, end, previous, 0, end)) {
                return new Shared(
                        ByteBuffer.wrap(row).getInt(),
                        Arrays.copyOfRange(row, NAME_START, end),
                        ByteBuffer.wrap(previous).getInt(end),
                        ByteBuffer.wrap(row).getInt(end));
            }
            previous = row;
        }
        return null;
    }

    @Override
    public void close() throws IOException {
        rows.close();
    }
}
