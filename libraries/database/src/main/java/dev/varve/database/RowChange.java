package dev.varve.database;

import java.util.Map;

/**
 * A change that a {@link TableWatch} reports.
 *
 * @param <V> the type of the values
 */
public sealed interface RowChange<V> {

    /**
     * A row got a value, or a new expiry.
     *
     * @param <V> the type of the value
     */
    record Put<V>(Key key, V value) implements RowChange<V> {}

    /**
     * A row was deleted. It may not have existed.
     *
     * @param <V> the type of the values
     * @param expired whether its time had come
     */
    record Delete<V>(Key key, boolean expired) implements RowChange<V> {}

    /**
     * Another client has deleted all rows of a range, as {@code varve del --prefix} does.
     *
     * @param <V> the type of the values
     */
    record DeleteRange<V>(Range range) implements RowChange<V> {}

    /** Makes the same change in a copy. */
    default void applyTo(Map<Key, V> copy) {
        switch (this) {
            case Put<V> put -> copy.put(put.key(), put.value());
            case Delete<V> delete -> copy.remove(delete.key());
            case DeleteRange<V> delete -> copy.keySet().removeIf(delete.range()::contains);
        }
    }
}
