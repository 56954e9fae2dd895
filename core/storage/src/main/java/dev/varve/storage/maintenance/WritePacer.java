package dev.varve.storage.maintenance;

import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.WaitLog;
import dev.varve.storage.versions.TimeLine;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.DoubleSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Slows writers when flushing, merging or collection falls behind. The delay grows with the debt, so that writers never
 * have to stop.
 *
 * <p>Without debt nobody waits. With debt, all writers share one rate. It falls geometrically with the debt, from a
 * rate that no current machine reaches to one with which the background work certainly keeps up. Somewhere in between
 * the debt stops growing. Each writer reserves time for its bytes on a common time line, and waits until that time is
 * over.
 *
 * <p>A single server calls {@link #pace}. The leader of a cluster must not block, and also heeds the debts of other
 * replicas. It calls {@link #delayNanos} and {@link #recordDelay}, and holds back the writes itself.
 *
 * <p>Thread-safe. A waiting thread should hold no lock that readers need.
 */
public final class WritePacer {

    /** The rate with the smallest debt, in bytes of log a second. */
    static final double FASTEST = 256 << 20;

    /** The rate with a debt of 1, in bytes of log a second. */
    static final double SLOWEST = 1 << 20;

    /** Writes up to this size are so many that only few of them should wait. */
    private static final int SMALL_BYTES = 512;

    /** Small writes wait only when their delays add up to this. Then they also cause fewer context switches. */
    private static final long SMALL_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    /** Writers count as waiting for so long after the last delay. */
    private static final long WAITING_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The log names the cause whenever the delays add up to this, but at most once in {@link #LOG_PAUSE_NANOS}. */
    private static final long LOGGED_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long LOG_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(1);

    private static final Logger logger = LoggerFactory.getLogger(WritePacer.class);

    private final Ticker ticker;
    private final Consumer<String> log;
    private final TimeLine time;
    private final DoubleSupplier flushDebt;
    private final DoubleSupplier mergeDebt;
    private final DoubleSupplier spaceDebt;
    private final WaitLog waits = new WaitLog();
    private final LongAdder flushNanos = new LongAdder();
    private final LongAdder mergeNanos = new LongAdder();
    private final LongAdder spaceNanos = new LongAdder();
    private final LongAdder replicaNanos = new LongAdder();

    /** When a writer was last delayed because of merges or collection. */
    private volatile long waitedNanos;

    /** The delays since the last line in the log. Guarded by this, like the time of that line. */
    private long unloggedNanos;

    private long loggedNanos;

    /**
     * @param flushDebt how far flushing is behind, from 0 (not at all) to 1
     * @param mergeDebt how far merging is behind, from 0 to 1
     * @param spaceDebt how far collection is behind, from 0 to 1
     */
    public WritePacer(Ticker ticker, DoubleSupplier flushDebt, DoubleSupplier mergeDebt, DoubleSupplier spaceDebt) {
        this(ticker, flushDebt, mergeDebt, spaceDebt, logger::info);
    }

    WritePacer(
            Ticker ticker,
            DoubleSupplier flushDebt,
            DoubleSupplier mergeDebt,
            DoubleSupplier spaceDebt,
            Consumer<String> log) {
        long now = ticker.nanos();
        this.ticker = ticker;
        this.log = log;
        this.waitedNanos = now - WAITING_NANOS;
        this.loggedNanos = now - LOG_PAUSE_NANOS;
        this.time = new TimeLine(ticker);
        this.flushDebt = flushDebt;
        this.mergeDebt = mergeDebt;
        this.spaceDebt = spaceDebt;
    }

    /** Delays a write of the given number of bytes of log, if there is debt. */
    public void pace(long bytes) {
        long nanos = reserve(bytes);
        if (nanos > 0) {
            LockSupport.parkNanos(this, nanos);
        }
    }

    /** Returns the delay of a write, and records it with its reason. */
    long reserve(long bytes) {
        double debt = debt();
        long nanos = debt > 0 ? delayNanos(bytes, debt) : 0;
        if (nanos > 0) {
            recordDelay(nanos, 0);
        }
        return nanos;
    }

    /** Returns how far this store is behind: the largest of its three debts. Never blocks. */
    public double debt() {
        return Math.max(Math.max(flushDebt.getAsDouble(), mergeDebt.getAsDouble()), spaceDebt.getAsDouble());
    }

    /**
     * Returns the {@link #debt} for a leader on another node, which delays the writers. They then count as
     * {@linkplain #waitsForMerges waiting} here too.
     */
    public double reportDebt() {
        double debt = debt();
        if (debt > 0 && debt > flushDebt.getAsDouble()) {
            waitedNanos = ticker.nanos();
        }
        return debt;
    }

    /**
     * Records that writers wait from now on, with the largest debt as the reason.
     *
     * @param replicaDebt how far the other replicas of the store are behind
     */
    public void recordDelay(long nanos, double replicaDebt) {
        double flush = flushDebt.getAsDouble();
        double merge = mergeDebt.getAsDouble();
        double space = spaceDebt.getAsDouble();
        double debt = Math.max(Math.max(flush, merge), Math.max(space, replicaDebt));
        long now = ticker.nanos();
        String reason;
        if (debt == flush) {
            flushNanos.add(nanos);
            reason = "(flush): writing memtables to disk is behind";
        } else if (debt == merge) {
            mergeNanos.add(nanos);
            waitedNanos = now;
            reason = "(merge): merging tables is behind";
        } else if (debt == space) {
            spaceNanos.add(nanos);
            waitedNanos = now;
            reason = "(space): freeing the space of old values is behind";
        } else {
            replicaNanos.add(nanos);
            reason = "(replica): other nodes are behind";
        }
        waits.add(now, now + nanos);
        if (isLogDue(now, nanos)) {
            log.accept("writes are throttled to %d MiB a second %s"
                    .formatted(Math.round(TimeLine.between(FASTEST, SLOWEST, debt) / (1 << 20)), reason));
        }
    }

    private synchronized boolean isLogDue(long nowNanos, long delayNanos) {
        unloggedNanos += delayNanos;
        if (unloggedNanos < LOGGED_NANOS || nowNanos - loggedNanos < LOG_PAUSE_NANOS) {
            return false;
        }
        unloggedNanos = 0;
        loggedNanos = nowNanos;
        return true;
    }

    /** How long a write should wait now, with a debt above 0. Reserves its time on the time line. Never blocks. */
    public long delayNanos(long bytes, double debt) {
        double rate = TimeLine.between(FASTEST, SLOWEST, debt);
        return bytes <= SMALL_BYTES ? time.take(bytes, rate, SMALL_WAIT_NANOS) : time.take(bytes, rate);
    }

    /** True if a writer was recently delayed because merging or collection is behind. */
    public boolean waitsForMerges() {
        return ticker.nanos() - waitedNanos < WAITING_NANOS;
    }

    /** Returns when writers were delayed. */
    public WaitLog waits() {
        return waits;
    }

    /** How long writers were delayed because flushing was behind. */
    long flushNanos() {
        return flushNanos.sum();
    }

    /** How long writers were delayed because merging was behind. */
    long mergeNanos() {
        return mergeNanos.sum();
    }

    /** How long writers were delayed because collection was behind. */
    long spaceNanos() {
        return spaceNanos.sum();
    }

    /** How long writers were delayed because other replicas were behind. */
    public long replicaNanos() {
        return replicaNanos.sum();
    }
}
