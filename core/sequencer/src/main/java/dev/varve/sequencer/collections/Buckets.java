package dev.varve.sequencer.collections;

import static java.util.Objects.requireNonNull;

import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The numbers of rows in adjacent ranges of suffixes. An object is either one range, or two objects side by side, and
 * so the root of an AVL tree. One range is a <em>bucket</em> if its rows are counted, and otherwise a <em>gap</em>.
 *
 * <p>Immutable. A change takes logarithmic time, and shares the rest of the tree. So a reader keeps the counts of its
 * revision without a lock, and a write adds its own changes without a copy.
 */
public final class Buckets {

    /** The memory of an object, and that of an array besides its bytes. */
    static final int OBJECT_BYTES = 48;

    static final int ARRAY_BYTES = 20;

    /** The first suffix, and the exclusive end. Invariant: the first is the lower one. */
    final byte[] from;

    final byte[] to;

    /** The rows of all buckets. */
    final long rows;

    /** Whether there is no gap. */
    final boolean isCounted;

    final int memoryBytes;

    /** The size for which a bucket was made. With twice as many rows it becomes a gap, and is then counted in parts. */
    private final int usualRows;

    private final byte height;
    private final @Nullable Buckets left;
    private final @Nullable Buckets right;

    private Buckets(byte[] from, byte[] to, long rows, int usualRows) {
        this.from = from;
        this.to = to;
        this.rows = rows;
        this.isCounted = usualRows > 0;
        this.memoryBytes = OBJECT_BYTES + ARRAY_BYTES + from.length;
        this.usualRows = usualRows;
        this.height = 0;
        this.left = null;
        this.right = null;
    }

    private Buckets(Buckets left, Buckets right) {
        assert Arrays.equals(left.to, right.from) : "the ranges are not adjacent";
        this.from = left.from;
        this.to = right.to;
        this.rows = left.rows + right.rows;
        this.isCounted = left.isCounted && right.isCounted;
        this.memoryBytes =
                (int) Math.min(Integer.MAX_VALUE, (long) OBJECT_BYTES + left.memoryBytes + right.memoryBytes);
        this.usualRows = 0;
        this.height = (byte) (1 + Math.max(left.height, right.height));
        this.left = left;
        this.right = right;
    }

    static Buckets gap(byte[] from, byte[] to) {
        return new Buckets(from, to, 0, 0);
    }

    /** Returns a gap of all suffixes that begin with a byte below 0xff. */
    static Buckets gap(byte kind) {
        return gap(new byte[] {kind}, new byte[] {(byte) (kind + 1)});
    }

    static Buckets bucket(byte[] from, byte[] to, long rows, int usualRows) {
        return new Buckets(from, to, rows, usualRows);
    }

    // ---- Reading ----

    /** Returns the bucket or gap in which a scan of a range begins. */
    Buckets first(byte[] low, byte[] high, boolean descending) {
        return firstPart(low, high, descending, -1);
    }

    /**
     * Returns the largest subtree in which a scan of a range begins, and which the scan {@linkplain #isPassed passes}.
     * Without such a subtree, returns the {@link #first} bucket or gap.
     */
    Buckets firstPart(byte[] low, byte[] high, boolean descending, long rowsMax) {
        Buckets part = this;
        while (part.height > 0 && !part.isPassed(low, high, rowsMax)) {
            byte[] border = part.left().to;
            part = (descending ? isBelow(border, high) : !isBelow(low, border)) ? part.right() : part.left();
        }
        return part;
    }

    /** Returns whether all rows are counted, lie within a range, and are at most so many. */
    boolean isPassed(byte[] low, byte[] high, long rowsMax) {
        return isCounted && rows <= rowsMax && isWithin(low, high);
    }

    boolean isWithin(byte[] low, byte[] high) {
        return !isBelow(from, low) && !isBelow(high, to);
    }

    /** Visits the largest subtrees that have no gap. */
    void forEachCounted(Consumer<Buckets> action) {
        if (isCounted) {
            action.accept(this);
        } else if (height > 0) {
            left().forEachCounted(action);
            right().forEachCounted(action);
        }
    }

    // ---- Changing ----

    /** Counts a row that is added (1) or removed (-1). Ignores a suffix in a gap, or outside the range. */
    Buckets add(byte[] suffix, int change) {
        if (change == 0 || isBelow(suffix, from) || !isBelow(suffix, to)) {
            return this;
        }
        Buckets bucket = first(suffix, to, false);
        long changed = bucket.rows + change;
        if (!bucket.isCounted) {
            return this;
        } else if (changed < 0 || changed > 2L * bucket.usualRows) {
            return with(gap(bucket.from, bucket.to));
        }
        Buckets now = bucket(bucket.from, bucket.to, changed, bucket.usualRows);
        return changed == 0 ? with(now) : replace(now);
    }

    private Buckets replace(Buckets bucket) {
        if (height == 0) {
            return bucket;
        }
        return isBelow(bucket.from, left().to)
                ? new Buckets(left().replace(bucket), right())
                : new Buckets(left(), right().replace(bucket));
    }

    /** Turns all buckets that a range touches into a gap. */
    Buckets forget(byte[] low, byte[] high) {
        if (!isBelow(max(low, from), min(high, to))) {
            return this;
        }
        Buckets first = first(low, high, false);
        return !first.isCounted && !isBelow(first.to, high) ? this : with(gap(first.from, first(low, high, true).to));
    }

    /** Replaces a part of the range. What remains of a bucket that is cut becomes a gap. */
    Buckets with(Buckets part) {
        Buckets joined = isBelow(from, part.from) ? concat(slice(from, part.from), part) : part;
        return isBelow(part.to, to) ? concat(joined, slice(part.to, to)) : joined;
    }

    /** Returns a part of the range that is not empty. What remains of a bucket that is cut becomes a gap. */
    Buckets slice(byte[] low, byte[] high) {
        if (isWithin(low, high)) {
            return this;
        } else if (height == 0) {
            return gap(max(low, from), min(high, to));
        } else if (!isBelow(left().to, high)) {
            return left().slice(low, high);
        } else if (!isBelow(low, left().to)) {
            return right().slice(low, high);
        }
        return join(left().slice(low, high), right().slice(low, high));
    }

    /** Joins adjacent trees. Where they meet, two gaps become one, and so do two buckets that are small together. */
    static Buckets concat(Buckets low, Buckets high) {
        Buckets last = low.first(low.from, low.to, true);
        Buckets first = high.first(high.from, high.to, false);
        int usualRows = Math.max(last.usualRows, first.usualRows);
        boolean fit = last.rows == 0 || first.rows == 0 || last.rows + first.rows <= usualRows;
        if (last.isCounted != first.isCounted || !fit) {
            return join(low, high);
        }
        Buckets joined = new Buckets(last.from, first.to, last.rows + first.rows, usualRows);
        joined = low.height == 0 ? joined : join(low.slice(low.from, last.from), joined);
        return high.height == 0 ? joined : join(joined, high.slice(first.to, high.to));
    }

    private static Buckets join(Buckets low, Buckets high) {
        if (low.height > high.height + 1) {
            return balanced(low.left(), join(low.right(), high));
        } else if (high.height > low.height + 1) {
            return balanced(join(low, high.left()), high.right());
        }
        return new Buckets(low, high);
    }

    /** Joins trees whose heights differ by at most two. */
    private static Buckets balanced(Buckets low, Buckets high) {
        if (low.height > high.height + 1) {
            Buckets inner = low.right();
            return inner.height <= low.left().height
                    ? new Buckets(low.left(), new Buckets(inner, high))
                    : new Buckets(new Buckets(low.left(), inner.left()), new Buckets(inner.right(), high));
        } else if (high.height > low.height + 1) {
            Buckets inner = high.left();
            return inner.height <= high.right().height
                    ? new Buckets(new Buckets(low, inner), high.right())
                    : new Buckets(new Buckets(low, inner.left()), new Buckets(inner.right(), high.right()));
        }
        return new Buckets(low, high);
    }

    int height() {
        return height;
    }

    private Buckets left() {
        return requireNonNull(left);
    }

    private Buckets right() {
        return requireNonNull(right);
    }

    static boolean isBelow(byte[] suffix, byte[] other) {
        return Arrays.compareUnsigned(suffix, other) < 0;
    }

    static byte[] min(byte[] suffix, byte[] other) {
        return isBelow(suffix, other) ? suffix : other;
    }

    static byte[] max(byte[] suffix, byte[] other) {
        return isBelow(suffix, other) ? other : suffix;
    }
}
