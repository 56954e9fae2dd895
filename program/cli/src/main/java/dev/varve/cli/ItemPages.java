package dev.varve.cli;

import dev.varve.client.CollectionPart;
import dev.varve.client.RangeReader;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The first items of one collection, part by part as they arrive. */
final class ItemPages {

    private final RangeReader reader;
    private final CollectionPart first;
    private @Nullable CollectionPart next;
    private long left;
    private boolean isCut;

    /** @param reader has the further parts, and nothing else */
    ItemPages(CollectionPart first, RangeReader reader, long limit) {
        this.reader = reader;
        this.first = first;
        this.next = first;
        this.left = limit;
    }

    CollectionPart first() {
        return first;
    }

    /** Returns some items, or null after the last ones. */
    @Nullable
    List<List<byte[]>> next() {
        CollectionPart part = next != null ? next : isCut ? null : (CollectionPart) reader.nextListed();
        next = null;
        if (part == null) {
            return null;
        }
        int taken = (int) Math.min(left, part.items().size());
        left -= taken;
        isCut = taken < part.items().size();
        return part.items().subList(0, taken);
    }

    /** Returns whether the limit has left items out. */
    boolean isCut() {
        return isCut;
    }
}
