package dev.varve.database;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The first rows of a range.
 *
 * @param <V> the type of the values
 * @param next the key of the last row if more may follow, for {@link Range#after}; null at the end of the range
 */
public record Page<V>(List<Row<V>> rows, @Nullable Key next) {

    /** Returns the values of the rows. */
    public List<V> values() {
        return rows.stream().map(Row::value).toList();
    }
}
