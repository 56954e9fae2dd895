package dev.varve.sharding;

import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link RevisionClock} knows of another node, and the state of its exchanges with that node. Silence is counted
 * in ticks, so a pause of this node does not look like the silence of the other one. Not thread-safe.
 */
final class PeerClock {

    /** A node is silent once it has not answered for so many ticks. */
    static final int SILENT_TICKS = 5;

    /** A lease lasts so long from its request. */
    private static final long LEASE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** The node that has granted a lease keeps to it for so many ticks, which take longer than the lease. */
    static final int AWAITED_TICKS = 10;

    /** The other node's clock loses {@link RevisionClock#DRIFT_PPM}, and its ticker may be as much slower. */
    private static final int BOUND_LOSS_PPM = 2 * RevisionClock.DRIFT_PPM;

    /** The estimate of the round trip rises as fast as a bound falls behind. So a few slow answers hardly count. */
    private static final long RISE_MICROS = RevisionClock.TICK_MILLIS * BOUND_LOSS_PPM / 1000;

    final String node;

    private long run;

    /** A lower bound of the node's own clock; null until it has reported. */
    private @Nullable SlowClock bound;

    private long floor;
    private int unansweredTicks;
    private int awaitedTicks;
    private long roundTripMicros;

    private boolean hasLease;
    private long leaseEndNanos;

    /** The writes up to this ticket had begun before the last answered request was sent. */
    private long confirmedTicket;

    private boolean isAsked;
    private boolean isDue;

    /** Whether a request has failed since the last tick. Only a tick repeats it. */
    private boolean hasFailed;

    PeerClock(String node) {
        this.node = node;
    }

    void tick() {
        unansweredTicks = Math.min(SILENT_TICKS, unansweredTicks + 1);
        awaitedTicks = Math.max(0, awaitedTicks - 1);
        roundTripMicros += RISE_MICROS;
        isDue = true;
        hasFailed = false;
    }

    /**
     * Returns whether a request is to be sent now. {@link #answered} or {@link #failed} must then follow.
     *
     * @param isNeeded whether a write or an answer waits for the node
     */
    boolean beginsRequest(boolean isNeeded) {
        if (isAsked || !(isDue || (isNeeded && !hasFailed))) {
            return false;
        }
        isAsked = true;
        isDue = false;
        return true;
    }

    void failed() {
        isAsked = false;
        hasFailed = true;
    }

    /** @param ticket that of the last write which had begun when the request was sent */
    void answered(ClockReport report, long ticket, long askedNanos, long nowNanos) {
        isAsked = false;
        unansweredTicks = 0;
        confirmedTicket = ticket;
        roundTripMicros = Math.min(roundTripMicros, TimeUnit.NANOSECONDS.toMicros(nowNanos - askedNanos));
        heard(report, nowNanos);
        hasLease = report.grantsLease();
        leaseEndNanos = askedNanos + LEASE_NANOS;
    }

    /** Takes a report. A silent node is not awaited: its reports may be late by any time. */
    void heard(ClockReport report, long nowNanos) {
        if (bound == null || run != report.run()) {
            run = report.run();
            bound = new SlowClock(report.ownMicros(), nowNanos, BOUND_LOSS_PPM);
            floor = 0;
            hasLease = false;
        }
        bound = bound.atLeast(report.ownMicros(), nowNanos);
        floor = Math.max(floor, report.floor());
        if (!isSilent()) {
            awaitedTicks = AWAITED_TICKS;
        }
    }

    boolean isSilent() {
        return unansweredTicks == SILENT_TICKS;
    }

    /** Returns whether the node may have a lease of this one. */
    boolean isAwaited() {
        return awaitedTicks > 0;
    }

    /** Returns whether this node has a lease of the other one. */
    boolean hasLease(long nowNanos) {
        return hasLease && nowNanos - leaseEndNanos < 0 && !isSilent();
    }

    boolean hasConfirmed(long ticket) {
        return confirmedTicket >= ticket;
    }

    /** Returns whether each write that begins on the node from now on exceeds a revision. */
    boolean hasPassed(long revision, long nowNanos) {
        return bound != null && Math.max(floor, bound.microsAt(nowNanos)) >= revision;
    }

    long roundTripMicros() {
        return roundTripMicros;
    }
}
