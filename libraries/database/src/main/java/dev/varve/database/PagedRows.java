package dev.varve.database;

import java.util.Collections;
import java.util.Iterator;
import java.util.Spliterator;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads a range page by page. The first page is small, since a transaction conflicts with changes of all rows that it
 * has fetched. It never splits, so a parallel stream reads on one thread.
 */
final class PagedRows<V> implements Spliterator<Row<V>> {

    private static final int FIRST_ROWS = 64;
    private static final int ROWS_MAX = 1024;

    private final Tables tables;
    private final Table<V> table;

    /** What has not been fetched yet; null at the end. */
    private @Nullable Range rest;

    private Iterator<Row<V>> fetched = Collections.emptyIterator();
    private int limit = FIRST_ROWS;

    PagedRows(Tables tables, Table<V> table, Range range) {
        this.tables = tables;
        this.table = table;
        this.rest = range;
    }

    @Override
    public boolean tryAdvance(Consumer<? super Row<V>> action) {
        if (!fetched.hasNext() && rest != null) {
            Page<V> page = tables.page(table, rest, limit);
            fetched = page.rows().iterator();
            rest = page.next() == null ? null : rest.after(page.next());
            limit = Math.min(4 * limit, ROWS_MAX);
        }
        if (!fetched.hasNext()) {
            return false;
        }
        action.accept(fetched.next());
        return true;
    }

    @Override
    public @Nullable Spliterator<Row<V>> trySplit() {
        return null;
    }

    @Override
    public long estimateSize() {
        return Long.MAX_VALUE;
    }

    @Override
    public int characteristics() {
        return ORDERED | NONNULL;
    }
}
