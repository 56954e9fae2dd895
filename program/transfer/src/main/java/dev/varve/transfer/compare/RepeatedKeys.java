package dev.varve.transfer.compare;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.CollectionPart;
import dev.varve.client.Keys;
import dev.varve.redis.ItemReader;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.summary.KeySummary;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Finds the keys to which a file gives different values. The target keeps only the last one. Many keys are sorted in a
 * temporary file. A run that continues an import reads the whole file again, and so finds the same. For one thread.
 */
public final class RepeatedKeys implements AutoCloseable {

    private static final int NAMED_MAX = 5;

    /** An export fills a part far beyond this size before it begins the next one. */
    private static final int SMALL_BYTES_MAX = ItemReader.PART_BYTES / 2;

    /** Two exports of one key have slightly different deadlines. */
    private static final long TOLERATED_MILLIS = 5_000;

    private final String unit;
    private final SortedSummaries rows =
            new SortedSummaries(Path.of(System.getProperty("java.io.tmpdir")), SortedSummaries.RUN_BYTES);

    // Together they are the digest of the present value.
    private final CRC32 high = new CRC32();
    private final CRC32C low = new CRC32C();
    private final ByteBuffer length = ByteBuffer.allocate(Integer.BYTES);

    /** The collection that may get further parts. */
    private @Nullable Occurrence open;

    /** Whether {@link #open} has one small part so far. */
    private boolean isOpenSmall;

    /** A small collection with the key of {@link #open}, directly before it. */
    private @Nullable Occurrence neighbour;

    private @Nullable List<Loss> losses;

    /**
     * A key with a value.
     *
     * @param endMillis the deadline or the time to live
     */
    private record Occurrence(byte[] key, long ordinal, long place, long digest, long endMillis) {

        /** The rows of a key are neighbours, in the order of the file. */
        KeySummary row() {
            return KeySummary.of(ByteBuffer.allocate(Integer.BYTES + key.length + 4 * Long.BYTES)
                    .putInt(key.length)
                    .put(key)
                    .putLong(ordinal)
                    .putLong(place)
                    .putLong(digest)
                    .putLong(endMillis)
                    .array());
        }

        static Occurrence of(KeySummary summary) {
            ByteBuffer row = ByteBuffer.wrap(summary.key());
            byte[] key = new byte[row.getInt()];
            row.get(key);
            return new Occurrence(key, row.getLong(), row.getLong(), row.getLong(), row.getLong());
        }

        boolean differsFrom(Occurrence other) {
            return digest != other.digest || Math.abs(endMillis - other.endMillis) > TOLERATED_MILLIS;
        }
    }

    /**
     * Begins a file.
     *
     * @param unit what the places of the file are, such as "line"
     */
    public RepeatedKeys(String unit) {
        this.unit = unit;
    }

    /** Adds an item whose value is in memory. The parts of a collection must follow each other. */
    public void add(Item item, long place) throws IOException {
        CollectionPart part = item.part();
        if (part != null) {
            addPart(item, part, place);
            return;
        }
        beginValue("");
        update(item.value().read());
        add(item, place, digest());
    }

    /** Adds a string whose digest the file has. */
    public void add(Item item, long place, long digest) {
        endCollection();
        rows.add(new Occurrence(item.key(), item.ordinal(), place, digest, endMillis(item)).row());
    }

    /**
     * An export begins a collection or long string again after an outage, maybe with other contents. No part says that
     * it is the last one. So of two neighbours with one key, the first counts only if it is small, and each has one
     * part.
     */
    private void addPart(Item item, CollectionPart part, long place) {
        Occurrence last = open;
        if (part.part() > 0) {
            neighbour = null;
        } else if (last == null || !Arrays.equals(last.key, item.key())) {
            endCollection();
        } else if (part.items().isEmpty()) { // An export drops a collection that was deleted in its outage.
            open = null;
            neighbour = null;
            return;
        } else if (isOpenSmall) {
            addRow(neighbour);
            neighbour = last;
        }
        if (part.part() == 0) {
            beginValue(part.type());
        }
        for (List<byte[]> strings : part.items()) {
            updateLength(strings.size());
            strings.forEach(this::update);
        }
        long firstPlace = part.part() == 0 || last == null ? place : last.place;
        open = new Occurrence(item.key(), item.ordinal(), firstPlace, digest(), endMillis(item));
        isOpenSmall = part.part() == 0 && item.valueBytes() <= SMALL_BYTES_MAX;
    }

    private void endCollection() {
        addRow(neighbour);
        addRow(open);
        neighbour = null;
        open = null;
    }

    private void addRow(@Nullable Occurrence occurrence) {
        if (occurrence != null) {
            rows.add(occurrence.row());
        }
    }

    private void beginValue(String type) {
        high.reset();
        low.reset();
        update(type.getBytes(UTF_8));
    }

    private void update(byte[] string) {
        updateLength(string.length);
        high.update(string);
        low.update(string);
    }

    private void updateLength(int count) {
        high.update(length.putInt(0, count).array());
        low.update(length.array());
    }

    private long digest() {
        return high.getValue() << Integer.SIZE | low.getValue();
    }

    private static long endMillis(Item item) {
        Duration ttl = item.ttl();
        Instant start = item.ttlStart();
        if (ttl == null) {
            return KeySummary.NEVER;
        }
        return start == null || ttl.isZero() ? ttl.toMillis() : start.toEpochMilli() + ttl.toMillis();
    }

    /** Call it after the last item. */
    public List<Loss> losses() {
        if (losses == null) {
            endCollection();
            losses = find();
        }
        return losses;
    }

    private List<Loss> find() {
        List<String> named = new ArrayList<>();
        long count = 0;
        Occurrence first = null;
        boolean isCounted = false;
        for (KeySummary row = rows.take(); row != null; row = rows.take()) {
            Occurrence next = Occurrence.of(row);
            if (first == null || !Arrays.equals(first.key, next.key)) {
                first = next;
                isCounted = false;
            } else if (!isCounted && next.differsFrom(first)) {
                isCounted = true;
                if (++count <= NAMED_MAX) {
                    named.add(Keys.show(next.key) + " in " + places(first.place, next.place));
                }
            }
        }
        String message = Wording.count(count, "key is", "keys are") + " repeated with another value or deadline"
                + (count > NAMED_MAX ? ", such as " : ": ") + String.join("; ", named) + ". Only the last one counts.";
        return count == 0 ? List.of() : List.of(new Loss(Loss.Kind.REPEATS, message));
    }

    private String places(long one, long other) {
        return one == other ? unit + " " + one : unit + "s " + one + " and " + other;
    }

    @Override
    public void close() throws IOException {
        rows.close();
    }
}
