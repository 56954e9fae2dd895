package dev.varve.storage;

import org.jspecify.annotations.Nullable;

/**
 * A key or a row as it is stored: see {@link StoredKeys}.
 *
 * @param revision the revision of the write that set it; its origin, if it has one
 * @param deadlineMicros the deadline of the key in microseconds since 1970, or 0 if it has none
 * @param isHead true if the key holds a collection. Its value is then the attributes and the head
 * @param length the length of the value in bytes
 * @param value null if it was not asked for
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public record Stored(long revision, long deadlineMicros, boolean isHead, int length, byte @Nullable [] value) {

    /** The answer may need the disk. */
    public static final Stored COLD = new Stored(-1, 0, false, 0, null);

    /** In a page of keys from another node: the key is a {@linkplain StoredCursor#pausing pause}. */
    public static final Stored PAUSE = new Stored(0, 0, false, 0, null);

    /** True for {@link #PAUSE}. */
    public boolean isPause() {
        return revision == 0;
    }

    /** True for {@link #COLD}. */
    public boolean isCold() {
        return revision < 0;
    }
}
