package dev.varve.commands;

import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Uncommitted changes on top of the applied state. For each key, the overlay holds the newest uncommitted write
 * (with its value and deadline, but not its revision) and the commands queued on the key. Guarded by the sequencer's
 * lock.
 *
 * <h2>Waiting</h2>
 *
 * A waiting command is queued on every key that it names. A later command that names one of these keys queues behind
 * it. All other commands proceed. A range that a command deletes stands for every key in it. Two properties follow:
 *
 * <ul>
 * <li><em>Results of reads stay valid.</em> While a command is first in the queue of a key, no other command writes
 *     that key. So the result of a cold read still holds when the command is decided. Each condition waits at most
 *     twice: for a commit, then for a read.
 * <li><em>No deadlock.</em> A command enters the queues of all its keys under one lock hold. So every queue is in order
 *     of arrival, and a command waits only for commands that arrived earlier. The earliest command waits for no other
 *     command, only for reads and commits, which finish on their own.
 * </ul>
 *
 * <p>Invariant: a key is in the overlay exactly while it has a pending write or a waiting command.
 */
final class Overlay {

    private final Map<HeldKey, HeldKey> keys = new HashMap<>();

    /** Pending writes that delete ranges, in the order of their proposals. */
    private final List<PendingCommand> removers = new ArrayList<>();

    /** Waiting commands that delete ranges, in order of arrival. */
    private final List<PendingCommand> waitingRemovers = new ArrayList<>();

    /** The keys of the last call of {@link #observe} that no write has changed since. */
    private Set<HeldKey> unchanged = Set.of();

    /**
     * Returns the state of a key after the newest pending write. Returns null if the key has neither a pending write
     * nor a waiting command.
     */
    @Nullable
    HeldKey find(Condition condition) {
        HeldKey held = named(HeldKey.of(condition));
        byte[] key = condition.key();
        PendingCommand remover = condition instanceof Condition.OnRequest ? null : lastRemover(key);
        boolean writtenLater =
                remover != null && held != null && held.writer != null && held.writer.sequence >= remover.sequence;
        return remover == null || writtenLater ? held : HeldKey.removed(key, remover);
    }

    /**
     * Notes from now on which of these keys change, so that their state can be read without the lock. A key with a
     * pending write counts as changed, since the applied state may not include that write yet.
     */
    void observe(List<byte[]> observed) {
        unchanged = HashSet.newHashSet(observed.size());
        for (byte[] key : observed) {
            HeldKey probe = new HeldKey(key);
            HeldKey held = named(probe);
            if ((held == null || held.writer == null) && lastRemover(key) == null) {
                unchanged.add(probe);
            }
        }
    }

    /** Notes what a write changes. Called before it is proposed, because it may be committed at once. */
    void noteChanges(PendingCommand write) {
        if (unchanged.isEmpty()) {
            return;
        }
        for (Mutation mutation : write.effects().mutations()) {
            switch (mutation) {
                case Mutation.OfKey change -> unchanged.remove(new HeldKey(change.key()));
                case Mutation.DeleteRange delete ->
                    unchanged.removeIf(held -> delete.range().contains(held.key));
            }
        }
    }

    /** Returns the observed keys that have not changed, and observes them no longer. */
    Set<HeldKey> takeUnchanged() {
        Set<HeldKey> taken = unchanged;
        unchanged = Set.of();
        return taken;
    }

    private @Nullable HeldKey named(HeldKey probe) {
        return keys.isEmpty() ? null : keys.get(probe);
    }

    private @Nullable PendingCommand lastRemover(byte[] key) {
        for (int i = removers.size() - 1; i >= 0; i--) {
            if (removers.get(i).removes(key)) {
                return removers.get(i);
            }
        }
        return null;
    }

    int size() {
        return keys.size();
    }

    /** Adds the effects of a write that was just proposed. */
    void enter(PendingCommand write) {
        List<Mutation> mutations = write.effects().mutations();
        boolean removes = !write.ranges.isEmpty() && !mutations.isEmpty();
        RequestRecord note = write.note;
        HeldKey[] written =
                new HeldKey[mutations.size() - (removes ? write.ranges.size() : 0) + (note == null ? 0 : 1)];
        int n = 0;
        // The keys that a later range of this write may remove.
        NavigableMap<byte[], HeldKey> set = removes ? new TreeMap<>(Arrays::compareUnsigned) : null;
        for (Mutation mutation : mutations) {
            switch (mutation) {
                case Mutation.OfKey change -> {
                    HeldKey held = hold(new HeldKey(change.key()));
                    held.writer = write;
                    held.last = change instanceof Mutation.OfValue put ? put : null;
                    written[n++] = held;
                    if (set != null) {
                        set.put(held.key, held);
                    }
                }
                case Mutation.DeleteRange delete -> {
                    if (set != null) {
                        remove(delete.range(), set);
                    }
                }
            }
        }
        if (note != null) {
            HeldKey held = hold(HeldKey.of(note));
            held.writer = write;
            written[n] = held;
        }
        write.written = written;
        if (removes) {
            removers.add(write);
        }
    }

    private static void remove(KeyRange range, NavigableMap<byte[], HeldKey> set) {
        for (HeldKey held : (range.start() == null ? set : set.tailMap(range.start(), true)).values()) {
            if (!range.contains(held.key)) {
                break;
            }
            held.last = null;
        }
    }

    /** Removes a write that has ended. If it was committed, the applied state includes it now. */
    void forget(PendingCommand write) {
        for (HeldKey held : write.written) {
            if (held.writer == write) {
                held.writer = null;
                held.last = null; // A value is in memory no longer than its command.
                dropIfFree(held);
            }
        }
        if (!write.ranges.isEmpty()) {
            removers.remove(write);
        }
    }

    /** Returns whether another command waits for a key that this command names. */
    boolean hasWaiting(PendingCommand command) {
        for (PendingCommand remover : waitingRemovers) {
            if (meet(command, remover)) {
                return true;
            }
        }
        for (Condition condition : command.conditions) {
            if (hasWaiting(HeldKey.of(condition))) {
                return true;
            }
        }
        for (Mutation mutation : command.command.effects().mutations()) {
            if (mutation instanceof Mutation.OfKey change && hasWaiting(new HeldKey(change.key()))) {
                return true;
            }
        }
        return !waitingIn(command.ranges).isEmpty();
    }

    /** Returns whether a command waits for a key. */
    boolean isAwaited(HeldKey probe) {
        return hasWaiting(probe) || waitingRemovers.stream().anyMatch(remover -> remover.removes(probe.key));
    }

    private boolean hasWaiting(HeldKey probe) {
        HeldKey held = named(probe);
        return held != null && held.queue != null;
    }

    /**
     * Returns the keys in the given ranges on which commands wait. Scans all keys of the overlay, because range deletes
     * are rare.
     */
    private List<HeldKey> waitingIn(List<KeyRange> ranges) {
        return ranges.isEmpty()
                ? List.of()
                : keys.values().stream()
                        .filter(held -> held.queue != null
                                && !held.isRow()
                                && ranges.stream().anyMatch(range -> range.contains(held.key)))
                        .toList();
    }

    /** Returns whether a command names a key in one of the ranges that another command deletes. */
    private static boolean meet(PendingCommand command, PendingCommand remover) {
        for (Condition condition : command.conditions) {
            if (!(condition instanceof Condition.OnRequest) && remover.removes(condition.key())) {
                return true;
            }
        }
        for (Mutation mutation : command.command.effects().mutations()) {
            boolean met = switch (mutation) {
                case Mutation.OfKey change -> remover.removes(change.key());
                case Mutation.DeleteRange delete -> remover.ranges.stream().anyMatch(delete.range()::overlaps);
            };
            if (met) {
                return true;
            }
        }
        return false;
    }

    /** Queues a command on every key that it names. */
    void enqueue(PendingCommand command) {
        List<HeldKey> queuedOn = new ArrayList<>();
        for (Condition condition : command.conditions) {
            enqueue(command, HeldKey.of(condition), queuedOn);
        }
        for (Mutation mutation : command.command.effects().mutations()) {
            if (mutation instanceof Mutation.OfKey change) {
                enqueue(command, new HeldKey(change.key()), queuedOn);
            }
        }
        for (HeldKey held : waitingIn(command.ranges)) {
            enqueue(command, held, queuedOn);
        }
        for (PendingCommand remover : waitingRemovers) {
            if (meet(command, remover)) {
                remover.addBlocked(command);
                command.behind++;
            }
        }
        if (!command.ranges.isEmpty()) {
            waitingRemovers.add(command);
        }
        command.queuedOn = queuedOn;
        command.waiting = true;
    }

    private void enqueue(PendingCommand command, HeldKey key, List<HeldKey> queuedOn) {
        HeldKey held = hold(key);
        if (held.queue == null) {
            held.queue = new ArrayDeque<>(2);
        } else if (held.queue.peekLast() == command) {
            return; // The command names this key more than once.
        } else {
            command.behind++;
        }
        held.queue.addLast(command);
        queuedOn.add(held);
    }

    /** Removes a command that is first in all its queues. Adds the commands that are now first to {@code ready}. */
    void dequeue(PendingCommand command, ArrayDeque<PendingCommand> ready) {
        for (HeldKey held : command.queuedOn) {
            ArrayDeque<PendingCommand> queue = held.queue;
            if (queue == null || queue.pollFirst() != command) {
                throw new IllegalStateException("a command left a queue but was not at its head");
            }
            PendingCommand next = queue.peekFirst();
            if (next == null) {
                held.queue = null;
                dropIfFree(held);
            } else if (--next.behind == 0) {
                ready.add(next);
            }
        }
        for (PendingCommand next : command.blocked) {
            if (--next.behind == 0) {
                ready.add(next);
            }
        }
        if (!command.ranges.isEmpty()) {
            waitingRemovers.remove(command);
        }
        endWait(command);
    }

    private static void endWait(PendingCommand command) {
        command.waiting = false;
        command.queuedOn = List.of();
        command.blocked = List.of();
    }

    /** Removes everything. Returns the commands that were waiting, each once, in no particular order. */
    List<PendingCommand> clear() {
        List<PendingCommand> waiting = new ArrayList<>();
        for (HeldKey held : keys.values()) {
            if (held.queue != null) {
                for (PendingCommand command : held.queue) {
                    endWait(command, waiting);
                }
            }
            held.queue = null;
            held.writer = null;
        }
        waitingRemovers.forEach(command -> endWait(command, waiting));
        waitingRemovers.clear();
        removers.clear();
        keys.clear();
        unchanged = Set.of();
        return waiting;
    }

    private static void endWait(PendingCommand command, List<PendingCommand> ended) {
        if (command.waiting) {
            endWait(command);
            ended.add(command);
        }
    }

    private HeldKey hold(HeldKey candidate) {
        HeldKey present = keys.putIfAbsent(candidate, candidate);
        return present == null ? candidate : present;
    }

    private void dropIfFree(HeldKey held) {
        if (held.isFree()) {
            keys.remove(held);
        }
    }
}
