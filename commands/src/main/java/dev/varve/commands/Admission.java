package dev.varve.commands;

import dev.varve.storage.StoreException;

/** Counts the commands in flight and enforces their limits. Guarded by the sequencer's lock. */
final class Admission {

    private final SequencerLimits limits;
    private final ValueMemory values;
    private int commands;
    private long bytes;

    /** Read without the lock. */
    private volatile boolean crowded;

    Admission(SequencerLimits limits, ValueMemory values) {
        this.limits = limits;
        this.values = values;
    }

    /** Admits a command, or returns false if it would exceed a limit. */
    boolean enter(long sizeBytes) {
        boolean fits = commands < limits.maxCommands() && bytes + sizeBytes <= limits.maxBytes();
        if (commands > 0 && !fits) {
            return false;
        }
        commands++;
        bytes += sizeBytes;
        updateCrowded();
        return true;
    }

    /** Releases the share of an admitted command that has been answered. */
    void leave(PendingCommand command) {
        commands--;
        bytes -= command.sizeBytes;
        values.leave(command);
        updateCrowded();
    }

    private void updateCrowded() {
        boolean now = bytes > values.capacityBytes() / 4;
        if (now != crowded) {
            crowded = now;
        }
    }

    /** Returns whether the commands in flight are so large that further ones need memory first. Thread-safe. */
    boolean isCrowded() {
        return crowded;
    }

    int commands() {
        return commands;
    }

    long bytes() {
        return bytes;
    }

    /** Returns the failure for a command that was not admitted. */
    StoreException overloaded() {
        return new StoreException(
                StoreException.Kind.OVERLOADED,
                commands + " writes with " + bytes + " bytes are in flight, the limits are " + limits.maxCommands()
                        + " writes and " + limits.maxBytes()
                        + " bytes; try again when some of them have been answered");
    }
}
