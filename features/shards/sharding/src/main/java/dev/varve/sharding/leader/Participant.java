package dev.varve.sharding.leader;

import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.Progress;
import dev.varve.sequencer.Proposer;
import dev.varve.sequencer.ShardSteps;
import dev.varve.sequencer.SystemRows;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.leader.HeldLock.State;
import dev.varve.sharding.protocol.LockId;
import dev.varve.sharding.protocol.LockMemory;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.SpaceClaim;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The participant's side of the protocol between shards: it grants locks, prepares, and finishes. Each method is the
 * answer to one message or event of {@code docs/design/shards.md}. Messages may be late or repeated.
 *
 * <p>A lock that is not prepared may end at any time. <b>A prepared lock ends only by the outcome from the home</b>, or
 * with the epoch, and then the next leader rebuilds it. Guarded by the sequencer's lock. Callers that it gets are
 * called without that lock.
 */
final class Participant {

    /** A lock that is not prepared ends after so long without a renewal. */
    private static final long UNRENEWED_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** Commands do not wait for a prepared row of this age. */
    private static final long STALLED_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final long ASK_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** A caller that has waited so long for a lock gets a reply, and asks again. So no call takes long. */
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /** For so long after an expiry under a lock, the locks of ranges and hashes with deadlines pin the time. */
    private static final long PINNING_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final ShardReply DONE = new ShardReply.Done(0);
    private static final byte[] NOTHING = {};

    /** A prepared row of the applied state. */
    record Found(PreparedRow row, long revision) {}

    private final ShardLeader leader;
    private final ShardSteps steps;
    private final LockMemory limit;
    private final FairBudget keyMemory;
    private final Map<AttemptId, HeldLock> locks = new LinkedHashMap<>();

    /** The locks that are prepared, in the order of their revisions. */
    private final Set<HeldLock> prepared = new LinkedHashSet<>();

    /** The one of these that freezes this shard as the source of a merge, or null. */
    private @Nullable HeldLock freeze;

    private long lastNumber;

    /** When an attempt last failed because a key or field had expired; null if none has. */
    private @Nullable Long lostToExpiryNanos;

    Participant(ShardLeader leader) {
        this.leader = leader;
        this.steps = leader.steps;
        this.limit = leader.budgets.limit;
        this.keyMemory = leader.budgets.lockedKeys;
    }

    // ---- Step 1: lock ----

    void lock(ShardRequest.Lock request, Consumer<ShardReply> caller) {
        HeldLock lock = locks.get(request.attempt());
        if (lock != null && request.waits() && !lock.waits && !lock.isPrepared()) {
            end(lock); // The attempt has given up its try, and the message about that is late.
            lock = null;
        }
        if (!isOwn(request.keys(), request.ranges())) {
            reply(caller, new ShardReply.Moved(leader.descriptor()));
            return;
        } else if (lock == null
                && request.keys().stream().mapToLong(LockMemory::bytesOf).sum() > limit.bytesMax()) {
            reply(caller, ShardReply.of(limit.tooLarge())); // The other node has more memory.
            return;
        } else if (lock == null) {
            lock = newLock(request.attempt(), request.tenant(), request.keys(), request.ranges(), request.waits());
            if (!request.waits() && steps.wouldWait(lock.holder)) {
                reply(caller, new ShardReply.Busy());
                return;
            } else if (!holdKeys(lock)) {
                reply(caller, ShardReply.of(leader.lacksMemory()));
                return;
            }
            StoreException refusal = steps.admit(lock.holder);
            if (refusal != null) {
                releaseKeys(lock);
                reply(caller, ShardReply.of(refusal));
                return;
            }
            enter(lock);
        }
        if (lock.isPrepared() || (lock.state == State.WAITING && !request.waits())) {
            reply(caller, new ShardReply.Busy());
            return;
        }
        lock.sinceNanos = steps.state().nanos();
        if (lock.state == State.HELD) {
            show(lock, request.keys(), request.ranges(), false, caller);
        } else {
            lock.callers.add(caller);
            failStalled();
        }
    }

    private boolean isOwn(List<byte[]> keys, List<KeyRange> ranges) {
        Descriptor shard = leader.descriptor();
        return keys.stream().allMatch(shard::has) && ranges.stream().allMatch(shard::has);
    }

    private HeldLock newLock(
            AttemptId attempt, Tenant tenant, List<byte[]> keys, List<KeyRange> ranges, boolean waits) {
        Write names = new Write();
        keys.forEach(names::delete);
        ranges.forEach(names::deleteRange);
        PendingCommand holder = steps.command(names.command(ShardLeader.system(tenant)), _ -> {});
        HeldLock lock = new HeldLock(this, attempt, new LockId(leader.term(), ++lastNumber), holder, keys, waits);
        holder.take(lock);
        return lock;
    }

    /** Queues the holder of a lock, which is admitted. */
    private void enter(HeldLock lock) {
        locks.put(lock.attempt, lock);
        steps.enqueue(lock.holder);
        lock.state = lock.holder.isFirst() ? State.HELD : State.WAITING;
        lock.sinceNanos = steps.state().nanos();
        leader.tickLater();
    }

    /** Called when a lock that has waited is first in its queues. The shard may have been split meanwhile. */
    void granted(HeldLock lock) {
        if (!isOwn(lock.namedKeys, lock.ranges)) {
            steps.refuse(lock.holder, WrongShard.failure(leader.descriptor()));
        } else if (lock.state == State.WAITING) {
            lock.state = State.HELD;
            HeldLock.take(lock.callers).forEach(caller -> show(lock, lock.namedKeys, lock.ranges, false, caller));
        }
    }

    void extend(ShardRequest.Extend request, Consumer<ShardReply> caller) {
        withLock(request.attempt(), request.lock(), caller, lock -> {
            if (!isOwn(request.keys(), List.of())) {
                reply(caller, new ShardReply.Moved(leader.descriptor()));
            } else if (request.micros() == 0) {
                show(lock, request.keys(), List.of(), true, caller);
            } else {
                if (request.micros() > lock.timeMicros) {
                    steps.state().advanceClock(request.micros());
                    lock.timeMicros = request.micros();
                    lock.earliestLiveMicros = Long.MAX_VALUE; // The keys are shown again.
                }
                show(lock, request.keys(), lock.ranges, false, caller);
            }
        });
    }

    /** Takes the keys that a lock does not have yet, and shows all when their pending writes have ended. */
    private void show(
            HeldLock lock, List<byte[]> keys, List<KeyRange> ranges, boolean readsValues, Consumer<ShardReply> caller) {
        ShardSteps.Taken taken = steps.take(lock.holder, keys);
        keys.subList(0, taken.keys()).forEach(lock::add);
        PendingCommand write = ranges.isEmpty() ? taken.lastWrite() : steps.lastWrite();
        if (taken.keys() < keys.size()) {
            reply(caller, new ShardReply.Busy());
        } else if (lock.keyBytes > limit.bytesMax()) {
            reply(caller, ShardReply.of(limit.tooLarge()));
        } else if (!holdKeys(lock)) {
            reply(caller, ShardReply.of(leader.lacksMemory()));
        } else {
            LockedRead.show(leader, lock, keys, ranges, readsValues, write, caller);
        }
    }

    /** Takes the memory for the keys that a lock has by now. Returns false if there is none. */
    private boolean holdKeys(HeldLock lock) {
        Tenant tenant = lock.holder.tenant();
        long more = lock.keyBytes - lock.chargedBytes;
        if (more > 0 && keyMemory.tryTake(tenant, more)) {
            lock.chargedBytes = lock.keyBytes;
        }
        return lock.chargedBytes == lock.keyBytes;
    }

    private void releaseKeys(HeldLock lock) {
        keyMemory.release(lock.holder.tenant(), lock.chargedBytes);
        lock.chargedBytes = 0;
    }

    /** Passes a lock to an action if it is valid. Otherwise it replies that the lock is lost. */
    void withLock(AttemptId attempt, LockId id, Consumer<ShardReply> caller, Consumer<HeldLock> action) {
        HeldLock lock = locks.get(attempt);
        if (lock == null || !lock.id.equals(id) || lock.state != State.HELD) {
            reply(caller, new ShardReply.Lost());
        } else if (leader.hasNotExpired(lock.earliestLiveMicros)) {
            action.accept(lock);
        } else {
            lostToExpiry();
            reply(caller, new ShardReply.Lost());
        }
    }

    /** Like {@link #withLock}, for an attempt that has taken the fields from a deadline on as present. */
    private void withFields(
            AttemptId attempt, LockId id, long liveMicros, Consumer<ShardReply> caller, Consumer<HeldLock> action) {
        if (leader.hasNotExpired(liveMicros)) {
            withLock(attempt, id, caller, action);
        } else {
            lostToExpiry();
            reply(caller, new ShardReply.Lost());
        }
    }

    /** Notes that a key or field has expired under a lock. */
    void lostToExpiry() {
        lostToExpiryNanos = steps.state().nanos();
    }

    /** Returns whether that has happened lately. In a range or a hash it may happen all the time. */
    boolean losesToExpiry() {
        return lostToExpiryNanos != null && steps.state().nanos() - lostToExpiryNanos < PINNING_NANOS;
    }

    void renew(ShardRequest.Renew request, Consumer<ShardReply> caller) {
        HeldLock lock = locks.get(request.attempt());
        if (lock != null && lock.state == State.HELD) {
            lock.sinceNanos = steps.state().nanos();
            if (request.idleMillis() != ShardRequest.NEVER) {
                var _ = lock.holder.progress().advancedBefore(lock.sinceNanos, request.idleMillis());
            }
        }
        Progress showing = lock == null ? null : lock.showing;
        int idleMillis = showing == null
                ? ShardRequest.NEVER
                : showing.idleMillis(steps.state().nanos(), ShardRequest.NEVER);
        reply(caller, idleMillis == ShardRequest.NEVER ? DONE : new ShardReply.Waiting(idleMillis));
    }

    void confirm(ShardRequest.Confirm request, Consumer<ShardReply> caller) {
        leader.ifStillLeading(
                caller,
                () -> withFields(request.attempt(), request.lock(), request.liveMicros(), caller, lock -> {
                    end(lock);
                    reply(caller, DONE);
                }));
    }

    void unlock(ShardRequest.Unlock request, Consumer<ShardReply> caller) {
        HeldLock lock = locks.get(request.attempt());
        if (lock != null && !lock.isPrepared() && (request.lock() == null || lock.id.equals(request.lock()))) {
            end(lock);
        }
        reply(caller, DONE);
    }

    // ---- Step 3: prepare ----

    void prepare(ShardRequest.Prepare request, Consumer<ShardReply> caller) {
        HeldLock known = locks.get(request.attempt());
        if (known == null || !known.isPrepared() || !known.id.equals(request.lock())) {
            withFields(request.attempt(), request.lock(), request.liveMicros(), caller, lock -> {
                lock.retired = request.retired();
                prepare(lock, request.slice(), caller);
            });
        } else if (known.state == State.PREPARING) {
            known.callers.add(caller);
        } else {
            reply(caller, new ShardReply.Done(known.revision));
        }
    }

    private void prepare(HeldLock lock, Slice slice, Consumer<ShardReply> caller) {
        Proposer log = steps.proposer();
        byte[] row;
        lock.finishBytes = slice.finishBytes();
        try {
            // The home may have more memory. The memory of the keys covers their deadline rows.
            Slices.requireHeap(steps.state(), slice.frames().length - lock.keyBytes, () -> KeepAdvice.GENERAL);
            if (!steps.tryHoldFrames(lock.holder, slice.frames().length)) {
                throw leader.lacksMemory();
            }
            row = lock.row(slice).encode();
            int bytes = Math.max(row.length, lock.finishBytes);
            if (bytes > Slices.rowBytesMax(steps.state())) {
                throw Slices.tooLarge("store", bytes, Slices.rowBytesMax(steps.state()), KeepAdvice.GENERAL);
            }
            log.reserve(slice.claim(), (long) row.length + lock.finishBytes);
        } catch (StoreException e) {
            end(lock);
            reply(caller, ShardReply.of(e));
            return;
        }
        markPrepared(lock, State.PREPARING, slice, steps.state().revision());
        lock.callers.add(caller);
        byte[] key = PreparedRow.key(lock.attempt);
        steps.write(
                frames -> frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, key, row),
                Long.MAX_VALUE,
                write -> rowWritten(lock, write));
        log.release(row.length); // The log counts the row by now. The space for the finish stays reserved.
    }

    private void markPrepared(HeldLock lock, State state, Slice slice, long revision) {
        lock.state = state;
        lock.slice = slice;
        lock.revision = revision;
        lock.sinceNanos = steps.state().nanos();
        lock.askedNanos = lock.sinceNanos;
        prepared.add(lock);
        steps.unpinTime(lock.holder); // From now on readers wait for the finish before a key expires.
        if (lock.retired != null) {
            assert freeze == null : leader.broken("a second merge freezes the source", lock.attempt);
            freeze = lock;
            steps.dropSlowRuns(); // Those without keys have not waited for the lock.
        }
    }

    @Nullable
    HeldLock freeze() {
        return freeze;
    }

    /** Waits for the finish of a prepared lock. Passes null, or why it gave up. */
    void awaitFinish(HeldLock lock, Consumer<@Nullable StoreException> then) {
        lock.watchers.add(then);
        failStalled();
    }

    private void rowWritten(HeldLock lock, PendingCommand write) {
        StoreException failure = write.failure();
        ShardReply answer = failure == null ? new ShardReply.Done(write.revision()) : ShardReply.of(failure);
        HeldLock.take(lock.callers).forEach(caller -> reply(caller, answer));
        if (lock.state == State.ENDED) {
            return;
        } else if (failure == null) {
            lock.state = State.PREPARED;
            lock.revision = write.revision();
            finishIfDecided(lock);
        } else if (!failure.outcomeUnknown()) {
            lock.mayEnd = true;
            end(lock);
        }
    }

    /** Returns a revision that is not above that of the oldest prepare whose finish is not in the log. */
    long oldestPrepare() {
        if (!prepared.isEmpty()) {
            for (HeldLock lock : prepared) {
                if (lock.state != State.FINISHING) {
                    return lock.revision;
                }
            }
        }
        return Long.MAX_VALUE;
    }

    // ---- Step 5: finish ----

    void finish(ShardRequest.Finish request, Consumer<ShardReply> caller) {
        HeldLock lock = locks.get(request.attempt());
        if (lock != null && lock.isPrepared()) {
            lock.watchers.add(failure -> reply(caller, failure == null ? DONE : ShardReply.of(failure)));
            learn(lock, request.revision());
            return;
        } else if (lock != null) {
            end(lock); // A prepare that is late must not find it.
        }
        if (request.revision() == ShardRequest.Finish.ABORTED) {
            reply(caller, DONE);
        } else { // A deposed leader may lack the row because it has never seen it.
            leader.ifStillLeading(caller, () -> reply(caller, DONE));
        }
    }

    private void learn(HeldLock lock, long outcome) {
        lock.outcome = lock.outcome == HeldLock.UNDECIDED ? outcome : lock.outcome;
        finishIfDecided(lock);
    }

    private void finishIfDecided(HeldLock lock) {
        if (lock.state != State.PREPARED || lock.outcome == HeldLock.UNDECIDED) {
            return;
        }
        boolean commits = lock.outcome != ShardRequest.Finish.ABORTED;
        SystemRows finish = frames -> {
            if (commits) {
                // With origins, a node of 0.6.0 would not find the large strings of the write for its watches.
                lock.slice.addToFinish(frames, lock.outcome, steps.state().level() >= ClusterLevel.VERSION_0_7);
                Optional.ofNullable(retiredBy(lock)).ifPresent(retired -> retired.addTo(frames));
            }
            return frames.add(
                    FrameKind.DELETE, frames.frames() == 0, Frames.SYSTEM, PreparedRow.key(lock.attempt), NOTHING);
        };
        lock.state = State.FINISHING;
        steps.proposer().exceed(lock.outcome);
        long earliestMicros = commits ? Slices.earliestMicros(lock.slice) : Long.MAX_VALUE;
        PendingCommand submitted = steps.write(finish, earliestMicros, write -> finishWritten(lock, write));
        if (submitted.failure() != null) {
            lock.state = State.PREPARING; // The next write must not settle it.
        }
    }

    /** Returns the descriptor that the finish of a decided lock writes, or null. */
    private static @Nullable Descriptor retiredBy(HeldLock lock) {
        return lock.retired == null || lock.outcome == ShardRequest.Finish.ABORTED
                ? null
                : lock.retired.finishedAt(lock.outcome);
    }

    private void finishWritten(HeldLock lock, PendingCommand write) {
        StoreException failure = write.failure();
        if (lock.state != State.ENDED && failure == null) {
            leader.decided(retiredBy(lock), null); // Before any command gets the keys.
            lock.mayEnd = true;
            end(lock);
            assert lock.outcome == ShardRequest.Finish.ABORTED || lock.outcome > lock.revision
                    : leader.broken("a decision is not later than its prepare", lock.attempt);
        } else if (lock.state != State.ENDED && failure != null) {
            lock.state = failure.outcomeUnknown() ? State.PREPARING : State.PREPARED;
            HeldLock.take(lock.watchers).forEach(watcher -> watcher.accept(failure));
        }
    }

    // ---- Scans ----

    /** Returns the lock that an attempt holds and has not prepared, or null. */
    @Nullable
    HeldLock heldBy(@Nullable AttemptId attempt) {
        HeldLock lock = attempt == null ? null : locks.get(attempt);
        return lock != null && lock.state == State.HELD ? lock : null;
    }

    /** Waits for the rows that are prepared by now, and have a key of a range. Passes null, or why it gave up. */
    void awaitPrepared(KeyRange range, Consumer<@Nullable StoreException> then) {
        List<HeldLock> awaited =
                prepared.stream().filter(lock -> lock.overlaps(range)).toList();
        if (awaited.isEmpty()) {
            then.accept(null);
            return;
        }
        int[] open = {awaited.size()};
        for (HeldLock lock : awaited) {
            lock.watchers.add(failure -> {
                if (open[0] > 0 && (--open[0] == 0 || failure != null)) {
                    open[0] = 0;
                    then.accept(failure);
                }
            });
        }
        failStalled();
    }

    // ---- Time ----

    /** Runs the timed tasks that are due. Returns whether locks are left. */
    boolean tick(long nowNanos) {
        for (HeldLock lock : List.copyOf(locks.values())) {
            if (lock.isPrepared()) {
                finishIfDecided(lock);
                askIfDue(lock, nowNanos);
            } else if (nowNanos - lock.sinceNanos > UNRENEWED_NANOS) {
                end(lock);
            } else if (nowNanos - lock.sinceNanos >= POLL_NANOS) {
                int idleMillis = lock.holder.progress().idleMillis(nowNanos, ShardRequest.NEVER);
                HeldLock.take(lock.callers).forEach(caller -> reply(caller, new ShardReply.Waiting(idleMillis)));
            }
        }
        failStalled();
        return !locks.isEmpty();
    }

    private void askIfDue(HeldLock lock, long nowNanos) {
        if (lock.outcome == HeldLock.UNDECIDED && nowNanos - lock.askedNanos >= ASK_NANOS) {
            lock.askedNanos = nowNanos;
            leader.call(lock.attempt.home(), new ShardRequest.Ask(lock.attempt), reply -> {
                if (reply instanceof ShardReply.Done outcome) {
                    learn(lock, outcome.revision());
                }
            });
        }
    }

    /** Fails the commands that wait for a prepared row whose home does not answer. */
    void failStalled() {
        if (prepared.isEmpty()) {
            return;
        }
        long now = steps.state().nanos();
        if (now - prepared.iterator().next().sinceNanos <= STALLED_NANOS) {
            return;
        }
        for (HeldLock lock : List.copyOf(prepared)) {
            if (now - lock.sinceNanos > STALLED_NANOS) {
                failWaiters(lock);
            }
        }
    }

    private void failWaiters(HeldLock lock) {
        List<PendingCommand> waiters = steps.waitingFor(lock.holder);
        if (waiters.isEmpty() && lock.watchers.isEmpty()) {
            return;
        }
        StoreException stalled = new StoreException(
                StoreException.Kind.BLOCKED,
                "a key is locked by a write across shards, whose outcome shard " + lock.attempt.home()
                        + " has not reported for more than two seconds; nothing was written. Try again when that shard"
                        + " has a leader (`varve shards list`)");
        for (; !waiters.isEmpty(); waiters = steps.waitingFor(lock.holder)) { // A scan lets the next one in.
            waiters.forEach(waiter -> steps.refuse(waiter, stalled));
        }
        HeldLock.take(lock.watchers).forEach(watcher -> watcher.accept(stalled));
    }

    // ---- Ending ----

    private void end(HeldLock lock) {
        if (lock.state != State.ENDED) {
            steps.remove(lock.holder);
            ended(lock, null);
        }
    }

    /**
     * Called when the holder of a lock has left the sequencer.
     *
     * @param reason null if the lock was unlocked or finished
     */
    void ended(HeldLock lock, @Nullable StoreException reason) {
        assert !lock.isPrepared() || lock.mayEnd
                : leader.broken("a prepared lock ends without an outcome", lock.attempt);
        lock.state = State.ENDED;
        locks.remove(lock.attempt, lock);
        steps.unpinTime(lock.holder);
        freeze = lock == freeze ? null : freeze;
        releaseKeys(lock);
        if (lock.pieces != null) {
            lock.pieces.unlocked();
        }
        if (prepared.remove(lock)) {
            steps.proposer().release(lock.finishBytes);
        }
        ShardReply answer = reason == null ? new ShardReply.Lost() : ShardReply.of(reason);
        HeldLock.take(lock.callers).forEach(caller -> reply(caller, answer));
        HeldLock.take(lock.watchers).forEach(watcher -> watcher.accept(reason));
    }

    private void reply(Consumer<ShardReply> caller, ShardReply answer) {
        steps.later(() -> caller.accept(answer));
    }

    // ---- Epochs ----

    /** Rebuilds the locks, the memory and the reserved space of the prepared rows. No limit refuses that. */
    void resume(List<Found> rows) {
        for (Found found :
                rows.stream().sorted(Comparator.comparingLong(Found::revision)).toList()) {
            PreparedRow row = found.row;
            HeldLock lock = newLock(row.attempt(), Tenant.SYSTEM, row.keys(), row.ranges(), false);
            lock.retired = row.retired();
            steps.admitAlways(lock.holder);
            keyMemory.charge(Tenant.SYSTEM, lock.keyBytes);
            lock.chargedBytes = lock.keyBytes;
            steps.holdFrames(lock.holder, row.slice().frames().length);
            lock.finishBytes = row.slice().finishBytes();
            steps.proposer().reserve(SpaceClaim.DELETES, lock.finishBytes);
            enter(lock);
            markPrepared(lock, State.PREPARED, row.slice(), found.revision);
            lock.askedNanos -= ASK_NANOS;
        }
    }

    void suspend(StoreException reason) {
        prepared.forEach(lock -> lock.mayEnd = true);
        List.copyOf(locks.values()).forEach(lock -> steps.refuse(lock.holder, reason));
    }
}
