package dev.varve.sequencer;

import dev.varve.sequencer.WaitObserver.Wait;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Commands that cannot be decided yet. They wait for their turn, for a commit, for memory, or for the end of their slow
 * run; {@link Overlay} has their queues. Guarded by the sequencer's lock.
 */
final class WaitingCommands {

    private final Overlay overlay;
    private final ValueMemory memory;

    /** Commands that waited and can now be decided. They are still queued on their keys. */
    private final ArrayDeque<PendingCommand> ready = new ArrayDeque<>();

    WaitingCommands(Overlay overlay, ValueMemory memory) {
        this.overlay = overlay;
        this.memory = memory;
    }

    /** Queues a command on its keys, after earlier ones. Does nothing if it is queued already. */
    void enqueue(PendingCommand command) {
        if (!command.waiting) {
            overlay.enqueue(command);
            command.waitsFor(command.behind > 0 ? Wait.KEY : null);
        }
    }

    /** Removes a command that has been decided, so that the next ones on its keys can be. */
    void dequeue(PendingCommand command) {
        if (command.waiting) {
            command.waitsFor(null);
            overlay.dequeue(command, ready);
        }
    }

    /** Ends the claims of a run that writes nothing. Its command keeps its place in its queues. */
    void unclaim(PendingCommand command) {
        if (command.waiting) {
            overlay.unclaim(command, ready);
        }
    }

    /**
     * Lets a command leave all its queues, and enter them again at the tail, together with those of the keys that it
     * has used. It holds no memory meanwhile, since a command ahead of it may wait for that.
     */
    void awaitTurn(PendingCommand command) {
        memory.reduce(command, 0);
        dequeue(command);
        enqueue(command);
        if (command.behind == 0) {
            wake(command);
        }
    }

    /** Makes a command wait for the end of a write, and of the pending writes of its keys. It keeps its place. */
    void awaitEnd(PendingCommand command, @Nullable PendingCommand write) {
        memory.reduce(command, 0);
        enqueue(command);
        PendingCommand last = write;
        for (HeldKey held : command.queuedOn) {
            last = PendingCommand.later(last, held.writer);
        }
        if (last == null || last.released) {
            wake(command);
        } else {
            last.addWaiter(command);
            command.waitsFor(Wait.KEY);
        }
    }

    /** Makes a command wait until there is memory for its values. It keeps its place on its keys. */
    void awaitMemory(PendingCommand command) {
        enqueue(command);
        memory.await(command);
        command.waitsFor(Wait.MEMORY);
    }

    /** Lets a command be decided that owns its keys, unless {@link #clear} has removed it in the meantime. */
    void wake(PendingCommand command) {
        if (command.waiting) {
            ready.add(command);
        }
    }

    /** Returns the next command that has nothing to wait for any more, or null. */
    @Nullable
    PendingCommand poll() {
        PendingCommand granted = ready.isEmpty() ? memory.pollGranted() : null;
        if (granted != null) {
            wake(granted);
        }
        return ready.poll();
    }

    /** Removes all commands, and all writes of the overlay. Returns the commands. */
    List<PendingCommand> clear() {
        ready.clear();
        List<PendingCommand> removed = overlay.clear();
        removed.forEach(command -> command.waitsFor(null));
        return removed;
    }
}
