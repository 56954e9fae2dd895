package dev.varve.sequencer;

import dev.varve.sequencer.collections.DeadRows;
import dev.varve.sequencer.collections.Head;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The overdue keys that a run replaces or deletes. They expire in writes of their own, ahead of the run's write, so
 * that watches and subscribers learn of it. Not thread-safe.
 */
final class Expiries {

    /** The keys of one write, and the rows of their collections. */
    record Part(DeadlineFrames keys, DeadRows rows) {
        Part() {
            this(new DeadlineFrames(), new DeadRows());
        }
    }

    private final int batchBytesMax;
    private final Set<HeldKey> known = new HashSet<>();
    private final List<Part> parts = new ArrayList<>(1);

    Expiries(int batchBytesMax) {
        this.batchBytesMax = batchBytesMax;
    }

    /** @param head null if the key holds a string */
    void add(byte[] key, long deadlineMicros, boolean hasRow, @Nullable Head head) {
        if (!known.add(new HeldKey(key))) {
            return;
        }
        if (parts.isEmpty()
                || parts.getLast().keys.expiredBytes() + parts.getLast().rows.sizeBytes() > batchBytesMax / 2) {
            parts.add(new Part());
        }
        parts.getLast().keys.expire(key, deadlineMicros, hasRow);
        if (head != null) {
            parts.getLast().rows.add(key, head);
        }
    }

    List<Part> parts() {
        return parts;
    }
}
