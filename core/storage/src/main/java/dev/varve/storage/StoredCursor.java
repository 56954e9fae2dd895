package dev.varve.storage;

import dev.varve.storage.format.Attributes;
import dev.varve.storage.versions.RangeReader;

/**
 * A cursor of {@link StoredKeys}. Its {@link #value} reads the value if that was not read ahead.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public interface StoredCursor extends Cursor {

    /** The number of absent keys that one {@linkplain #pausing pause} stands for. */
    int PAUSE_KEYS = RangeReader.PAUSE_KEYS;

    /**
     * Bounds the work of each move, and returns this cursor. It then also stops at a <em>pause</em> whenever it has
     * passed {@link #PAUSE_KEYS} deleted or expired keys. There the caller can yield its thread, or end a page. Must be
     * called before the first move.
     */
    StoredCursor pausing();

    /** True if the cursor is at a pause. It then has only a {@link #key}, which does not exist. */
    boolean isPause();

    /** True if the current key is known to expire at its deadline. For any other key, its deadline row decides. */
    default boolean isSureToExpire() {
        return false;
    }

    /** True if the current key holds a collection. Its value is then the attributes and the head. */
    boolean isHead();

    @Override
    default String type() {
        return isHead() ? Attributes.typeName(value()) : Attributes.STRING;
    }

    /** The length of the current value in bytes. Does not read the value. */
    int valueLength();

    /** True if {@link #value} returns without reading. */
    default boolean hasValue() {
        return false;
    }
}
