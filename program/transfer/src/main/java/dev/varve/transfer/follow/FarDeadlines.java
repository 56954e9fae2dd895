package dev.varve.transfer.follow;

import java.time.Duration;

/**
 * Keeps deadlines aside during a move, by postponing each into the years 3642 to 3921.
 *
 * <p>So nothing expires, and yet a deadline stays with its key or field: {@code RENAME} moves it, {@code SET} clears
 * it, and it ends with the last member of a collection. The last step subtracts the same time from every deadline in
 * that window. It can be repeated, since no result lies in the window.
 */
final class FarDeadlines {

    /** The deadlines up to the year 2248 are postponed. Later ones need no protection. */
    private static final long WINDOW_MILLIS = 1L << 43;

    /** The window must end before 2^46 ms, the latest deadline of a field. */
    static final long START_MILLIS = 6 * WINDOW_MILLIS;

    static final long END_MILLIS = START_MILLIS + WINDOW_MILLIS;

    /** A server converts a deadline between its clocks, so one at an edge could cross it. */
    private static final long MARGIN_MILLIS = Duration.ofDays(30).toMillis();

    private FarDeadlines() {}

    /** Returns the deadline that stands for a real one during the move. */
    static long postponed(long millis) {
        if (millis < WINDOW_MILLIS - MARGIN_MILLIS) {
            return START_MILLIS + Math.max(millis, MARGIN_MILLIS);
        }
        boolean looksPostponed = millis >= START_MILLIS - MARGIN_MILLIS && millis < END_MILLIS + MARGIN_MILLIS;
        return looksPostponed ? START_MILLIS - MARGIN_MILLIS : millis;
    }

    /** Returns the deadline that the last step will set. */
    static long real(long millis) {
        return isPostponed(millis) ? millis - START_MILLIS : millis;
    }

    /** Returns whether a deadline lies in the window. */
    static boolean isPostponed(long millis) {
        return millis >= START_MILLIS && millis < END_MILLIS;
    }

    /** Returns false if a key with this time left has certainly no postponed deadline. */
    static boolean mayBePostponed(Duration timeLeft) {
        return timeLeft.toMillis() > START_MILLIS - WINDOW_MILLIS;
    }
}
