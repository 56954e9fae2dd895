package dev.varve.insight.reports;

import dev.varve.protocol.History;
import dev.varve.protocol.HistorySeries;
import dev.varve.storage.io.OwnedThread;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the history of a server: every two seconds for ten minutes, and every minute for a day. It only reads
 * counters that exist anyway, so requests cost nothing more. It has a thread of its own, because reading may wait for
 * the disk, and the threads for reads should end on an idle server. Thread-safe.
 */
public final class HistoryRecorder {

    private static final Logger logger = LoggerFactory.getLogger(HistoryRecorder.class);

    private static final int STEP_SECONDS = 2;
    private static final long STEP_MILLIS = 1000L * STEP_SECONDS;
    private static final int MINUTE_SECONDS = 60;
    private static final int LASTING_STEPS = 3;

    private final HistoryRing tenMinutes = new HistoryRing(STEP_SECONDS, 10 * MINUTE_SECONDS / STEP_SECONDS);
    private final HistoryRing day = new HistoryRing(MINUTE_SECONDS, 24 * 60);

    // For the recording thread only.
    private @Nullable Vitals stepBegin;
    private @Nullable Vitals minuteBegin;
    private long minute;

    private volatile long lastTime;
    private volatile @Nullable OwnedThread thread;

    /** Starts to record. Called once. */
    public void start(VitalsReader reader, InstantSource wallClock) {
        OwnedThread own = new OwnedThread("varve-history", () -> run(reader, wallClock));
        thread = own;
        own.start();
    }

    private void run(VitalsReader reader, InstantSource wallClock) {
        OwnedThread own = thread;
        while (own != null && !own.isStopping()) {
            long millis = wallClock.millis();
            long step = Math.floorDiv(millis + STEP_MILLIS / 2, STEP_MILLIS); // The nearest one.
            try {
                record(step * STEP_SECONDS, reader.read());
            } catch (RuntimeException | OutOfMemoryError e) {
                logger.debug("The history misses an interval", e);
            }
            long leftMillis = (step + 1) * STEP_MILLIS - wallClock.millis();
            var _ = own.pause(TimeUnit.MILLISECONDS.toNanos(Math.clamp(leftMillis, STEP_MILLIS / 4, 2 * STEP_MILLIS)));
        }
    }

    /**
     * Ends an interval, and begins the next one.
     *
     * @param time in seconds since 1970, a multiple of the step
     */
    void record(long time, Vitals now) {
        long nowMinute = Math.floorDiv(time, MINUTE_SECONDS);
        if (stepBegin != null) {
            tenMinutes.add(time, now.since(stepBegin), now.silentLags());
        }
        stepBegin = now;
        lastTime = time;
        if (minuteBegin == null || nowMinute != minute) {
            if (minuteBegin != null) {
                day.add(nowMinute * MINUTE_SECONDS, now.since(minuteBegin), now.silentLags());
            }
            minuteBegin = now;
            minute = nowMinute;
        }
    }

    /** Returns the intervals of the last day, or of the last ten minutes, that end after a time. */
    History report(boolean ofDay, long afterSeconds) {
        return (ofDay ? day : tenMinutes).after(afterSeconds);
    }

    /** Returns the lowest of the newest three values of a rate, so that a short burst does not count. A gap is 0. */
    public double lastingRate(HistorySeries series) {
        double[] values = tenMinutes
                .after(lastTime - LASTING_STEPS * STEP_SECONDS)
                .of(series)
                .values();
        return values.length < LASTING_STEPS
                ? 0
                : Arrays.stream(values)
                        .map(rate -> Double.isFinite(rate) ? rate : 0)
                        .min()
                        .orElse(0);
    }

    /** Stops recording. The store is not used afterwards. */
    public void close() {
        OwnedThread own = thread;
        if (own != null) {
            own.stop();
            own.join();
        }
    }
}
