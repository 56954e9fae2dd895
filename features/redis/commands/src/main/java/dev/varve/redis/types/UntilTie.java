package dev.varve.redis.types;

import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;
import dev.varve.sequencer.operations.Rows.Visitor;
import dev.varve.storage.memory.Allocator;
import org.jspecify.annotations.Nullable;

/**
 * Passes the rows of a sorted set to a window, and ends the scan before the first group of {@link Ties}. It holds each
 * long member back until it has seen the next row.
 */
final class UntilTie implements Visitor {

    private final Rows rows;
    private final Window window;
    private @Nullable Row held;
    private byte @Nullable [] tie;

    UntilTie(Rows rows, Window window) {
        this.rows = rows;
        this.window = window;
    }

    @Override
    public boolean visit(Row row) {
        if (held != null && Ties.are(held.suffix(), row.suffix())) {
            tie = row.suffix();
            held = null;
            return false;
        } else if (!release()) {
            return false;
        } else if (!Ties.arePossible(row.suffix())) {
            return window.visit(row);
        }
        // The scan reads a value faster than a later lookup does. But a large one would have to be counted.
        boolean loads = window.skipped() == 0 && row.length() < Allocator.LARGE_BYTES;
        held = loads ? new LoadedRow(row.suffix(), row.value()) : new KnownRow(rows, row.suffix());
        return true;
    }

    /** Called after the scan. Returns a suffix of the group that has ended it, or null. */
    byte @Nullable [] finish() {
        release();
        return tie;
    }

    private boolean release() {
        Row row = held;
        held = null;
        return row == null || window.visit(row);
    }
}
