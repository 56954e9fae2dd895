package dev.varve.commands;

import dev.varve.commands.collections.Head;
import dev.varve.commands.collections.StoredRows;
import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.KeyView.KeyVisitor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoredCursor;
import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.function.Predicate;

/** Visits the committed keys of a range with the changes of one command. The command owns none of the keys. */
final class KeyScan {

    private KeyScan() {}

    /**
     * Returns false if the visitor wants no more keys.
     *
     * @param own the keys of the range that the command has changed, with their types; empty if it has deleted them.
     *     The scan consumes the map
     * @param shows tells whether a committed key belongs to the scan, unless it has expired
     */
    static boolean visit(
            KeyRange range,
            StateReader state,
            PriorState prior,
            NavigableMap<byte[], Optional<KeyType>> own,
            Predicate<byte[]> shows,
            KeyVisitor visitor) {
        try (StoredCursor cursor = state.keys().keys(range, Order.ASCENDING, false)) {
            while (StoredRows.next(cursor, prior)) {
                byte[] key = cursor.key();
                boolean isChanged = own.containsKey(key);
                while (!own.isEmpty() && Arrays.compareUnsigned(own.firstKey(), key) <= 0) {
                    if (!visit(own.pollFirstEntry(), visitor)) {
                        return false;
                    }
                }
                if (!isChanged
                        && shows.test(key)
                        && !prior.isGone(key, cursor.deadlineMicros())
                        && !visitor.visit(key, () -> Head.typeAt(cursor))) {
                    return false;
                }
            }
        }
        boolean more = true;
        while (more && !own.isEmpty()) {
            more = visit(own.pollFirstEntry(), visitor);
        }
        return more;
    }

    private static boolean visit(Map.Entry<byte[], Optional<KeyType>> change, KeyVisitor visitor) {
        return change.getValue().isEmpty() || visitor.visit(change.getKey(), change.getValue()::orElseThrow);
    }
}
