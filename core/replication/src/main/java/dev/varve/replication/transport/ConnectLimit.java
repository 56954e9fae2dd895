package dev.varve.replication.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;

/**
 * The time limit for a new connection between nodes, including the TLS handshake and the greeting.
 *
 * <p>A short limit finds a dead peer quickly, but a node with little processor time never meets it. So the limit grows
 * to twice the duration of a failed attempt. It does not matter which side gave up, so the limits of both sides grow
 * together. A quick refusal changes nothing. The limit returns to its first value after a minute without a slow
 * failure.
 *
 * <p>Thread-safe.
 */
final class ConnectLimit {

    /** The limit does not grow beyond this. */
    static final int MILLIS_MAX = 16_000;

    /**
     * The most that the TCP connection alone may take. The peer's kernel accepts it, however busy the process is. With
     * a longer limit, TCP would retry less and less often, and find a machine late that has come back.
     */
    private static final int TCP_MILLIS_MAX = 2000;

    private static final long KEPT_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final int firstMillis;
    private final Ticker ticker;

    @GuardedBy("this")
    private int grownMillis;

    /** When the last slow attempt failed. */
    @GuardedBy("this")
    private long failedNanos;

    ConnectLimit(int firstMillis, Ticker ticker) {
        this.firstMillis = firstMillis;
        this.ticker = ticker;
    }

    /** Returns the limit for the next attempt. */
    synchronized int millis() {
        return ticker.nanos() - failedNanos < KEPT_NANOS ? Math.max(firstMillis, grownMillis) : firstMillis;
    }

    /** Returns the part of the limit that the TCP connection may take. */
    int tcpMillis() {
        return Math.min(millis(), TCP_MILLIS_MAX);
    }

    /** Notes the failure of an attempt that started at the given time of the ticker. */
    synchronized void failed(long startNanos) {
        long neededMillis = 2 * elapsedMillis(startNanos);
        if (neededMillis > firstMillis) {
            grownMillis = Math.max(millis(), (int) Math.min(neededMillis, MILLIS_MAX));
            failedNanos = ticker.nanos();
        }
    }

    /**
     * Explains why the peer closed a connection during the greeting. The peer gives no reason when its own limit is
     * over, so only the duration of the attempt shows that.
     *
     * @param otherwise the likely reason if the attempt was too short for a timeout
     */
    String whyClosed(long startNanos, String otherwise) {
        long elapsedMillis = elapsedMillis(startNanos);
        return elapsedMillis < firstMillis ? otherwise : timedOut(elapsedMillis);
    }

    /** Describes an attempt that was given up after the given time. */
    static String timedOut(long millis) {
        return "the connection attempt timed out after " + millis + " ms: one of the nodes is overloaded, stopped or"
                + " unreachable";
    }

    private long elapsedMillis(long startNanos) {
        return TimeUnit.NANOSECONDS.toMillis(ticker.nanos() - startNanos);
    }
}
