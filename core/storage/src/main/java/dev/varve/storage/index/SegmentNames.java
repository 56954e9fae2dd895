package dev.varve.storage.index;

import java.util.stream.LongStream;

/**
 * The names by which the entries of one table refer to segments. Immutable.
 *
 * <pre>
 * name := index of the id's group &lt;&lt; group bits | low group bits of the id
 * </pre>
 *
 * <p>A group is all ids that differ only in their low bits. Groups are numbered in the order in which the table's list
 * of segments first has them. From version 7 on a table has a few groups, although it may point to half of all
 * segments. In older tables each id is a group of its own.
 *
 * @param groups the high bits of the ids of each group
 */
public record SegmentNames(long[] groups, int groupBits) {

    static final int GROUPS_VERSION = 7;

    /** With these bits, a name takes two bytes in the first four groups, and three in the next 508. */
    static final int GROUP_BITS = 12;

    /**
     * Returns the names of a table.
     *
     * @param ids the table's list of segments
     * @param version the version of the table's format
     */
    public static SegmentNames of(LongStream ids, int version) {
        int bits = version >= GROUPS_VERSION ? GROUP_BITS : 0;
        return new SegmentNames(ids.map(id -> id >>> bits).distinct().toArray(), bits);
    }

    /**
     * Returns the id of the segment that an entry names.
     *
     * @throws IllegalArgumentException if the table has no such group
     */
    public long id(long name) {
        long group = name >>> groupBits;
        if (group < 0 || group >= groups.length) {
            throw new IllegalArgumentException("an entry names the unknown segment " + name);
        }
        return groups[(int) group] << groupBits | (name & ((1 << groupBits) - 1));
    }
}
