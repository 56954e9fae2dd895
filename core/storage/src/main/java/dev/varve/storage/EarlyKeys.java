package dev.varve.storage;

import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.io.ScanGuard;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads the newest keys and rows like {@link StoreReader#newest}, but lets some be looked up early. A later read of
 * these only checks that they have not changed since. So a writer can search the tables before it takes a lock. Not
 * thread-safe.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public final class EarlyKeys implements StoredKeys {

    /** The most keys and rows that are looked up early. */
    public static final int LOOKUPS_MAX = 128;

    private final StoreReader reader;
    private final StateMachine state;
    private final List<Early> lookups = new ArrayList<>(2);

    /** The lookup that was used last. Reads mostly come in the order of the lookups. */
    private int last;

    /**
     * @param revision was visible before the lookup
     * @param entry null if there was no such key; {@link IndexEntry#COLD} if the lookup needed the disk
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Early(
            int keyspace,
            byte[] key,
            long revision,
            @Nullable IndexEntry entry) {}

    EarlyKeys(StoreReader reader, StateMachine state) {
        this.reader = reader;
        this.state = state;
    }

    /** Returns whether no further lookup is made. */
    public boolean isFull() {
        return lookups.size() >= LOOKUPS_MAX;
    }

    /**
     * Looks up a key as {@link #key} does, in memory. Returns the value if that is a head.
     *
     * @throws StoreException if the key cannot be read
     */
    public byte @Nullable [] lookUpKey(byte[] key, int lengthMax) {
        IndexEntry entry = lookUp(Frames.USER, key, StoredKeyReader.headOrUpTo(lengthMax));
        return entry != null && entry.attributes() ? entry.value() : null;
    }

    /** Looks up a row as {@link #row} does, in memory. */
    public void lookUpRow(byte[] rowKey, int lengthMax) {
        var _ = lookUp(Frames.ROWS, rowKey, entry -> entry.valueLength() <= lengthMax);
    }

    private @Nullable IndexEntry lookUp(int keyspace, byte[] key, Predicate<IndexEntry> wantsValue) {
        if (isFull()) {
            return null;
        }
        long revision = state.visibleRevision();
        IndexEntry entry = reader.entry(keyspace, key, StoreReader.NOW, true, wantsValue);
        lookups.add(new Early(keyspace, key, revision, entry));
        return entry;
    }

    /** Returns the entry of a key as of now. */
    private @Nullable IndexEntry entry(int keyspace, byte[] key, boolean resident, Predicate<IndexEntry> wantsValue) {
        Early early = find(keyspace, key);
        if (early != null && !state.mayHaveChanged(keyspace, key, early.revision)) {
            IndexEntry entry = early.entry;
            if (entry == null || (entry.isCold() ? resident : entry.value() != null || !wantsValue.test(entry))) {
                return entry;
            }
        }
        return reader.entry(keyspace, key, StoreReader.NOW, resident, wantsValue);
    }

    private @Nullable Early find(int keyspace, byte[] key) {
        for (int i = 0; i < lookups.size(); i++) {
            int at = (last + i) % lookups.size();
            Early early = lookups.get(at);
            if (early.keyspace == keyspace && Arrays.equals(early.key, key)) {
                last = at;
                return early;
            }
        }
        return null;
    }

    private @Nullable Stored read(int keyspace, byte[] key, boolean resident, Predicate<IndexEntry> wantsValue) {
        return reader.stored(keyspace, entry(keyspace, key, resident, wantsValue), wantsValue);
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        return read(Frames.USER, key, resident, StoredKeyReader.headOrUpTo(lengthMax));
    }

    @Override
    public @Nullable Stored part(byte[] key, int from, int to, boolean resident) {
        return reader.newest().part(key, from, to, resident);
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        return read(Frames.USER, key, resident, entry -> false);
    }

    @Override
    public @Nullable Boolean isIndexed(byte[] key, long deadlineMicros, boolean resident) {
        return StoredKeyReader.isIndexed(entry(Frames.USER, key, resident, entry -> false), deadlineMicros);
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        return read(Frames.ROWS, rowKey, resident, entry -> entry.valueLength() <= lengthMax);
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        return reader.newest().keys(range, order, readAhead);
    }

    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        return reader.newest().rows(from, to, order, readAhead);
    }

    @Override
    @SuppressWarnings("exports")
    public StoredCursor guardedRows(byte[] from, byte[] to, Order order, ScanGuard guard) {
        return reader.newest().guardedRows(from, to, order, guard);
    }
}
