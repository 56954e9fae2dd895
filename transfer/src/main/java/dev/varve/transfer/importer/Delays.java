package dev.varve.transfer.importer;

import dev.varve.storage.io.Environment;
import dev.varve.transfer.Meter;
import dev.varve.transfer.Wording;
import java.time.Duration;

/**
 * Keeps deadlines in place while the server pauses. A request carries the time that is left, and the server counts it
 * from the write. So a deadline is late by at most the duration of its request, and a slow request must be followed by
 * another one. Thread-safe.
 */
final class Delays {

    private static final int REPEATS_MAX = 2;

    private final Meter progress;

    /** It grows if the server is slow all the time, since repeating each request would make it slower still. */
    private long toleratedMillis = Duration.ofSeconds(2).toMillis();

    Delays(Meter progress) {
        this.progress = progress;
    }

    static long nowMillis() {
        return Environment.system().wallClock().millis();
    }

    /**
     * Returns whether deadlines that were just acknowledged must be sent again.
     *
     * @param repeats how often they were sent again already
     */
    synchronized boolean mustRepeat(long sentAtMillis, int repeats) {
        long millis = nowMillis() - sentAtMillis;
        if (millis <= toleratedMillis) {
            return false;
        } else if (repeats < REPEATS_MAX) {
            return true;
        }
        toleratedMillis = 2 * millis;
        progress.say("Varve answers slowly, so keys may expire up to "
                + Wording.elapsed(Duration.ofMillis(toleratedMillis).toNanos())
                + " late. A lower --parallel shortens that.");
        return false;
    }
}
