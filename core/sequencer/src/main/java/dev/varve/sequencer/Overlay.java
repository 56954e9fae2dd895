package dev.varve.sequencer;

import dev.varve.sequencer.collections.RowChanges;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.WriteBatch;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Uncommitted changes on top of the applied state. For each key, the overlay holds the newest uncommitted write
 * (with its value and deadline, but not its revision), the {@link PendingRows} of a collection, and the commands
 * queued on the key. Guarded by the sequencer's lock.
 *
 * <h2>Waiting</h2>
 *
 * A waiting command is queued on every key that it names or has used. It <em>owns</em> a key while it is first in that
 * key's queue. A later command that names one of these keys queues after it. All other commands proceed. A range that a
 * command deletes or scans stands for every key in it. Two properties follow:
 *
 * <ul>
 * <li><em>Results of reads stay valid.</em> No other command writes an owned key. So what a slow run has read still
 *     holds when its command is decided.
 * <li><em>No deadlock.</em> A command enters the queues of all its keys under one lock hold. Later it only takes over
 *     keys on which nobody is queued, or it leaves all queues and enters them again. So every queue is in order of
 *     entry, and a command waits only for commands that entered earlier. The earliest one waits for no other command,
 *     only for reads and commits, which finish on their own.
 * </ul>
 *
 * <p>A command that scans enters its queues only when the last earlier scan of these keys has left, and holds nothing
 * until then. So thousands of scans form one line, not a link for each pair, and other writes get a turn between two.
 *
 * <h2>Claims</h2>
 *
 * A slow run that computes many keys takes the further ones as {@link KeyClaims}. A command that names a claimed key
 * waits until the claims end: when the run stops, or when its write has ended. Such a write does not enter the overlay.
 * So neither its proposal nor its end takes time for each key.
 *
 * <p>The run may also claim a key whose queue begins with a command that waits for the run anyway. That adds no cycle.
 * Otherwise a long script would start again for each client that arrives meanwhile. For the same reason, any run may
 * use a key in the range of a command that waits for it.
 *
 * <p>Invariant: a key is in the overlay exactly while it has a pending write or a waiting command. Plain writes
 * are entered key by key only when a run needs the overlay, since most of them end before that.
 */
final class Overlay {

    private final Map<HeldKey, HeldKey> keys = new HashMap<>();

    /** The newest pending writes, whose keys are not in the map yet, in the order of their proposals. */
    private final ArrayDeque<PendingCommand> deferred = new ArrayDeque<>();

    /** Pending writes that delete ranges, in the order of their proposals. */
    private final List<PendingCommand> removers = new ArrayList<>();

    /** Waiting commands that have ranges, in order of arrival. */
    private final List<PendingCommand> withRanges = new ArrayList<>();

    /** Waiting commands that have claimed ranges for a scan, in order of arrival. */
    private final SequencedSet<PendingCommand> scans = new LinkedHashSet<>();

    /** The commands whose claims have a key, or block a command. */
    private final List<PendingCommand> claimants = new ArrayList<>();

    /** All waiting commands, in the order of their entry. Some name no key. */
    private final SequencedSet<PendingCommand> waiting = new LinkedHashSet<>();

    /**
     * Lets a run use a key: copies the newest pending write of the key into it. Returns false if another command is
     * ahead on the key.
     *
     * @param takesOver whether the command becomes the owner of a key on which nobody is queued, as a slow run needs
     */
    boolean use(PendingCommand command, HeldKey key, boolean takesOver) {
        enterDeferred();
        HeldKey held = named(key);
        ArrayDeque<PendingCommand> queue = held == null ? null : held.queue;
        boolean owned =
                command.waiting && ((queue != null && queue.peekFirst() == command) || hasInRanges(command, key));
        if (!owned && (!passes(command, queue, key) || isClaimedByOther(command, key))) {
            return false;
        }
        if (!owned && takesOver) {
            takeOver(command, key.key); // Rows are named in advance.
        }
        PendingCommand writer = held == null ? null : held.writer;
        key.writer = PendingCommand.later(writer, lastRemover(key));
        key.last = held != null && key.writer == writer ? held.last : null;
        if (held != null && key.last != null) {
            key.isHead = held.isHead;
            key.isIndexed = held.isIndexed;
            if (held.rows != null && key instanceof PriorState.Key used) {
                used.pendingRows = held.rows.use(takesOver);
                used.awaitsTrim = held.rows.awaitsTrim();
            }
        }
        return true;
    }

    /** Returns whether a command may go ahead of all that are queued on a key, or wait for a range with it. */
    private boolean passes(PendingCommand command, @Nullable ArrayDeque<PendingCommand> queue, HeldKey key) {
        for (PendingCommand other : withRanges) {
            if (hasInRanges(other, key) && !waitsForClaims(other, command) && !waitsFor(other, command)) {
                return false;
            }
        }
        return queue == null || waitsForClaims(queue.getFirst(), command);
    }

    /** Returns whether a command waits for another one that has claims. It then waits for the end of these, too. */
    private boolean waitsForClaims(PendingCommand waiter, PendingCommand claimant) {
        KeyClaims claims = claimant.claims;
        if (claims == null || claims.blocked.contains(waiter)) {
            return claims != null;
        }
        boolean waits = waitsFor(waiter, claimant);
        if (waits) {
            enlist(claimant);
            block(waiter, claims);
        }
        return waits;
    }

    /** Returns whether a command waits for a key or a range that another one owns. */
    private static boolean waitsFor(PendingCommand waiter, PendingCommand owner) {
        return owner.blocked.contains(waiter)
                || waiter.queuedOn.stream().anyMatch(held -> held.queue != null && held.queue.peekFirst() == owner);
    }

    private static void block(PendingCommand waiter, KeyClaims claims) {
        claims.blocked.add(waiter);
        waiter.behind++;
    }

    private boolean isClaimedByOther(PendingCommand command, HeldKey key) {
        for (int i = 0; i < claimants.size(); i++) {
            if (claimants.get(i) != command && mayContain(claimants.get(i), key)) {
                return true;
            }
        }
        return false;
    }

    private static boolean mayContain(PendingCommand claimant, HeldKey key) {
        return !key.isRow() && Objects.requireNonNull(claimant.claims).mayContain(key.key);
    }

    private void takeOver(PendingCommand command, byte[] key) {
        KeyClaims claims = command.claims;
        if (claims == null) {
            enqueue(command, new HeldKey(key), command.queuedOn);
            return;
        }
        enlist(command);
        claims.add(key);
    }

    private void enlist(PendingCommand claimant) {
        if (!claimants.contains(claimant)) {
            claimants.add(claimant);
        }
    }

    /** Returns the commands whose claims may have a key of this command, or one in its ranges. */
    private List<PendingCommand> claimantsAhead(PendingCommand command, List<HeldKey> named) {
        if (claimants.isEmpty()) {
            return List.of();
        }
        return claimants.stream()
                .filter(claimant -> named.stream().anyMatch(key -> mayContain(claimant, key))
                        || command.ranges.stream().anyMatch(Objects.requireNonNull(claimant.claims)::mayOverlap))
                .toList();
    }

    /** Ends the claims of a command, if it has any. Adds the commands that are now first to {@code ready}. */
    void unclaim(PendingCommand command, ArrayDeque<PendingCommand> ready) {
        KeyClaims claims = command.claims;
        if (claims != null) {
            command.endClaims();
            claimants.remove(command);
            for (PendingCommand next : claims.blocked) {
                if (--next.behind == 0) {
                    ready.add(next);
                }
            }
        }
    }

    private static boolean hasInRanges(PendingCommand command, HeldKey key) {
        return !command.ranges.isEmpty() && !key.isRow() && command.rangeSet().contains(key.key);
    }

    private static boolean contains(List<KeyRange> ranges, HeldKey key) {
        for (KeyRange range : ranges) {
            if (!key.isRow() && range.contains(key.key)) {
                return true;
            }
        }
        return false;
    }

    private @Nullable HeldKey named(HeldKey probe) {
        return keys.isEmpty() ? null : keys.get(probe);
    }

    private @Nullable PendingCommand lastRemover(HeldKey key) {
        for (int i = removers.size() - 1; i >= 0; i--) {
            if (contains(removers.get(i).deleted, key)) {
                return removers.get(i);
            }
        }
        return null;
    }

    /** Returns the latest pending write that changes a key of some ranges, or null. Looks at all pending keys. */
    @Nullable
    PendingCommand lastWriteIn(RangeSet ranges) {
        enterDeferred();
        PendingCommand last = null;
        for (HeldKey held : keys.values()) {
            if (held.writer != null && !held.isRow() && ranges.contains(held.key)) {
                last = PendingCommand.later(last, held.writer);
            }
        }
        for (PendingCommand remover : removers) {
            if (remover.deleted.stream().anyMatch(ranges::overlaps)) {
                last = PendingCommand.later(last, remover);
            }
        }
        return last;
    }

    int size() {
        enterDeferred();
        return keys.size();
    }

    /** Returns how many commands wait. */
    int waiting() {
        return waiting.size();
    }

    /** Returns the commands that wait, in the order of their entry. */
    Collection<PendingCommand> waitingCommands() {
        return waiting;
    }

    /** Adds the effects of a write that was just proposed. */
    void enter(PendingCommand write) {
        write.inOverlay = true;
        if (write.isPlain()) {
            deferred.add(write);
        } else {
            enterDeferred();
            enterKeys(write);
        }
    }

    private void enterDeferred() {
        while (!deferred.isEmpty()) {
            enterKeys(deferred.remove());
        }
    }

    private void enterKeys(PendingCommand write) {
        WriteBatch batch = write.effects().changes();
        List<Mutation> mutations = batch.mutations();
        boolean removes = !write.deleted.isEmpty();
        RequestRecord note = write.effects().note();
        HeldKey[] written = new HeldKey[mutations.size() - write.deleted.size() + (note == null ? 0 : 1)];
        int n = 0;
        // The keys that a later range of this write may remove.
        NavigableMap<byte[], HeldKey> set = removes ? new TreeMap<>(Arrays::compareUnsigned) : null;
        for (int i = 0; i < mutations.size(); i++) {
            Mutation mutation = mutations.get(i);
            switch (mutation) {
                case Mutation.OfKey change -> {
                    HeldKey held = hold(new HeldKey(change.key()));
                    held.writer = write;
                    held.last = change instanceof Mutation.OfValue put ? put : null;
                    held.isHead = CollectionChanges.isHead(batch, i);
                    held.isIndexed = CollectionChanges.isIndexed(batch, i);
                    held.rows = held.isHead ? held.rows : null;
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
        write.effects().rows().forEach((key, rows) -> {
            HeldKey held = Objects.requireNonNull(keys.get(key));
            held.rows = held.rows == null ? new PendingRows() : held.rows;
            held.rows.enter(rows);
        });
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
        if (write.inOverlay && write.isPlain() && write.written.length == 0) {
            deferred.remove(write); // Writes end in order, so it is the first one.
        }
        for (HeldKey held : write.written) {
            if (held.writer == write) {
                held.writer = null;
                held.last = null; // A value is in memory no longer than its command.
                held.rows = null;
                dropIfFree(held);
            } else if (held.rows != null) {
                RowChanges rows = write.effects().rows().get(held);
                if (rows != null) {
                    held.rows.forget(rows);
                }
            }
        }
        if (!write.deleted.isEmpty()) {
            removers.remove(write);
        }
    }

    /** Returns whether another command waits for a key that this command names. */
    boolean hasWaiting(PendingCommand command) {
        if (waiting.isEmpty()) {
            return false;
        }
        List<HeldKey> named = command.keys();
        for (HeldKey key : named) {
            HeldKey held = named(key);
            if (held != null && held.queue != null) {
                return true;
            }
        }
        return !rangesAhead(command, named).isEmpty()
                || !waitingIn(command).isEmpty()
                || !claimantsAhead(command, named).isEmpty();
    }

    /**
     * Returns the keys in the ranges of a command on which commands wait. Scans all keys of the overlay, because
     * commands with ranges are rare.
     */
    private List<HeldKey> waitingIn(PendingCommand command) {
        if (command.ranges.isEmpty()) {
            return List.of();
        }
        RangeSet union = command.rangeSet();
        return keys.values().stream()
                .filter(held -> held.queue != null && !held.isRow() && union.contains(held.key))
                .toList();
    }

    /** Returns the waiting commands whose ranges meet a key or a range of this command. */
    private List<PendingCommand> rangesAhead(PendingCommand command, List<HeldKey> named) {
        if (withRanges.isEmpty()) {
            return List.of();
        }
        List<KeyRange> parts = new ArrayList<>(command.ranges);
        named.stream().filter(key -> !key.isRow()).forEach(key -> parts.add(KeyRange.closed(key.key, key.key)));
        RangeSet touched = new RangeSet(parts);
        return withRanges.stream()
                .filter(other -> other.rangeSet().overlaps(touched))
                .toList();
    }

    /** Queues a command on every key that it names or has used, or behind an earlier scan. */
    void enqueue(PendingCommand command) {
        PendingCommand earlier = command.claimStops == 0 ? null : joinScans(command);
        if (earlier == null) {
            enterQueues(command);
        } else {
            command.earlierScan = earlier;
            earlier.blocked = PendingCommand.with(earlier.blocked, command);
            command.behind++;
        }
        command.waiting = true;
        waiting.add(command);
    }

    /** Adds a scan, and returns the last other one whose ranges it meets; or null. */
    private @Nullable PendingCommand joinScans(PendingCommand command) {
        PendingCommand last = scans.reversed().stream()
                .filter(other -> other.rangeSet().overlaps(command.rangeSet()))
                .findFirst()
                .orElse(null);
        scans.add(command);
        return last;
    }

    private void enterQueues(PendingCommand command) {
        List<HeldKey> named = command.keys();
        List<HeldKey> queuedOn = new ArrayList<>();
        named.forEach(key -> enqueue(command, key, queuedOn));
        for (HeldKey held : waitingIn(command)) {
            enqueue(command, held, queuedOn);
        }
        for (PendingCommand other : rangesAhead(command, named)) {
            other.blocked = PendingCommand.with(other.blocked, command);
            command.behind++;
        }
        for (PendingCommand claimant : claimantsAhead(command, named)) {
            block(command, Objects.requireNonNull(claimant.claims));
        }
        if (!command.ranges.isEmpty()) {
            withRanges.add(command);
        }
        command.queuedOn = queuedOn;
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

    /** Returns the commands that wait for the keys or ranges of one that is first in all its queues. */
    List<PendingCommand> waitingFor(PendingCommand command) {
        Set<PendingCommand> later = new LinkedHashSet<>(command.blocked);
        command.queuedOn.forEach(held -> later.addAll(Objects.requireNonNull(held.queue)));
        later.remove(command);
        return List.copyOf(later);
    }

    /** Lets a command wait for no other one any more. It stays in the queues in which it is first. */
    private void stepOut(PendingCommand command) {
        List<HeldKey> first = new ArrayList<>();
        for (HeldKey held : command.queuedOn) {
            ArrayDeque<PendingCommand> queue = Objects.requireNonNull(held.queue);
            if (queue.peekFirst() == command) {
                first.add(held);
            } else {
                queue.remove(command);
            }
        }
        command.queuedOn = first;
        command.behind = 0;
        if (command.earlierScan != null) {
            command.earlierScan.blocked.remove(command);
        }
        for (PendingCommand other : withRanges) {
            if (!other.blocked.isEmpty()) {
                other.blocked.remove(command);
            }
        }
        for (PendingCommand claimant : claimants) {
            KeyClaims claims = Objects.requireNonNull(claimant.claims);
            if (claims.blocked.remove(command)) { // The claimant may have passed these queues because of the command.
                first.stream()
                        .flatMap(held -> Objects.requireNonNull(held.queue).stream()
                                .skip(1)
                                .limit(1))
                        .distinct()
                        .filter(next -> !claims.blocked.contains(next))
                        .toList()
                        .forEach(next -> block(next, claims));
            }
        }
    }

    /** Removes a command from its queues. Adds the commands that are now first to {@code ready}. */
    void dequeue(PendingCommand command, ArrayDeque<PendingCommand> ready) {
        if (command.behind > 0) { // A lock that is given up, or a command behind a stalled one.
            stepOut(command);
        }
        unclaim(command, ready);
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
        if (!command.ranges.isEmpty()) {
            withRanges.remove(command);
            scans.remove(command);
        }
        for (PendingCommand next : command.blocked) {
            if (next.earlierScan != null) {
                next.earlierScan = null;
                enterQueues(next);
                waiting.addLast(next);
            }
            if (--next.behind == 0) {
                ready.add(next);
            }
        }
        waiting.remove(command);
        endWait(command);
    }

    private static void endWait(PendingCommand command) {
        command.waiting = false;
        command.queuedOn = List.of();
        command.blocked = List.of();
        command.earlierScan = null;
        command.endClaims();
    }

    /** Removes everything. Returns the commands that were waiting. */
    List<PendingCommand> clear() {
        List<PendingCommand> ended = List.copyOf(waiting);
        ended.forEach(Overlay::endWait);
        for (HeldKey held : keys.values()) {
            held.queue = null;
            held.writer = null;
        }
        waiting.clear();
        withRanges.clear();
        scans.clear();
        claimants.clear();
        removers.clear();
        deferred.clear();
        keys.clear();
        return ended;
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
