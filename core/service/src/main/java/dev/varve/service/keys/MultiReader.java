package dev.varve.service.keys;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Receives the answer to a {@link MultiRead}: either all its {@link #strings} at once, or a {@link #range} with a query
 * for each key, and then one for each range.
 */
public interface MultiReader extends RangeReader {

    /**
     * A key with its string.
     *
     * @param expiresInMillis -1 if the key does not expire
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    record Found(byte[] key, byte[] value, long revision, long expiresInMillis) {}

    /**
     * The read has only keys, and their values have fitted into {@link #memoryFor}.
     *
     * @param strings one for each key, and null if that is missing
     * @param revision all writes of the keys that the result lacks have a higher commit revision
     */
    void strings(List<@Nullable Found> strings, long revision);
}
