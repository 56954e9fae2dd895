package dev.varve.backupserver;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.StoreListener;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.YieldingRate;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Slows backups while writers wait longer than usual for the fsyncs of the log. It follows the fsyncs also between
 * backups, and so knows their usual duration.
 *
 * <p>Writers cannot slow a backup below their own rate: as many bytes as they log are sent at the backup's full rate.
 * Otherwise a backup under steady load would take longest when its hold fills the disk fastest. Thread-safe.
 */
final class BackupRate implements StoreListener {

    /** A backup keeps at least this share of its rate, so that it ends in a foreseeable time. */
    private static final double LEAST = 0.25;

    private static final double LESS = 0.9;

    /** Long compared with a backup. Otherwise the latency during a backup would become the usual latency. */
    private static final Duration FORGETS = Duration.ofHours(1);

    /** Up to this much idle time is made up for: the command asks for nothing while it verifies and stores a file. */
    private static final long MADE_UP_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final Ticker ticker;

    /** The share of its rate that each backup gets now. */
    private final YieldingRate share;

    private final AtomicLong loggedBytes = new AtomicLong();

    BackupRate(Ticker ticker) {
        this.ticker = ticker;
        this.share = new YieldingRate(ticker, LEAST, 1, LESS, FORGETS);
    }

    @Override
    public void synced(long nanos, int writes, long bytes) {
        if (writes > 0) {
            share.waited(nanos);
            loggedBytes.addAndGet(bytes);
        }
    }

    /** @param bytesPerSecond the highest rate; 0 for no limit */
    Pace pace(long bytesPerSecond) {
        return new Pace(bytesPerSecond);
    }

    /** The rate of one hold, which all its downloads share. */
    final class Pace {

        private final long bytesPerSecond;

        /** When the next piece may be sent. */
        @GuardedBy("this")
        private long nextNanos = ticker.nanos();

        /** The logged bytes that earlier pieces have matched. */
        @GuardedBy("this")
        private long matchedBytes = loggedBytes.get();

        private Pace(long bytesPerSecond) {
            this.bytesPerSecond = bytesPerSecond;
        }

        /** Counts a piece, and returns how many nanoseconds the next one must wait. */
        synchronized long sent(int bytes) {
            if (bytesPerSecond == 0) {
                return 0;
            }
            long now = ticker.nanos();
            long logged = loggedBytes.get();
            matchedBytes = Math.max(matchedBytes, logged - bytesPerSecond); // Old writes do not count.
            long matched = Math.min(bytes, logged - matchedBytes);
            matchedBytes += matched;
            double weighted = matched + (bytes - matched) / share.bytesPerSecond();
            long ahead = Math.max(nextNanos - now, -MADE_UP_NANOS) + (long) (weighted * 1e9 / bytesPerSecond);
            nextNanos = now + ahead;
            return Math.max(0, ahead);
        }
    }
}
