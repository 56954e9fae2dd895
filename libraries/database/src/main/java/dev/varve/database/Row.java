package dev.varve.database;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A row of a table.
 *
 * @param <V> the type of the value
 * @param ttl the time that the row had left when it was read; null if it does not expire
 */
public record Row<V>(Key key, V value, @Nullable Duration ttl) {}
