package dev.varve.service.keys;

import static java.util.Objects.requireNonNull;

import dev.varve.protocol.LongValue;
import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.CollectionTypes;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.PartReader;
import dev.varve.sequencer.operations.Rows;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadPool;
import dev.varve.service.Reading;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.time.Instant;
import java.util.List;
import java.util.ListIterator;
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
        /** A folder, in place of its keys. */
        FOLDER,
        /** Nothing to show, such as a collection that the query leaves out. */
        NOTHING,
        /** Nothing to show after much work, since many keys were deleted or have expired. */
        PAUSE,
        /** The end of the range, or its limit. */
        END;

        /** Returns whether the step has reached something to show. */
        public boolean isShown() {
            return this != NOTHING && this != PAUSE && this != END;
        }
    }

    /** See {@link RangeReader#range}. */
    public interface Receiver {
        void accept(RangeEntries entries, long revision, long lag);
    }

    private final Reading reading;
    private final Store store;
    private final CollectionTypes collections;
    private final ListIterator<RangeQuery> later;
    private final NamedKeys named;
    private RangeQuery query;
    private long left;

    private RangeSnapshots snapshots;
    private @Nullable ListCursor cursor;

    /** The ranges of the snapshots; null until they are open. */
    private @Nullable List<KeyRange> ranges;

    /** Reads the collection at which the cursor stands; null if it has no further parts. */
    private @Nullable PartReader parts;

    private long part;

    /**
     * Creates the entries of some queries, for a read of the root. They begin with those of the first query.
     *
     * @param queries only a query that stands alone may be {@linkplain RangeQuery#readableOnly limited by rights}
     */
    public RangeEntries(
            Reading reading, CollectionTypes collections, List<RangeQuery> queries, RangeSnapshots snapshots) {
        this.reading = reading;
        this.store = reading.store;
        this.collections = collections;
        this.later = queries.listIterator();
        this.named = new NamedKeys(queries);
        this.query = later.next();
        this.snapshots = snapshots;
        this.left = query.limit();
    }

    /** Returns the pool on which the next calls must run, or null for any. Never blocks. */
    public @Nullable ReadPool pool() {
        return snapshots.pool();
    }

    /** Fixes the revision, as any first call does. Returns false if the next call needs another {@link #pool}. */
    public boolean begin() {
        RangeSnapshots before = snapshots;
        try {
            snapshots = before.begin();
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
        return snapshots.equals(before);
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
            left -= step.isShown() ? 1 : 0;
            if (step != Step.COLLECTION || query.shown() != RangeQuery.Shown.ITEMS) {
                return step;
            }
            parts = collections.parts(key(), visibleRows());
            part = -1;
            return Step.NOTHING; // The first item may need memory.
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    private Rows visibleRows() {
        Rows rows = KeyRows.reading(snapshots.keys(), key(), head());
        if (!HashRows.hasDeadlines(rows.type(), rows.fields())) {
            return rows;
        }
        long passedMicros = snapshots.passedMicros(key());
        return HashRows.visible(rows, reading.replica::times, micros -> micros <= passedMicros);
    }

    private Step nextKey() {
        return switch (open().next()) {
            case END -> Step.END;
            case NOTHING -> Step.NOTHING;
            case PAUSE -> Step.PAUSE;
            case FOLDER -> Step.FOLDER;
            case KEY -> {
                if (open().isString() && !needsParts()) {
                    yield Step.STRING;
                }
                yield query.shown() == RangeQuery.Shown.NOTHING ? Step.NOTHING : Step.COLLECTION;
            }
        };
    }

    /** Tools hold each entry in memory. So a query for types or items gets a very long string like a collection. */
    private boolean needsParts() {
        boolean takesParts = query.shown() == RangeQuery.Shown.TYPES || query.shown() == RangeQuery.Shown.ITEMS;
        return query.withValues() && takesParts && bytes() > PartReader.WHOLE_STRING_BYTES_MAX;
    }

    /**
     * After the end, moves on to find out whether entries follow beyond the limit. No entry is present afterwards.
     * Returns {@link Step#PAUSE} if that needs a further call.
     */
    public Step stepBeyond() {
        try {
            if (left > 0) {
                return Step.END;
            }
            for (int i = 0; i < StoredCursor.PAUSE_KEYS; i++) {
                Step step = query.withValues() && open().longValueAhead() > 0 ? Step.STRING : nextKey();
                if (step != Step.NOTHING) {
                    return step;
                }
            }
            return Step.PAUSE;
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    /** Goes on with the entries of the next query. Returns false if there is none. */
    public boolean nextQuery() {
        if (!later.hasNext()) {
            return false;
        }
        open().close();
        cursor = null;
        query = later.next();
        left = query.limit();
        return true;
    }

    /** The key of the present entry, or the present folder. */
    public byte[] key() {
        return open().key();
    }

    /** The value of the present plain string. The query must ask for values. */
    public byte[] value() {
        if (open().entry().isHead()) {
            throw new IllegalStateException("only a plain string is read whole");
        }
        try {
            return open().entry().value();
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    /** Returns the bytes of the present key if it is a chunked string, or null. Each read checks the right again. */
    public @Nullable LongValue chunks() {
        if (!open().entry().isHead() || !head().isChunked()) {
            return null;
        }
        byte[] key = key();
        ChunkedString string = new ChunkedString(KeyRows.reading(snapshots.keys(), key, head()));
        return new LongValue() {
            @Override
            public int length() {
                return string.length();
            }

            @Override
            public byte[] read(int offset, int length) {
                try {
                    reading.caller.current().require(Permission.READ, key);
                    return string.read(offset, length);
                } catch (RuntimeException e) {
                    throw ServiceException.ofRead(e);
                }
            }
        };
    }

    /** Returns whether the present string is read by its {@link #chunks}, which needs {@link Download#MEMORY_BYTES}. */
    public boolean readsChunks() {
        return query.withValues() && open().entry().isHead();
    }

    /** The type of the present entry. */
    public KeyType type() {
        return open().entry().isHead() ? head().type() : KeyType.STRING;
    }

    /** The number of members of the present collection. */
    public long size() {
        return head().size();
    }

    /** The length of the present string, which is not read, or the stored size of the present collection. */
    public long bytes() {
        if (!open().entry().isHead()) {
            return open().entry().valueLength();
        }
        return head().isChunked() ? head().size() : head().storedBytes();
    }

    /** The revision of the write that set the present key. */
    public RevisionToken keyRevision() {
        return new RevisionToken(store.incarnation(), open().entry().revision());
    }

    /** The number of the present part, from 0. */
    public long part() {
        return part;
    }

    /** Reads the items of the present part. */
    public List<List<byte[]>> items() {
        try {
            PartReader reader = requireNonNull(parts, "each part is read once");
            List<List<byte[]>> items = reader.next();
            parts = reader.hasNext() ? reader : null;
            return items;
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    private Head head() {
        try {
            return open().head();
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    /** The time until the key of the present entry expires; -1 if it never does. */
    public long expiresInMillis() {
        return open().entry().deadlineMicros() == 0 ? -1 : expiresInMillisAt(timeMicros());
    }

    /** The time on this node, for {@link #expiresInMillisAt}. */
    public long timeMicros() {
        return reading.replica.timeMicros();
    }

    /** The point in time at which the key of the present entry expires; null if it never does. */
    public @Nullable Instant expires() {
        long deadlineMicros = open().entry().deadlineMicros();
        return deadlineMicros == 0
                ? null
                : Instant.ofEpochMilli(reading.replica.times().wallMillisAt(deadlineMicros));
    }

    /** Like {@link #expiresInMillis}, as it was at an earlier {@link #timeMicros}. */
    public long expiresInMillisAt(long earlierMicros) {
        long deadlineMicros = open().entry().deadlineMicros();
        if (deadlineMicros == 0) {
            return -1;
        }
        return Reading.millisUntil(deadlineMicros, earlierMicros + snapshots.aheadMicros(key()));
    }

    /** The revision of the state that is read. */
    public long revision() {
        open();
        return snapshots.revision();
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
        snapshots.close();
    }

    private ListCursor open() {
        if (cursor == null) {
            var _ = begin();
            StoredKeys keys = snapshots.keys();
            ranges = ranges == null ? snapshots.ranges() : ranges;
            cursor = new ListCursor(keys, query, ranges, named.entries(later.previousIndex(), keys));
        }
        return cursor;
    }
}
