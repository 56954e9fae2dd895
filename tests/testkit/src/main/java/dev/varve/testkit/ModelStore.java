package dev.varve.testkit;

import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.WriteBatch;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A model of the store: a map sorted by unsigned bytes, with the list of all writes. So it can return the state at any
 * revision, and can be reset to one. Not thread-safe.
 */
public final class ModelStore {

    private final NavigableMap<Long, List<Mutation>> writes = new TreeMap<>();
    private NavigableMap<byte[], StoredEntry> entries = empty();
    private long gapEnd;

    /** Returns an independent copy of this model. */
    public ModelStore copy() {
        ModelStore copy = new ModelStore();
        copy.writes.putAll(writes);
        copy.gapEnd = gapEnd;
        copy.entries = copy(entries);
        return copy;
    }

    /** Writes a batch and returns its revision. The first revision is 1. */
    public long write(WriteBatch batch) {
        List<Mutation> mutations = List.copyOf(batch.mutations());
        long revision = nextRevision();
        writes.put(revision, mutations);
        apply(entries, mutations, revision);
        return revision;
    }

    /** Returns the revision of the last write, or 0 if there is none. */
    public long revision() {
        return writes.isEmpty() ? 0 : writes.lastKey();
    }

    /** Returns the revision that the next write gets. */
    public long nextRevision() {
        return Math.max(revision(), gapEnd) + 1;
    }

    /** Lets the next write skip the same revisions as that of a store which has just been opened. */
    public void skipLike(Store store) {
        gapEnd = store.writer().gapEnd();
    }

    /** Removes all writes after a revision. */
    public void truncate(long revision) {
        writes.tailMap(revision, false).clear();
        gapEnd = 0;
        entries = replay(revision);
    }

    /** Returns the entry of a key, or null. */
    public @Nullable StoredEntry get(byte[] key) {
        return entries.get(key);
    }

    /** Returns the entries of a range. */
    public List<StoredEntry> range(KeyRange range, Order order) {
        return range(entries, range, order);
    }

    /** Returns the current state. Later writes do not change it. */
    public View snapshot() {
        return new View(revision(), copy(entries));
    }

    /** Returns the state at a revision. */
    public View at(long revision) {
        return new View(revision, replay(revision));
    }

    /** The state of the store at one revision. */
    public static final class View {

        private final long revision;
        private final NavigableMap<byte[], StoredEntry> entries;

        View(long revision, NavigableMap<byte[], StoredEntry> entries) {
            this.revision = revision;
            this.entries = entries;
        }

        /** Returns the revision of this state. */
        public long revision() {
            return revision;
        }

        /** Returns the entry of a key, or null. */
        public @Nullable StoredEntry get(byte[] key) {
            return entries.get(key);
        }

        /** Returns the entries of a range. */
        public List<StoredEntry> range(KeyRange range, Order order) {
            return ModelStore.range(entries, range, order);
        }
    }

    private NavigableMap<byte[], StoredEntry> replay(long revision) {
        NavigableMap<byte[], StoredEntry> replayed = empty();
        writes.headMap(revision, true).forEach((each, mutations) -> apply(replayed, mutations, each));
        return replayed;
    }

    private static void apply(NavigableMap<byte[], StoredEntry> entries, List<Mutation> mutations, long revision) {
        for (Mutation mutation : mutations) {
            switch (mutation) {
                case Mutation.OfValue put -> entries.put(put.key(), StoredEntry.of(put, revision));
                case Mutation.Delete(byte[] key) -> entries.remove(key);
                case Mutation.DeleteRange(KeyRange range) ->
                    part(entries, range).clear();
            }
        }
    }

    private static List<StoredEntry> range(NavigableMap<byte[], StoredEntry> entries, KeyRange range, Order order) {
        NavigableMap<byte[], StoredEntry> part = part(entries, range);
        return List.copyOf((order == Order.ASCENDING ? part : part.descendingMap()).values());
    }

    private static NavigableMap<byte[], StoredEntry> part(NavigableMap<byte[], StoredEntry> entries, KeyRange range) {
        if (range.isEmpty()) {
            return empty();
        }
        byte[] start = range.start();
        byte[] end = range.end();
        NavigableMap<byte[], StoredEntry> part = start == null ? entries : entries.tailMap(start, true);
        return end == null ? part : part.headMap(end, false);
    }

    private static NavigableMap<byte[], StoredEntry> empty() {
        return new TreeMap<>(Arrays::compareUnsigned);
    }

    private static NavigableMap<byte[], StoredEntry> copy(NavigableMap<byte[], StoredEntry> entries) {
        NavigableMap<byte[], StoredEntry> copy = empty();
        copy.putAll(entries);
        return copy;
    }
}
