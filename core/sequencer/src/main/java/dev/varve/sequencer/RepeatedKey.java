package dev.varve.sequencer;

import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds a key that a write changes more than once. Sorts the changes by their first key: if any two of them overlap,
 * then so do two neighbours.
 */
final class RepeatedKey {

    private RepeatedKey() {}

    /**
     * The keys of one change.
     *
     * @param start the first key
     * @param range null if the change has only that key
     */
    private record Span(byte[] start, @Nullable KeyRange range) {

        boolean reaches(Span next) {
            return range == null ? Arrays.equals(start, next.start) : range.contains(next.start);
        }
    }

    /** A key that occurs more than once; null if there is none. */
    static byte @Nullable [] of(List<Mutation> changes, List<Operation> operations) {
        if (changes.size() + operations.size() < 2) {
            return null;
        }
        List<Span> spans = new ArrayList<>(changes.size() + operations.size());
        operations.forEach(operation -> operation.changedKeys().forEach(key -> spans.add(new Span(key, null))));
        for (Mutation change : changes) {
            switch (change) {
                case Mutation.OfKey one -> spans.add(new Span(one.key(), null));
                case Mutation.DeleteRange delete -> {
                    KeyRange range = delete.range();
                    if (!range.isEmpty()) {
                        spans.add(new Span(range.start() == null ? new byte[0] : range.start(), range));
                    }
                }
            }
        }
        spans.sort((one, other) -> Arrays.compareUnsigned(one.start, other.start));
        for (int i = 1; i < spans.size(); i++) {
            if (spans.get(i - 1).reaches(spans.get(i))) {
                return spans.get(i).start;
            }
        }
        return null;
    }
}
