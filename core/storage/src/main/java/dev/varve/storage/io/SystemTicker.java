package dev.varve.storage.io;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.concurrent.TimeUnit;

/**
 * The clocks of the machine. Java's own monotonic clock stands still while Linux or macOS sleeps. So
 * {@link #elapsedNanos} reads {@code CLOCK_BOOTTIME} or the {@link MacClock} where native calls are available.
 */
final class SystemTicker implements Ticker {

    static final Ticker INSTANCE = new SystemTicker();

    private static final int CLOCK_BOOTTIME = 7;

    /** Size of a {@code struct timespec}: seconds, then nanoseconds. */
    private static final int TIMESPEC_BYTES = 16;

    private final ObjectPool<MemorySegment> spares =
            new ObjectPool<>(() -> Arena.ofAuto().allocate(TIMESPEC_BYTES, Long.BYTES));

    private SystemTicker() {}

    @Override
    public long nanos() {
        return System.nanoTime();
    }

    @Override
    public long elapsedNanos() {
        boolean linux = LinuxCalls.instance() != null;
        if (!linux && !MacClock.isAvailable()) {
            return System.nanoTime();
        }
        MemorySegment time = spares.take();
        try {
            if (linux) {
                LinuxFunctions.clockGettime(CLOCK_BOOTTIME, time);
            } else {
                MacClock.read(time);
            }
            return TimeUnit.SECONDS.toNanos(time.get(ValueLayout.JAVA_LONG, 0))
                    + time.get(ValueLayout.JAVA_LONG, Long.BYTES);
        } finally {
            spares.giveBack(time);
        }
    }
}
