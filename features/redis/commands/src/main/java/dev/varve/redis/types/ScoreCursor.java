package dev.varve.redis.types;

import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;
import dev.varve.sequencer.operations.Rows.Visitor;
import dev.varve.storage.StoreException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Visits the members of a sorted set in the order of {@code ZRANGE}, in several calls. Of a group of {@link Ties} it
 * remembers the digests of the next members, so that not each call sorts the group again. Not thread-safe.
 *
 * <p>A <i>position</i> lets another cursor go on, also if the set has changed. It is a border between suffixes. Within
 * a group it names the next member instead: {@code suffix nameLength:i32 tail}, where the tail is the start of the name
 * after its first 256 bytes.
 */
public final class ScoreCursor {

    /** Their digests take about 800 KiB. */
    private static final int SORTED_MEMBERS_MAX = 16 << 10;

    /** A position must fit into a URL. */
    private static final int TAIL_BYTES_MAX = 4 << 10;

    private static final int SUFFIX_BYTES = Ties.STEM_BYTES + Names.DIGEST_BYTES;
    private static final int TAIL_OFFSET = SUFFIX_BYTES + Integer.BYTES;

    private final Rows rows;
    private final End from;
    private final int sortedMax;
    private final int freeBytes;

    /** The rows that follow the {@link #group}, or else all that are left. */
    private Span rest;

    private @Nullable Group group;

    /**
     * @param membersMax how many members the caller may want
     * @param freeBytes the memory that the cursor may use without announcing it
     */
    public ScoreCursor(Rows rows, End from, long membersMax, int freeBytes) {
        SortedSet set = new SortedSet(rows);
        this.rows = rows;
        this.from = from;
        this.sortedMax = (int) Math.min(membersMax + 1, SORTED_MEMBERS_MAX);
        this.freeBytes = freeBytes;
        this.rest = new Span(set.from(), set.to(), null);
    }

    /** Skips the members before a position, which may be any bytes. Called before the first visit. */
    public void seek(byte[] position) {
        if (position.length >= TAIL_OFFSET && ScoreKeys.is(position)) {
            Group entered = new Group(Arrays.copyOf(position, SUFFIX_BYTES));
            entered.position = position;
            group = entered;
            skipTo(from == End.FIRST ? entered.span.to() : entered.span.from());
        } else if (position.length > 0) {
            skipTo(position);
        }
    }

    private void skipTo(byte[] border) {
        if (from == End.FIRST && Arrays.compareUnsigned(border, rest.from()) > 0) {
            rest = new Span(border, rest.to(), null);
        } else if (from == End.LAST && Arrays.compareUnsigned(border, rest.to()) < 0) {
            rest = new Span(rest.from(), border, null);
        }
    }

    /** Returns the position of the next member. */
    public byte[] position() {
        return group == null ? start(rest) : group.position();
    }

    private byte[] start(Span span) {
        return from == End.FIRST ? span.from() : span.to();
    }

    /** Returns the memory that {@link #sort} needs, if a visit has ended because of that; else 0. */
    public long sortBytes() {
        return group != null && group.needsSort() && group.sortBytes > freeBytes ? group.sortBytes : 0;
    }

    /** Sorts the next members if a visit has ended because of that. The caller holds {@link #sortBytes}. */
    public void sort() {
        if (group != null && group.needsSort()) {
            group.sort();
        }
    }

    /**
     * Visits members until the visitor returns false, or until {@link #sort} is needed. The member that the visitor has
     * refused is the first one of the next call.
     *
     * @return false if no member is left
     */
    public boolean visit(Visitor visitor) {
        while (true) {
            if (group != null && !group.visit(visitor)) {
                return true;
            }
            group = null;
            if (Arrays.compareUnsigned(rest.from(), rest.to()) >= 0) {
                return false;
            }
            byte[][] refused = {null};
            UntilTie untied = new UntilTie(rows, new Window(0, Long.MAX_VALUE, row -> {
                refused[0] = visitor.visit(row) ? null : row.suffix();
                return refused[0] == null;
            }));
            rows.scan(rest.from(), rest.to(), from == End.LAST, untied);
            byte[] tie = untied.finish();
            byte[] next = refused[0];
            if (next != null) { // A long member may get ties before the next page is read.
                skipTo(start(Ties.arePossible(next) ? Ties.span(next, null) : rest.startingAt(from, next)));
                return true;
            } else if (tie == null) {
                return false;
            }
            Group entered = new Group(tie);
            group = entered;
            rest = rest.beside(from.opposite(), entered.span);
        }
    }

    /** The group of ties that the cursor has reached. */
    private final class Group {
        final Span span;

        /** The memory for sorting: the names that a pass keeps, and two whole ones that it compares. */
        final long sortBytes;

        /** The position within this group at which the cursor has begun, until the first sort; or null. */
        byte @Nullable [] position;

        private final byte[] stem;

        /** The next members. Unless these are all, the last one is only the start of the next sort. */
        private final Deque<byte[]> digests = new ArrayDeque<>();

        private boolean hasAll;

        Group(byte[] suffix) {
            this.span = Ties.span(suffix, null);
            this.stem = Arrays.copyOf(suffix, Ties.STEM_BYTES);
            long[] kept = {0};
            long[] longest = {0};
            scan(row -> {
                kept[0] += Ties.OVERHEAD_BYTES + row.length() - Names.SHORT_BYTES_MAX;
                longest[0] = Math.max(longest[0], row.length());
                return true;
            });
            this.sortBytes = Math.min(kept[0], Ties.PASS_BYTES) + 2 * longest[0];
        }

        private void scan(Visitor visitor) {
            rows.scan(span.from(), span.to(), false, visitor);
        }

        boolean needsSort() {
            return !hasAll && digests.size() <= 1;
        }

        /** Returns true if the group has no further member. */
        boolean visit(Visitor visitor) {
            while (!hasAll || !digests.isEmpty()) {
                if (needsSort() && sortBytes > freeBytes) {
                    return false;
                } else if (needsSort()) {
                    sort();
                } else if (visitor.visit(next())) {
                    digests.remove();
                } else {
                    return false;
                }
            }
            return true;
        }

        private Row next() {
            return new KnownRow(
                    rows,
                    ByteBuffer.allocate(SUFFIX_BYTES)
                            .put(stem)
                            .put(digests.element())
                            .array());
        }

        void sort() {
            Ties ties = new Ties(rows, stem, this::scan, from, _ -> {});
            if (position != null || !digests.isEmpty()) {
                ties.startAt(position != null ? named(position) : next());
            }
            position = null;
            digests.clear();
            hasAll = ties.visit(new Window(
                    0, sortedMax, row -> digests.add(Arrays.copyOfRange(row.suffix(), stem.length, SUFFIX_BYTES))));
        }

        /** Returns the member of a position, or else a name with the same place among the members. */
        private Row named(byte[] at) {
            byte[] suffix = Arrays.copyOf(at, SUFFIX_BYTES);
            if (rows.length(suffix) >= 0) {
                return new KnownRow(rows, suffix);
            }
            int tailBytes = Math.min(at.length - TAIL_OFFSET, TAIL_BYTES_MAX);
            byte[] name = ByteBuffer.allocate(Names.SHORT_BYTES_MAX + tailBytes)
                    .put(stem, ScoreKeys.NAME_OFFSET, Names.SHORT_BYTES_MAX)
                    .put(at, TAIL_OFFSET, tailBytes)
                    .array();
            if (name.length != ByteBuffer.wrap(at).getInt(SUFFIX_BYTES)) {
                requireNoneBeginsWith(name);
            }
            return new LoadedRow(suffix, name);
        }

        private void requireNoneBeginsWith(byte[] prefix) {
            scan(row -> {
                if (row.length() >= prefix.length
                        && Arrays.equals(row.value(), 0, prefix.length, prefix, 0, prefix.length)) {
                    throw new StoreException(
                            StoreException.Kind.INVALID_ARGUMENT,
                            "the member at which this page begins is gone, and others have the same score and the"
                                    + " same first " + prefix.length + " bytes; begin again with the first page");
                }
                return true;
            });
        }

        byte[] position() {
            if (position != null || digests.isEmpty()) {
                return position != null ? position : start(span);
            }
            Row member = next();
            int length = member.length();
            int tailBytes = length > freeBytes ? 0 : Math.min(length - Names.SHORT_BYTES_MAX, TAIL_BYTES_MAX);
            ByteBuffer out = ByteBuffer.allocate(TAIL_OFFSET + tailBytes)
                    .put(member.suffix())
                    .putInt(length);
            return (tailBytes == 0 ? out : out.put(member.value(), Names.SHORT_BYTES_MAX, tailBytes)).array();
        }
    }
}
