package dev.varve.storage.engine;

import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;

/**
 * The earliest deadline among the visible puts that its one reader has not taken yet. So that reader knows without a
 * search that no key can have expired. Thread safety: the thread that applies entries calls the package-private
 * methods; any thread calls the public ones.
 */
public final class NewDeadlines {

    private final AtomicLong visible = new AtomicLong(Long.MAX_VALUE);
    private long applied = Long.MAX_VALUE;

    /** Looks at a frame that is about to be applied. */
    void applying(FrameCursor frame) {
        if (frame.deadlineMicros() != 0 && frame.kind() == FrameKind.PUT) {
            applied = Math.min(applied, frame.deadlineMicros());
        }
    }

    /** Called when all applied frames are visible. */
    void published() {
        if (applied != Long.MAX_VALUE) {
            visible.accumulateAndGet(applied, Math::min);
            applied = Long.MAX_VALUE;
        }
    }

    /** Returns the earliest new deadline, or the largest number. */
    public long earliest() {
        return visible.get();
    }

    /** Passes the earliest new deadline on, and forgets it only afterwards. */
    public void take(LongConsumer reader) {
        long taken;
        do {
            taken = visible.get();
            reader.accept(taken);
        } while (!visible.compareAndSet(taken, Long.MAX_VALUE));
    }
}
