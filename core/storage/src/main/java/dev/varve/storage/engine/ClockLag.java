package dev.varve.storage.engine;

import dev.varve.storage.files.ClockFile;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.IoErrors;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks how far cluster time lags behind this machine's wall clock. The lag grows when the wall clock is set forward,
 * as after the pause of a virtual machine. A jump over the lag would expire keys that were written after the pause. So
 * cluster time jumps only to the wall clock less the lag, and the {@link ClockFile} keeps the lag for the next start.
 *
 * <p>The lag is never negative, so cluster time never jumps beyond the wall clock. It is measured only after the node
 * has {@linkplain #observe seen} the time of a leader, which may be its own. Thread-safe.
 */
public final class ClockLag {

    private static final Logger logger = LoggerFactory.getLogger(ClockLag.class);

    /** A slower answer of the leader is ignored, since its delay would count as lag. */
    private static final long ANSWER_NANOS_MAX = TimeUnit.MICROSECONDS.toNanos(ClockFile.TOLERANCE_MICROS) / 2;

    /** Cluster time may be so far ahead of its place without a new offset. Keys then expire so much too early. */
    private static final long AHEAD_MICROS_MAX = TimeUnit.MILLISECONDS.toMicros(100);

    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** A leader's cluster time, and the elapsed time of this machine at that moment. */
    private record Observed(long micros, long elapsedNanos) {}

    private final Environment environment;
    private final Path directory;
    private final IntSupplier level;

    private volatile @Nullable Observed observed;

    /** The lag in the file, or the assumed lag if the file cannot be read. Written under this. */
    private volatile long savedMicros;

    /** True if the file could not be read, or its last write failed. Guarded by this. */
    private boolean inDoubt;

    /** When the last write failed, on the ticker; null if it succeeded. Guarded by this. */
    private @Nullable Long failedNanos;

    /**
     * @param loggedMicros the time of the last entry in the log
     * @param level returns the level of the store. At level 0 cluster time never jumps, so it needs no lag
     */
    ClockLag(StoreDirectory store, long loggedMicros, IntSupplier level) {
        this.level = level;
        this.environment = store.environment();
        this.directory = store.path();
        try {
            if (store.namesAtOpening().contains(FileName.CLOCK)) {
                savedMicros = ClockFile.read(environment.files(), directory);
            }
        } catch (IOException e) {
            logger.warn(
                    "cannot read {}: {}. The time since the last write may not count, so keys and secrets with a"
                            + " deadline may stay valid for that much longer. The file is rewritten",
                    directory.resolve(FileName.CLOCK),
                    IoErrors.describe(e));
            savedMicros = ClockFile.lagMicros(environment.wallMicros() - loggedMicros);
            inDoubt = true;
        }
    }

    /** Notes the present cluster time of this node, which leads and will not jump now. */
    void observe(long clusterMicros) {
        observed = new Observed(clusterMicros, environment.ticker().elapsedNanos());
    }

    /**
     * Notes the cluster time that the leader has just reported.
     *
     * @param askedNanos the {@linkplain dev.varve.storage.io.Ticker#elapsedNanos elapsed time} at which it was asked
     */
    public void observe(long clusterMicros, long askedNanos) {
        long nanos = environment.ticker().elapsedNanos();
        if (nanos - askedNanos <= ANSWER_NANOS_MAX) {
            observed = new Observed(clusterMicros, nanos);
        }
    }

    /** Returns the wall clock less the lag: the time to which cluster time may jump, in microseconds since 1970. */
    public long targetMicros() {
        long wallMicros = environment.wallMicros();
        return wallMicros - lagMicros(wallMicros);
    }

    /**
     * Returns the offset by which deadlines are converted to and from the wall clock, for a reading of both clocks. It
     * is the saved lag, usually 0, unless the wall clock has been set since. The measured difference would vary with
     * each node and each start, so a client would not get back the time that it has given.
     */
    public long offsetMicros(long clusterMicros, long wallMicros) {
        Observed from = observed;
        long saved = savedMicros;
        long measured = wallMicros - clusterMicros;
        // The time of a follower is old if its last entry came late.
        return isNear(measured, saved) || (from != null && isNear(wallMicros - leaderMicros(from), saved))
                ? saved
                : measured;
    }

    private static boolean isNear(long measuredMicros, long savedMicros) {
        long change = measuredMicros - savedMicros;
        return change >= -AHEAD_MICROS_MAX && change <= ClockFile.TOLERANCE_MICROS;
    }

    private long leaderMicros(Observed from) {
        return from.micros + TimeUnit.NANOSECONDS.toMicros(environment.ticker().elapsedNanos() - from.elapsedNanos);
    }

    /** Returns the lag in microseconds. */
    long micros() {
        return level.getAsInt() < ClusterLevel.USERS ? 0 : lagMicros(environment.wallMicros());
    }

    /** The wall clock must be read first: a pause before the second reading then makes the lag smaller, not larger. */
    private long lagMicros(long wallMicros) {
        Observed from = observed;
        if (from == null) {
            return savedMicros;
        }
        long now = leaderMicros(from);
        // No jump follows such a clock anyway. As a lag, it would hide the time in which the clock is corrected.
        return ClusterTime.isWrong(now, wallMicros - savedMicros) ? savedMicros : ClockFile.lagMicros(wallMicros - now);
    }

    /** Like {@link #save}, but waits a while after a failure. Called every second. */
    synchronized void look() {
        if (failedNanos == null || environment.ticker().nanos() - failedNanos >= RETRY_NANOS) {
            save();
        }
    }

    /** Writes the file if the lag has changed. A failure is only logged, since the store works without the file. */
    synchronized void save() {
        if (observed == null) {
            return;
        }
        long lag = micros();
        if (!inDoubt && Math.abs(lag - savedMicros) <= ClockFile.TOLERANCE_MICROS) {
            return;
        }
        try {
            ClockFile.write(environment.files(), directory, lag);
            logger.info(
                    "the wall clock is now {} s ahead of cluster time, as after a pause of the machine or a change of"
                            + " its clock. Keys and secrets keep the time that they have left",
                    TimeUnit.MICROSECONDS.toSeconds(lag));
            savedMicros = lag;
            inDoubt = false;
            failedNanos = null;
        } catch (IOException e) {
            if (failedNanos == null) {
                logger.warn(
                        "cannot write {}; will retry: {}. After a restart, keys and secrets could expire {} s early",
                        directory.resolve(FileName.CLOCK),
                        IoErrors.describe(e),
                        TimeUnit.MICROSECONDS.toSeconds(Math.max(0, lag - savedMicros)));
            }
            inDoubt = true;
            failedNanos = environment.ticker().nanos();
        }
    }
}
