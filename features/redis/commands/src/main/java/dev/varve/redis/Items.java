package dev.varve.redis;

import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows;
import java.util.List;

/**
 * How one type of collection is exported and imported. A collection is a sequence of items, and an item is a short list
 * of strings. Adding the items to an empty collection, in their order, gives an equal collection.
 *
 * <pre>
 * hash     field value [deadline-millis]
 * set      member
 * list     element
 * zset     member score
 * stream   "entry" id field value ...
 *          "group" name last-delivered-id entries-read
 *          "consumer" group name seen-millis active-millis
 *          "pending" group id consumer delivered-millis deliveries     an empty consumer and time 0 after XNACK
 *          "ids" last-id max-deleted-id entries-added
 * </pre>
 */
public interface Items {

    /** Returns the items of a type of collection. */
    static Items of(KeyType type) {
        return switch (type) {
            case HASH -> CollectionItems.HASH;
            case SET -> CollectionItems.SET;
            case LIST -> CollectionItems.LIST;
            case ZSET -> CollectionItems.SORTED_SET;
            case STREAM -> StreamItems.STREAM;
            case STRING -> throw new IllegalArgumentException("a string has no items");
        };
    }

    /** Returns rows that can take all items. The deadlines of a hash's fields need the time. */
    static Rows writable(Rows rows, KeyView view) {
        return rows.type() == KeyType.HASH ? HashRows.of(rows, view.times()) : rows;
    }

    /** Returns the number of members, or of a stream's entries. Reads only the head. */
    long size(Rows rows);

    /** Returns the first suffix of the rows that stand for items, one row for each. Reads only the head. */
    byte[] from(Rows rows);

    /** Returns the end of those suffixes, which is exclusive. Reads only the head. */
    byte[] to(Rows rows);

    /** Returns the end of the suffixes of the items that {@link #size} counts. Reads only the head. */
    default byte[] membersTo(Rows rows) {
        return to(rows);
    }

    /** Returns the item for which a row stands. */
    List<byte[]> item(Rows rows, Rows.Row row);

    /** Returns the items that follow those of the rows, because they stand in the head. */
    default List<List<byte[]>> lastItems(Rows rows) {
        return List.of();
    }

    /**
     * Adds items in their order. A member that exists is replaced.
     *
     * @param rows as {@link #writable} returns them
     * @throws CommandException if an item has the wrong form, or does not fit to the collection. The caller then
     *     discards the whole write
     */
    void add(Rows rows, List<List<byte[]>> items);
}
