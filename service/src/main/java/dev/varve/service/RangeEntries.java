package dev.varve.service;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.collections.Head;
import dev.varve.commands.collections.KeyRows;
import dev.varve.commands.operations.KeyType;
import dev.varve.redis.ItemReader;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The entries of a range in the order of their keys, all as of one revision, which is fixed by the first call. Each
 * call may wait for the disk and throw a {@link ServiceException}. Not thread-safe, but one thread may take over from
 * another.
 */
public final class RangeEntries implements AutoCloseable {

    /** What a step has reached. A step does little work, so that a caller can take turns with other reads. */
    public enum Step {
        /** A key with a string. */
        STRING,
        /** A key with a collection, of which the query wants no items. */
        COLLECTION,
        /** Some items of a collection. */
        PART,
        /** Nothing to show, such as a collection that the query leaves out. */
        NOTHING,
        /** The end of the range, or its limit. */
        END
    }

    private final Reading reading;
    private final Store store;
    private final RangeQuery query;
    private long left;
    private @Nullable Snapshot snapshot;
    private @Nullable StoredCursor cursor;

    /** The head of the present key, once it was decoded. */
    private @Nullable Head head;

    /** Reads the collection at which the cursor stands; null if it has no further parts. */
    private @Nullable ItemReader parts;

    private long part;

    RangeEntries(Reading reading, RangeQuery query) {
        this.reading = reading;
        this.store = reading.store;
        this.query = query;
        this.left = query.limit();
    }

    /** The memory for the next value or item if it is a long one, which the next step would read; else 0. */
    public long longValueAhead() {
        try {
            if (parts != null) {
                return 2L * parts.longItemAhead(); // The row, and the strings that are cut from it.
            }
            return left > 0 && query.withValues() ? open().longValueAhead() : 0;
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    /** Moves on, at first to the first entry. After {@link Step#PART}, the caller must call {@link #items}. */
    public Step step() {
        try {
            if (parts != null) {
                part++;
                return Step.PART;
            }
            Step step = left > 0 ? nextKey() : Step.END;
            left -= step == Step.STRING || step == Step.COLLECTION ? 1 : 0;
            if (step != Step.COLLECTION || query.shown() != RangeQuery.Shown.ITEMS) {
                return step;
            }
            parts = new ItemReader(key(), KeyRows.reading(StoredKeys.of(requireNonNull(snapshot)), key(), head()));
            part = -1;
            return Step.NOTHING; // The first item may need memory.
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    private Step nextKey() {
        head = null;
        if (!open().next()) {
            return Step.END;
        }
        if (!open().isHead()) {
            return Step.STRING;
        }
        return query.shown() == RangeQuery.Shown.NOTHING ? Step.NOTHING : Step.COLLECTION;
    }

    /**
     * After the end, moves on to find out whether entries follow beyond the limit. No entry is present afterwards.
     */
    public Step stepBeyond() {
        try {
            if (left > 0) {
                return Step.END;
            }
            return query.withValues() && open().longValueAhead() > 0 ? Step.STRING : nextKey();
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    /** The key of the present entry. */
    public byte[] key() {
        return open().key();
    }

    /** The value of the present string. The query must ask for values. */
    public byte[] value() {
        if (open().isHead()) {
            throw new IllegalStateException("a collection has no value");
        }
        return open().value();
    }

    /** The type of the present entry. */
    public KeyType type() {
        return open().isHead() ? head().type() : KeyType.STRING;
    }

    /** The number of members of the present collection. */
    public long size() {
        return head().size();
    }

    /** The number of the present part, from 0. */
    public long part() {
        return part;
    }

    /** Reads the items of the present part. */
    public List<List<byte[]>> items() {
        try {
            ItemReader reader = requireNonNull(parts, "each part is read once");
            List<List<byte[]>> items = reader.next();
            parts = reader.hasNext() ? reader : null;
            return items;
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    private Head head() {
        try {
            if (head == null) {
                head = Head.decode(open().value());
            }
            return head;
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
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
        if (snapshot != null) {
            snapshot.close();
        }
    }

    private StoredCursor open() {
        if (cursor == null) {
            snapshot = reading.snapshot();
            cursor = StoredKeys.of(snapshot).keys(query.keys(), query.order(), query.withValues());
        }
        return cursor;
    }
}
