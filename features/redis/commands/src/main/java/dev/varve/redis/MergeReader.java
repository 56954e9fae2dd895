package dev.varve.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.Stream;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Reads a collection that does not change, in the order in which {@link MergeItems} needs its items. A list is read
 * from its end, since each part is put before the others. A stream begins with its counters. The order is always the
 * same, so a merge can continue after a number of items. Not thread-safe.
 */
public final class MergeReader {

    /** Clients of the key wait while the leader merges a part. */
    private static final int ITEMS_MAX = 2_000;

    private static final byte[] ENTRY = word("entry");
    private static final byte[] IDS = word("ids");

    private final Rows rows;
    private final ItemReader forwards;

    /** The items that were read and not yet returned. */
    private List<List<byte[]>> ahead = List.of();

    /** The end of the suffixes of a list's unread elements. */
    private byte[] to;

    private boolean ended;

    public MergeReader(byte[] key, Rows rows) {
        this.rows = rows;
        this.forwards = new ItemReader(key, rows);
        this.to = Items.of(rows.type()).to(rows);
        if (rows.type() == KeyType.STREAM) {
            Stream stream = new Stream(rows);
            byte[] removed = Numbers.text(Math.max(0, stream.entriesAdded() - stream.length()));
            ahead = new ArrayList<>(StreamItems.STREAM.lastItems(rows));
            ahead.add(List.of(word("removed"), removed));
            ahead.addAll(read()); // So a small stream is one part.
        }
    }

    private static byte[] word(String text) {
        return text.getBytes(US_ASCII);
    }

    /** Returns the next items; none after the last. */
    public List<List<byte[]>> next() {
        if (ahead.isEmpty()) {
            ahead = read();
        }
        List<List<byte[]>> next = ahead.subList(0, Math.min(ITEMS_MAX, ahead.size()));
        ahead = ahead.subList(next.size(), ahead.size());
        return next;
    }

    private List<List<byte[]>> read() {
        if (ended) {
            return List.of();
        } else if (rows.type() == KeyType.LIST) {
            return readBackwards();
        }
        List<List<byte[]>> items = forwards.next();
        ended = !forwards.hasNext();
        return ended && rows.type() == KeyType.STREAM ? items.subList(0, items.size() - 1) : items;
    }

    private List<List<byte[]>> readBackwards() {
        List<List<byte[]>> items = new ArrayList<>();
        long[] bytes = {0};
        rows.scan(CollectionItems.LIST.from(rows), to, true, row -> {
            bytes[0] += row.length();
            if (!items.isEmpty() && (items.size() == ITEMS_MAX || bytes[0] > ItemReader.PART_BYTES)) {
                return false;
            }
            items.add(CollectionItems.LIST.item(rows, row));
            to = row.suffix();
            return true;
        });
        return items;
    }

    /** Returns the part that merges some adjacent items of {@link #next}. */
    public List<List<byte[]>> part(List<List<byte[]>> items) {
        if (rows.type() == KeyType.LIST) {
            return items.reversed();
        } else if (rows.type() != KeyType.STREAM
                || items.stream().noneMatch(item -> Arrays.equals(item.getFirst(), ENTRY))) {
            return items;
        }
        List<List<byte[]>> part = new ArrayList<>();
        Group.forEach(
                new Stream(rows),
                group -> part.add(List.of(
                        word("position"), group.name(), group.lastDelivered().text())));
        part.addAll(items);
        return part;
    }

    /** Returns whether an item is the last one of every stream that {@link ItemReader} reads. */
    public static boolean endsStream(List<byte[]> item) {
        return Arrays.equals(item.getFirst(), IDS);
    }
}
