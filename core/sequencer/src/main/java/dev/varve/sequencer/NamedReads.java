package dev.varve.sequencer;

import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.Miss;
import dev.varve.storage.ReadBatch;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.io.DirectReads;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Prefetches for the conditions and operations of a request, whether it reads or writes. It has a {@link ReadBatch} for
 * each kind of read that is known in advance:
 *
 * <ul>
 *   <li>The keys that they name.
 *   <li>The rows that they name, such as the fields of {@code HMGET}. The keys of these rows follow from the heads.
 *   <li>The long values of a small collection, once two of them have missed. Its head lists them.
 * </ul>
 *
 * <p>Create it at the first miss, since it lists all keys. Not thread-safe.
 */
public final class NamedReads implements Miss.Listener {

    /** An event loop looks up at most so many keys and rows ahead. The read pool takes larger requests. */
    private static final int AHEAD_MAX = 128;

    private final List<Operation> operations;
    private final List<byte[]> named = new ArrayList<>();
    private final BitSet withValue = new BitSet();
    private final ReadBatch keys;

    /** Null until a row misses. */
    private @Nullable ReadBatch namedRows;

    /** The collection of the last row that has missed and is not named, or null. */
    private byte @Nullable [] listedKey;

    /** The rows that its head lists; null until a second one misses. */
    private @Nullable ReadBatch listedRows;

    public NamedReads(List<Condition> conditions, List<Operation> operations) {
        for (Condition condition : conditions) {
            withValue.set(named.size(), condition instanceof Condition.ValueIs);
            named.add(condition.key());
        }
        for (Operation operation : operations) {
            List<byte[]> own = operation.keys();
            withValue.set(
                    named.size(),
                    named.size() + own.size(),
                    !operation.keysWithValue().isEmpty());
            named.addAll(own);
        }
        this.operations = operations;
        this.keys = new ReadBatch(named, index -> withValue.get(index) ? Integer.MAX_VALUE : -1);
    }

    /**
     * Looks up all these keys and rows in memory, so that the event loop reads their misses together. Returns whether
     * the request should wait for that, rather than go to the read pool.
     */
    @SuppressWarnings("exports") // Only modules that may use the files call it.
    public boolean noteMisses(StoredKeys stored, DirectReads reads) {
        if (named.size() > AHEAD_MAX || !reads.mayAwait()) {
            return false;
        }
        DirectReads.begin(reads);
        try {
            return lookUpKeys(stored) && lookUpRows(stored, reads.waits() > 1) && reads.hasMisses();
        } catch (StoreException _) {
            return false; // The operation meets the same failure if it needs the key.
        } finally {
            DirectReads.end(reads);
        }
    }

    /** Returns false if a wanted value is too long for a direct read. */
    private boolean lookUpKeys(StoredKeys stored) {
        for (int i = 0; i < named.size(); i++) {
            Stored found = stored.key(named.get(i), withValue.get(i) ? DirectReads.PIECE_BYTES_MAX : -1, true);
            if (withValue.get(i) && isTooLong(found)) {
                return false;
            }
        }
        return true;
    }

    /** @param withListed whether to guess that an operation without named rows reads all long values of its head */
    private boolean lookUpRows(StoredKeys stored, boolean withListed) {
        int left = AHEAD_MAX;
        for (Operation operation : operations) {
            List<byte[]> suffixes = operation.suffixes(AHEAD_MAX + 1);
            List<byte[]> own = suffixes.isEmpty() && !withListed ? List.of() : operation.keys();
            Stored found = own.isEmpty() ? null : stored.key(own.getFirst(), -1, true);
            Head head = found == null || found.isCold() ? null : Head.of(found);
            if (head != null) {
                Generation rows = new Generation(own.getFirst(), head.generation());
                for (byte[] suffix : suffixes.isEmpty() ? head.outerSuffixes() : suffixes) {
                    if (--left < 0 || isTooLong(stored.row(rows.rowKey(suffix), DirectReads.PIECE_BYTES_MAX, true))) {
                        return false;
                    }
                }
            }
        }
        return true;
    }

    private static boolean isTooLong(@Nullable Stored found) {
        return found != null && !found.isCold() && found.length() > DirectReads.PIECE_BYTES_MAX;
    }

    @Override
    public boolean missed(Miss miss) {
        if (!miss.isOfRow()) {
            return keys.missed(miss);
        }
        namedRows = namedRows == null ? namedRows(miss.keys(keys)) : namedRows;
        if (namedRows.prefetchFrom(miss)) {
            return namedRows.takesHints();
        }
        byte[] key = RowKeys.key(miss.key());
        if (!Arrays.equals(key, listedKey)) {
            listedKey = key;
            listedRows = null;
            return true;
        }
        listedRows = listedRows == null ? listedRows(miss.keys(keys), key) : listedRows;
        return listedRows.missed(miss);
    }

    private ReadBatch namedRows(StoredKeys stored) {
        RowList rows = new RowList();
        for (Operation operation : operations) {
            List<byte[]> suffixes = operation.suffixes(Integer.MAX_VALUE);
            if (!suffixes.isEmpty()) {
                byte[] key = operation.keys().getFirst();
                Head head = head(stored, key);
                if (head != null) {
                    rows.append(new Generation(key, head.generation()), suffixes);
                }
            }
        }
        return ReadBatch.withValues(rows);
    }

    private static ReadBatch listedRows(StoredKeys stored, byte[] key) {
        RowList rows = new RowList();
        Head head = head(stored, key);
        if (head != null) {
            rows.append(new Generation(key, head.generation()), head.outerSuffixes());
        }
        return ReadBatch.withValues(rows);
    }

    private static @Nullable Head head(StoredKeys stored, byte[] key) {
        try {
            return Head.of(stored.key(key, -1, false));
        } catch (StoreException _) {
            return null; // The operation meets the same failure if it needs the key.
        }
    }

    /** The keys of the rows of some collections. It computes them, since each repeats the key of its collection. */
    private static final class RowList extends AbstractList<byte[]> {

        private record Part(Generation generation, List<byte[]> suffixes) {}

        /** By the index of their first row. */
        private final NavigableMap<Integer, Part> parts = new TreeMap<>();

        private int size;

        void append(Generation generation, List<byte[]> suffixes) {
            parts.put(size, new Part(generation, suffixes));
            size += suffixes.size();
        }

        @Override
        public byte[] get(int index) {
            Map.Entry<Integer, Part> part = Objects.requireNonNull(parts.floorEntry(index));
            return part.getValue().generation.rowKey(part.getValue().suffixes.get(index - part.getKey()));
        }

        @Override
        public int size() {
            return size;
        }
    }
}
