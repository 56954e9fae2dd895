package dev.varve.storage.engine;

import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.DeadlineSource;
import dev.varve.storage.index.DeadlineSource.Sampled;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.IndexedKey;
import dev.varve.storage.index.KeyStretch;
import dev.varve.storage.versions.Version;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.PriorityQueue;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the keys whose deadlines are {@linkplain Frames#INDEXED indexed}. Each memtable and table lists the deadlines
 * of its own entries, so a list has hidden versions until a merge drops them. A lookup tells these from the live ones.
 *
 * <p>Keys are named by the {@link DeadlineRow} that they would have. Damage hides only the keys that it touches, but
 * leaves their table out of a sample. Reads may wait for the disk, and do not count as use of the store. Thread-safe.
 */
public final class DeadlineIndex {

    /** A page of {@link #readWithin} reads about this many groups per key of its limit. */
    private static final int GROUPS_PER_KEY = 2;

    private final VisibleState visible;
    private final Consumer<IOException> failures;

    /**
     * Some keys in the order of their deadlines.
     *
     * @param next no later key is before this row; null if there is none
     * @param passed how many keys were looked at, hidden versions included
     * @param unreadMicros from this deadline on, keys may be missing because of damage; or the largest number
     * @param revision the revision at which the keys were live
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Page(List<byte[]> keys, byte @Nullable [] next, int passed, long unreadMicros, long revision) {}

    /** The keys of users from a start on and before an end. Null stands for no bound. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Range(byte @Nullable [] start, byte @Nullable [] end) {

        private KeyStretch indexKeys() {
            return new KeyStretch(
                    IndexKey.of(Frames.USER, start == null ? new byte[0] : start),
                    end == null ? IndexKey.endOf(Frames.USER) : IndexKey.of(Frames.USER, end));
        }
    }

    /** Receives a live key of a sample, and for how many keys it stands. */
    @FunctionalInterface
    public interface Visitor {
        void key(byte[] key, long deadlineMicros, double weight);
    }

    /**
     * An element of the merge: a key, or the place of a group that is not read yet.
     *
     * @param cursor reads the group; for a key, null unless it is the last one of its group
     */
    private record Item(IndexedKey key, DeadlineSource.@Nullable Cursor cursor) {

        boolean isGroup() {
            return key.indexKey().length == 0;
        }
    }

    /** @param failures learns of the reads that fail */
    DeadlineIndex(VisibleState visible, Consumer<IOException> failures) {
        this.visible = visible;
        this.failures = failures;
    }

    /**
     * Reads the keys from a row on whose deadlines are before a time.
     *
     * @param limit the most keys to look at
     * @param onlyLive false to spare the lookups, and get hidden versions too
     */
    public Page read(byte[] fromRow, long toMicros, int limit, boolean onlyLive) {
        IndexedKey from = place(fromRow);
        return visible.inBackground(view ->
                new Merge(view, from, toMicros, source -> source.cursor(from)).read(limit, Long.MAX_VALUE, onlyLive));
    }

    /**
     * Reads the keys of some ranges from a row on, hidden versions included. It skips most other keys without reading
     * their blocks, but the page may still contain some. It ends before the deadline {@link Long#MAX_VALUE}.
     *
     * @param ranges in order, without overlaps
     * @param limit the most keys to look at. A page that has skipped many keys ends earlier, at the next deadline
     */
    public Page readWithin(List<Range> ranges, byte[] fromRow, int limit) {
        List<KeyStretch> wanted = ranges.stream().map(Range::indexKeys).toList();
        IndexedKey from = place(fromRow);
        return visible.inBackground(view -> new Merge(view, from, Long.MAX_VALUE, source -> source.cursor(from, wanted))
                .read(limit, (long) GROUPS_PER_KEY * limit, false));
    }

    private static IndexedKey place(byte[] row) {
        long micros = DeadlineRow.deadlineMicros(row);
        byte[] key = DeadlineRow.key(row);
        return key.length == 0 ? IndexedKey.before(micros) : new IndexedKey(micros, IndexKey.of(Frames.USER, key), 0);
    }

    /** Returns whether no entry has an indexed deadline, not even a hidden one. */
    public boolean isEmpty() {
        return visible.inBackground(view ->
                sources(view.version()).stream().allMatch(source -> source.nextMicros(0) == DeadlineSource.NONE));
    }

    /**
     * Looks up so many entries, or all if there are no more, and visits the live ones.
     *
     * @return the number of all entries, hidden versions included
     */
    public long sample(int size, Visitor visitor) {
        return visible.inBackground(view -> {
            List<DeadlineSource> sources = sources(view.version());
            long[] counts = sources.stream().mapToLong(DeadlineSource::count).toArray();
            double weight = Math.max(1, (double) LongStream.of(counts).sum() / size);
            long passed = 0;
            for (int i = 0; i < counts.length; i++) {
                int wanted = (int) (Math.round((passed + counts[i]) / weight) - Math.round(passed / weight));
                passed += counts[i];
                if (wanted > 0) {
                    sample(view, sources.get(i), wanted, wanted * weight, visitor);
                }
            }
            return passed;
        });
    }

    /** @param entries for how many entries the sample of this source stands */
    private void sample(VisibleState.View view, DeadlineSource source, int wanted, double entries, Visitor visitor) {
        try {
            List<Sampled> keys = source.sample(wanted);
            double scale = entries / keys.stream().mapToLong(Sampled::weight).sum();
            for (Sampled sampled : keys) {
                IndexedKey key = sampled.key();
                IndexEntry entry = VisibleState.find(view, key.indexKey());
                if (entry != null && entry.revision() == key.revision()) {
                    visitor.key(key.key(), key.deadlineMicros(), scale * sampled.weight());
                }
            }
        } catch (IOException e) {
            failures.accept(e);
        }
    }

    private static List<DeadlineSource> sources(Version version) {
        List<DeadlineSource> sources = new ArrayList<>();
        sources.add(version.active().deadlines());
        version.frozen().forEach(frozen -> sources.add(frozen.memtable().deadlines()));
        version.tables().all().forEach(table -> sources.add(table.deadlines()));
        return sources;
    }

    /** Merges the sources of one version. It reads a group only when no other key can come before it. */
    private final class Merge {

        private final VisibleState.View view;
        private final long fromMicros;
        private final long toMicros;
        private final PriorityQueue<Item> items =
                new PriorityQueue<>((one, other) -> IndexedKey.compare(one.key, other.key));

        private long unreadMicros = Long.MAX_VALUE;

        Merge(
                VisibleState.View view,
                IndexedKey from,
                long toMicros,
                Function<DeadlineSource, DeadlineSource.Cursor> cursors) {
            this.view = view;
            this.fromMicros = from.deadlineMicros();
            this.toMicros = toMicros;
            long laterMicros = DeadlineSource.NONE;
            for (DeadlineSource source : sources(view.version())) {
                long micros = source.nextMicros(from.deadlineMicros());
                if (micros != DeadlineSource.NONE && micros < toMicros) {
                    addGroup(cursors.apply(source));
                } else if (micros != DeadlineSource.NONE) {
                    laterMicros = laterMicros == DeadlineSource.NONE ? micros : Math.min(laterMicros, micros);
                }
            }
            if (laterMicros != DeadlineSource.NONE) {
                items.add(new Item(IndexedKey.before(laterMicros), null));
            }
        }

        /** @param groupsMax after so many groups, the page ends before the next new deadline */
        Page read(int limit, long groupsMax, boolean onlyLive) {
            List<byte[]> keys = new ArrayList<>();
            IndexedKey last = IndexedKey.before(0);
            int passed = 0;
            long groups = 0;
            for (Item item = items.poll(); item != null; item = items.poll()) {
                boolean isNew = !item.isGroup() && IndexedKey.compare(item.key, last) != 0;
                long micros = item.key.deadlineMicros();
                boolean isFull = item.isGroup()
                        ? ++groups > groupsMax && micros > Math.max(fromMicros, last.deadlineMicros())
                        : isNew && passed == limit;
                if (micros >= toMicros || isFull) {
                    return new Page(keys, row(item.key), passed, unreadMicros, view.revision());
                }
                if (isNew) {
                    last = item.key;
                    passed++;
                    if (!onlyLive || isLive(last)) {
                        keys.add(row(last));
                    }
                }
                if (item.cursor != null && item.isGroup()) {
                    readGroup(item.cursor);
                } else if (item.cursor != null) {
                    addGroup(item.cursor);
                }
            }
            return new Page(keys, null, passed, unreadMicros, view.revision());
        }

        private static byte[] row(IndexedKey key) {
            return DeadlineRow.of(key.deadlineMicros(), key.key());
        }

        private void addGroup(DeadlineSource.Cursor cursor) {
            if (cursor.nextMicros() != DeadlineSource.NONE) {
                items.add(new Item(IndexedKey.before(cursor.nextMicros()), cursor));
            }
        }

        private void readGroup(DeadlineSource.Cursor cursor) {
            long micros = cursor.nextMicros();
            try {
                List<IndexedKey> group = cursor.next();
                for (int i = 0; i < group.size(); i++) {
                    items.add(new Item(group.get(i), i == group.size() - 1 ? cursor : null));
                }
                if (group.isEmpty()) {
                    addGroup(cursor);
                }
            } catch (IOException e) {
                failed(micros, e);
                addGroup(cursor);
            }
        }

        private boolean isLive(IndexedKey key) {
            try {
                IndexEntry entry = VisibleState.find(view, key.indexKey());
                return entry != null && entry.isIndexed() && entry.deadlineMicros() == key.deadlineMicros();
            } catch (IOException e) {
                failed(key.deadlineMicros(), e);
                return false;
            }
        }

        private void failed(long deadlineMicros, IOException cause) {
            unreadMicros = Math.min(unreadMicros, deadlineMicros);
            failures.accept(cause);
        }
    }
}
