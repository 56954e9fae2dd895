package dev.varve.redis.script;

import dev.varve.lua.Supervisor;
import dev.varve.redis.Origin;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.storage.StoreException;
import dev.varve.storage.memory.Allocator;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Holds one run of a script to its limits of time and memory, and passes its work on to the view, which stops a quick
 * run. The scripts of a {@link ScriptGroup} share the limits of time. Close it to free the memory. Not thread-safe.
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

    /** Waits may prolong the scripts by so much beyond their time limit. */
    private static final int WAIT_SECONDS_MAX = 2;

    /** Stops a script that shares a write with other commands, and has to run alone. */
    static final class NotAlone extends RuntimeException {
        private static final long serialVersionUID = 1L;

        private NotAlone() {
            super("the script has to run alone", null, false, false);
        }
    }

    private final Scripts scripts;
    private final LuaCall call;
    private final KeyView view;
    private final ScriptGroup group;
    private final long startNanos;
    private final long startDiskNanos;

    /** The thread's processor time at the start. Reading it is a system call, so only a long group does that. */
    private long startCpuNanos;

    private boolean readsCpu;
    private boolean isKillable;
    private long takenBytes;
    private boolean hasReserve;
    private boolean hasScratch;

    RunLimits(Scripts scripts, LuaCall call, KeyView view, ScriptGroup group) {
        this.scripts = scripts;
        this.call = call;
        this.view = view;
        this.group = group;
        this.startNanos = scripts.nanos();
        this.startDiskNanos = view.diskNanos();
    }

    /** Returns the failure of a script that exceeds a limit. It fails the whole write. */
    static StoreException exceeded(String reason) {
        return new StoreException(StoreException.Kind.TOO_LARGE, reason + "; nothing was written");
    }

    /** The node of the script's client, or null; see {@link Origin}. */
    @Nullable
    Origin origin() {
        return call.origin;
    }

    /** Checks the limits before the script starts. Earlier scripts of the group may have used them up. */
    void begin() {
        checkTime(0);
    }

    /** Returns the processor time of this run so far, after a check of the limits. */
    long computedNanos() {
        long elapsedNanos = scripts.nanos() - startNanos;
        checkTime(elapsedNanos);
        return computedNanos(elapsedNanos);
    }

    /** Returns the processor time of this run. Its first milliseconds are estimated. */
    private long computedNanos(long elapsedNanos) {
        if (readsCpu) {
            return scripts.cpuNanos() - startCpuNanos;
        }
        return Math.clamp(elapsedNanos - (view.diskNanos() - startDiskNanos), 0, SHORT_NANOS);
    }

    /** Stops a quick run, so that a thread of the read pool repeats it. */
    void needThread() {
        view.spend(Integer.MAX_VALUE);
    }

    void checkTime() {
        checkTime(scripts.nanos() - startNanos);
    }

    private void checkTime(long elapsedNanos) {
        checkKilled();
        long allNanos = group.elapsedNanos + elapsedNanos;
        if (allNanos > SHORT_NANOS && !readsCpu) {
            becomeLong(elapsedNanos);
        } else if (allNanos > SHORT_NANOS) {
            needThread(); // The view then checks its own deadline, and reports the script's progress to the client.
        }
        long limitNanos = call.extraNanos();
        if (allNanos <= limitNanos && (call.isAlone() || elapsedNanos <= SHORT_NANOS)) {
            return; // A thread computes no longer than the time that passes.
        }
        long computedNanos = computedNanos(elapsedNanos);
        boolean computedTooLong = group.computedNanos + computedNanos > limitNanos;
        boolean waitedTooLong = allNanos - limitNanos > TimeUnit.SECONDS.toNanos(WAIT_SECONDS_MAX);
        if (!call.isAlone() && (computedNanos > SHORT_NANOS || computedTooLong || waitedTooLong)) {
            throw new NotAlone();
        } else if (computedTooLong || waitedTooLong) {
            boolean loads = call instanceof FunctionCall && call.has(LuaCall.LOAD_ONLY);
            throw exceeded((loads ? "FUNCTION LOAD timeout: " : "")
                    + (group.elapsedNanos == 0 ? "the script has " : "the scripts of the transaction have ")
                    + (computedTooLong ? "run longer than" : "run and waited " + WAIT_SECONDS_MAX + " s longer than")
                    + " the limit of " + TimeUnit.NANOSECONDS.toMillis(limitNanos) + " ms (--script-time-limit)");
        }
    }

    private void becomeLong(long elapsedNanos) {
        needThread();
        startCpuNanos = scripts.cpuNanos() - computedNanos(elapsedNanos);
        readsCpu = true;
        if (call.isAlone()) {
            scripts.longRuns().add(call, view.tenant());
            isKillable = true;
        }
    }

    private void checkKilled() {
        if (call.isKilled()) {
            throw exceeded("Script killed by user with SCRIPT KILL");
        }
    }

    /** Passes on the steps of a script. */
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
    public long limitBytes() {
        return scripts.memoryLimitBytes();
    }

    @Override
    public long arrayBytes(int length) {
        return Allocator.sizeOf(length);
    }

    @Override
    public long grant(long bytes) {
        long granted = take(bytes);
        if (granted > FREE_BYTES) { // The request holds the memory for the copies of its large arguments.
            hasScratch = true;
            view.holdScratch(Math.max(0, granted - call.sizeBytes()));
        }
        return granted;
    }

    private long take(long bytes) {
        long limit = scripts.memoryLimitBytes();
        if (bytes > limit) {
            throw exceeded("the script would hold more than the limit of " + limit
                    + " bytes of memory (--script-memory-limit, and a third of the heap that --memory sets)");
        } else if (hasReserve) {
            return growReserve(bytes, limit);
        } else if (bytes <= FREE_BYTES) {
            return Math.min(limit, FREE_BYTES);
        }
        long wanted = Math.min(limit, bytes + bytes / 2);
        if (wanted <= takenBytes || scripts.memory().tryTake(view.tenant(), wanted - takenBytes)) {
            takenBytes = Math.max(takenBytes, wanted);
            return takenBytes;
        }
        awaitReserve();
        return growReserve(bytes, limit);
    }

    private static long growReserve(long bytes, long limit) {
        return Math.min(limit, bytes + bytes / 8);
    }

    private void awaitReserve() {
        if (!call.isAlone()) {
            throw new NotAlone();
        }
        needThread();
        scripts.memory().awaitReserve(view.tenant(), this::checkTime);
        hasReserve = true;
        releaseTaken();
    }

    private void releaseTaken() {
        if (takenBytes > 0) {
            scripts.memory().release(view.tenant(), takenBytes);
            takenBytes = 0;
        }
    }

    /** Fails the write if the script was killed after its last check, since the killer was told so. */
    @Override
    public void close() {
        releaseTaken();
        if (hasScratch) {
            view.holdScratch(0);
        }
        if (hasReserve) {
            hasReserve = false;
            scripts.memory().releaseReserve(view.tenant());
        }
        long elapsedNanos = scripts.nanos() - startNanos;
        group.computedNanos += computedNanos(elapsedNanos);
        group.elapsedNanos += elapsedNanos;
        if (isKillable) {
            scripts.longRuns().remove(call);
            checkKilled();
        }
    }
}
