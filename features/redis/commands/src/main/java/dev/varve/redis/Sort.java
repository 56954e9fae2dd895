package dev.varve.redis;

import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;

import dev.varve.redis.types.ElementList;
import dev.varve.redis.types.End;
import dev.varve.redis.types.MemberSet;
import dev.varve.redis.types.NamedCollection;
import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** One call of {@code SORT} or {@code SORT_RO}. It sorts in memory, and compares texts by their unsigned bytes. */
final class Sort {

    private static final byte[] EMPTY = {};

    /**
     * An element with what it is sorted by.
     *
     * @param text for {@code ALPHA}; null if the pattern finds nothing
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared as a whole.
    private record Weighted(Scored scored, byte @Nullable [] text) {

        int comparedBytes() {
            return text == null ? scored.name().length : text.length;
        }
    }

    private final Call call;
    private final KeyView view;
    private final List<SortPattern> gets = new ArrayList<>();
    private @Nullable SortPattern by;
    private boolean keepsOrder;
    private boolean descending;
    private boolean alphabetical;
    private long offset;
    private long limit = -1;

    /** The index of the key that takes the result; 0 for none. */
    private int destination;

    static Family family() {
        return new Family("sortedset")
                .write(
                        "sort",
                        -2,
                        Keys.FIRST.foundBy(Sort::keys),
                        (call, out) -> new Sort(call, true).run(out),
                        DENY_OOM)
                .read(
                        "sort_ro",
                        -2,
                        Keys.FIRST.foundBy(_ -> new int[] {1}),
                        (call, out) -> new Sort(call, false).run(out));
    }

    /** Returns the indexes of the source, and of the last destination. */
    private static int[] keys(Arguments arguments) {
        int destination = 0;
        for (int i = 2; i + 1 < arguments.size(); i++) {
            if (arguments.is(i, "STORE")) {
                destination = ++i;
            } else if (arguments.is(i, "BY") || arguments.is(i, "GET")) {
                i++;
            }
        }
        return destination == 0 ? new int[] {1} : new int[] {1, destination};
    }

    private Sort(Call call, boolean mayStore) {
        this.call = call;
        this.view = call.view();
        for (int i = 2; i < call.size(); i++) {
            int following = call.size() - 1 - i;
            if (call.is(i, "ASC") || call.is(i, "DESC")) {
                descending = call.is(i, "DESC");
            } else if (call.is(i, "ALPHA")) {
                alphabetical = true;
            } else if (following > 1 && call.is(i, "LIMIT")) {
                offset = Math.max(0, call.number(++i));
                limit = call.number(++i);
            } else if (following > 0 && mayStore && call.is(i, "STORE")) {
                destination = ++i;
            } else if (following > 0 && call.is(i, "BY")) {
                by = new SortPattern(call.bytes(++i));
                keepsOrder |= !by.hasStar();
            } else if (following > 0 && call.is(i, "GET")) {
                gets.add(new SortPattern(call.bytes(++i)));
            } else {
                throw CommandException.syntax();
            }
        }
    }

    private void run(ReplyWriter out) {
        List<byte @Nullable []> result = new ArrayList<>();
        for (byte[] element : elements()) {
            if (gets.isEmpty()) {
                result.add(element);
            }
            for (SortPattern get : gets) {
                byte[] value = get.find(call, element);
                Costs.keep(view, value == null ? EMPTY : value);
                result.add(value);
            }
        }
        if (destination > 0) {
            Members.store(call, out, destination, KeyType.LIST, KeyEvent.SORTSTORE, rows -> {
                ElementList list = new ElementList(rows);
                result.forEach(value -> list.push(End.LAST, value == null ? EMPTY : value));
                return list.size();
            });
            return;
        }
        out.array(result.size());
        for (byte[] value : result) {
            out.bulkOrNil(value);
        }
    }

    /** Returns the elements within the limit, in their final order. */
    private List<byte[]> elements() {
        KeyType type = view.type(call.key(1));
        Rows rows = call.rows(1, type == KeyType.SET || type == KeyType.ZSET ? type : KeyType.LIST);
        if (rows == null) {
            return List.of();
        } else if (type == KeyType.SET) {
            return limited(ordered(SetCommands.members(view, new MemberSet(rows))));
        }
        long size =
                type == KeyType.LIST ? rows.count() : NamedCollection.of(rows).size();
        return keepsOrder
                ? read(rows, descending ? End.LAST : End.FIRST, offset, countWithin(size))
                : limited(sorted(read(rows, End.FIRST, 0, size)));
    }

    /** Returns the members of a set in order. A set has none to keep, but scripts and pages need a reliable one. */
    private List<byte[]> ordered(List<byte[]> members) {
        List<byte[]> integers = SetCommands.ascendingIntegers(members);
        if (keepsOrder && integers != null && destination == 0) {
            return integers;
        } else if (keepsOrder) {
            alphabetical = true;
            by = null;
        }
        return sorted(integers == null ? members : integers);
    }

    private List<byte[]> read(Rows rows, End from, long index, long count) {
        List<byte[]> elements = new ArrayList<>();
        if (rows.type() == KeyType.LIST) {
            new ElementList(rows).visit(from, index, count, row -> elements.add(Costs.keep(view, row.value())));
        } else {
            new SortedSet(rows)
                    .visit(
                            from,
                            index,
                            count,
                            view::hold,
                            row -> elements.add(Costs.keep(view, SortedSet.nameOf(row))));
        }
        return elements;
    }

    private List<byte[]> sorted(List<byte[]> elements) {
        List<Weighted> weighted = new ArrayList<>(elements.size());
        elements.forEach(element -> weighted.add(weigh(element)));
        Comparator<Weighted> order = alphabetical
                ? (one, other) -> Arrays.compareUnsigned(one.text(), other.text()) // Takes null as the lowest.
                : (one, other) -> Scored.compare(one.scored(), other.scored());
        Costs.sort(view, weighted, descending ? order.reversed() : order, Weighted::comparedBytes);
        return weighted.stream().map(element -> element.scored().name()).toList();
    }

    private Weighted weigh(byte[] element) {
        byte[] weight = by == null ? element : by.find(call, element);
        Costs.keep(view, alphabetical && by != null ? Objects.requireNonNullElse(weight, EMPTY) : EMPTY);
        if (alphabetical) {
            return new Weighted(new Scored(element, 0), weight);
        }
        view.spend(1);
        Double score = Doubles.parseLeniently(weight == null ? EMPTY : weight, 0, true);
        if (score == null) {
            throw new CommandException("ERR One or more scores can't be converted into double");
        }
        return new Weighted(new Scored(element, score), null);
    }

    private List<byte[]> limited(List<byte[]> elements) {
        int first = (int) Math.min(offset, elements.size());
        return elements.subList(first, first + (int) countWithin(elements.size()));
    }

    /** Returns how many of so many elements lie within the limit. */
    private long countWithin(long size) {
        return Math.clamp(size - offset, 0, limit < 0 ? size : limit);
    }
}
