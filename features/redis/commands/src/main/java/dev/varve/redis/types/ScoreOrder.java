package dev.varve.redis.types;

import dev.varve.redis.types.Range.Border;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;
import dev.varve.sequencer.operations.Rows.Visitor;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The members of a sorted set in the order of their scores, and then of their names. That is the order of their rows,
 * except within a group of {@link Ties}. So a rank leads to the same group in both orders. No span ends within a group.
 *
 * <p>Invariant: the head has the lowest and the highest suffix, exactly. Every scan is clipped to them, so it never
 * passes the tombstones of earlier pops. A range outside them reads nothing, and a member at an end needs no scan.
 */
final class ScoreOrder {

    /** The first step of a search for a rank, in rows. */
    private static final long RANK_STEP_ROWS = 128;

    /** A search for a rank goes so many times faster from the end that is likely to be nearer. */
    private static final int RANK_PREFERENCE = 4;

    /** A member of the set. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    record Member(byte[] name, double score) {

        byte[] suffix() {
            return ScoreKeys.of(score, Names.shortened(name));
        }
    }

    private final Rows rows;

    ScoreOrder(Rows rows) {
        this.rows = rows;
    }

    long size() {
        return rows.count() / 2;
    }

    static byte[] name(Row row) {
        byte[] shortened = ScoreKeys.shortenedName(row.suffix());
        return Names.isLong(shortened) ? row.value() : shortened;
    }

    /** Returns the suffix at an end of a set that is not empty. */
    byte[] end(End end) {
        byte[] fields = rows.fields();
        int border = Short.BYTES + ByteBuffer.wrap(fields).getShort();
        return end == End.FIRST
                ? Arrays.copyOfRange(fields, Short.BYTES, border)
                : Arrays.copyOfRange(fields, border, fields.length);
    }

    private void setEnds(byte[] lowest, byte[] highest) {
        rows.setFields(ByteBuffer.allocate(Short.BYTES + lowest.length + highest.length)
                .putShort((short) lowest.length)
                .put(lowest)
                .put(highest)
                .array());
    }

    /** Moves the ends for a suffix that is about to be added. */
    void extendTo(byte[] suffix) {
        if (size() == 0) {
            setEnds(suffix, suffix);
        } else if (isBelow(suffix, end(End.FIRST))) {
            setEnds(suffix, end(End.LAST));
        } else if (isBelow(end(End.LAST), suffix)) {
            setEnds(end(End.FIRST), suffix);
        }
    }

    /** Moves the ends after the member with this suffix was removed. */
    void shrinkFrom(byte[] removed) {
        shrinkFrom(removed, removed, true);
    }

    /**
     * Moves the ends after members were removed, of which these had the lowest and the highest suffix.
     *
     * @param contiguous true if no member is left between the two suffixes
     */
    void shrinkFrom(byte[] lowestRemoved, byte[] highestRemoved, boolean contiguous) {
        byte[] lowest = end(End.FIRST);
        byte[] highest = end(End.LAST);
        boolean lowestGone = Arrays.equals(lowest, lowestRemoved);
        boolean highestGone = Arrays.equals(highest, highestRemoved);
        if (size() == 0 || !(lowestGone || highestGone)) {
            return;
        }
        if (lowestGone) {
            lowest = size() == 1 && !highestGone
                    ? highest
                    : first(
                            ScoreKeys.successor(contiguous ? highestRemoved : lowest),
                            ScoreKeys.successor(highest),
                            false);
        }
        if (highestGone) {
            highest = size() == 1 ? lowest : first(lowest, contiguous ? lowestRemoved : highest, true);
        }
        setEnds(lowest, highest);
    }

    private byte[] first(byte[] from, byte[] to, boolean descending) {
        List<byte[]> found = new ArrayList<>(1);
        rows.scan(from, to, descending, new Window(0, 1, row -> found.add(row.suffix())));
        return found.getFirst();
    }

    /** Returns the rows of a range, in a set that is not empty. */
    Span span(Range range) {
        return switch (range) {
            case Range.Scores(double min, boolean minExcluded, double max, boolean maxExcluded) ->
                new Span(
                        minExcluded ? ScoreKeys.after(min) : ScoreKeys.before(min),
                        maxExcluded ? ScoreKeys.before(max) : ScoreKeys.after(max),
                        null);
            case Range.Lexical names -> span(names);
        };
    }

    /** Suffixes are sorted by name only if all scores are equal, and only by the beginning of a long name. */
    private Span span(Range.Lexical names) {
        double score = ScoreKeys.score(end(End.FIRST));
        if (score != ScoreKeys.score(end(End.LAST))) {
            return new Span(end(End.FIRST), ScoreKeys.successor(end(End.LAST)), names);
        }
        boolean exact =
                !Names.isLong(names.min().name()) && !Names.isLong(names.max().name());
        return new Span(
                suffix(score, names.min(), End.FIRST), suffix(score, names.max(), End.LAST), exact ? null : names);
    }

    /** Returns the suffix of a border. For a long name, the span then has all names with the same beginning. */
    private static byte[] suffix(double score, Border border, End end) {
        byte[] name = border.name();
        if (Names.isLong(name) && border.side() != Range.Side.ABOVE_ALL) {
            int length = end == End.FIRST ? Names.SHORT_BYTES_MAX : 2 * Names.SHORT_BYTES_MAX;
            byte[] widest = Arrays.copyOf(name, length);
            Arrays.fill(widest, Names.SHORT_BYTES_MAX, length, (byte) 0xff);
            return ScoreKeys.of(score, widest);
        }
        return switch (border.side()) {
            case BELOW_NAME -> ScoreKeys.of(score, name);
            case ABOVE_NAME -> ScoreKeys.successor(ScoreKeys.of(score, name));
            case ABOVE_ALL -> ScoreKeys.after(score);
        };
    }

    /**
     * Returns the rows from one member to another, inclusive, in ascending parts. Only ties need a filter.
     *
     * @param lowest null for the lowest member of the set
     * @param highest null for the highest one
     */
    List<Span> spans(@Nullable Member lowest, @Nullable Member highest) {
        byte[] low = lowest == null ? end(End.FIRST) : lowest.suffix();
        byte[] high = highest == null ? end(End.LAST) : highest.suffix();
        Border min = lowest == null ? Border.BELOW_ALL : new Border(Range.Side.BELOW_NAME, lowest.name());
        Border max = highest == null ? Border.ABOVE_ALL : new Border(Range.Side.ABOVE_NAME, highest.name());
        if (Ties.are(low, high)) {
            return List.of(Ties.span(low, new Range.Lexical(min, max)));
        }
        Span middle = new Span(low, ScoreKeys.successor(high), null);
        List<Span> parts = new ArrayList<>(3);
        if (Names.isLong(min.name())) {
            parts.add(Ties.span(low, new Range.Lexical(min, Border.ABOVE_ALL)));
            middle = middle.beside(End.LAST, parts.getFirst());
        }
        if (Names.isLong(max.name())) {
            Span last = Ties.span(high, new Range.Lexical(Border.BELOW_ALL, max));
            parts.add(middle.beside(End.FIRST, last));
            parts.add(last);
        } else {
            parts.add(middle);
        }
        return parts;
    }

    private byte[] suffixAt(End from, long rank) {
        if (rank > size() / 2) {
            return suffixAt(from.opposite(), size() - 1 - rank);
        }
        return rank == 0
                ? end(from)
                : Objects.requireNonNull(suffixAt(span(Range.ALL), from, rank), "a member of the set is missing");
    }

    /** Returns the suffix that follows so many others in a span without a filter, or null. */
    private byte @Nullable [] suffixAt(Span span, End from, long skipped) {
        Span within = clipped(span);
        return isBelow(within.from(), within.to())
                ? rows.suffixAt(within.from(), within.to(), from == End.LAST, skipped)
                : null;
    }

    private Span clipped(Span span) {
        byte[] lowest = end(End.FIRST);
        byte[] beyond = ScoreKeys.successor(end(End.LAST));
        return new Span(
                isBelow(span.from(), lowest) ? lowest : span.from(),
                isBelow(beyond, span.to()) ? beyond : span.to(),
                span.filter());
    }

    /** Returns the part of a span that needs no filter, or null. A long border needs it for names that begin alike. */
    private @Nullable Span unfiltered(Span span) {
        Range.Lexical names = span.filter();
        if (names == null) {
            return span;
        }
        double score = ScoreKeys.score(end(End.FIRST));
        byte[] from = Names.isLong(names.min().name())
                ? ScoreKeys.successor(suffix(score, names.min(), End.LAST))
                : span.from();
        byte[] to = Names.isLong(names.max().name()) ? suffix(score, names.max(), End.FIRST) : span.to();
        return score == ScoreKeys.score(end(End.LAST)) && isBelow(from, to) ? new Span(from, to, null) : null;
    }

    boolean isCoveredBy(Span span) {
        return span.filter() == null && contains(span, end(End.FIRST)) && contains(span, end(End.LAST));
    }

    long count(Span span) {
        if (isCoveredBy(span)) {
            return size();
        }
        Span inner = unfiltered(span);
        if (inner == null) {
            return countEach(span);
        }
        return countEach(span.beside(End.FIRST, inner))
                + count(clipped(inner), Long.MAX_VALUE)
                + countEach(span.beside(End.LAST, inner));
    }

    private long countEach(Span span) {
        long[] count = {0};
        scan(span, End.FIRST, _ -> ++count[0] > 0);
        return count[0];
    }

    /** See {@link Rows#count(byte[], byte[], long)}. */
    private long count(Span span, long readsMax) {
        return isBelow(span.from(), span.to()) ? rows.count(span.from(), span.to(), readsMax) : 0;
    }

    /** Returns the number of members below one that exists. */
    long rank(Member member) {
        byte[] suffix = member.suffix();
        long[] rank = {rowsBelow(suffix)};
        if (Ties.arePossible(suffix)) {
            scan(Ties.span(suffix, null), End.FIRST, row -> {
                if (!Arrays.equals(row.suffix(), suffix)) {
                    rank[0] += (isBelow(row.value(), member.name()) ? 1 : 0) - (isBelow(row.suffix(), suffix) ? 1 : 0);
                }
                return true;
            });
        }
        return rank[0];
    }

    /**
     * Returns the number of rows below a suffix that exists. Rows that were never counted must be read, and the
     * nearer end is unknown. So both sides take turns with growing steps. The scores suggest which one to prefer.
     */
    private long rowsBelow(byte[] suffix) {
        byte[] lowest = end(End.FIRST);
        byte[] highest = end(End.LAST);
        if (Arrays.equals(suffix, highest)) {
            return size() - 1;
        }
        double score = ScoreKeys.score(suffix);
        boolean prefersAbove = ScoreKeys.score(highest) - score < score - ScoreKeys.score(lowest);
        Span below = new Span(lowest, suffix, null);
        Span above = new Span(ScoreKeys.successor(suffix), ScoreKeys.successor(highest), null);
        for (long step = RANK_STEP_ROWS; ; step *= 2) {
            long count = count(prefersAbove ? above : below, RANK_PREFERENCE * step);
            if (count >= 0) {
                return prefersAbove ? size() - 1 - count : count;
            }
            count = count(prefersAbove ? below : above, step);
            if (count >= 0) {
                return prefersAbove ? count : size() - 1 - count;
            }
        }
    }

    /** Visits at least one member in order, beginning at a rank that exists and counts from one end. */
    void visit(End from, long rank, long count, LongConsumer memory, Visitor visitor) {
        visitFrom(span(Range.ALL), from, suffixAt(from, rank), count, memory, visitor);
    }

    /** Visits at least one and up to so many members of a span in order, beginning at one end, after skipping some. */
    void visit(Span span, End from, long skipped, long countMax, LongConsumer memory, Visitor visitor) {
        Span inner = skipped == 0 ? null : unfiltered(span);
        long left = inner == null ? 0 : skipped - countEach(span.beside(from, inner));
        if (inner == null || left <= 0) {
            visit(span, from, memory, new Window(skipped, countMax, visitor));
            return;
        }
        byte[] start = suffixAt(inner, from, left);
        if (start != null) {
            visitFrom(span, from, start, countMax, memory, visitor);
        } else if (span.filter() != null) {
            Span rest = span.beside(from.opposite(), inner);
            visit(rest, from, memory, new Window(left - count(inner), countMax, visitor));
        }
    }

    /** Visits the members of a span, from the one whose rank is the position of a row. */
    private void visitFrom(Span span, End from, byte[] start, long countMax, LongConsumer memory, Visitor visitor) {
        Span rest = span.startingAt(from, start);
        long skipped = 0;
        if (Ties.arePossible(start)) {
            Span ties = Ties.span(start, null);
            skipped = count(clipped(ties.beside(from, rest)), Long.MAX_VALUE);
            rest = span.startingAt(from, from == End.FIRST ? ties.from() : ties.to());
        }
        visit(rest, from, memory, new Window(skipped, countMax, visitor));
    }

    private void visit(Span span, End from, LongConsumer memory, Window window) {
        while (true) {
            UntilTie untied = new UntilTie(rows, window);
            scan(span, from, untied);
            byte[] tie = untied.finish();
            if (tie == null) {
                return;
            }
            Span ties = Ties.span(tie, span.filter());
            if (!new Ties(rows, tie, pass -> scan(ties, End.FIRST, pass), from, memory).visit(window)) {
                return;
            }
            span = span.beside(from.opposite(), ties);
        }
    }

    /** Visits the members of a span in the order of their rows, beginning at one end. */
    void scan(Span span, End from, Visitor visitor) {
        Range.Lexical filter = span.filter();
        Visitor filtered = filter == null ? visitor : row -> !filter.contains(name(row)) || visitor.visit(row);
        byte[] near = end(from);
        byte[] far = end(from.opposite());
        if (contains(span, near) && !filtered.visit(new KnownRow(rows, near))) {
            return;
        }
        byte[] lowest = from == End.FIRST ? ScoreKeys.successor(near) : far;
        byte[] beyond = from == End.FIRST ? ScoreKeys.successor(far) : near;
        byte[] low = isBelow(span.from(), lowest) ? lowest : span.from();
        byte[] high = isBelow(beyond, span.to()) ? beyond : span.to();
        if (isBelow(low, high)) {
            rows.scan(low, high, from == End.LAST, filtered);
        }
    }

    private static boolean contains(Span span, byte[] suffix) {
        return !isBelow(suffix, span.from()) && isBelow(suffix, span.to());
    }

    private static boolean isBelow(byte[] suffix, byte[] other) {
        return Arrays.compareUnsigned(suffix, other) < 0;
    }
}
