package dev.varve.redis.types;

import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;
import dev.varve.sequencer.operations.Rows.Visitor;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A collection whose members have names. Each member has a row that is sorted by the checksum of its name. So the next
 * checksum is a cursor that needs no state, and a window of checksums is a random sample.
 */
public abstract sealed class NamedCollection permits Hash, MemberSet, SortedSet {

    /** The number of possible checksums. */
    public static final long CHECKSUMS = 1L << Integer.SIZE;

    final Rows rows;

    NamedCollection(Rows rows) {
        this.rows = rows;
    }

    /** Returns the hash, set or sorted set that has these rows. */
    public static NamedCollection of(Rows rows) {
        return switch (rows.type()) {
            case HASH -> new Hash(rows);
            case SET -> new MemberSet(rows);
            case ZSET -> new SortedSet(rows);
            case STRING, LIST, STREAM -> throw new IllegalArgumentException(rows.type() + " has no named members");
        };
    }

    /** Returns the number of members. */
    public long size() {
        return rows.count();
    }

    /** Returns whether the head lists all members. */
    public final boolean isSmall() {
        return rows.isSmall();
    }

    public final boolean contains(byte[] name) {
        return rows.length(Names.suffix(name)) >= 0;
    }

    /** Removes a member, and returns whether it existed. */
    public boolean remove(byte[] name) {
        return rows.delete(Names.suffix(name));
    }

    /** Removes members, and returns how many of them existed. */
    public int removeAll(List<byte[]> names) {
        int removed = 0;
        for (int i = 0; i < names.size(); i++) {
            removed += remove(names.get(i)) ? 1 : 0;
        }
        return removed;
    }

    /** Returns the name of the member that a visited row stands for. */
    public abstract byte[] name(Row row);

    /** Visits one row for each member. */
    public void forEach(Visitor visitor) {
        rows.forEach(visitor);
    }

    /** Visits the rows that find members by their names. Their order is the same in all collections. */
    public final void forEachByName(Visitor visitor) {
        forEachByName(Names.from(0), visitor);
    }

    /** Like {@link #forEachByName(Visitor)}, from the {@linkplain Names#suffix suffix} of a name on. */
    public final void forEachByName(byte[] from, Visitor visitor) {
        rows.scan(from, Names.end(), false, visitor);
    }

    /** Returns the first suffix of the rows that {@link #forEach} visits. */
    public byte[] from() {
        return Names.from(0);
    }

    /** Returns the exclusive end of those suffixes. */
    public byte[] to() {
        return Names.end();
    }

    /**
     * Visits members from a cursor on, and returns the next cursor, or 0 at the end. When the visitor has had enough,
     * it still gets the other members with the same checksum.
     */
    public final long scan(long cursor, Visitor visitor) {
        if (cursor < 0 || cursor >= CHECKSUMS) {
            return 0;
        }
        var page = new Visitor() {
            boolean enough;
            long previous;
            long next;

            @Override
            public boolean visit(Row row) {
                long crc = Names.crc(row.suffix());
                if (enough && crc != previous) {
                    next = crc;
                    return false;
                }
                previous = crc;
                enough |= !visitor.visit(row);
                return true;
            }
        };
        forEachByName(Names.from(cursor), page);
        return page.next;
    }

    /**
     * Returns the suffix of the member that follows so many others in a window of checksums, or null if the window has
     * no more. After the highest checksum, a window goes on with the lowest one.
     */
    public final byte @Nullable [] suffixIn(long firstCrc, long checksums, int index) {
        List<byte[]> found = new ArrayList<>(1);
        int[] skipped = {0};
        Visitor visitor = row -> skipped[0]++ < index || !found.add(row.suffix());
        long end = firstCrc + checksums;
        rows.scan(Names.from(firstCrc), end < CHECKSUMS ? Names.from(end) : Names.end(), false, visitor);
        if (found.isEmpty() && end > CHECKSUMS) {
            rows.scan(Names.from(0), Names.from(end - CHECKSUMS), false, visitor);
        }
        return found.isEmpty() ? null : found.getFirst();
    }

    /** Returns the suffix of the member with a random rank. There must be a member. See {@link Rows#suffixAt}. */
    public final byte[] suffixAtRandom(RandomGenerator random) {
        return rows instanceof HashRows hash
                ? hash.fieldAtRandom(Names.from(0), Names.countedEnd(), random)
                : Objects.requireNonNull(
                        rows.suffixAt(Names.from(0), Names.countedEnd(), false, random.nextLong(size())),
                        "a row of the collection is missing");
    }

    /** Returns the row that a visitor has seen with this suffix. Its value is read on demand. */
    public final Row row(byte[] suffix) {
        return new KnownRow(rows, suffix);
    }
}
