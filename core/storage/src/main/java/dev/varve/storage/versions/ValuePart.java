package dev.varve.storage.versions;

import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexEntry;
import java.util.function.Predicate;

/**
 * Asks a point read for a part of a value, from one offset (inclusive) to another (exclusive). It selects the values of
 * which that is worth it: long strings, of which it is less than half.
 */
public record ValuePart(int from, int to) implements Predicate<IndexEntry> {

    /** A value of up to this length is always read whole. */
    public static final int WHOLE_BYTES_MAX = 64 << 10;

    @Override
    public boolean test(IndexEntry entry) {
        return entry.kind() == EntryKind.POINTER
                && !entry.attributes()
                && entry.valueLength() > WHOLE_BYTES_MAX
                && to <= entry.valueLength()
                && length() < entry.valueLength() / 2;
    }

    public int length() {
        return to - from;
    }
}
