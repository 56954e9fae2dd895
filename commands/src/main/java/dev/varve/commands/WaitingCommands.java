package dev.varve.commands;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Commands that cannot be decided yet. They wait for earlier commands on their keys, for reads from disk, and for
 * commits; {@link Overlay} has their queues. Guarded by the sequencer's lock.
 */
final class WaitingCommands {

    private final Overlay overlay;
    private final StateReader state;
    private final RequestTable requests;
    private final ColdReads reads;
    private final Outbox outbox;
    private final ValueMemory memory;

    /** Commands that waited and can now be decided. They are still queued on their keys. */
    private final ArrayDeque<PendingCommand> ready = new ArrayDeque<>();

    private int size;
    private long readCount;

    /** @param outbox starts the reads after the lock is released */
    WaitingCommands(
            Overlay overlay,
            StateReader state,
            RequestTable requests,
            ColdReads reads,
            Outbox outbox,
            ValueMemory memory) {
        this.overlay = overlay;
        this.state = state;
        this.requests = requests;
        this.reads = reads;
        this.outbox = outbox;
        this.memory = memory;
    }

    int size() {
        return size;
    }

    /** Returns how many reads had to go to disk since the start. */
    long readCount() {
        return readCount;
    }

    /** Returns whether an earlier command waits for a key that this command names. */
    boolean isBlocking(PendingCommand command) {
        return size > 0 && overlay.hasWaiting(command);
    }

    /** Queues a command on its keys, behind earlier ones. Does nothing if it is queued already. */
    void enqueue(PendingCommand command) {
        if (!command.waiting) {
            size++;
            overlay.enqueue(command);
        }
    }

    /** Removes a command that has been decided, so that the next ones on its keys can be. */
    void dequeue(PendingCommand command) {
        if (command.waiting) {
            size--;
            overlay.dequeue(command, ready);
        }
    }

    /**
     * Makes a command wait, at the head of the queues of its keys, for whatever its conditions from index {@code first}
     * on need.
     */
    void await(PendingCommand command, int first) {
        enqueue(command);
        List<Condition> conditions = command.conditions;
        List<Integer> cold = new ArrayList<>();
        for (int i = first; i < conditions.size(); i++) {
            Condition condition = conditions.get(i);
            HeldKey held = overlay.find(condition);
            if (held != null && held.writer != null) {
                if (command.pendingFinding(held, condition) == null) {
                    awaitEnd(command, held.writer);
                }
            } else if (!isKnown(command, i)) {
                cold.add(i);
            }
        }
        if (!cold.isEmpty()) {
            command.awaited += cold.size();
            readCount += cold.size();
            outbox.add(() -> reads.read(command, cold));
        }
        if (command.awaited == 0) {
            // The data has become readable without the disk in the meantime, so nothing else will wake this command.
            ready.add(command);
        }
    }

    /** Makes a command wait for the end of a write. */
    void awaitEnd(PendingCommand command, PendingCommand write) {
        enqueue(command);
        command.awaited++;
        write.addWaiter(command);
    }

    /** Records that one read or commit for which a command waits is done. */
    void arrived(PendingCommand command) {
        // The command no longer waits if `clear` has removed it in the meantime.
        if (--command.awaited == 0 && command.waiting) {
            ready.add(command);
        }
    }

    /** Checks a condition against the applied state. Returns null if that needs a read from disk. */
    @Nullable
    ConditionResult appliedFinding(PendingCommand command, int index) {
        ConditionResult found = command.finding(index);
        if (found != null) {
            return found;
        }
        Condition condition = command.conditions.get(index);
        return condition instanceof Condition.NewestOfSlot newest
                ? requests.find(newest)
                : ConditionResult.lookUp(condition, state);
    }

    /** Returns the next command that has nothing to wait for any more, or null. */
    @Nullable
    PendingCommand poll() {
        PendingCommand granted = ready.isEmpty() ? memory.grant() : null;
        if (granted != null) {
            arrived(granted);
        }
        return ready.poll();
    }

    /** Removes all commands, and all writes of the overlay. Returns the commands. */
    List<PendingCommand> clear() {
        ready.clear();
        size = 0;
        return overlay.clear();
    }

    /** Returns whether the applied state decides a condition without the disk. Its value counts against the limit. */
    private boolean isKnown(PendingCommand command, int index) {
        ConditionResult found = appliedFinding(command, index);
        return found != null && command.holds(command.conditions.get(index), found.keptBytes(), memory);
    }

    /** Makes a command wait until there is memory for its values. It keeps its place on its keys. */
    void awaitMemory(PendingCommand command) {
        enqueue(command);
        command.awaited++;
        command.awaitMemory(memory);
    }
}
