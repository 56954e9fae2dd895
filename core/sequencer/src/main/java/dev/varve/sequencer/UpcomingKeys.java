package dev.varve.sequencer;

import dev.varve.storage.format.DeadlineRow;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The hashes of the keys that expire next. While keys expire all the time, it lets a plain write of any other key go
 * without a lookup. Thread-safe.
 */
final class UpcomingKeys {

    private static final int ROWS_MAX = 4096;

    /** Invariant: once there are hashes, they include each key whose deadline is before this time. */
    private final AtomicLong untilMicros;

    /** Sorted; null until the keys are read. */
    private volatile int @Nullable [] hashes;

    UpcomingKeys(long untilMicros) {
        this.untilMicros = new AtomicLong(untilMicros);
    }

    /** Reads the keys. Each write that becomes visible from now on must be {@linkplain #added reported}. */
    void read(StateReader state, long fromMicros) {
        DueKeys due = DueKeys.read(state, DeadlineRow.of(fromMicros), untilMicros.get(), ROWS_MAX, false);
        added(due.nextMicros());
        hashes = due.all()
                .map(DeadlineRow::key)
                .mapToInt(Arrays::hashCode)
                .sorted()
                .toArray();
    }

    /** Called for a key that the hashes may lack. */
    void added(long deadlineMicros) {
        if (deadlineMicros < untilMicros.get()) {
            untilMicros.accumulateAndGet(deadlineMicros, Math::min);
        }
    }

    /** Returns the time before which no other key expires. */
    long untilMicros() {
        return hashes == null ? 0 : untilMicros.get();
    }

    /** Returns a time before which a key does not expire; 0 if nothing is known. */
    long earliestMicros(byte[] key) {
        int[] known = hashes;
        return known == null || Arrays.binarySearch(known, Arrays.hashCode(key)) >= 0 ? 0 : untilMicros.get();
    }
}
