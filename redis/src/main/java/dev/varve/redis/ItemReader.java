package dev.varve.redis;

import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.Rows;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Reads the {@link Items} of a collection that does not change, in parts. A part has about {@value #PART_BYTES} bytes
 * at most, or one larger item. It also fits into one write of the default size, however long the key is.
 *
 * <p>Not thread-safe, but one thread may take over from another.
 */
public final class ItemReader {

    public static final int PART_BYTES = 256 << 10;

    /** A bound for what the rows of a part add to a write, besides the strings. */
    private static final int ROWS_BYTES_MAX = 2 << 20;

    private static final int ROW_BYTES = 64;

    /** The quotation marks and the comma of a string in JSON. */
    private static final int STRING_BYTES = 3;

    private final Rows rows;
    private final Items items;
    private final boolean membersOnly;
    private final int itemsMax;

    /** Whether the rows are visited as they were inserted, which a small hash or set shows to its clients. */
    private final boolean asInserted;

    /** The position: the number of visited rows, and the next suffix. */
    private long taken;

    private byte[] from;

    /** The length of the next row; -1 if it is not known. */
    private int nextLength = -1;

    private boolean hasNext = true;

    /** Reads all items, from which an equal collection can be built. */
    public ItemReader(byte[] key, Rows rows) {
        this(key, rows, false, Integer.MAX_VALUE);
    }

    private ItemReader(byte[] key, Rows rows, boolean membersOnly, long limit) {
        this.rows = rows;
        this.items = Items.of(rows.type());
        this.membersOnly = membersOnly;
        this.itemsMax = Math.clamp(limit, 1, Math.max(1, ROWS_BYTES_MAX / (2 * (key.length + ROW_BYTES))));
        this.asInserted = !membersOnly && rows.isSmall() && (rows.type() == KeyType.HASH || rows.type() == KeyType.SET);
        this.from = items.from(rows);
    }

    /**
     * Reads only the members, or a stream's entries.
     *
     * @param position any bytes, usually the {@link #position} of an earlier reader; empty for the first member
     * @param limit the most items of a part
     */
    public static ItemReader members(byte[] key, Rows rows, byte[] position, long limit) {
        ItemReader reader = new ItemReader(key, rows, true, limit);
        if (Arrays.compareUnsigned(position, reader.from) > 0) {
            reader.from = position;
        }
        return reader;
    }

    /** Returns where the next part begins. It stays valid if the collection changes. */
    public byte[] position() {
        return from;
    }

    /** Returns whether a part follows. Every collection has at least one. */
    public boolean hasNext() {
        return hasNext;
    }

    /** Returns the length of the next item if it is larger than a part, without reading it; else 0. */
    public int longItemAhead() {
        if (nextLength < 0) {
            nextLength = 0;
            visit(row -> {
                nextLength = row.length();
                return false;
            });
        }
        return hasNext && nextLength > PART_BYTES ? nextLength : 0;
    }

    /** Reads the next part. */
    public List<List<byte[]>> next() {
        List<List<byte[]>> part = new ArrayList<>();
        long[] bytes = {0};
        hasNext = false;
        visit(row -> {
            if (!part.isEmpty() && (part.size() == itemsMax || bytes[0] + row.length() > PART_BYTES)) {
                hasNext = true;
                from = row.suffix();
                nextLength = row.length();
                return false;
            }
            part.add(items.item(row));
            part.getLast().forEach(string -> bytes[0] += STRING_BYTES + string.length);
            return true;
        });
        taken += part.size();
        if (!hasNext && !membersOnly) {
            part.addAll(items.lastItems(rows));
        }
        return part;
    }

    private void visit(Rows.Visitor visitor) {
        if (asInserted) {
            long[] index = {0};
            rows.forEach(row -> index[0]++ < taken || visitor.visit(row));
        } else {
            byte[] to = membersOnly ? items.membersTo(rows) : items.to(rows);
            if (Arrays.compareUnsigned(from, to) < 0) {
                rows.scan(from, to, false, visitor);
            }
        }
    }
}
