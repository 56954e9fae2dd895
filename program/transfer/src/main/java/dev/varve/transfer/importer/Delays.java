package dev.varve.transfer.importer;

import dev.varve.storage.io.Environment;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps deadlines in place while the server is slow. A request carries the time that is left, and the server counts it
 * from the write. So a deadline is late by at most the duration of its request. After a pause, repeating the request
 * corrects that. If the repetitions are slow too, the deadlines are set as points in time. Thread-safe.
 */
final class Delays {

    private static final int REPEATS_MAX = 2;
    private static final long TOLERATED_MILLIS = Duration.ofSeconds(2).toMillis();

    private final Deadlines exact;

    // Guarded by this.
    private boolean isAlwaysSlow;
    private @Nullable String whyInexact;
    private long lateKeys;
    private long lateMillisMax;

    /** Items whose deadlines may be late by so long. */
    record Late(List<Item> items, long millis) {}

    Delays(Deadlines exact) {
        this.exact = exact;
    }

    static long nowMillis() {
        return Environment.system().wallClock().millis();
    }

    /** Returns null if the items that were just acknowledged have their deadlines. */
    static @Nullable Late late(List<Item> items, long sentAtMillis) {
        long millis = nowMillis() - sentAtMillis;
        return millis > TOLERATED_MILLIS && items.stream().anyMatch(Item::hasDeadline)
                ? new Late(items.stream().filter(Item::hasDeadline).toList(), millis)
                : null;
    }

    /**
     * Returns whether late items are to be sent again. That would only burden a server which is always slow.
     *
     * @param repeats how often they were sent again already
     */
    synchronized boolean mustRepeat(int repeats) {
        isAlwaysSlow |= repeats >= REPEATS_MAX;
        return !isAlwaysSlow;
    }

    /** Sets the exact deadlines of late items, or counts them as a loss. */
    void correct(@Nullable Late late) {
        if (late == null) {
            return;
        }
        String why = whyInexact();
        if (why == null) {
            try {
                exact.set(late.items.stream()
                        .map(item -> new Deadlines.Deadline(item.key(), item.deadlineMillis(), late.millis))
                        .toList());
                return;
            } catch (TransferException e) {
                why = e.getMessage();
            }
        }
        synchronized (this) {
            whyInexact = why;
            lateKeys += late.items.size();
            lateMillisMax = Math.max(lateMillisMax, late.millis);
        }
    }

    private synchronized @Nullable String whyInexact() {
        return whyInexact;
    }

    synchronized List<Loss> losses() {
        if (lateKeys == 0) {
            return List.of();
        }
        String message = "Varve answers slowly, so " + Wording.count(lateKeys, "key") + " may expire up to "
                + Wording.elapsed(Duration.ofMillis(lateMillisMax).toNanos())
                + " late. A lower --parallel shortens that. Exact deadlines need the Redis port of Varve. "
                + whyInexact;
        return List.of(new Loss(Loss.Kind.DEADLINES, message));
    }
}
