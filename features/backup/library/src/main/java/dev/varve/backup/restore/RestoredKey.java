package dev.varve.backup.restore;

import dev.varve.sequencer.collections.Head;
import org.jspecify.annotations.Nullable;

/**
 * A key as it was at a restored moment.
 *
 * @param value empty for a collection or a chunked string
 * @param head null for a plain string. {@link RestoredKeys#rows} reads the members or chunks of other keys
 * @param deadlineMicros in the old cluster's time; 0 if the key does not expire
 */
public record RestoredKey(
        byte[] key, byte[] value, @Nullable Head head, long deadlineMicros) {

    public boolean isCollection() {
        return head != null && !head.isChunked();
    }
}
