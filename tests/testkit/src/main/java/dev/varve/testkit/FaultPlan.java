package dev.varve.testkit;

import dev.varve.storage.io.IoErrors;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Defines which calls on a {@link SimulatedFileSystem} fail, and how. Each rule counts the matching calls since the
 * rule was added, starting with 1. If several rules apply to a call, the first one decides. Thread-safe.
 */
public final class FaultPlan {

    private static final int SECTOR_BYTES = 512;

    private final List<Rule> rules = new ArrayList<>();
    private boolean lyingSyncs;
    private boolean crashed;

    /** The effect of a fault on a call. */
    sealed interface Fault {
        /** The call throws an exception. A write first writes the given share of its bytes. */
        record Fail(IOException error, double writtenShare) implements Fault {}

        /** The machine stops. A write first writes the given share of its bytes. */
        record Crash(double writtenShare) implements Fault {}

        /** The call does nothing but reports success. */
        record Lie() implements Fault {}
    }

    private static final class Rule {
        private final Predicate<IoCall> calls;
        private final long first;
        private final long last;
        private final Supplier<? extends Fault> fault;
        private long matched;

        Rule(Predicate<IoCall> calls, long first, long last, Supplier<? extends Fault> fault) {
            this.calls = calls;
            this.first = first;
            this.last = last;
            this.fault = fault;
        }

        boolean strikes(IoCall call) {
            if (!calls.test(call)) {
                return false;
            }
            matched++;
            return matched >= first && matched <= last;
        }
    }

    /** Creates an I/O error of the device, as Java reports EIO. */
    public static IOException inputOutputError() {
        return new IOException("Input/output error");
    }

    /** Creates the error of a full disk. */
    public static IOException diskFull() {
        return new IoErrors.DiskFullException("No space left on device");
    }

    /** Matches calls of the given kinds. */
    public static Predicate<IoCall> kinds(Set<CallKind> kinds) {
        return call -> kinds.contains(call.kind());
    }

    /** Matches calls of the given kinds on files whose names end with the suffix. */
    public static Predicate<IoCall> kinds(Set<CallKind> kinds, String suffix) {
        return call -> kinds.contains(call.kind()) && call.path().toString().endsWith(suffix);
    }

    /** Matches writes or syncs of the log, but not those that make a spare segment: they may come at any time. */
    public static Predicate<IoCall> ofRecords(CallKind kind) {
        return kinds(Set.of(kind), ".log").and(call -> !call.thread().equals("varve-allocator"));
    }

    /**
     * Matches reads that include the sector at the given position. Use it for a sector that the device can no longer
     * read.
     */
    public static Predicate<IoCall> sector(Path path, long position) {
        long begin = position - position % SECTOR_BYTES;
        return call -> call.kind() == CallKind.READ
                && call.path().equals(path)
                && call.position() < begin + SECTOR_BYTES
                && call.position() + call.length() > begin;
    }

    /**
     * Makes the n-th matching call fail without any effect. A failed sync drops the data that it should have written.
     */
    public synchronized FaultPlan failOnce(Predicate<IoCall> calls, long nth, Supplier<IOException> error) {
        rules.add(new Rule(calls, nth, nth, () -> new Fault.Fail(error.get(), 0)));
        return this;
    }

    /** Makes the n-th matching call and all later ones fail. */
    public synchronized FaultPlan failFrom(Predicate<IoCall> calls, long nth, Supplier<IOException> error) {
        rules.add(new Rule(calls, nth, Long.MAX_VALUE, () -> new Fault.Fail(error.get(), 0)));
        return this;
    }

    /** Makes the n-th matching write fail after it has written a share of its bytes, from 0 to 1. */
    public synchronized FaultPlan tearOnce(
            Predicate<IoCall> calls, long nth, double share, Supplier<IOException> error) {
        rules.add(new Rule(calls, nth, nth, () -> new Fault.Fail(error.get(), share)));
        return this;
    }

    /**
     * Stops the machine at the n-th matching call. A write first writes a share of its bytes, from 0 to 1. Every later
     * call of any kind throws {@link SimulatedCrash} too.
     */
    public synchronized FaultPlan crashAt(Predicate<IoCall> calls, long nth, double share) {
        rules.add(new Rule(calls, nth, nth, () -> new Fault.Crash(share)));
        return this;
    }

    /**
     * Makes all later syncs of files and directories do nothing and report success. This is the negative control of a
     * durability test.
     */
    public synchronized FaultPlan lieAboutSyncs() {
        lyingSyncs = true;
        return this;
    }

    /** Removes all faults. A stopped machine stays stopped. */
    public synchronized void heal() {
        rules.clear();
        lyingSyncs = false;
    }

    /** Returns whether the machine has stopped. */
    public synchronized boolean crashed() {
        return crashed;
    }

    /** Stops the machine: every later call throws {@link SimulatedCrash}. */
    public synchronized void crash() {
        crashed = true;
    }

    /** Returns the fault for a call, or null. */
    synchronized @Nullable Fault meets(IoCall call) {
        if (crashed) {
            throw new SimulatedCrash("the machine has stopped: " + call);
        }
        Fault met = null;
        for (Rule rule : rules) {
            if (rule.strikes(call) && met == null) {
                met = rule.fault.get();
            }
        }
        if (met == null && lyingSyncs && (call.kind() == CallKind.SYNC || call.kind() == CallKind.SYNC_DIRECTORY)) {
            return new Fault.Lie();
        }
        return met;
    }
}
