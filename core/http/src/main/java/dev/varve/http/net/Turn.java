package dev.varve.http.net;

import java.util.concurrent.TimeUnit;

/**
 * Limits the time for which one connection keeps its event loop. One read from a socket can bring thousands of requests
 * that are answered at once. Used only on that loop.
 */
final class Turn {

    static final long NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    private long round = -1;
    private long beganNanos;
    private boolean over;

    /**
     * Notes an answer. The first one in a round of the loop begins a turn.
     *
     * @return true if this answer ends the turn. The caller must then arrange for {@link #resume} in a later round
     */
    boolean endsWith(long presentRound, long nowNanos) {
        if (presentRound != round) {
            round = presentRound;
            beganNanos = nowNanos;
        }
        if (over || nowNanos - beganNanos <= NANOS) {
            return false;
        }
        over = true;
        return true;
    }

    /** Returns whether further requests have to wait until the other connections have had their turns. */
    boolean isOver() {
        return over;
    }

    void resume() {
        over = false;
    }
}
