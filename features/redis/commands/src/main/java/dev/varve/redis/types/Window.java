package dev.varve.redis.types;

import dev.varve.sequencer.operations.Rows.Row;
import dev.varve.sequencer.operations.Rows.Visitor;

/** Skips some rows, passes the next ones to a visitor, and then ends the scan. */
final class Window implements Visitor {

    private final Visitor visitor;
    private long skipped;
    private long remaining;

    /** @param count at least 1 */
    Window(long skipped, long count, Visitor visitor) {
        this.skipped = skipped;
        this.remaining = count;
        this.visitor = visitor;
    }

    /** Returns how many rows are still to be skipped. */
    long skipped() {
        return skipped;
    }

    /** Returns how many rows the visitor may still get. */
    long remaining() {
        return remaining;
    }

    /** Skips rows that were only counted, at most {@link #skipped}. */
    void skip(long rows) {
        skipped -= rows;
    }

    @Override
    public boolean visit(Row row) {
        if (skipped > 0) {
            skipped--;
            return true;
        }
        return visitor.visit(row) && --remaining > 0;
    }
}
