package dev.varve.storage;

/**
 * A cursor of {@link StoredKeys}. Its {@link #value} reads the value if that was not read ahead.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public interface StoredCursor extends Cursor {

    /** True if the current key holds a collection. Its value is then the attributes and the head. */
    boolean isHead();

    /** The length of the current value in bytes. Does not read the value. */
    int valueLength();

    /** True if {@link #value} returns without reading. */
    default boolean hasValue() {
        return false;
    }
}
