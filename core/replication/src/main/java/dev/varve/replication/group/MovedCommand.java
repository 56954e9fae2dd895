package dev.varve.replication.group;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.StoreException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A command whose home has left the group of its {@link CommandRouter}. It keeps its name, and the slot of that name.
 * The child of a split inherits the request rows, so it recognises a command that has taken effect before the split.
 * Exactly one of {@link CommandRouter#resume} and {@link #giveUp} must follow.
 */
public final class MovedCommand {

    /** Takes over such commands. Called on any thread; must not block. */
    public interface Successor {

        /** Returns whether this node knows that the home of a command has left the group. */
        boolean hasMoved(Command command);

        /**
         * Takes a command.
         *
         * @param descriptor the descriptor with which the leader has refused the command; null if it has not
         */
        void take(MovedCommand moved, @Nullable Descriptor descriptor);
    }

    final Command command;
    final long deadlineNanos;
    final ForwardingSlots.@Nullable Slot slot;

    /** Why the command may already have been applied, or null if it certainly was not. */
    final @Nullable StoreException ambiguity;

    private final Consumer<Outcome> callback;
    private final long number;

    MovedCommand(
            Command command,
            long deadlineNanos,
            ForwardingSlots.@Nullable Slot slot,
            @Nullable StoreException ambiguity,
            Consumer<Outcome> callback,
            long number) {
        this.command = command;
        this.deadlineNanos = deadlineNanos;
        this.slot = slot;
        this.ambiguity = ambiguity;
        this.callback = callback;
        this.number = number;
    }

    public Command command() {
        return command;
    }

    public long deadlineNanos() {
        return deadlineNanos;
    }

    /** Returns the callback with which the command was submitted. */
    public Consumer<Outcome> callback() {
        return callback;
    }

    /** Returns the position of the command among those that were submitted to its router. */
    public long number() {
        return number;
    }

    /** Frees the name. Returns the reason as the outcome, unless the command may have been applied. */
    public Outcome giveUp(StoreException reason) {
        if (slot != null) {
            slot.free();
        }
        return new Outcome.Failed(ambiguity == null ? reason : ambiguity);
    }
}
