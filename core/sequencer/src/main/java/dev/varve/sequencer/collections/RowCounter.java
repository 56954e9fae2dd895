package dev.varve.sequencer.collections;

import static dev.varve.sequencer.collections.Buckets.isBelow;

import org.jspecify.annotations.Nullable;

/**
 * Counts and skips rows for one command, as that command sees them. It has its own {@link Buckets} for the suffixes
 * that begin with one byte, and reads only the rows of the buckets in which a range begins and ends.
 *
 * <p>The {@link StoredCounts} fill a gap, with the changes of pending writes and of the command on top. Where they
 * cannot, the counter counts the rows for itself. Not thread-safe.
 */
final class RowCounter {

    private final KeyRows collection;
    private final OuterRows rows;
    private final KeyRows.Owner owner;
    private final ReadCosts costs;
    private final int bucketRows;

    /** Null until a question needs them. */
    private @Nullable Buckets buckets;

    RowCounter(KeyRows collection, OuterRows rows, KeyRows.Owner owner, ReadCosts costs, int bucketRows) {
        this.collection = collection;
        this.rows = rows;
        this.owner = owner;
        this.costs = costs;
        this.bucketRows = bucketRows;
    }

    /** Returns whether a range is not empty, and lies within the suffixes that begin with one byte below 0xff. */
    static boolean takes(byte[] from, byte[] to) {
        return from.length > 0 && from[0] != -1 && isBelow(from, to) && from[0] == to[0];
    }

    /** See {@link dev.varve.sequencer.operations.Rows#count(byte[], byte[], long)}. */
    long count(byte[] from, byte[] to, long readsMax) {
        Walk walk = new Walk(from, to, false, Long.MAX_VALUE);
        return walk.run(readsMax) ? Long.MAX_VALUE - walk.skipped : -1;
    }

    /** See {@link dev.varve.sequencer.operations.Rows#suffixAt}. */
    byte @Nullable [] suffixAt(byte[] from, byte[] to, boolean descending, long index) {
        Walk walk = new Walk(from, to, descending, index);
        if (index < bucketRows) {
            walk.scan(from, to);
        } else {
            var _ = walk.run(Long.MAX_VALUE);
        }
        return walk.found;
    }

    /** Counts a row that the command has added (1) or removed (-1). */
    void add(byte[] suffix, int change) {
        buckets = buckets == null ? null : buckets.add(suffix, change);
    }

    /** Notes that the command has deleted a range. */
    void forget(byte[] from, byte[] to) {
        buckets = buckets == null ? null : buckets.forget(from, to);
    }

    boolean hasBuckets() {
        return buckets != null && buckets.rows > 0;
    }

    /** Passes rows from one end of a range, until it has skipped enough or has reached the other end. */
    private final class Walk {
        private final boolean descending;

        /** The rest of the range. */
        private byte[] from;

        private byte[] to;

        /** The rows that are still to be skipped. */
        long skipped;

        /** The suffix of the row that follows them. */
        byte @Nullable [] found;

        Walk(byte[] from, byte[] to, boolean descending, long skipped) {
            this.from = from;
            this.to = to;
            this.descending = descending;
            this.skipped = skipped;
        }

        /** Returns false if it would have to count more than about so many rows of gaps. */
        boolean run(long readsMax) {
            Buckets known = buckets;
            if (known == null || known.from[0] != from[0]) {
                known = fill(Buckets.gap(from[0]), 0);
                buckets = known;
            }
            Buckets first = known.first(from, to, false);
            if (!first.isCounted && !isBelow(first.to, to) && endsSoon()) {
                return true;
            }
            for (long reads = 0; found == null && isBelow(from, to); ) {
                costs.spend(1, 0);
                Buckets part = known.firstPart(from, to, descending, skipped);
                if (part.isCounted) {
                    pass(part);
                } else if (reads >= readsMax) {
                    return false;
                } else {
                    Buckets filled = fill(part, Math.clamp(skipped, 1, readsMax - reads));
                    reads += filled.rows;
                    known = known.with(filled);
                    buckets = known;
                }
            }
            return true;
        }

        /** Tries a short scan, so that a question about few rows costs no memory. Returns whether that was enough. */
        private boolean endsSoon() {
            long tried = Math.min(skipped, 2L * bucketRows);
            Walk trial = new Walk(from, to, descending, tried);
            trial.scan(from, to);
            if (trial.found != null && tried < skipped) {
                return false;
            }
            skipped -= tried - trial.skipped;
            found = trial.found;
            return true;
        }

        private void pass(Buckets part) {
            if (part.isPassed(from, to, skipped)) {
                skipped -= part.rows;
            } else if (part.rows > 0) {
                scan(Buckets.max(from, part.from), Buckets.min(to, part.to));
            }
            from = descending ? from : part.to;
            to = descending ? part.from : to;
        }

        void scan(byte[] low, byte[] high) {
            Generation generation = rows.generation();
            rows.scan(generation.rowKey(low), generation.rowKey(high), descending, (rowKey, _, _) -> {
                costs.spend(1, 0);
                if (skipped == 0) {
                    found = generation.suffix(rowKey);
                    return false;
                }
                skipped--;
                return true;
            });
        }

        /** Returns the counts of a gap. Unless no rows are wanted, they have the bucket that the walk meets next. */
        private Buckets fill(Buckets gap, long rowsWanted) {
            CountRequest request = new CountRequest(
                    rows.generation(),
                    gap,
                    Buckets.max(from, gap.from),
                    Buckets.min(to, gap.to),
                    descending,
                    rowsWanted,
                    bucketRows,
                    collection.count(),
                    collection.sizeBytes());
            Buckets stored = rows.counts(request, owner);
            Buckets known = stored == null ? gap : stored;
            Buckets next = request.firstIn(known);
            return rowsWanted == 0 || next.isCounted
                    ? known
                    : known.with(request.count(rows.source(), next, bucketRows, costs));
        }
    }
}
