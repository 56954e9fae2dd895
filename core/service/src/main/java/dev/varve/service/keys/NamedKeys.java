package dev.varve.service.keys;

import static java.util.Objects.requireNonNull;

import dev.varve.service.RangeQuery;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads ahead for the queries of a read that each name one key. A cursor would seek in every table, and wait for the
 * disk or for another node once for each key. Not thread-safe.
 */
final class NamedKeys {

    private static final int AHEAD_KEYS = 32;

    /** A longer value is read by a cursor. So the keys that are read ahead fit the memory of a range. */
    private static final int VALUE_BYTES_MAX = 4 << 10;

    private final List<RangeQuery> queries;

    /** The keys of the queries from {@link #first} on. */
    private List<@Nullable Stored> ahead = List.of();

    private int first;

    NamedKeys(List<RangeQuery> queries) {
        this.queries = queries;
    }

    /** Returns the entries of a query, or null if it needs a cursor of the store. The indexes must rise. */
    @Nullable
    StoredCursor entries(int index, StoredKeys snapshot) {
        if (queries.size() == 1 || !namesKey(queries.get(index))) {
            return null;
        } else if (index >= first + ahead.size()) {
            List<byte[]> keys = queries.subList(index, Math.min(queries.size(), index + AHEAD_KEYS)).stream()
                    .takeWhile(NamedKeys::namesKey)
                    .map(NamedKeys::key)
                    .toList();
            ahead = snapshot.several(keys, VALUE_BYTES_MAX);
            first = index;
        }
        Stored found = ahead.get(index - first);
        return found != null && found.value() == null ? null : new OneKey(key(queries.get(index)), found);
    }

    private static boolean namesKey(RangeQuery query) {
        return query.keys().isOneKey() && query.withValues() && query.folders() == null;
    }

    private static byte[] key(RangeQuery query) {
        return requireNonNull(query.keys().start());
    }

    /** A cursor over a key that was read with its value, or found absent. */
    private static final class OneKey implements StoredCursor {

        private final byte[] key;
        private final @Nullable Stored stored;
        private boolean hasMoved;

        OneKey(byte[] key, @Nullable Stored stored) {
            this.key = key;
            this.stored = stored;
        }

        @Override
        public boolean next() {
            boolean isFirst = !hasMoved;
            hasMoved = true;
            return isFirst && stored != null;
        }

        @Override
        public byte[] key() {
            return key;
        }

        @Override
        public byte[] value() {
            return requireNonNull(requireNonNull(stored).value());
        }

        @Override
        public int valueLength() {
            return requireNonNull(stored).length();
        }

        @Override
        public boolean isHead() {
            return requireNonNull(stored).isHead();
        }

        @Override
        public long revision() {
            return requireNonNull(stored).revision();
        }

        @Override
        public long deadlineMicros() {
            return requireNonNull(stored).deadlineMicros();
        }

        @Override
        public StoredCursor pausing() {
            return this;
        }

        @Override
        public boolean isPause() {
            return false;
        }

        @Override
        public int longValueAhead() {
            return 0;
        }

        @Override
        public boolean hasBuffered() {
            return true;
        }

        /** Not supported. */
        @Override
        public long snapshotRevision() {
            throw new UnsupportedOperationException("the snapshot knows its revision");
        }

        @Override
        public void close() {}
    }
}
