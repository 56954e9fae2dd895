package dev.varve.storage.log;

import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.TimeJumps;
import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Cluster time, as this node knows it: microseconds since 1970. Each log entry has the cluster time at which it was
 * logged. Deadlines are compared with this clock and never with a wall clock, so that a wrong wall clock expires
 * nothing.
 *
 * <p>A follower adds the time elapsed since it got the last entry to the time of that entry. A leader or a single
 * server {@linkplain #lead leads} the time: it goes on from its time as a follower, may {@linkplain #jump jump} forward
 * at the beginning, and then counts elapsed time alone. The leader of a shard also jumps later, and may
 * {@linkplain #slowDown slow down}, to stay near the time of the root.
 *
 * <p>Thread-safe.
 */
public final class ClusterClock {

    /**
     * A point in time, from which the clock goes on.
     *
     * @param micros cluster time
     * @param nanos elapsed time then, on the ticker
     * @param jumpedMicros the sum of all jumps so far, or {@link #UNKNOWN}
     * @param slow whether the clock loses one part in {@link #SLOW_PARTS} from then on
     */
    private record Point(long micros, long nanos, long jumpedMicros, boolean slow) {

        Point(long micros, long nanos, long jumpedMicros) {
            this(micros, nanos, jumpedMicros, false);
        }
    }

    private static final long SLOW_PARTS = 1000;

    /** Stands for a time, or a sum of jumps, that this node does not know. */
    public static final long UNKNOWN = -1;

    private final Ticker ticker;

    /** The time of the last entry, and when this node got it. */
    private volatile Point logged;

    /** Where this node began to lead the time, or jumped; null while it follows. */
    private volatile @Nullable Point led;

    /** Where this node jumped, until an entry of the log has the new sum of all jumps. */
    private volatile @Nullable Point unlogged;

    /** The sum of all jumps in the last entry that got one. */
    private volatile long stampedJumpsMicros = UNKNOWN;

    /** @param lastLoggedMicros the time of the last entry in the log */
    public ClusterClock(Ticker ticker, long lastLoggedMicros) {
        this.ticker = ticker;
        this.logged = new Point(lastLoggedMicros, ticker.elapsedNanos(), UNKNOWN);
    }

    /** Returns the time of this node now, in microseconds since 1970. */
    public long micros() {
        return micros(now(), ticker.elapsedNanos());
    }

    /** Returns the time less all jumps, on a node that leads the time. */
    public long steadyMicros() {
        Point now = now();
        return micros(now, ticker.elapsedNanos()) - Math.max(0, now.jumpedMicros);
    }

    /** Returns the time if this node leads it and has decided on its first jump, otherwise {@link #UNKNOWN}. */
    public long ledMicros() {
        Point leading = led;
        return leading == null || leading.jumpedMicros == UNKNOWN ? UNKNOWN : micros(leading, ticker.elapsedNanos());
    }

    private Point now() {
        Point leading = led;
        return leading == null ? logged : leading;
    }

    private static long micros(Point from, long nanos) {
        long elapsed = TimeUnit.NANOSECONDS.toMicros(nanos - from.nanos);
        return from.micros + (from.slow ? elapsed - elapsed / SLOW_PARTS : elapsed);
    }

    /** Records the time of the last entry in the log of a member, which has just got it. */
    public void logged(long micros) {
        logged = new Point(micros, ticker.elapsedNanos(), UNKNOWN);
    }

    /** Starts to lead the time, from now on. */
    public synchronized void lead() {
        long nanos = ticker.elapsedNanos();
        led = new Point(micros(now(), nanos), nanos, UNKNOWN);
    }

    /**
     * Jumps forward to a time, if it is later. Does nothing on a follower.
     *
     * @param jumpedMicros the sum of all jumps before this node began to lead, see {@link TimeJumps}
     * @return by how much it has jumped
     */
    public synchronized long jump(long jumpedMicros, long toMicros) {
        Point leading = led;
        if (leading == null) {
            return 0;
        }
        long before = leading.jumpedMicros == UNKNOWN ? jumpedMicros : leading.jumpedMicros;
        long nanos = ticker.elapsedNanos();
        long now = micros(leading, nanos);
        long jump = Math.max(0, toMicros - now);
        Point from = new Point(now + jump, nanos, before + jump);
        if (jump > 0 || leading.equals(unlogged)) {
            unlogged = from;
        }
        led = from;
        return jump;
    }

    /** Like {@link #jump}, on a leader that has decided on its first jump. Does nothing on any other node. */
    public void advance(long toMicros) {
        if (toMicros > micros()) {
            synchronized (this) {
                if (ledMicros() != UNKNOWN) {
                    jump(UNKNOWN, toMicros);
                }
            }
        }
    }

    /** Lets the clock run a thousandth slower, or at its usual speed again. Does nothing on a follower. */
    public synchronized void slowDown(boolean slow) {
        Point leading = led;
        if (leading != null && leading.slow != slow) {
            long nanos = ticker.elapsedNanos();
            Point from = new Point(micros(leading, nanos), nanos, leading.jumpedMicros, slow);
            if (leading.equals(unlogged)) {
                unlogged = from;
            }
            led = from;
        }
    }

    /** Follows the time of the log again. */
    public synchronized void follow() {
        led = null;
        unlogged = null;
    }

    /**
     * Returns the time for the next entry. Adds the sum of all jumps to its frames if the log does not have it yet. The
     * caller ensures that the log has the entries in the order of these calls.
     *
     * @param first true if the entry has no client write to which the row can belong
     */
    public long stamp(FrameEncoder frames, boolean first) {
        Point now = now();
        if (unlogged != null && now.equals(unlogged)) {
            TimeJumps.add(frames, first, now.jumpedMicros);
            stampedJumpsMicros = now.jumpedMicros;
        }
        return micros(now, ticker.elapsedNanos());
    }

    /** Called when the log has an entry with the sum of all jumps for good. A jump since its stamp stays due. */
    public void jumpLogged() {
        if (unlogged != null) {
            synchronized (this) {
                Point due = unlogged;
                if (due != null && due.jumpedMicros == stampedJumpsMicros) {
                    unlogged = null;
                }
            }
        }
    }
}
