package dev.varve.sharding.jobs;

import dev.varve.sharding.catalogue.Job;
import org.jspecify.annotations.Nullable;

/**
 * Gives up a split or merge whose write has failed for a minute. Each attempt can hold up the writes of clients, and
 * long commands may follow each other for ever. For one step of one job; not thread-safe.
 */
final class WritePatience {

    private static final int CAUSE_CHARS_MAX = 300;

    private boolean fails;
    private long sinceNanos;

    /** Returns the action that follows an order, or the cancellation in its place. */
    Action after(@Nullable Job job, Action then, long nowNanos) {
        if (job == null
                || !job.isUnwritten()
                || job.step() != Job.Step.WRITE
                || job.isCancelling()
                || !(then instanceof Action.Wait(String why))
                || why.isEmpty()) {
            return then;
        }
        sinceNanos = fails ? sinceNanos : nowNanos;
        fails = true;
        return nowNanos - sinceNanos < JobSteps.PATIENCE.toNanos()
                ? then
                : new Action.Write(job.cancelling("it could not be written for a minute: "
                        + why.substring(0, Math.min(why.length(), CAUSE_CHARS_MAX))));
    }

    /** Forgets the failures. A time without a leader is no time of attempts. */
    void reset() {
        fails = false;
    }
}
