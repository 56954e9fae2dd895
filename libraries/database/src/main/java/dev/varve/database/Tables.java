package dev.varve.database;

import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * The reads and writes of rows. On a {@link Database}, each call takes effect by itself, at one moment. In a
 * {@link Transaction}, all calls take effect together.
 *
 * <p>A time to live, {@code ttl}, must be positive. It counts from the commit.
 */
public sealed interface Tables permits Database, Transaction {

    /** Returns the value of a row, or null if there is none. */
    default <V> @Nullable V get(Table<V> table, Key key) {
        return getAll(table, List.of(key)).getFirst();
    }

    /** Returns a row with the time that it has left, or null if there is none. */
    default <V> @Nullable Row<V> getRow(Table<V> table, Key key) {
        return getRows(table, List.of(key)).getFirst();
    }

    /** Returns the values of some rows in the order of the keys, with null for a missing row. */
    default <V> List<@Nullable V> getAll(Table<V> table, List<Key> keys) {
        return getRows(table, keys).stream()
                .<@Nullable V>map(row -> row == null ? null : row.value())
                .toList();
    }

    /** Like {@link #getAll}, but returns rows. */
    <V> List<@Nullable Row<V>> getRows(Table<V> table, List<Key> keys);

    /**
     * Returns the first rows of a range.
     *
     * @param limit the most rows, at least 1. Only the last page has fewer
     */
    <V> Page<V> page(Table<V> table, Range range, int limit);

    /**
     * Returns the rows of a range. The stream reads a page whenever it needs one, and does not have to be closed.
     * Outside a transaction, each page shows a moment of its own.
     */
    default <V> Stream<Row<V>> stream(Table<V> table, Range range) {
        return StreamSupport.stream(new PagedRows<>(this, table, range), false);
    }

    /** Stores a row that does not expire, even if it had an expiry before. */
    default <V> void put(Table<V> table, Key key, V value) {
        put(table, key, value, null);
    }

    /** Stores a row that expires after a time, or never for null. */
    <V> void put(Table<V> table, Key key, V value, @Nullable Duration ttl);

    /** Stores a value, and keeps the expiry of the row. A new row does not expire. */
    <V> void putKeepingTtl(Table<V> table, Key key, V value);

    /**
     * Lets a row expire after a time from now on, or never for null.
     *
     * @return false if there is no such row
     */
    boolean expire(Table<?> table, Key key, @Nullable Duration ttl);

    /** Deletes a row. It need not exist. */
    void delete(Table<?> table, Key key);
}
