package dev.varve.redis.types;

import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;
import dev.varve.sequencer.operations.Rows.Visitor;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Sorts one group of <i>ties</i>: long members with the same score and the same first 256 bytes. Their rows are
 * adjacent, but in the order of their digests.
 *
 * <p>A group may be larger than memory, so it is read in passes. Each pass keeps the next names that fit into {@value
 * #PASS_BYTES} bytes. An offset takes a logarithmic number of passes, as in Hoare's quickselect. The digests have
 * shuffled the rows, so the first candidate of a pass is a random pivot.
 */
final class Ties {

    static final int PASS_BYTES = 4 << 20;

    /** A pass keeps at most this much of a name. If that does not decide a comparison, both names are read again. */
    private static final int TAIL_BYTES_MAX = 64 << 10;

    /** The digest of a kept name, and the objects around it. */
    static final int OVERHEAD_BYTES = 112;

    /** The length of the <i>stem</i>, with which all suffixes of a group begin. */
    static final int STEM_BYTES = ScoreKeys.NAME_OFFSET + Names.SHORT_BYTES_MAX;

    /**
     * What a pass keeps of a member.
     *
     * @param tail the first bytes of the name after the stem
     * @param length the length of the whole name
     */
    @SuppressWarnings("ArrayRecordComponent") // Compared only by the method below.
    private record Name(byte[] digest, byte[] tail, int length) {

        long sizeBytes() {
            return OVERHEAD_BYTES + (long) tail.length;
        }
    }

    private final Rows rows;
    private final byte[] stem;
    private final Consumer<Visitor> scan;
    private final Comparator<Name> order;
    private final LongConsumer memory;

    /** Names before this one are left out; null for none. */
    private @Nullable Name first;

    /**
     * @param suffix the suffix of any member of the group
     * @param scan visits the rows of the group
     * @param memory counts the bytes that are kept; negative when they are freed
     */
    Ties(Rows rows, byte[] suffix, Consumer<Visitor> scan, End from, LongConsumer memory) {
        this.rows = rows;
        this.stem = Arrays.copyOf(suffix, STEM_BYTES);
        this.scan = scan;
        Comparator<Name> ascending = this::compare;
        this.order = from == End.FIRST ? ascending : ascending.reversed();
        this.memory = memory;
    }

    /** Returns whether a suffix is that of a long member, which may have ties. */
    static boolean arePossible(byte[] suffix) {
        return suffix.length > STEM_BYTES;
    }

    /** Returns whether two suffixes belong to one group. */
    static boolean are(byte[] suffix, byte[] other) {
        return arePossible(suffix) && arePossible(other) && Arrays.equals(suffix, 0, STEM_BYTES, other, 0, STEM_BYTES);
    }

    /** Returns the rows of the group of a long member. */
    static Span span(byte[] suffix, Range.@Nullable Lexical filter) {
        byte[] to = ScoreKeys.successor(suffix);
        Arrays.fill(to, STEM_BYTES, to.length, (byte) 0xff);
        return new Span(ScoreKeys.successor(Arrays.copyOf(suffix, STEM_BYTES)), to, filter);
    }

    /** Leaves out the members before one, which need not exist any more if its row has the whole name. */
    void startAt(Row member) {
        first = Pass.nameOf(member);
    }

    /** Passes the members to a window in order. Returns whether the window takes more. */
    boolean visit(Window window) {
        Name after = null;
        Name pivotsBefore = null;
        while (true) {
            Pass pass = new Pass(after, pivotsBefore, window);
            scan.accept(pass);
            if (pass.count <= window.skipped()) {
                pass.skip(pass.count);
                return true;
            } else if (pass.upToPivot > window.skipped()) {
                pivotsBefore = pass.pivot;
            } else if (pass.upToPivot > pass.kept.size()) {
                pass.skip(pass.upToPivot);
                after = pass.pivot;
                continue;
            }
            boolean isLast = pass.kept.size() == pass.count;
            after = pass.kept.element();
            boolean takesMore = pass.visitKept();
            if (isLast || !takesMore) {
                return takesMore;
            }
        }
    }

    private int compare(Name one, Name other) {
        int byTails = Arrays.compareUnsigned(one.tail, other.tail);
        if (byTails != 0 || Arrays.equals(one.digest, other.digest)) {
            return byTails;
        }
        int shorterBytes = Math.min(one.length, other.length); // The rows count the longest value that is read.
        memory.accept(shorterBytes);
        int byNames = Arrays.compareUnsigned(row(one).value(), row(other).value());
        memory.accept(-shorterBytes);
        return byNames;
    }

    private Row row(Name name) {
        byte[] suffix = join(0, name.digest);
        return Names.SHORT_BYTES_MAX + name.tail.length == name.length
                ? new LoadedRow(suffix, join(ScoreKeys.NAME_OFFSET, name.tail))
                : new KnownRow(rows, suffix);
    }

    /** Returns the stem from an index on, followed by other bytes. */
    private byte[] join(int from, byte[] rest) {
        return ByteBuffer.allocate(STEM_BYTES - from + rest.length)
                .put(stem, from, STEM_BYTES - from)
                .put(rest)
                .array();
    }

    /** One scan of the group. It counts the members after a name, and keeps the first ones. */
    private final class Pass implements Visitor {

        private final @Nullable Name after;
        private final @Nullable Name pivotsBefore;
        private final Window window;

        /** The last name is at the head. Invariant: it has all names so far that are before {@link #dropped}. */
        final PriorityQueue<Name> kept = new PriorityQueue<>(order.reversed());

        private @Nullable Name dropped;
        private long keptBytes;
        long count;

        @Nullable
        Name pivot;

        /** The number of members up to the pivot, inclusive. */
        long upToPivot;

        Pass(@Nullable Name after, @Nullable Name pivotsBefore, Window window) {
            this.after = after;
            this.pivotsBefore = pivotsBefore;
            this.window = window;
        }

        @Override
        public boolean visit(Row row) {
            Name name = nameOf(row);
            if (after != null ? order.compare(name, after) <= 0 : first != null && order.compare(name, first) < 0) {
                return true;
            }
            count++;
            if (pivot == null && window.skipped() > 0 && isBefore(name, pivotsBefore)) {
                pivot = name;
            }
            if (pivot != null && order.compare(name, pivot) <= 0) {
                upToPivot++;
            }
            if (isBefore(name, dropped)) {
                keep(name);
            }
            return true;
        }

        private static Name nameOf(Row row) {
            byte[] whole = row.value();
            int end = Math.min(whole.length, Names.SHORT_BYTES_MAX + TAIL_BYTES_MAX);
            return new Name(
                    Arrays.copyOfRange(row.suffix(), STEM_BYTES, row.suffix().length),
                    Arrays.copyOfRange(whole, Names.SHORT_BYTES_MAX, end),
                    whole.length);
        }

        private boolean isBefore(Name name, @Nullable Name bound) {
            return bound == null || order.compare(name, bound) < 0;
        }

        private void keep(Name name) {
            count(name.sizeBytes());
            kept.add(name);
            while (keptBytes > PASS_BYTES || kept.size() - window.skipped() > window.remaining()) {
                dropped = kept.remove();
                count(-dropped.sizeBytes());
            }
        }

        private void count(long bytes) {
            memory.accept(bytes);
            keptBytes += bytes;
        }

        /** Ends the pass without a visit, because the window skips so many members. */
        void skip(long members) {
            window.skip(members);
            count(-keptBytes);
        }

        /** Ends the pass. Returns whether the window takes more. */
        boolean visitKept() {
            List<Name> reversed = new ArrayList<>(kept.size());
            while (!kept.isEmpty()) {
                reversed.add(kept.remove());
            }
            boolean takesMore = true;
            while (takesMore && !reversed.isEmpty()) {
                Name name = reversed.removeLast();
                count(-name.sizeBytes());
                takesMore = window.visit(row(name));
            }
            count(-keptBytes);
            return takesMore;
        }
    }
}
