package dev.varve.systemtests.chaos;

import java.util.Locale;
import java.util.concurrent.TimeUnit;

/**
 * Counts the calls that complete, from the first fault to the last checks, and notices if none does. The cluster is
 * <em>sound</em> from the moment at which all nodes are ready after a fault, until the next fault. Thread-safe.
 */
final class Throughput {

    /** Generous: the machine may be busy with other things. */
    static final long STALL_SECONDS = 60;

    private final Period sound = new Period();
    private final Period disturbed = new Period();

    /** Gets the calls before the first fault, and those of the last checks. */
    private final Period uncounted = new Period();

    private Period present = uncounted;
    private long enteredNanos;

    /** The end of the last call, or the start of the present period if that is later. */
    private long silentNanos;

    private long longestSilenceNanos;

    private static final class Period {
        long nanos;
        long calls;
        long commands;
    }

    synchronized void faultBegins(long nanos) {
        enter(disturbed, nanos);
    }

    synchronized void recovered(long nanos) {
        enter(sound, nanos);
    }

    synchronized void end(long nanos) {
        enter(uncounted, nanos);
    }

    private void enter(Period next, long nanos) {
        endSilence(nanos);
        silentNanos = nanos;
        present.nanos += nanos - enteredNanos;
        present = next;
        enteredNanos = nanos;
    }

    /** Counts a call of a {@link ChaosClient} that has got its result. */
    synchronized void called(long nanos) {
        endSilence(nanos);
        present.calls++;
    }

    /** Counts a command of a {@link Session} that has got its result. */
    synchronized void commanded(long nanos) {
        endSilence(nanos);
        present.commands++;
    }

    private void endSilence(long nanos) {
        longestSilenceNanos = Math.max(longestSilenceNanos, soundSilenceNanos(nanos));
        silentNanos = Math.max(silentNanos, nanos);
    }

    private long soundSilenceNanos(long nanos) {
        return present.equals(sound) ? nanos - silentNanos : 0;
    }

    /** Returns whether the cluster is sound, and has completed no call for too long. */
    synchronized boolean stalls(long nanos) {
        return soundSilenceNanos(nanos) >= TimeUnit.SECONDS.toNanos(STALL_SECONDS);
    }

    /** Describes the rates up to a moment. */
    synchronized String summary(long nowNanos) {
        long soundNanos = sound.nanos + (present.equals(sound) ? nowNanos - enteredNanos : 0);
        long disturbedNanos = disturbed.nanos + (present.equals(disturbed) ? nowNanos - enteredNanos : 0);
        long commands = sound.commands + disturbed.commands;
        return String.format(
                Locale.ROOT,
                "%.1f calls a second (%.1f while sound, %.1f during faults and recoveries)%s;"
                        + " longest time without one while sound: %.1f s",
                rate(sound.calls + disturbed.calls, soundNanos + disturbedNanos),
                rate(sound.calls, soundNanos),
                rate(disturbed.calls, disturbedNanos),
                commands == 0
                        ? ""
                        : String.format(
                                Locale.ROOT,
                                ", and %.1f commands of workloads",
                                rate(commands, soundNanos + disturbedNanos)),
                longestSilenceNanos / 1e9);
    }

    private static double rate(long count, long nanos) {
        return nanos == 0 ? 0 : count * 1e9 / nanos;
    }
}
