package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.protocol.LockSet.Piece;
import dev.varve.sharding.protocol.ShardReply.Entries;
import dev.varve.sharding.protocol.ShardReply.Item;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the pages of keys that the scans of one run have fetched from other shards, and limits their number. The
 * command has locked their ranges, so a page also serves later scans. Not thread-safe.
 */
final class ScannedPages {

    private static final long BYTES_MAX = 2 << 20;

    /** The memory of a page or an item, besides its keys and values. */
    private static final int OBJECT_BYTES = 96;

    /** Each fetch costs a ReadIndex round. Two passes in the order of the keys may take more fetches. */
    private static final int FETCHES_MAX = 1000;

    private static final Comparator<Item> BY_KEY = Comparator.comparing(Item::key, Arrays::compareUnsigned);

    /**
     * All keys of a range.
     *
     * @param more whether the range ends only because the page was full
     */
    private record Page(KeyRange range, List<Item> items, boolean more) {

        boolean reaches(byte @Nullable [] end) {
            return range.end() == null || (end != null && Arrays.compareUnsigned(range.end(), end) >= 0);
        }

        List<Item> itemsIn(KeyRange keys) {
            return items.subList(
                    countBelow(Descriptor.start(keys)), keys.end() == null ? items.size() : countBelow(keys.end()));
        }

        private int countBelow(byte[] key) {
            int index = Collections.binarySearch(items, new Item(key, Stored.COLD), BY_KEY);
            return index < 0 ? -index - 1 : index;
        }
    }

    private final RemoteCursor.Pages shards;

    /** By their starts. No page lies within another, so their ends ascend too. */
    private final NavigableMap<byte[], Page> pages = new TreeMap<>(Arrays::compareUnsigned);

    /** The size of the pages that were added since all were last dropped. */
    private long bytes;

    private long peakBytes;
    private long fetchesLeft = FETCHES_MAX;

    /** The highest start of a page that has continued a full one. */
    private byte[] highest = {};

    /** @param shards fetches a page in ascending order */
    ScannedPages(RemoteCursor.Pages shards) {
        this.shards = shards;
    }

    /** Returns the most memory that the pages have taken. */
    long sizeBytes() {
        return peakBytes;
    }

    /**
     * Returns the first keys of a piece that is not empty. They may be more than were asked for.
     *
     * @param reserve is called after each fetch, since {@link #sizeBytes} may have grown
     */
    Entries read(Piece piece, int itemsMax, Runnable reserve) {
        KeyRange rest = piece.range();
        while (true) {
            byte[] start = Descriptor.start(rest);
            Map.Entry<byte[], Page> floor = pages.floorEntry(start);
            Page page = floor == null ? null : floor.getValue();
            if (page == null || !page.range.contains(start)) {
                page = fetch(new Piece(piece.shard(), rest), itemsMax, page);
                reserve.run();
            }
            List<Item> items = page.itemsIn(rest);
            boolean more = !page.reaches(rest.end());
            if (!more || !items.isEmpty()) {
                return new Entries(items, more);
            }
            rest = new KeyRange(page.range.end(), rest.end());
        }
    }

    /** @param before the nearest page below the piece. Pages grow from one to the next, also in different scans */
    private Page fetch(Piece piece, int itemsMax, @Nullable Page before) {
        byte[] start = Descriptor.start(piece.range());
        int wanted = itemsMax;
        if (before != null && before.more && Arrays.equals(before.range.end(), start)) {
            wanted = Math.max(itemsMax, RemoteCursor.LOCKED.after(before.items.size()));
            if (Arrays.compareUnsigned(start, highest) > 0) {
                highest = start;
                fetchesLeft += 2;
            }
        }
        if (fetchesLeft == 0) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "a transaction or script may ask shards for keys at most " + FETCHES_MAX + " times, besides two"
                            + " passes over all keys; use fewer patterns, or send KEYS and SCAN outside it");
        }
        fetchesLeft--;
        Entries read = shards.read(piece, wanted);
        KeyRange range =
                read.more() ? KeyRange.closed(start, read.items().getLast().key()) : piece.range();
        Page page = new Page(range, read.items(), read.more());
        keep(start, page);
        return page;
    }

    private void keep(byte[] start, Page page) {
        byte[] end = page.range.end();
        long added = 2L * OBJECT_BYTES + start.length + (end == null ? 0 : end.length);
        for (Item item : page.items) {
            byte[] value = item.stored().value();
            added += OBJECT_BYTES + item.key().length + (value == null ? 0 : value.length);
        }
        if (bytes + added > BYTES_MAX) {
            pages.clear();
            bytes = 0;
        }
        pages.tailMap(start).values().removeIf(later -> page.reaches(later.range.end()));
        pages.put(start, page);
        bytes += added;
        peakBytes = Math.max(peakBytes, bytes);
    }
}
