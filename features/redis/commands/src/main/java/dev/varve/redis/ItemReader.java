package dev.varve.redis;

import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.Layout;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.types.End;
import dev.varve.redis.types.ScoreCursor;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.CollectionTypes;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.PartReader;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads the {@link Items} of a collection that does not change, in parts. A part has about {@value #PART_BYTES} bytes
 * at most, or one larger item. It also fits into one write of the default size, however long the key is.
 *
 * <p>Not thread-safe, but one thread may take over from another.
 */
public final class ItemReader implements CollectionTypes.PageReader {

    public static final int PART_BYTES = 256 << 10;

    /** A bound for what the rows of a part add to a write, besides the strings. */
    private static final int ROWS_BYTES_MAX = 2 << 20;

    private static final int ROW_BYTES = 64;

    /** The quotation marks and the comma of a string in JSON. */
    private static final int STRING_BYTES = 3;

    private final Rows rows;
    private final Function<Rows.Row, List<byte[]>> itemOf;
    private final boolean whole;
    private final boolean descending;
    private final int itemsMax;

    /** Whether the rows are visited as they were inserted, which a small hash or set shows to its clients. */
    private final boolean asInserted;

    /** The position: the number of visited rows, and the suffixes that are left. {@code to} is exclusive. */
    private long taken;

    private byte[] from;
    private byte[] to;

    /** Takes the place of that position if a sorted set is read in its order; else null. */
    private @Nullable ScoreCursor cursor;

    /** The length of the next row; -1 if it is not known. */
    private int nextLength = -1;

    private boolean hasNext = true;

    /** Reads all items, from which an equal collection can be built. Those of a sorted set come as they are stored. */
    public ItemReader(byte[] key, Rows rows) {
        this(key, rows, row -> Items.of(rows.type()).item(rows, row), true, false, Integer.MAX_VALUE);
    }

    private ItemReader(
            byte[] key,
            Rows rows,
            Function<Rows.Row, List<byte[]>> itemOf,
            boolean whole,
            boolean descending,
            long limit) {
        this.rows = rows;
        this.itemOf = itemOf;
        this.whole = whole;
        this.descending = descending;
        this.itemsMax = Math.clamp(limit, 1, Math.max(1, ROWS_BYTES_MAX / (2 * (key.length + ROW_BYTES))));
        this.asInserted = whole && rows.isSmall() && (rows.type() == KeyType.HASH || rows.type() == KeyType.SET);
        Items items = Items.of(rows.type());
        this.from = items.from(rows);
        this.to = whole ? items.to(rows) : items.membersTo(rows);
    }

    /** Reads all items of a collection or a chunked string, from which an equal key can be built. */
    public static PartReader whole(byte[] key, Rows rows) {
        return rows.type() == KeyType.STRING
                ? new StringItemReader(new ChunkedString(rows))
                : new ItemReader(key, rows).inOrder(Integer.MAX_VALUE);
    }

    /**
     * Reads only the members, or a stream's entries.
     *
     * @param limit the most items of a part
     */
    public static ItemReader members(byte[] key, Rows rows, boolean descending, long limit) {
        return new ItemReader(key, rows, row -> Items.of(rows.type()).item(rows, row), false, descending, limit)
                .inOrder(limit);
    }

    /** The rows of a sorted set are not in its order if long members begin alike. */
    private ItemReader inOrder(long limit) {
        if (rows.type() == KeyType.ZSET) {
            long membersMax = Math.clamp(limit, 1, Integer.MAX_VALUE);
            cursor = new ScoreCursor(rows, descending ? End.LAST : End.FIRST, membersMax, PART_BYTES);
        }
        return this;
    }

    /** Reads the consumer groups of a stream, as {@link StreamItems#progress} describes them. */
    public static ItemReader groups(byte[] key, Rows rows, boolean descending, long limit) {
        Stream stream = new Stream(rows);
        ItemReader reader =
                new ItemReader(key, rows, row -> StreamItems.progress(Group.of(stream, row)), false, descending, limit);
        reader.from = new byte[] {Layout.GROUP};
        reader.to = new byte[] {Layout.GROUP + 1};
        return reader;
    }

    @Override
    public long size() {
        return Items.of(rows.type()).size(rows);
    }

    @Override
    public void seek(byte[] position) {
        if (cursor != null) {
            cursor.seek(position);
        } else if (!descending && Arrays.compareUnsigned(position, from) > 0) {
            from = position;
        } else if (descending && position.length > 0 && Arrays.compareUnsigned(position, to) < 0) {
            to = position;
        }
    }

    @Override
    public byte[] position() {
        return cursor != null ? cursor.position() : descending ? to : from;
    }

    @Override
    public boolean hasNext() {
        return hasNext;
    }

    @Override
    public int longItemAhead() {
        if (nextLength < 0) {
            nextLength = 0;
            visit(row -> {
                nextLength = row.length();
                return false;
            });
        }
        if (hasNext && cursor != null && cursor.sortBytes() > 0) {
            return Math.toIntExact(cursor.sortBytes() / 2); // The caller holds twice this size.
        }
        return hasNext && nextLength > PART_BYTES ? nextLength : 0;
    }

    @Override
    public List<List<byte[]>> next() {
        List<List<byte[]>> part = new ArrayList<>();
        long[] bytes = {0};
        if (cursor != null) {
            cursor.sort();
        }
        hasNext = false;
        visit(row -> {
            if (!part.isEmpty() && (part.size() == itemsMax || bytes[0] + row.length() > PART_BYTES)) {
                hasNext = true;
                continueAt(row.suffix());
                nextLength = row.length();
                return false;
            }
            part.add(itemOf.apply(row));
            part.getLast().forEach(string -> bytes[0] += STRING_BYTES + string.length);
            return true;
        });
        taken += part.size();
        if (!hasNext && whole) {
            part.addAll(Items.of(rows.type()).lastItems(rows));
        }
        return part;
    }

    private void continueAt(byte[] suffix) {
        if (descending) {
            to = Arrays.copyOf(suffix, suffix.length + 1);
        } else {
            from = suffix;
        }
    }

    private void visit(Rows.Visitor visitor) {
        if (cursor != null) {
            hasNext |= cursor.visit(visitor);
        } else if (asInserted) {
            long[] index = {0};
            rows.forEach(row -> index[0]++ < taken || visitor.visit(row));
        } else if (Arrays.compareUnsigned(from, to) < 0) {
            rows.scan(from, to, descending, visitor);
        }
    }
}
