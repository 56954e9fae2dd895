package dev.varve.sequencer;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;

/** Counts the commands in flight, and shares the node's limits between tenants. Guarded by the sequencer's lock. */
final class Admission {

    /** A larger command counts as this, so that it fits beside others. The memory for requests limits such commands. */
    private static final long COUNTED_BYTES_MAX = 9 << 20;

    private final ValueMemory values;
    private final SequencerMemory node;
    private final FairBudget commandBudget;
    private final FairBudget byteBudget;
    private int commands;
    private long bytes;

    Admission(ValueMemory values) {
        this.values = values;
        this.node = values.node();
        this.commandBudget = node.commands;
        this.byteBudget = node.bytes;
    }

    /** Admits a command, or returns false if it would exceed a limit. */
    boolean enter(PendingCommand command) {
        Tenant tenant = command.tenant();
        if (!commandBudget.tryTake(tenant, 1)) {
            return false;
        } else if (commands == 0 && nodeBytes() == 0) {
            byteBudget.charge(tenant, bytesOf(command));
        } else if (!tryTakeBytes(command)) {
            commandBudget.release(tenant, 1);
            return false;
        }
        count(command);
        return true;
    }

    /** A spanning write may hold the whole budget in its home. So its locks on the same node may overdraw it. */
    private boolean tryTakeBytes(PendingCommand command) {
        return (command.role != null && command.role.servesAttempt())
                ? byteBudget.tryOverdraw(command.tenant(), bytesOf(command), node.commandBytesMax)
                : byteBudget.tryTake(command.tenant(), bytesOf(command));
    }

    /** Admits a command that no limit may refuse. */
    void charge(PendingCommand command) {
        commandBudget.charge(command.tenant(), 1);
        byteBudget.charge(command.tenant(), bytesOf(command));
        count(command);
    }

    private void count(PendingCommand command) {
        commands++;
        bytes += bytesOf(command);
        updateCrowded();
    }

    /** Releases the share of an admitted command that has been answered. */
    void leave(PendingCommand command) {
        commandBudget.release(command.tenant(), 1);
        byteBudget.release(command.tenant(), bytesOf(command));
        commands--;
        bytes -= bytesOf(command);
        values.leave(command);
        if (command.charge != null) {
            command.charge.end();
        }
        updateCrowded();
    }

    private static long bytesOf(PendingCommand command) {
        return Math.min(command.sizeBytes, COUNTED_BYTES_MAX);
    }

    private long nodeBytes() {
        return node.isShared() ? byteBudget.used() : bytes;
    }

    private void updateCrowded() {
        boolean now = nodeBytes() > values.capacityBytes() / 4;
        if (now != node.crowded) {
            node.crowded = now;
        }
    }

    /** Returns whether the commands in flight are so large that further ones need memory first. Thread-safe. */
    boolean isCrowded() {
        return node.crowded;
    }

    int commands() {
        return commands;
    }

    long bytes() {
        return bytes;
    }

    /** Returns the failure for a command that was not admitted. It tells nothing about other tenants. */
    StoreException overloaded(Tenant tenant) {
        return new StoreException(
                StoreException.Kind.OVERLOADED,
                "the sender has " + commandBudget.held(tenant) + " writes with " + byteBudget.held(tenant)
                        + " bytes in flight, and the node is full. Its limits are " + commandBudget.capacity()
                        + " writes and " + byteBudget.capacity()
                        + " bytes; try again when some of them have been answered");
    }
}
