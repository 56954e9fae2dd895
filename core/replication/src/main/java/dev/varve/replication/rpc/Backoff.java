package dev.varve.replication.rpc;

import dev.varve.storage.StoreException;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Paces the attempts of one request until its deadline. The pauses double up to 100 ms. Not thread-safe. */
public final class Backoff {

    /** The longest pause. */
    public static final long PAUSE_MILLIS_MAX = 100;

    private final Deadline deadline;
    private long pauseMillis;
    private @Nullable StoreException unknown;

    public Backoff(Deadline deadline) {
        this.deadline = deadline;
    }

    /** Returns whether a failed attempt may have taken effect. */
    public boolean mayHaveTakenEffect() {
        return unknown != null;
    }

    /** Repeats an attempt while it fails in a way that may pass, and time is left. */
    public <T> T repeat(Supplier<T> attempt, Predicate<RuntimeException> mayPass) {
        while (true) {
            try {
                return attempt.get();
            } catch (RuntimeException e) {
                if (!mayPass.test(e)) {
                    throw e;
                }
                pauseOrThrow(e);
            }
        }
    }

    /** Returns a test for failures of some kinds. */
    public static Predicate<RuntimeException> after(StoreException.Kind... kinds) {
        return failure ->
                failure instanceof StoreException known && List.of(kinds).contains(known.kind());
    }

    /** Waits before the next attempt, or throws if no time is left for one. */
    public void pauseOrThrow(RuntimeException failure) {
        pauseOrThrow(failure, deadline);
    }

    /**
     * Like the other method, for a failure that gets less time. What it throws never hides an unknown outcome of an
     * earlier attempt.
     */
    public void pauseOrThrow(RuntimeException failure, Deadline until) {
        if (failure instanceof StoreException known && known.outcomeUnknown()) {
            unknown = known;
        }
        if (until.leftMillis() > pauseMillis) {
            until.sleep(pauseMillis);
            pauseMillis = Math.min(PAUSE_MILLIS_MAX, 2 * pauseMillis + 1);
            if (!until.hasPassed()) {
                return;
            }
        }
        throw unknown == null ? failure : unknown;
    }
}
