package dev.varve.storage;

import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.io.ScanGuard;
import dev.varve.storage.versions.RangeReader;
import dev.varve.storage.versions.ValuePart;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The {@link StoredKeys} of a store, as of now or as of a snapshot. */
final class StoredKeyReader implements StoredKeys {

    private final StoreReader reader;

    /** Null to read the newest state. */
    private final @Nullable StoreSnapshot snapshot;

    /** Null unless a single thread uses this reader. */
    private Miss.@Nullable Listener listener;

    StoredKeyReader(StoreReader reader, @Nullable StoreSnapshot snapshot, Miss.@Nullable Listener listener) {
        this.reader = reader;
        this.snapshot = snapshot;
        this.listener = listener;
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        return read(Frames.USER, key, resident, headOrUpTo(lengthMax));
    }

    /** It also loads the longer values that a cursor would read ahead, since their reads follow. */
    @Override
    public List<@Nullable Stored> several(List<byte[]> keys, int lengthMax) {
        List<@Nullable Stored> all = new ArrayList<>(keys.size());
        int loaded = 0;
        for (int i = 0, bytes = 0; i < keys.size() && bytes < RangeReader.CHUNK_BYTES / 2; i++) {
            Stored found = key(keys.get(i), lengthMax, i >= loaded);
            if (i >= loaded && found != null && found.value() == null) {
                List<byte[]> rest = keys.subList(i, keys.size());
                int count = reader.prefetch(Frames.USER, rest, revision(), _ -> RangeReader.CHUNK_BYTES);
                loaded = i + (count == 0 ? rest.size() : count);
                found = key(keys.get(i), lengthMax, false);
            }
            all.add(found);
            bytes += found == null || found.value() == null ? 0 : found.length();
        }
        return all;
    }

    /** Returns the result of {@link #part} for that of a read with a {@link ValuePart}. */
    static @Nullable Stored asPart(@Nullable Stored found) {
        return found != null && (found.isCold() || found.value() != null) ? found : null;
    }

    /** Selects the values that {@link #key} reads. */
    static Predicate<IndexEntry> headOrUpTo(int lengthMax) {
        return entry -> entry.attributes() || entry.valueLength() <= lengthMax;
    }

    @Override
    public @Nullable Stored part(byte[] key, int from, int to, boolean resident) {
        return asPart(read(Frames.USER, key, resident, new ValuePart(from, to)));
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        return read(Frames.USER, key, resident, entry -> false);
    }

    @Override
    public @Nullable Boolean isIndexed(byte[] key, long deadlineMicros, boolean resident) {
        return isIndexed(reader.entry(Frames.USER, key, revision(), resident, entry -> false), deadlineMicros);
    }

    /** Returns the result of {@link StoredKeys#isIndexed} for the entry of a key. */
    static @Nullable Boolean isIndexed(@Nullable IndexEntry entry, long deadlineMicros) {
        if (entry != null && entry.isCold()) {
            return null;
        }
        return entry != null && entry.isIndexed() && entry.deadlineMicros() == deadlineMicros;
    }

    @Override
    public void expect(List<byte[]> keys) {
        reader.expect(keys);
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        return read(Frames.ROWS, rowKey, resident, entry -> entry.valueLength() <= lengthMax);
    }

    @Override
    public void reportMisses(Miss.Listener next) {
        if (snapshot != null) { // All threads share the reader of the newest state.
            listener = next;
        }
    }

    private long revision() {
        return snapshot == null ? StoreReader.NOW : snapshot.revision();
    }

    private @Nullable Stored read(int keyspace, byte[] key, boolean resident, Predicate<IndexEntry> wantsValue) {
        Stored found = reader.stored(keyspace, entry(keyspace, key, resident, wantsValue), wantsValue);
        return snapshot == null ? found : snapshot.unlessExpired(key, found, resident);
    }

    private @Nullable IndexEntry entry(int keyspace, byte[] key, boolean resident, Predicate<IndexEntry> wantsValue) {
        Miss.Listener told = listener;
        if (told != null && !resident) {
            IndexEntry entry = reader.tryEntry(keyspace, key, revision(), wantsValue);
            if (entry == null || !entry.isCold()) {
                return entry;
            } else if (!told.missed(new Miss(reader, keyspace, key, revision(), entry.equals(IndexEntry.COLD_VALUE)))) {
                listener = null;
            }
        }
        return reader.entry(keyspace, key, revision(), resident, wantsValue);
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        return walk(Frames.USER, range, order, readAhead);
    }

    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        return walk(Frames.ROWS, new KeyRange(from, to), order, readAhead);
    }

    @Override
    public StoredCursor guardedRows(byte[] from, byte[] to, Order order, ScanGuard guard) {
        return snapshot == null
                ? reader.guardedRows(new KeyRange(from, to), order, guard)
                : StoredKeys.super.guardedRows(from, to, order, guard);
    }

    private StoredCursor walk(int keyspace, KeyRange range, Order order, boolean readAhead) {
        if (snapshot != null) {
            return snapshot.walk(keyspace, range, order, readAhead);
        }
        try (StoreSnapshot now = reader.register(StoreReader.NONE)) {
            return now.walk(keyspace, range, order, readAhead);
        }
    }
}
