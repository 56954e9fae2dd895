package dev.varve.redis.types;

import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;
import dev.varve.sequencer.operations.Rows.Visitor;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * A list: one row for each element, sorted by position. The head has the first and the last position, which are never
 * holes. So a push reads nothing, a pop reads one row, and neither passes the tombstones of earlier pops.
 *
 * <p>Removing an element in the middle leaves a hole. Without holes, an index is a position. With holes, the rows
 * are counted from the nearer end.
 */
public final class ElementList {

    private static final byte KIND = 1;

    /** So many elements are read one by one, which needs no cursor. */
    private static final int POINT_READS_MAX = 16;

    /** A removal collects so many matches at a time. */
    private static final int BATCH_ROWS = 1024;

    private final Rows rows;

    public ElementList(Rows rows) {
        this.rows = rows;
    }

    public long size() {
        return rows.count();
    }

    public void push(End end, byte[] element) {
        if (size() == 0) {
            setEnds(0, 0);
        } else {
            setEnd(end, position(end) - end.inwards());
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
            if (!visitor.visit(rowAt(start + i * from.inwards()))) {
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
            delete(last + 1, oldLast + 1);
            setEnds(first, last);
        }
    }

    /** Deletes the elements from one position (inclusive) to another (exclusive). */
    private void delete(long from, long to) {
        if (to - from > POINT_READS_MAX) {
            rows.deleteRange(suffix(from), suffix(to));
            return;
        }
        for (long position = from; position < to; position++) {
            rows.delete(suffix(position));
        }
    }

    /** Removes up to so many elements that equal this one, beginning at one end. Returns their number. */
    public long remove(End from, byte[] element, long countMax) {
        long removed = 0;
        long start = position(from);
        while (removed < countMax && size() > 0) {
            int wanted = (int) Math.min(BATCH_ROWS, countMax - removed);
            List<Long> matches = find(from, start, element, wanted);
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
     * Inserts an element beside the first one that equals a pivot, and returns whether there is such a pivot. The
     * elements up to the nearest hole or end move by one position.
     *
     * @param side of the pivot
     */
    public boolean insert(byte[] pivot, End side, byte[] element) {
        List<Long> found = find(End.FIRST, position(End.FIRST), pivot, 1);
        if (found.isEmpty()) {
            return false;
        }
        long right = side == End.FIRST ? found.getFirst() : found.getFirst() + 1;
        long free = nearestFree(right);
        End towards = free < right ? End.FIRST : End.LAST;
        long target = towards == End.FIRST ? right - 1 : right;
        for (long position = free; position != target; position += towards.inwards()) {
            rows.put(suffix(position), rowAt(position + towards.inwards()).value());
        }
        rows.put(suffix(target), element);
        setEnds(Math.min(free, position(End.FIRST)), Math.max(free, position(End.LAST)));
        return true;
    }

    /** Returns the free position that is nearest to the border between a position and the one before it. */
    private long nearestFree(long right) {
        long first = position(End.FIRST);
        long last = position(End.LAST);
        long nearerEnd = Math.min(right - first, last + 1 - right);
        for (long distance = hasHoles() ? 0 : nearerEnd; distance < nearerEnd; distance++) {
            if (!exists(right - 1 - distance)) {
                return right - 1 - distance;
            } else if (!exists(right + distance)) {
                return right + distance;
            }
        }
        return nearerEnd == right - first ? first - 1 : last + 1;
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

    private List<Long> find(End from, long start, byte[] element, int countMax) {
        List<Long> positions = new ArrayList<>();
        scan(from, start, row -> {
            if (holds(row, element)) {
                positions.add(positionOf(row.suffix()));
            }
            return positions.size() < countMax;
        });
        return positions;
    }

    /** Moves an end whose element was removed to the next element. */
    private void moveInwards(End end) {
        long next = position(end) + end.inwards();
        boolean onlyHole = span() == size() + 1;
        setEnd(end, onlyHole || exists(next) ? next : positionAfter(end, next, 0));
    }

    private long positionAt(End from, long index) {
        if (index > size() / 2) {
            return positionAt(from.opposite(), size() - 1 - index);
        }
        return index > 0 && hasHoles()
                ? positionAfter(from, position(from), index)
                : position(from) + index * from.inwards();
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

    private long span() {
        return position(End.LAST) - position(End.FIRST) + 1;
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

    private void setEnd(End end, long position) {
        if (end == End.FIRST) {
            setEnds(position, position(End.LAST));
        } else {
            setEnds(position(End.FIRST), position);
        }
    }

    private void setEnds(long first, long last) {
        rows.setFields(
                ByteBuffer.allocate(2 * Long.BYTES).putLong(first).putLong(last).array());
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
