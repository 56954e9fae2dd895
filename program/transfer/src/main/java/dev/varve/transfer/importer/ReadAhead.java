package dev.varve.transfer.importer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.client.CollectionInfo;
import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.transfer.summary.KeySummary;
import dev.varve.transfer.summary.Summarizer;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Reads the keys of the server in pages, so that a comparison needs no request for each key. The keys of a source may
 * come in any order, so the rest of a page is kept for later batches.
 *
 * <p>A summary is the state of a key at some time since the import last dealt with that key. It is used once. The
 * server may have far more keys than the source, so each wanted key pays for only a few others.
 *
 * <p>Thread-safe. Pages are read under the lock, so none can bring back a key that {@link #forget} has dropped.
 */
final class ReadAhead {

    private static final int PAGE_KEYS_MAX = 2000;

    /** What a key costs besides its bytes, in memory and in the budget. */
    private static final int KEY_BYTES = 160;

    /** What each wanted key adds to the budget. Reading this much takes about as long as one more request. */
    private static final int REQUEST_BYTES = 16 << 10;

    private static final long BUDGET_BYTES_MAX = 64L << 20;
    private static final long HELD_BYTES_MAX = Runtime.getRuntime().maxMemory() / 8;

    /** Stands for a key whose summary is used up. */
    private static final KeySummary FORGOTTEN = KeySummary.of(new byte[0]);

    private final VarveClient client;
    private final InstantSource clock;
    private final ReentrantLock lock = new ReentrantLock();

    /** The first and last key of each page. A key within a page that has no summary was absent. */
    @GuardedBy("lock")
    private final NavigableMap<byte[], byte[]> pages = new TreeMap<>(Arrays::compareUnsigned);

    @GuardedBy("lock")
    private final Map<byte[], KeySummary> summaries = new TreeMap<>(Arrays::compareUnsigned);

    @GuardedBy("lock")
    private long heldBytes;

    @GuardedBy("lock")
    private long budgetBytes;

    ReadAhead(VarveClient client, InstantSource clock) {
        this.client = client;
        this.clock = clock;
    }

    /** Returns the summaries of those keys that a page has covered. The summary of an absent key has no type. */
    Map<byte[], KeySummary> take(List<Item> items) {
        NavigableMap<byte[], KeySummary> taken = new TreeMap<>(Arrays::compareUnsigned);
        List<byte[]> keys =
                items.stream().map(Item::key).sorted(Arrays::compareUnsigned).toList();
        long earnedBytes = items.stream()
                .mapToLong(item -> REQUEST_BYTES + 2 * (item.key().length + item.valueBytes()))
                .sum();
        lock.lock();
        try {
            budgetBytes = Math.min(BUDGET_BYTES_MAX, budgetBytes + earnedBytes);
            for (byte[] key : keys) {
                if (budgetBytes > 0 && !isCovered(key)) {
                    readPage(key, keys.getLast());
                }
                KeySummary summary = useUp(key);
                if (summary != null) {
                    taken.put(key, summary);
                }
            }
        } finally {
            lock.unlock();
        }
        return taken;
    }

    /** Drops the summaries of keys that the import may have written. */
    void forget(List<Item> items) {
        lock.lock();
        try {
            items.forEach(item -> useUp(item.key()));
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private @Nullable KeySummary useUp(byte[] key) {
        if (!isCovered(key)) {
            return null;
        }
        KeySummary summary = summaries.put(key, FORGOTTEN);
        if (summary == null) {
            hold(key.length + KEY_BYTES);
            return KeySummary.of(key);
        }
        return summary.key().length == 0 ? null : summary;
    }

    @GuardedBy("lock")
    private boolean isCovered(byte[] key) {
        Map.Entry<byte[], byte[]> page = pages.floorEntry(key);
        return page != null && Arrays.compareUnsigned(key, page.getValue()) <= 0;
    }

    /** Counts memory that will be used, and drops all pages if there is too little. */
    @GuardedBy("lock")
    private void hold(long bytes) {
        heldBytes += bytes;
        if (heldBytes > HELD_BYTES_MAX) {
            pages.clear();
            summaries.clear();
            heldBytes = bytes;
        }
    }

    /** Reads up to the next page, or until a limit is reached. */
    @GuardedBy("lock")
    private void readPage(byte[] first, byte[] lastWanted) {
        byte[] next = pages.higherKey(first);
        byte[] end = next != null && Arrays.compareUnsigned(next, lastWanted) < 0 ? next : lastWanted;
        List<KeySummary> page = new ArrayList<>();
        boolean isWhole = read(RangeQuery.between(first, end).withLimit(PAGE_KEYS_MAX), page);
        if (isWhole || !page.isEmpty()) {
            byte[] last = isWhole ? end : page.getLast().key();
            hold(first.length + last.length + KEY_BYTES);
            hold(page.stream().mapToLong(each -> each.key().length + KEY_BYTES).sum());
            page.forEach(summary -> summaries.putIfAbsent(summary.key(), summary));
            pages.put(first, last);
        }
    }

    /** Adds the whole keys of a range to a page. Returns whether the range has no others. */
    @GuardedBy("lock")
    private boolean read(RangeQuery range, List<KeySummary> page) {
        Summarizer summarizer = new Summarizer(clock, page::add);
        try (RangeReader reader = ToolClient.of(client).readableEntriesWithItems(range)) {
            for (Listed listed = reader.nextListed(); listed != null; listed = reader.nextListed()) {
                budgetBytes -= listed.key().length + KEY_BYTES;
                switch (listed) {
                    case Entry entry -> {
                        budgetBytes -= entry.value().length;
                        summarizer.add(entry);
                    }
                    case CollectionPart part -> {
                        budgetBytes -= part.sizeBytes();
                        summarizer.add(part);
                    }
                    case CollectionInfo _ -> budgetBytes = 0;
                }
                if (budgetBytes <= 0) {
                    return false;
                }
            }
            summarizer.end();
            return reader.following() == null;
        } catch (VarveException e) { // The request for a single key waits for the server, or reports the failure.
            budgetBytes = 0;
            return false;
        }
    }
}
