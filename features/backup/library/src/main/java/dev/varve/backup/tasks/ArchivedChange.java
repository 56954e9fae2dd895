package dev.varve.backup.tasks;

import dev.varve.sequencer.collections.Head;
import dev.varve.storage.KeyRange;
import java.time.Instant;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * One change of a user's key in the log archive, without its value.
 *
 * @param time when it was written, by the wall clock
 * @param incarnation incarnation of the store
 * @param revision commit revision of its write; the changes of a batch share one
 * @param key the key, or the start of a range
 * @param end the exclusive end of a range; empty if there is none
 * @param valueBytes the size of the value of a put
 * @param head of a put that creates or changes a collection, its state afterwards; otherwise null
 */
@SuppressWarnings("ArrayRecordComponent") // Changes are printed, never compared.
public record ArchivedChange(
        Instant time,
        long incarnation,
        long revision,
        Kind kind,
        byte[] key,
        byte[] end,
        int valueBytes,
        @Nullable Head head) {

    /** The kinds of changes that a watch reports. */
    public enum Kind {
        PUT,
        DELETE,
        EXPIRE,
        DELETE_RANGE
    }

    ArchivedChange at(long other) {
        return other == revision
                ? this
                : new ArchivedChange(time, incarnation, other, kind, key, end, valueBytes, head);
    }

    /** True if the change affects a key of a range. */
    public boolean touches(KeyRange range) {
        byte[] first = range.start() == null ? new byte[0] : range.start();
        byte[] limit = range.end();
        // The least key that is in the range and not below this change.
        byte[] least = Arrays.compareUnsigned(key, first) >= 0 ? key : first;
        boolean covered = kind == Kind.DELETE_RANGE
                ? end.length == 0 || Arrays.compareUnsigned(least, end) < 0
                : Arrays.equals(least, key);
        return covered && (limit == null || Arrays.compareUnsigned(least, limit) < 0);
    }
}
