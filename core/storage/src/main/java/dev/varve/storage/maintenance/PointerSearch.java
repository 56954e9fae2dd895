package dev.varve.storage.maintenance;

import dev.varve.storage.index.TableReader;
import java.io.IOException;
import java.util.HashSet;
import java.util.Set;

/**
 * Finds the tables that point into some segments. Reads the list of a table that does not only once. Not thread-safe.
 */
final class PointerSearch {

    private Set<Long> segments = Set.of();

    /** Ids of tables that point into none of the segments. */
    private final Set<Long> clean = new HashSet<>();

    /** Sets the segments. What is known stays if they are a part of the previous ones. */
    PointerSearch into(Set<Long> ids) {
        if (!segments.containsAll(ids)) {
            clean.clear();
        }
        segments = Set.copyOf(ids);
        return this;
    }

    /** Also true if the table cannot be read. Its rewrite then reports the failure. */
    boolean finds(TableReader table) {
        if (segments.isEmpty() || clean.contains(table.info().id())) {
            return false;
        }
        try {
            if (table.segmentBytes().bytesIn(segments) > 0) {
                return true;
            }
        } catch (IOException e) {
            return true;
        }
        clean.add(table.info().id());
        return false;
    }
}
