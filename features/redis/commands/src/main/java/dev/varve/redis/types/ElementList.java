package dev.varve.redis.types;

import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;
import dev.varve.sequencer.operations.Rows.Visitor;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A list: one row for each element, sorted by position. The head has the first and the last position, which are never
 * holes. So a push reads nothing, a pop reads one row, and neither passes the tombstones of earlier pops.
 *
 * <p>Pushes leave a <em>step</em> between positions, so that an insert finds room. The distances of all positions are
 * multiples of the step. A multiple without a row is a <em>hole</em>: removing an element in the middle leaves one, and
 * an insert leaves many, since it makes the step smaller. Without holes, an index yields a position. With holes, the
 * rows are counted from the nearer end.
 *
 * <p>An insert without room moves elements as in Dietz, Sleator: "Two algorithms for maintaining order in a list", STOC
 * 1987, section 2.
 */
public final class ElementList {

    private static final byte KIND = 1;

    /** So many elements are read one by one, which needs no cursor. */
    private static final int POINT_READS_MAX = 16;

    /** A removal or a move collects so many positions at a time. */
    private static final int BATCH_ROWS = 1024;

    /** The step of a new list. It leaves 2^51 positions in each direction. */
    private static final long NEW_STEP = 1 << 12;

    private static final int ENDS_BYTES = 2 * Long.BYTES;

    /**
     * A way to make room beside an anchor: the new element and some neighbours get equal distances.
     *
     * @param towards the side of the anchor
     * @param moved the number of these neighbours
     * @param farthest the position of the last one
     */
    private record Spread(long anchor, End towards, long moved, long farthest, long distance) {

        /** Returns the new position of the n-th neighbour. The new element is number 0. */
        long position(long neighbour) {
            return Math.subtractExact(anchor, towards.inwards() * Math.multiplyExact(neighbour + 1, distance));
        }
    }

    private final Rows rows;

    public ElementList(Rows rows) {
        this.rows = rows;
    }

    public long size() {
        return rows.count();
    }

    public void push(End end, byte[] element) {
        if (size() == 0) {
            setFields(0, 0, NEW_STEP);
        } else {
            long step = size() == 1 ? NEW_STEP : step();
            setEnd(end, Math.subtractExact(position(end), end.inwards() * step), step);
        }
        rows.add(suffix(position(end)), element);
    }

    /** Removes and returns an element of a list that is not empty. */
    public byte[] pop(End end) {
        Row row = rowAt(position(end));
        byte[] element = row.value();
        rows.remove(row.suffix(), element.length);
        if (size() > 0) {
            moveInwards(end);
        }
        return element;
    }

    /** Removes so many elements that exist, and passes them on. Many take a scan instead of a lookup each. */
    public void pop(End end, long count, Consumer<byte[]> popped) {
        if (count <= POINT_READS_MAX) {
            for (long i = 0; i < count; i++) {
                popped.accept(pop(end));
            }
            return;
        }
        visit(end, 0, count, row -> {
            popped.accept(row.value());
            return true;
        });
        if (count == size()) {
            rows.deleteRange(from(), to());
        } else {
            trim(end == End.FIRST ? count : 0, size() - 1 - (end == End.FIRST ? 0 : count));
        }
    }

    /** Returns the element at an index that exists. */
    public byte[] get(long index) {
        return rowAt(positionAt(End.FIRST, index)).value();
    }

    /** Replaces the element at an index that exists. */
    public void set(long index, byte[] element) {
        rows.put(suffix(positionAt(End.FIRST, index)), element);
    }

    /** Visits so many elements that exist, beginning at an index that counts from one end. */
    public void visit(End from, long index, long count, Visitor visitor) {
        if (count == 0) {
            return;
        }
        long start = positionAt(from, index);
        if (count > POINT_READS_MAX || hasHoles()) {
            scan(from, start, new Window(0, count, visitor));
            return;
        }
        for (long i = 0; i < count; i++) {
            if (!visitor.visit(rowAt(start + i * from.inwards() * step()))) {
                return;
            }
        }
    }

    /** Keeps only the elements from one index to another, which exist. Both are inclusive. */
    public void trim(long firstIndex, long lastIndex) {
        long oldFirst = position(End.FIRST);
        long oldLast = position(End.LAST);
        long first = positionAt(End.FIRST, firstIndex);
        long last = positionAt(End.FIRST, lastIndex);
        if (first != oldFirst || last != oldLast) {
            delete(oldFirst, first);
            delete(last + step(), oldLast + step());
            setFields(first, last, step());
        }
    }

    /** Deletes the elements from one position (inclusive) to another (exclusive). */
    private void delete(long from, long to) {
        if ((to - from) / step() > POINT_READS_MAX) {
            rows.deleteRange(suffix(from), suffix(to));
            return;
        }
        for (long position = from; position < to; position += step()) {
            rows.delete(suffix(position));
        }
    }

    /** Removes up to so many elements that equal this one, beginning at one end. Returns their number. */
    public long remove(End from, byte[] element, long countMax) {
        long removed = 0;
        long start = position(from);
        while (removed < countMax && size() > 0) {
            int wanted = (int) Math.min(BATCH_ROWS, countMax - removed);
            List<Long> matches = find(from, start, wanted, row -> holds(row, element));
            matches.forEach(position -> rows.remove(suffix(position), element.length));
            removed += matches.size();
            for (End end : End.values()) {
                if (size() > 0 && matches.contains(position(end))) {
                    moveInwards(end);
                }
            }
            if (matches.size() < wanted) {
                break;
            }
            start = matches.getLast() + from.inwards();
        }
        return removed;
    }

    /**
     * Inserts an element beside the first one that equals a pivot, and returns whether there is such a pivot.
     *
     * @param side of the pivot
     */
    public boolean insert(byte[] pivot, End side, byte[] element) {
        List<Long> found = find(End.FIRST, position(End.FIRST), 1, row -> holds(row, pivot));
        if (found.isEmpty()) {
            return false;
        } else if (found.getFirst() == position(side)) {
            push(side, element);
            return true;
        }
        Spread spread = shorterSpread(found.getFirst(), side);
        End end = spread.towards;
        move(spread);
        rows.add(suffix(spread.position(0)), element);
        setEnd(
                end,
                spread.farthest == position(end) ? spread.position(spread.moved) : position(end),
                Math.min(step(), Long.lowestOneBit(spread.distance)));
        return true;
    }

    /** Searches both directions for room between a pivot and its neighbour, each time twice as far. */
    private Spread shorterSpread(long pivot, End side) {
        long neighbour =
                find(side.opposite(), pivot - side.inwards(), 1, _ -> true).getFirst();
        Spread spread = null;
        for (long movedMax = 1; spread == null; movedMax *= 2) {
            spread = spread(pivot, side, movedMax);
            Spread other = spread(neighbour, side.opposite(), spread == null ? movedMax : spread.moved - 1);
            spread = other == null ? spread : other;
        }
        return spread;
    }

    /**
     * Returns the fewest neighbours whose distances can exceed their number, or null if they are too many. So each one
     * moves away from the anchor. Beyond the end of the list there is always room.
     */
    private @Nullable Spread spread(long anchor, End towards, long movedMax) {
        if (movedMax < 0) {
            return null;
        }
        var search = new Visitor() {
            long moved;
            long farthest = anchor;
            long distance;

            @Override
            public boolean visit(Row row) {
                long position = positionOf(row.suffix());
                distance = Math.abs(position - anchor) / (moved + 2);
                if (distance > moved) {
                    return false;
                }
                farthest = position;
                return ++moved <= movedMax;
            }
        };
        scan(towards.opposite(), anchor - towards.inwards(), search);
        long distance = search.farthest == position(towards) ? Math.max(NEW_STEP, search.moved + 1) : search.distance;
        return search.moved > movedMax ? null : new Spread(anchor, towards, search.moved, search.farthest, distance);
    }

    /** Moves the neighbours, the farthest first. So each new position is free. */
    private void move(Spread spread) {
        long start = spread.farthest;
        for (long left = spread.moved; left > 0; ) {
            for (long position : find(spread.towards, start, (int) Math.min(BATCH_ROWS, left), _ -> true)) {
                byte[] element = rowAt(position).value();
                rows.remove(suffix(position), element.length);
                rows.add(suffix(spread.position(left--)), element);
                start = position + spread.towards.inwards();
            }
        }
    }

    /** Returns whether a visited row holds this element. A row of another length is not read. */
    public static boolean holds(Row row, byte[] element) {
        return row.length() == element.length && Arrays.equals(row.value(), element);
    }

    /** Returns the first suffix of a list that is not empty. */
    public byte[] from() {
        return suffix(position(End.FIRST));
    }

    /** Returns the exclusive end of its suffixes. */
    public byte[] to() {
        return suffix(position(End.LAST) + 1);
    }

    private List<Long> find(End from, long start, int countMax, Predicate<Row> matches) {
        List<Long> positions = new ArrayList<>();
        scan(from, start, row -> {
            if (matches.test(row)) {
                positions.add(positionOf(row.suffix()));
            }
            return positions.size() < countMax;
        });
        return positions;
    }

    /** Moves an end whose element was removed to the next element. */
    private void moveInwards(End end) {
        long next = position(end) + end.inwards() * step();
        boolean onlyHole = span() == size() + 1;
        setEnd(end, onlyHole || exists(next) ? next : positionAfter(end, next, 0), step());
    }

    private long positionAt(End from, long index) {
        if (index > size() / 2) {
            return positionAt(from.opposite(), size() - 1 - index);
        }
        return index > 0 && hasHoles()
                ? positionAfter(from, position(from), index)
                : position(from) + index * from.inwards() * step();
    }

    /** Returns the position of the element that follows so many others, from a position on. */
    private long positionAfter(End from, long start, long skipped) {
        byte[] found = from == End.FIRST
                ? rows.suffixAt(suffix(start), to(), false, skipped)
                : rows.suffixAt(from(), suffix(start + 1), true, skipped);
        return positionOf(Objects.requireNonNull(found, "an element of the list is missing"));
    }

    /** Visits the elements from a position on, away from one end. */
    private void scan(End from, long start, Visitor visitor) {
        long low = from == End.FIRST ? Math.max(start, position(End.FIRST)) : position(End.FIRST);
        long high = from == End.LAST ? Math.min(start, position(End.LAST)) : position(End.LAST);
        if (low <= high) {
            rows.scan(suffix(low), suffix(high + 1), from == End.LAST, visitor);
        }
    }

    private boolean hasHoles() {
        return span() != size();
    }

    /** Returns the number of elements and holes. */
    private long span() {
        return (position(End.LAST) - position(End.FIRST)) / step() + 1;
    }

    private boolean exists(long position) {
        return rows.length(suffix(position)) >= 0;
    }

    private Row rowAt(long position) {
        return new KnownRow(rows, suffix(position));
    }

    private long position(End end) {
        return ByteBuffer.wrap(rows.fields()).getLong(end == End.FIRST ? 0 : Long.BYTES);
    }

    private long step() {
        byte[] fields = rows.fields();
        return fields.length > ENDS_BYTES ? 1L << fields[ENDS_BYTES] : 1;
    }

    private void setEnd(End end, long position, long step) {
        if (end == End.FIRST) {
            setFields(position, position(End.LAST), step);
        } else {
            setFields(position(End.FIRST), position, step);
        }
    }

    private void setFields(long first, long last, long step) {
        rows.setFields(ByteBuffer.allocate(ENDS_BYTES + 1)
                .putLong(first)
                .putLong(last)
                .put((byte) Long.numberOfTrailingZeros(step))
                .array());
    }

    private static byte[] suffix(long position) {
        return ByteBuffer.allocate(1 + Long.BYTES)
                .put(KIND)
                .putLong(position ^ Long.MIN_VALUE)
                .array();
    }

    private static long positionOf(byte[] suffix) {
        return ByteBuffer.wrap(suffix).getLong(1) ^ Long.MIN_VALUE;
    }
}
