package dev.varve.redis;

import dev.varve.redis.types.ElementList;
import dev.varve.redis.types.End;
import dev.varve.redis.types.Hash;
import dev.varve.redis.types.MemberSet;
import dev.varve.redis.types.NamedCollection;
import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.collections.HashRows.Deadline;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Rows;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The items of hashes, sets, lists and sorted sets. */
public enum CollectionItems implements Items {
    HASH("a field and its value, perhaps with a deadline", 2),
    SET("one member", 1),
    LIST("one element", 1),
    SORTED_SET("a member and its score", 2);

    private final String form;
    private final int length;

    CollectionItems(String form, int length) {
        this.form = form;
        this.length = length;
    }

    @Override
    public long size(Rows rows) {
        return this == LIST
                ? new ElementList(rows).size()
                : NamedCollection.of(rows).size();
    }

    @Override
    public byte[] from(Rows rows) {
        return this == LIST
                ? new ElementList(rows).from()
                : NamedCollection.of(rows).from();
    }

    @Override
    public byte[] to(Rows rows) {
        return this == LIST
                ? new ElementList(rows).to()
                : NamedCollection.of(rows).to();
    }

    @Override
    public List<byte[]> item(Rows rows, Rows.Row row) {
        return switch (this) {
            case HASH -> {
                byte[] name = Hash.nameOf(row);
                Deadline deadline = new Hash(rows).deadline(name);
                yield deadline == null
                        ? List.of(name, Hash.value(row))
                        : List.of(name, Hash.value(row), Numbers.text(deadline.wallMillis()));
            }
            case SET -> List.of(MemberSet.nameOf(row));
            case LIST -> List.of(row.value());
            case SORTED_SET -> List.of(SortedSet.nameOf(row), Doubles.bytes(SortedSet.score(row)));
        };
    }

    @Override
    public void add(Rows rows, List<List<byte[]>> items) {
        for (List<byte[]> item : items) {
            check(rows, item);
            byte[] first = item.getFirst();
            switch (this) {
                case HASH -> putField(rows, item);
                case SET -> new MemberSet(rows).add(first);
                case LIST -> new ElementList(rows).push(End.LAST, first);
                case SORTED_SET -> put(new SortedSet(rows), first, Doubles.parse(item.getLast()));
            }
        }
    }

    /** @throws CommandException if an item has too few or too many strings */
    void check(Rows rows, List<byte[]> item) {
        if (item.size() != length && !(this == HASH && item.size() == length + 1)) {
            throw new CommandException("ERR an item of a " + rows.type().text() + " is " + form + ", but this one has "
                    + item.size() + " strings");
        }
    }

    private static void putField(Rows rows, List<byte[]> item) {
        Hash hash = new Hash(rows);
        hash.put(item.getFirst(), item.get(1));
        if (item.size() > 2) {
            Long millis = Numbers.parse(item.getLast());
            if (millis == null || millis < 0) {
                throw new CommandException("ERR the deadline of a field is not a number of milliseconds since 1970");
            }
            hash.setDeadline(item.getFirst(), ((HashRows) rows).deadlineAt(millis));
        }
    }

    private static void put(SortedSet set, byte[] member, @Nullable Double score) {
        if (score == null) {
            throw new CommandException(
                    "ERR the score of a member is not a number. Use a form such as 1.5, 2e9 or -inf");
        }
        set.put(member, set.score(member), score);
    }
}
