package dev.varve.redis.types;

import dev.varve.redis.types.ScoreOrder.Member;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;
import dev.varve.sequencer.operations.Rows.Visitor;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A sorted set: two rows for each member. One is found by the name, and holds the score. The other one is sorted by the
 * score, and holds the whole name if that is long. {@link ScoreOrder} reads the rows of the second kind.
 *
 * <p>Methods that may have to sort {@link Ties} take a {@code memory}. It counts the bytes that they keep meanwhile,
 * and gets a negative number when they are freed.
 */
public final class SortedSet extends NamedCollection {

    private static final byte[] EMPTY = {};

    /** A removal collects so many members at a time. */
    private static final int BATCH_ROWS = 1024;

    private final ScoreOrder order;

    public SortedSet(Rows rows) {
        super(rows);
        this.order = new ScoreOrder(rows);
    }

    @Override
    public long size() {
        return order.size();
    }

    /** Returns the score of a member, or null. */
    public @Nullable Double score(byte[] name) {
        byte[] stored = rows.get(Names.suffix(name));
        return stored == null ? null : ByteBuffer.wrap(stored).getDouble();
    }

    /**
     * Adds a member or changes its score. An equal score changes nothing.
     *
     * @param present what {@link #score(byte[])} returns for the member
     * @param score not NaN
     */
    public void put(byte[] name, @Nullable Double present, double score) {
        if (present != null && present == score) {
            return;
        }
        byte[] suffix = Names.suffix(name);
        byte[] shortened = Names.in(suffix);
        byte[] stored = ByteBuffer.allocate(Double.BYTES).putDouble(score + 0.0).array();
        byte[] value = Names.isLong(name) ? name : EMPTY;
        byte[] key = ScoreKeys.of(score, shortened);
        order.extendTo(key);
        rows.add(key, value);
        if (present == null) {
            rows.add(suffix, stored);
        } else {
            rows.put(suffix, stored);
            byte[] old = ScoreKeys.of(present, shortened);
            rows.remove(old, value.length);
            order.shrinkFrom(old);
        }
    }

    @Override
    public boolean remove(byte[] name) {
        return removeAll(List.of(name)) > 0;
    }

    /** Finding a new end takes a scan, so the ends move only once. */
    @Override
    public int removeAll(List<byte[]> names) {
        int removed = 0;
        byte[] lowest = EMPTY;
        byte[] highest = EMPTY;
        for (int i = 0; i < names.size(); i++) {
            byte[] name = names.get(i);
            byte[] suffix = Names.suffix(name);
            byte[] stored = rows.get(suffix);
            if (stored != null) {
                byte[] key = ScoreKeys.of(ByteBuffer.wrap(stored).getDouble(), Names.in(suffix));
                rows.remove(suffix, Double.BYTES);
                rows.remove(key, Names.isLong(name) ? name.length : 0);
                lowest = removed++ == 0 || Arrays.compareUnsigned(key, lowest) < 0 ? key : lowest;
                highest = Arrays.compareUnsigned(key, highest) > 0 ? key : highest;
            }
        }
        if (removed > 0) {
            order.shrinkFrom(lowest, highest, false);
        }
        return removed;
    }

    /** Removes the members of a range, and returns their number. */
    public long remove(Range range) {
        return remove(order.span(range), End.FIRST, Long.MAX_VALUE);
    }

    /** Removes so many members that exist, beginning at a rank. */
    public void remove(long rank, long count, LongConsumer memory) {
        Member lowest = rank == 0 ? null : keep(rank, memory);
        Member highest = rank + count == size() ? null : keep(rank + count - 1, memory);
        remove(order.spans(lowest, highest), End.FIRST, count);
        memory.accept(-(lowest == null ? 0L : lowest.name().length) - (highest == null ? 0 : highest.name().length));
    }

    private Member keep(long rank, LongConsumer memory) {
        List<Member> found = new ArrayList<>(1);
        order.visit(End.FIRST, rank, 1, memory, row -> found.add(new Member(nameOf(row), score(row))));
        memory.accept(found.getFirst().name().length);
        return found.getFirst();
    }

    /** Removes so many members at one end. The last of them has this name and this score. */
    public void removeThrough(End from, long count, byte[] name, double score) {
        Member last = new Member(name, score);
        remove(
                from == End.FIRST
                        ? order.spans(null, last)
                        : order.spans(last, null).reversed(),
                from,
                count);
    }

    private void remove(List<Span> spans, End from, long count) {
        for (Span span : spans) {
            count -= remove(span, from, count);
        }
    }

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Removed(byte[] suffix, byte[] key, int length) {}

    private long remove(Span span, End from, long countMax) {
        long count = 0;
        while (count < countMax && size() > 0) {
            long wanted = Math.min(BATCH_ROWS, countMax - count);
            List<Removed> batch = new ArrayList<>();
            order.scan(span, from, new Window(0, wanted, row -> {
                byte[] name = name(row);
                return batch.add(new Removed(Names.suffix(name), row.suffix(), Names.isLong(name) ? name.length : 0));
            }));
            boolean byRange = batch.size() == BATCH_ROWS && span.filter() == null;
            for (Removed member : batch) {
                rows.remove(member.suffix(), Double.BYTES);
                if (!byRange) {
                    rows.remove(member.key(), member.length());
                }
            }
            if (byRange) { // The ranges of all batches touch, and so become one.
                Span rest = span.behind(from, batch.getLast().key());
                rows.deleteRange(
                        from == End.FIRST ? span.from() : rest.to(), from == End.FIRST ? rest.from() : span.to());
            }
            count += batch.size();
            if (!batch.isEmpty()) {
                List<Removed> ascending = from == End.FIRST ? batch : batch.reversed();
                order.shrinkFrom(ascending.getFirst().key(), ascending.getLast().key(), span.filter() == null);
            }
            if (batch.size() < wanted) {
                break;
            }
            span = span.behind(from, batch.getLast().key());
        }
        return count;
    }

    /** Returns whether the head shows that a range has all members. */
    public boolean isCoveredBy(Range range) {
        return order.isCoveredBy(order.span(range));
    }

    /** Counts the members of a range. */
    public long count(Range range) {
        return order.count(order.span(range));
    }

    /** Returns the number of members below one that exists with this score. */
    public long rank(byte[] name, double score) {
        return order.rank(new Member(name, score));
    }

    /** Visits up to so many members of a range, beginning at one end, after skipping some. */
    public void visit(Range range, End from, long skipped, long countMax, LongConsumer memory, Visitor visitor) {
        if (countMax > 0 && skipped < size()) {
            order.visit(order.span(range), from, skipped, countMax, memory, visitor);
        }
    }

    /** Visits so many members that exist, beginning at a rank that counts from one end. */
    public void visit(End from, long rank, long count, LongConsumer memory, Visitor visitor) {
        if (count > 0) {
            order.visit(from, rank, count, memory, visitor);
        }
    }

    /** Visits the members by ascending score. Long members with equal scores may come in any order. */
    @Override
    public void forEach(Visitor visitor) {
        if (size() > 0) {
            order.scan(order.span(Range.ALL), End.FIRST, new Window(0, size(), visitor));
        }
    }

    @Override
    public byte[] from() {
        return order.end(End.FIRST);
    }

    @Override
    public byte[] to() {
        return ScoreKeys.successor(order.end(End.LAST));
    }

    @Override
    public byte[] name(Row row) {
        if (ScoreKeys.is(row.suffix())) {
            return nameOf(row);
        }
        byte[] shortened = Names.in(row.suffix());
        return Names.isLong(shortened)
                ? row(ScoreKeys.of(score(row), shortened)).value()
                : shortened;
    }

    /** Returns the member that a row between {@link #from} and {@link #to} stands for. */
    public static byte[] nameOf(Row row) {
        return ScoreOrder.name(row);
    }

    /** Returns the score of the member that a visited row stands for. */
    public static double score(Row row) {
        return ScoreKeys.is(row.suffix())
                ? ScoreKeys.score(row.suffix())
                : ByteBuffer.wrap(row.value()).getDouble();
    }
}
