package dev.varve.redis.script;

import dev.varve.commands.operations.KeyView;
import dev.varve.lua.Supervisor;
import dev.varve.storage.StoreException;
import java.util.concurrent.TimeUnit;

/**
 * Holds one run of a script to its limits of time and memory, and passes its work on to the view, which stops a quick
 * run. Close it to free the memory. Not thread-safe.
 */
final class RunLimits implements Supervisor, AutoCloseable {

    /** So many steps of Lua take about as long as one step of the view. */
    private static final int STEPS_PER_READ = 20;

    /** A run may allocate so much without asking. The number of threads bounds the sum. */
    private static final long FREE_BYTES = 256 << 10;

    /**
     * A script may compute only this long while it holds the keys of other commands in its write, or the thread of a
     * quick run. The steps usually end a quick run much earlier, but they are estimates.
     */
    private static final long SHORT_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** Stops a script that shares a write with other commands, and has to run alone. */
    static final class NotAlone extends RuntimeException {
        private static final long serialVersionUID = 1L;

        private NotAlone() {
            super("the script has to run alone", null, false, false);
        }
    }

    private final Scripts scripts;
    private final KeyView view;
    private final long timeLimitNanos;
    private final boolean alone;

    /** The start of the run, by a clock that stands still while the run waits. */
    private long startNanos;

    private long takenBytes;
    private boolean hasReserve;

    RunLimits(Scripts scripts, KeyView view, long timeLimitNanos, boolean alone) {
        this.scripts = scripts;
        this.view = view;
        this.timeLimitNanos = timeLimitNanos;
        this.alone = alone;
        this.startNanos = busyNanos();
    }

    /** Returns the failure of a script that exceeds a limit. It fails the whole write. */
    static StoreException exceeded(String reason) {
        return new StoreException(StoreException.Kind.TOO_LARGE, reason + "; nothing was written");
    }

    private long busyNanos() {
        return scripts.nanos() - view.diskNanos();
    }

    /** Stops a quick run, so that a thread of the read pool repeats it. */
    void needThread() {
        view.spend(Integer.MAX_VALUE);
    }

    void checkTime() {
        long spent = busyNanos() - startNanos;
        if (!alone && spent > SHORT_NANOS) {
            throw new NotAlone();
        } else if (spent > timeLimitNanos) {
            throw exceeded("the script has run longer than the limit of "
                    + TimeUnit.NANOSECONDS.toMillis(timeLimitNanos) + " ms (--script-time-limit)");
        } else if (spent > SHORT_NANOS) {
            needThread();
        }
    }

    /** Passes on the steps of a script that has ended. */
    void spend(long steps) {
        view.spend((int) Math.min(Integer.MAX_VALUE, steps / STEPS_PER_READ));
    }

    @Override
    public void worked(long steps) {
        spend(steps);
        checkTime();
    }

    @Override
    public void goesDeep() {
        needThread();
    }

    @Override
    public long grant(long bytes) {
        long limit = scripts.memoryLimitBytes();
        if (bytes > limit) {
            throw exceeded("the script would allocate more than the limit of " + limit
                    + " bytes of memory (--script-memory-limit)");
        } else if (bytes <= FREE_BYTES || hasReserve) {
            return hasReserve ? limit : Math.min(limit, FREE_BYTES);
        }
        long wanted = Math.min(limit, bytes + bytes / 2);
        if (wanted <= takenBytes || scripts.memory().tryTake(wanted - takenBytes)) {
            takenBytes = Math.max(takenBytes, wanted);
            return takenBytes;
        }
        awaitReserve();
        return limit;
    }

    private void awaitReserve() {
        if (!alone) {
            throw new NotAlone();
        }
        needThread();
        long before = scripts.nanos();
        scripts.memory().awaitReserve();
        hasReserve = true;
        startNanos += scripts.nanos() - before;
        releaseTaken();
    }

    private void releaseTaken() {
        if (takenBytes > 0) {
            scripts.memory().release(takenBytes);
            takenBytes = 0;
        }
    }

    @Override
    public void close() {
        releaseTaken();
        if (hasReserve) {
            hasReserve = false;
            scripts.memory().releaseReserve();
        }
    }
}
