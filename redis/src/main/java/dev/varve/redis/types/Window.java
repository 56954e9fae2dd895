package dev.varve.redis.types;

import dev.varve.commands.operations.Rows.Row;
import dev.varve.commands.operations.Rows.Visitor;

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

    @Override
    public boolean visit(Row row) {
        return skipped-- > 0 || (visitor.visit(row) && --remaining > 0);
    }
}
