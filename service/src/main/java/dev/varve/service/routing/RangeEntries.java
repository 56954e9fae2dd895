package dev.varve.service.routing;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.collections.HashRows;
import dev.varve.commands.collections.Head;
import dev.varve.commands.collections.KeyRows;
import dev.varve.commands.operations.ChunkedString;
import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.PartReader;
import dev.varve.commands.operations.Rows;
import dev.varve.commands.users.ReadableRanges;
import dev.varve.protocol.LongValue;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadPool;
import dev.varve.service.Reading;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.ClusterLevel;
import java.util.List;
import java.util.concurrent.CompletionException;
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

    private static final List<KeyRange> WHOLE = List.of(KeyRange.prefix(new byte[0]));

    private final Reading reading;
    private final ShardReads reads;
    private final Store store;
    private final RangeQuery query;
    private final List<KeyRange> readable;
    private long left;

    /** The snapshot of the root, or those of the shards. */
    private @Nullable Snapshot snapshot;

    private ShardedRange.@Nullable Opened shards;

    /** Whether shards were enabled after the read began. The snapshot of the root may then show the trim. */
    private boolean isRootSplit;

    private @Nullable ListCursor cursor;

    /** Reads the collection at which the cursor stands; null if it has no further parts. */
    private @Nullable PartReader parts;

    private long part;

    /**
     * @param reading a read of the root
     * @param shards null if the cluster has none yet
     */
    RangeEntries(Reading reading, ShardReads reads, RangeQuery query, ShardedRange.@Nullable Opened shards) {
        this.reading = reading;
        this.reads = reads;
        this.shards = shards;
        this.store = reading.store;
        this.query = query;
        this.readable = query.isReadableOnly() && shards == null
                ? ReadableRanges.of(reading.caller.current().user(), query.keys())
                : WHOLE;
        this.left = query.limit();
    }

    /** Returns the pool on which the next calls must run, or null for any. Never blocks. */
    public @Nullable ReadPool pool() {
        if (shards != null) {
            return shards.snapshots().pool();
        }
        return isRootSplit ? reads.waiting : null;
    }

    /** Fixes the revision, as any first call does. Returns false if the next call needs another {@link #pool}. */
    public boolean begin() {
        if (shards != null || snapshot != null || isRootSplit) {
            return true;
        }
        try {
            snapshot = reading.snapshot();
            isRootSplit = reading.descriptor().isSharded();
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
        return !isRootSplit;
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
            parts = reads.collections.parts(key(), visibleRows());
            part = -1;
            return Step.NOTHING; // The first item may need memory.
        } catch (RuntimeException e) {
            throw ServiceException.ofRead(e);
        }
    }

    private Rows visibleRows() {
        Rows rows = KeyRows.reading(keys(), key(), head());
        if (!HashRows.hasDeadlines(rows.type(), rows.fields())) {
            return rows;
        }
        long passedMicros = passedMicros();
        return HashRows.visible(rows, reading.replica::times, micros -> micros <= passedMicros);
    }

    /** Returns the time up to which the fields of the present hash have expired. The log decides, as for keys. */
    private long passedMicros() {
        if (shards == null) {
            return reading.isStale()
                    ? reading.latestMicros()
                    : reading.replica
                            .overdue()
                            .passedMicros(requireNonNull(snapshot).revision());
        }
        ShardSnapshot shard = shards.snapshots().with(key());
        if (reading.isStale() || reading.replica.level() < ClusterLevel.VERSION_0_7) {
            return shard.timeMicros(reads.nanos());
        }
        return shard.keys() instanceof RemoteSnapshot remote
                ? remote.passedMicros(reading.caller)
                : requireNonNull(shard.local()).passedMicros();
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
        StoredKeys stored = reads.has(ShardReads.PlantedBug.READS_NEWEST_CHUNKS)
                ? store.reader().newest()
                : keys();
        ChunkedString string = new ChunkedString(KeyRows.reading(stored, key, head()));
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
        long deadlineMicros = open().entry().deadlineMicros();
        return shards == null || deadlineMicros == 0
                ? reading.expiresInMillis(deadlineMicros)
                : Reading.millisUntil(deadlineMicros, shards.snapshots().timeMicros(key()));
    }

    /** The time on this node, for {@link #expiresInMillisAt}. */
    public long timeMicros() {
        return reading.replica.timeMicros();
    }

    /** Like {@link #expiresInMillis}, as it was at an earlier {@link #timeMicros}. */
    public long expiresInMillisAt(long earlierMicros) {
        long deadlineMicros = open().entry().deadlineMicros();
        if (deadlineMicros == 0) {
            return -1;
        }
        long shardAheadMicros = shards == null ? 0 : shards.snapshots().timeMicros(key()) - timeMicros();
        return Reading.millisUntil(deadlineMicros, earlierMicros + shardAheadMicros);
    }

    /** The revision of the state that is read. */
    public long revision() {
        open();
        return shards == null ? requireNonNull(snapshot).revision() : shards.revision();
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
        if (shards != null) {
            shards.snapshots().close();
        }
    }

    private StoredKeys keys() {
        return shards == null ? reading.replica.keys(requireNonNull(snapshot)) : shards.snapshots();
    }

    private ListCursor open() {
        if (cursor != null) {
            return cursor;
        }
        var _ = begin();
        if (isRootSplit && shards == null) {
            requireNonNull(snapshot).close();
            shards = openShards();
        }
        if (shards != null) {
            shards.snapshots().claim();
        }
        cursor = new ListCursor(
                keys(), query, shards == null ? readable : shards.snapshots().ranges());
        return cursor;
    }

    private ShardedRange.Opened openShards() {
        reads.shards.learn(reading.descriptor());
        try {
            ShardedRange range = new ShardedRange(reads, query);
            return reads.tasks
                    .start(reading.caller.tenant(), () -> range.open(reading.caller, reading.terms))
                    .join();
        } catch (CompletionException e) {
            throw ServiceException.ofFuture(e);
        }
    }
}
