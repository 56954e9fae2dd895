package dev.varve.redis.types;

import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;

/** A set: one row for each member. The value is empty, or the whole name if that is long. */
public final class MemberSet extends NamedCollection {

    private static final byte[] EMPTY = {};

    public MemberSet(Rows rows) {
        super(rows);
    }

    /** Adds a member, and returns whether it is new. Otherwise nothing changes. */
    public boolean add(byte[] name) {
        byte[] suffix = Names.suffix(name);
        if (rows.length(suffix) >= 0) {
            return false;
        }
        rows.add(suffix, Names.isLong(name) ? name : EMPTY);
        return true;
    }

    @Override
    public byte[] name(Row row) {
        return nameOf(row);
    }

    /** Returns the member that a visited row stands for. */
    public static byte[] nameOf(Row row) {
        return Names.isLongIn(row.suffix()) ? row.value() : Names.in(row.suffix());
    }
}
