package dev.varve.service.feeds;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.Changes;
import dev.varve.storage.Store;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SequencedSet;
import java.util.TreeMap;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Excerpt}s that the readers of a node have used last. The first reader that reaches a part of a log decodes
 * it for all. It is the slowest for that, so the others catch up with it, and they pass the log together. A reader that
 * stops holds nothing. Thread-safe.
 */
public final class ExcerptCache {

    private final long bytesMax;
    private final LongAdder recordsRead = new LongAdder();

    /** The slots of each store, by the revisions that their excerpts follow. */
    @GuardedBy("this")
    private final Map<Store, NavigableMap<Long, Slot>> logs = new WeakHashMap<>();

    /** The slots whose excerpts are read, the least recently used one first. */
    @GuardedBy("this")
    private final SequencedSet<Slot> used = new LinkedHashSet<>();

    @GuardedBy("this")
    private long bytes;

    private static final class Slot {
        final NavigableMap<Long, Slot> log;
        final long after;
        final CompletableFuture<Excerpt> excerpt = new CompletableFuture<>();

        Slot(NavigableMap<Long, Slot> log, long after) {
            this.log = log;
            this.after = after;
        }
    }

    ExcerptCache(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** Returns a reader of changes that shares the excerpts of a store. */
    public RecordReader readerOf(Store store) {
        return new ExcerptReader(this, store);
    }

    /** The number of records that these readers have read from the logs. */
    public long recordsRead() {
        return recordsRead.sum();
    }

    void countRead(int records) {
        recordsRead.add(records);
    }

    /**
     * Returns an excerpt with the next write of a reader, or an empty one if no excerpt can have that write. It waits
     * for the disk, or for another thread that reads from the same place.
     */
    Excerpt at(Store store, Changes reader) {
        long position = reader.position();
        Slot slot;
        Long following = null;
        synchronized (this) {
            NavigableMap<Long, Slot> log = logs.computeIfAbsent(store, absent -> new TreeMap<>());
            slot = find(log, position);
            if (slot == null) {
                slot = new Slot(log, position);
                log.put(position, slot);
                following = log.higherKey(position);
                following = following == null ? Long.MAX_VALUE : following;
            }
        }
        if (following != null) {
            fill(slot, reader, following);
        }
        return slot.excerpt.join();
    }

    @GuardedBy("this")
    private @Nullable Slot find(NavigableMap<Long, Slot> log, long position) {
        Map.Entry<Long, Slot> floor = log.floorEntry(position);
        if (floor == null) {
            return null;
        }
        Slot slot = floor.getValue();
        if (!used.contains(slot)) {
            return slot.after == position ? slot : null;
        } else if (slot.after < position && slot.excerpt.join().last() <= position) {
            return null;
        }
        used.addLast(slot);
        return slot;
    }

    private void fill(Slot slot, Changes reader, long lastRevision) {
        Excerpt excerpt;
        try {
            excerpt = Excerpt.read(reader, lastRevision);
        } catch (RuntimeException | Error e) { // Such as a lack of memory. The others must not wait for ever.
            synchronized (this) {
                slot.log.remove(slot.after);
            }
            slot.excerpt.completeExceptionally(e);
            throw e;
        }
        countRead(excerpt.size());
        synchronized (this) {
            slot.excerpt.complete(excerpt);
            used.add(slot);
            bytes += excerpt.bytes();
            evictTo(bytesMax);
        }
    }

    /** Frees the memory. */
    public synchronized void clear() {
        evictTo(0);
    }

    @GuardedBy("this")
    private void evictTo(long keptBytes) {
        while (bytes > keptBytes) {
            Slot oldest = used.removeFirst();
            oldest.log.remove(oldest.after);
            bytes -= oldest.excerpt.join().bytes();
        }
    }
}
