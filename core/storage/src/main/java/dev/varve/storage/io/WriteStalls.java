package dev.varve.storage.io;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts and logs stalls: the times in which all writes of a store stand still. A stall counts from its start, so the
 * metrics show it while it lasts. The log names stalls of a second or more, at most once in ten seconds for each
 * reason. Thread-safe.
 */
public final class WriteStalls {

    private static final Logger logger = LoggerFactory.getLogger(WriteStalls.class);

    private static final long LOGGED_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long LOG_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** Every durable write waits for the disk. That is a stall only from this duration on. */
    private static final long SLOW_DISK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** What writes wait for. */
    public enum Reason {
        /** All memtables are full. */
        FLUSH,
        /** The next segment of the log is not ready. */
        SEGMENT,
        /** A write or fsync of the log is slow. */
        DISK;

        /** Returns the name in metrics and in the log. */
        public String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private final Ticker ticker;
    private final Consumer<String> log;

    /** The tallies are guarded by this. */
    private final Map<Reason, Tally> tallies = new EnumMap<>(Reason.class);

    @GuardedBy("this")
    private boolean writesLog;

    @GuardedBy("this")
    private long logWriteBeganNanos;

    private static final class Tally {
        long count;

        /** The duration of the stalls that have ended. */
        long endedNanos;

        /** The number of threads that wait. Their waits are one stall. */
        int waiting;

        long beganNanos;
        boolean logged;
        long loggedNanos;
    }

    public WriteStalls(Ticker ticker) {
        this(ticker, logger::warn);
    }

    WriteStalls(Ticker ticker, Consumer<String> log) {
        this.ticker = ticker;
        this.log = log;
    }

    /**
     * Waits while writes are blocked, and records that as a stall. An interrupt does not end the wait, and stays set.
     *
     * @param changed is signalled when writes may go on. The caller holds its lock
     * @param cause says what the wait is for, and is asked again while the wait lasts
     */
    public void await(Reason reason, Condition changed, BooleanSupplier blocked, Supplier<String> cause) {
        if (!blocked.getAsBoolean()) {
            return;
        }
        boolean interrupted = false;
        begin(reason);
        try {
            while (blocked.getAsBoolean()) {
                String waitsFor = cause.get(); // After the wait, the work has moved on.
                try {
                    var _ = changed.awaitNanos(LOGGED_NANOS);
                } catch (InterruptedException e) {
                    interrupted = true;
                }
                report(reason, presentNanos(reason), waitsFor);
            }
        } finally {
            end(reason);
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Records the time at which a write of the log and its fsync begin. One such write runs at a time. */
    public synchronized void logWriteBegins(long nowNanos) {
        writesLog = true;
        logWriteBeganNanos = nowNanos;
    }

    /** Records the time at which that write has ended. */
    public void logWriteEnds(long nowNanos) {
        long nanos;
        synchronized (this) {
            nanos = slowDiskNanos(nowNanos);
            writesLog = false;
            if (nanos > 0) {
                tally(Reason.DISK).count++;
                tally(Reason.DISK).endedNanos += nanos;
            }
        }
        report(Reason.DISK, nanos, "the disk was slow to write and fsync the log");
    }

    /** Logs a write of the log that does not end. Its own thread cannot, so another must call this now and then. */
    public void look() {
        report(Reason.DISK, slowDiskNanos(ticker.nanos()), "the disk has not finished a write or fsync of the log");
    }

    /** Returns the duration of the present write of the log; 0 unless it is a stall. */
    private synchronized long slowDiskNanos(long nowNanos) {
        return writesLog && nowNanos - logWriteBeganNanos >= SLOW_DISK_NANOS ? nowNanos - logWriteBeganNanos : 0;
    }

    /** Returns the number of stalls, including one that has not ended. */
    public synchronized long count(Reason reason) {
        return tally(reason).count + (reason == Reason.DISK && presentNanos(reason) > 0 ? 1 : 0);
    }

    /** Returns the duration of all stalls, including one that has not ended. */
    public synchronized long nanos(Reason reason) {
        return tally(reason).endedNanos + presentNanos(reason);
    }

    private synchronized Tally tally(Reason reason) {
        return tallies.computeIfAbsent(reason, _ -> new Tally());
    }

    private synchronized void begin(Reason reason) {
        Tally tally = tally(reason);
        if (tally.waiting++ == 0) {
            tally.count++;
            tally.beganNanos = ticker.nanos();
        }
    }

    private synchronized void end(Reason reason) {
        Tally tally = tally(reason);
        tally.endedNanos += tally.waiting == 1 ? presentNanos(reason) : 0;
        tally.waiting--;
    }

    private synchronized long presentNanos(Reason reason) {
        if (reason == Reason.DISK) {
            return slowDiskNanos(ticker.nanos());
        }
        Tally tally = tally(reason);
        return tally.waiting == 0 ? 0 : ticker.nanos() - tally.beganNanos;
    }

    private void report(Reason reason, long nanos, String cause) {
        if (nanos >= LOGGED_NANOS && mayLog(tally(reason))) {
            log.accept("writes have stalled for %d ms (%s): %s"
                    .formatted(TimeUnit.NANOSECONDS.toMillis(nanos), reason.label(), cause));
        }
    }

    private synchronized boolean mayLog(Tally tally) {
        long now = ticker.nanos();
        if (tally.logged && now - tally.loggedNanos < LOG_PAUSE_NANOS) {
            return false;
        }
        tally.logged = true;
        tally.loggedNanos = now;
        return true;
    }
}
