package dev.varve.service;

import dev.varve.storage.Cursor;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import org.jspecify.annotations.Nullable;

/**
 * The entries of a range in the order of their keys, all as of one revision, which is fixed by the first call. Each
 * call may wait for the disk and throw a {@link ServiceException}. Not thread-safe, but one thread may take over from
 * another.
 */
public final class RangeEntries implements AutoCloseable {

    private final Reading reading;
    private final Store store;
    private final RangeQuery query;
    private long left;
    private @Nullable Cursor cursor;

    RangeEntries(Reading reading, RangeQuery query) {
        this.reading = reading;
        this.store = reading.store;
        this.query = query;
        this.left = query.limit();
    }

    /** The length of the next value if it is a long one, which {@link #next} would read into memory; else 0. */
    public int longValueAhead() {
        try {
            return left > 0 && query.withValues() ? open().longValueAhead() : 0;
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    /** Moves to the next entry, at first to the first one; returns false if there is none. */
    public boolean next() {
        try {
            if (left > 0 && open().next()) {
                left--;
                return true;
            }
            return false;
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    /** Returns whether entries follow beyond the limit. There is no present entry afterwards. */
    public boolean hasMore() {
        try {
            return left == 0 && ((query.withValues() && open().longValueAhead() > 0) || open().next());
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    /** The key of the present entry. */
    public byte[] key() {
        return open().key();
    }

    /** The value of the present entry. The query must ask for values. */
    public byte[] value() {
        return open().value();
    }

    /** The time until the key of the present entry expires; -1 if it never does. */
    public long expiresInMillis() {
        return ValueRead.expiresInMillis(reading.served, open().deadlineMicros());
    }

    /** The revision of the state that is read. */
    public long revision() {
        return open().snapshotRevision();
    }

    /** The same revision as clients see it. */
    public RevisionToken token() {
        return new RevisionToken(store.incarnation(), revision());
    }

    @Override
    public void close() {
        if (cursor != null) {
            cursor.close();
        }
    }

    private Cursor open() {
        Cursor opened = cursor;
        if (opened == null) {
            try (Snapshot now = reading.snapshot()) {
                opened = query.withValues()
                        ? now.range(query.keys(), query.order())
                        : now.keys(query.keys(), query.order());
            }
            cursor = opened;
        }
        return opened;
    }
}
