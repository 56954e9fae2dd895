package dev.varve.replication.transfer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.group.RaftProposer;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.YieldingRate;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Limits the rate at which checkpoints are sent: computes how long each piece has to wait. All transfers share the
 * rate. It is the fastest one unless entries that this node proposes are slowed down. Then it falls, to a quarter of
 * the fastest rate at the lowest. The beginning of each transfer always uses the fastest rate. Thread-safe.
 */
public final class ByteRate implements RaftProposer.Watch {

    /**
     * The lowest rate, as a part of the fastest one. With less, the log that is kept for the fetching nodes would grow
     * for too long.
     */
    static final double LEAST = 0.25;

    /**
     * This many bytes of each transfer are sent at the fastest rate, even if writes are slowed down. They take seconds.
     * At a quarter of the rate they would take half a minute, during which the receiving node counts in no majority.
     */
    static final long URGENT_BYTES = 256L << 20;

    /**
     * While a receiving node syncs and verifies files, it asks for nothing. At the beginning of a transfer, up to this
     * much idle time is made up for. Otherwise the node would be ready only after twice the time.
     */
    private static final long MADE_UP_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final double LESS = 0.8;

    /**
     * Long compared with the time to send a checkpoint. Otherwise the latency during a transfer would become the
     * expected latency.
     */
    private static final Duration FORGETS = Duration.ofHours(1);

    private final Ticker ticker;
    private final long fastest;
    private final YieldingRate rate;

    /** The time at which the next piece may be sent. */
    @GuardedBy("this")
    private long nextNanos;

    public ByteRate(Ticker ticker, long fastest) {
        this.ticker = ticker;
        this.fastest = fastest;
        this.rate = new YieldingRate(ticker, LEAST * fastest, fastest, LESS, FORGETS);
        this.nextNanos = ticker.nanos();
    }

    @Override
    public void proposed() {
        rate.began();
    }

    @Override
    public void ended(long nanos) {
        rate.ended(nanos);
    }

    /** Reserves time for a page of a merge, which is never urgent. Returns how many nanoseconds it has to wait. */
    public long reserve(int bytes) {
        return reserve(bytes, URGENT_BYTES);
    }

    /**
     * Reserves time for a piece, and returns how many nanoseconds the piece has to wait.
     *
     * @param before the bytes that were requested before in the same transfer; see {@link #URGENT_BYTES}
     */
    synchronized long reserve(int bytes, long before) {
        long now = ticker.nanos();
        boolean urgent = before < URGENT_BYTES;
        long earliest = urgent ? now - MADE_UP_NANOS : now;
        long begin = nextNanos - earliest > 0 ? nextNanos : earliest;
        double bytesPerSecond = urgent ? fastest : rate.bytesPerSecond();
        nextNanos = begin + (long) (bytes * TimeUnit.SECONDS.toNanos(1) / bytesPerSecond);
        return Math.max(0, begin - now);
    }
}
