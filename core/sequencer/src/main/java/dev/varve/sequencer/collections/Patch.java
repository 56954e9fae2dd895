package dev.varve.sequencer.collections;

import dev.varve.storage.KeyRange;
import dev.varve.storage.Stored;
import dev.varve.storage.memory.Allocator;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Changes of a collection that were too large for one write. They are the rows of a second generation, and cover the
 * rows of the base that have the same suffixes. <em>Folding</em> moves them into the base, which changes nothing for
 * readers. Immutable.
 *
 * <p>An empty value says that the row is deleted. Any other is one byte, followed by the value of the row.
 */
public final class Patch {

    private static final byte[] DELETED = {};
    private static final byte PUT = 1;

    /** A scan reads so many bytes of the patch at a time. */
    private static final int PAGE_BYTES = 16 << 10;

    private final Generation base;
    private final Generation own;

    public Patch(Generation base, long number) {
        this.base = base;
        this.own = new Generation(base.key(), number);
    }

    public Generation generation() {
        return own;
    }

    /** Returns the place in this patch of a row or a bound in the base. */
    byte[] place(byte[] baseKey) {
        return Arrays.equals(baseKey, base.end()) ? own.end() : own.rowKey(base.suffix(baseKey));
    }

    /** @param value null deletes the row */
    void set(RowChanges changes, byte[] baseKey, byte @Nullable [] value) {
        byte[] marked = DELETED;
        if (value != null) {
            marked = new byte[1 + value.length];
            marked[0] = PUT;
            System.arraycopy(value, 0, marked, 1, value.length);
        }
        changes.put(own.rowKey(base.suffix(baseKey)), marked, true);
    }

    boolean isEmpty(RowSource rows) {
        return rows.scan(own.start(), own.end(), false, (_, _, _) -> false);
    }

    /**
     * Returns the write that folds the first rows, of about so many bytes. It is empty if no row is left. A larger row
     * may fill a batch, so one write copies it, and the next one deletes it from the patch.
     */
    public RowChanges nextFold(RowSource rows, int bytes, ReadCosts costs) {
        RowChanges fold = new RowChanges();
        byte[] last = read(rows, base.start(), base.end(), false, bytes, fold, costs);
        boolean isLarge = fold.count() == 1 && fold.sizeBytes() > bytes;
        if (fold.isEmpty() || (isLarge && !fold.isAppliedTo(rows))) {
            return fold;
        }
        RowChanges write = isLarge ? new RowChanges() : fold;
        write.deleteRange(own.start(), last == null ? own.end() : KeyRange.successor(place(last)));
        return write;
    }

    /**
     * Reads a part of this patch as changes of the base.
     *
     * @return the last row that was read, or null if no more follow
     */
    private byte @Nullable [] read(
            RowSource rows, byte[] from, byte[] to, boolean descending, int bytes, RowChanges page, ReadCosts costs) {
        byte[][] last = {from};
        boolean complete = rows.scan(place(from), place(to), descending, (rowKey, length, value) -> {
            if (!page.isEmpty() && page.sizeBytes() + rowKey.length + length > bytes) {
                return false;
            }
            last[0] = base.rowKey(own.suffix(rowKey));
            if (length == 0) {
                page.delete(last[0]);
            } else {
                chargeCopy(length, costs);
                page.put(last[0], Arrays.copyOfRange(value.get(), 1, length), true);
            }
            return true;
        });
        return complete ? null : last[0];
    }

    /** A row is copied without its mark. The copy lives beside that row, and then beside the row of the base. */
    private static void chargeCopy(int length, ReadCosts costs) {
        if (length >= Allocator.LARGE_BYTES) {
            costs.beforeArray(Allocator.sizeOf(length) + length);
        }
    }

    /** Returns the rows of the base as this patch leaves them. It is read first, so a fold may come in between. */
    RowSource over(RowSource rows, ReadCosts costs) {
        return new RowSource() {
            @Override
            public @Nullable Stored row(byte[] rowKey, boolean withValue) {
                Stored marked = rows.row(own.rowKey(base.suffix(rowKey)), withValue);
                if (marked == null) {
                    return rows.row(rowKey, withValue);
                } else if (marked.length() == 0) {
                    return null;
                }
                byte[] value = withValue ? marked.value() : null;
                chargeCopy(value == null ? 0 : value.length, costs);
                return new Stored(
                        0,
                        0,
                        false,
                        marked.length() - 1,
                        value == null ? null : Arrays.copyOfRange(value, 1, value.length));
            }

            @Override
            public boolean scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
                byte[] start = from;
                byte[] end = to;
                while (true) {
                    RowChanges page = new RowChanges();
                    byte[] last = read(rows, start, end, descending, PAGE_BYTES, page, costs);
                    RowSource patched = page.over(rows, costs);
                    if (last == null) {
                        return patched.scan(start, end, descending, visitor);
                    }
                    byte[] border = descending ? last : KeyRange.successor(last);
                    if (!patched.scan(descending ? border : start, descending ? end : border, descending, visitor)) {
                        return false;
                    }
                    start = descending ? start : border;
                    end = descending ? border : end;
                }
            }
        };
    }
}
