package dev.varve.sharding.leader;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.Role;
import dev.varve.sequencer.Run;
import dev.varve.sequencer.RunState;
import dev.varve.sequencer.ShardSteps;
import dev.varve.sequencer.StateReader;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.collections.StoredRows;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardReply.Entries;
import dev.varve.sharding.protocol.ShardReply.Item;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.ClusterLevel;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A read that a participant makes for another node. It is a command of the sequencer, which gives it a thread, memory
 * and the rules of expiry. It names no key, and uses those of its lock. Nodes of 0.6.0 scan without a lock.
 *
 * <p>It never waits for memory, since its attempt holds locks. Guarded by the sequencer's lock, but a run owns the
 * reply.
 */
final class LockedRead implements Operation, Role {

    private static final int ITEM_BYTES = 64;

    private interface Reading {
        ShardReply read(KeyView view, RunState run);
    }

    private final ShardLeader leader;
    private final ShardSteps steps;
    private final @Nullable HeldLock lock;
    private final Reading reading;
    private final PendingCommand pending;
    private @Nullable ShardReply reply;

    /** The logged time when the run has ended. */
    private long loggedMicros;

    /** Whether the command has failed because the lock is not valid any more. */
    private boolean isLost;

    /** Whether the lock takes the pin of the expiry time if the read meets a deadline. A range may have very many. */
    private boolean pinsTime;

    private LockedRead(
            ShardLeader leader, @Nullable HeldLock lock, Tenant tenant, Reading reading, Consumer<ShardReply> caller) {
        this.leader = leader;
        this.steps = leader.steps;
        this.lock = lock;
        this.reading = reading;
        Command command = new Write().add(this).command(ShardLeader.system(tenant));
        this.pending = steps.command(command, outcome -> caller.accept(replyFor(outcome)));
    }

    /**
     * Shows keys of a lock, when a write has ended. Keys whose deadline has passed expire first, and so do those in
     * the ranges that a write has locked. So the coordinator need not judge a deadline of another shard.
     *
     * @param readsValues whether short values are also read from disk
     */
    static void show(
            ShardLeader leader,
            HeldLock lock,
            List<byte[]> keys,
            List<KeyRange> ranges,
            boolean readsValues,
            @Nullable PendingCommand write,
            Consumer<ShardReply> caller) {
        Reading reading = (view, run) -> {
            List<@Nullable Stored> shown = new ArrayList<>(keys.size());
            BitSet indexed = new BitSet();
            long bytes = 0;
            long dueMicros = ranges.isEmpty() ? Long.MAX_VALUE : run.passTimeOfFields(null);
            run.willShow(keys, ShardReply.SHORT_BYTES);
            for (byte[] key : keys) {
                int lengthMax = bytes < replyBytes(view) ? ShardReply.SHORT_BYTES : -1;
                Stored found = run.show(key, lengthMax);
                if (readsValues
                        && found != null
                        && !found.isCold()
                        && found.value() == null
                        && found.length() <= lengthMax) {
                    found = withValue(leader.steps.state(), run, key, found);
                }
                bytes += found == null || found.value() == null ? 0 : found.length();
                indexed.set(shown.size(), found != null && run.isIndexed(key, found));
                if (found != null && !found.isCold() && found.isHead()) {
                    dueMicros = Math.min(dueMicros, run.passTimeOfFields(found.value()));
                }
                if (found != null && !found.isCold() && found.deadlineMicros() > run.nowMicros()) {
                    dueMicros = Math.min(dueMicros, found.deadlineMicros());
                }
                shown.add(found);
            }
            view.hold(bytes);
            if (!lock.attempt.isRead()) {
                ranges.forEach(run::replaces);
            }
            return new ShardReply.Locked(
                    lock.id,
                    leader.descriptor(),
                    0,
                    shown,
                    indexed,
                    run.nowMicros(),
                    leader.steps.state().lostEnd(),
                    dueMicros);
        };
        LockedRead read = new LockedRead(leader, lock, lock.holder.tenant(), reading, caller);
        lock.showing = read.pending.progress();
        read.start(write);
    }

    private static Stored withValue(StateReader state, RunState run, byte[] key, Stored found) {
        run.needThread();
        try {
            return Objects.requireNonNullElse(run.onDisk(state.keys()).key(key, ShardReply.SHORT_BYTES, false), found);
        } catch (StoreException e) {
            return found; // A run that needs the value learns of the damage.
        }
    }

    static void get(ShardLeader leader, HeldLock lock, ShardRequest.Get get, Consumer<ShardReply> caller) {
        Reading reading = (view, run) -> {
            Stored found = read(leader.steps.state().keys(), run, get, -1);
            if (found != null && found.value() == null && found.length() <= get.lengthMax()) {
                view.hold(found.length());
                found = read(leader.steps.state().keys(), run, get, get.lengthMax());
            }
            return new Entries(found == null ? List.of() : List.of(new Item(get.key(), found)), false);
        };
        new LockedRead(leader, lock, lock.holder.tenant(), reading, caller).start(null);
    }

    private static @Nullable Stored read(StoredKeys keys, RunState run, ShardRequest.Get get, int lengthMax) {
        Function<Boolean, @Nullable Stored> read = resident ->
                get.isRow() ? keys.row(get.key(), lengthMax, resident) : keys.key(get.key(), lengthMax, resident);
        Stored found = read.apply(true);
        if (found != null && found.isCold()) {
            run.needThread();
            found = read.apply(false);
        }
        return found;
    }

    static void walk(ShardLeader leader, HeldLock lock, ShardRequest.Walk walk, Consumer<ShardReply> caller) {
        Reading reading = (view, run) -> {
            run.needThread();
            try (StoredCursor rows =
                    leader.steps.state().keys().rows(walk.from(), walk.to(), order(walk.descending()), false)) {
                return page(leader, view, run, rows, true, walk.itemsMax());
            }
        };
        new LockedRead(leader, lock, lock.holder.tenant(), reading, caller).start(null);
    }

    static void check(ShardLeader leader, HeldLock lock, ShardRequest.Check check, Consumer<ShardReply> caller) {
        Reading reading = (view, run) ->
                new ShardReply.Done(run.countUnchanged(check.questions()).encode());
        new LockedRead(leader, lock, lock.holder.tenant(), reading, caller).start(null);
    }

    static void scan(ShardLeader leader, @Nullable HeldLock lock, ShardRequest.Scan scan, Consumer<ShardReply> caller) {
        Reading reading = (view, run) -> {
            run.needThread();
            if (!leader.descriptor().has(scan.range())) { // A later split drops the run.
                throw WrongShard.failure(leader.descriptor());
            }
            try (StoredCursor keys = leader.steps.state().keys().keys(scan.range(), order(scan.descending()), false)) {
                return page(leader, view, run, keys, false, scan.itemsMax());
            }
        };
        LockedRead read = new LockedRead(leader, lock, scan.tenant(), reading, caller);
        read.pinsTime = true;
        read.start(null);
    }

    /** A run may keep only twice the largest write, and that can be small. */
    private static int replyBytes(KeyView view) {
        return Math.min(ShardReply.VALUES_BYTES, view.limits().writeBytesMax());
    }

    private static Order order(boolean descending) {
        return descending ? Order.DESCENDING : Order.ASCENDING;
    }

    /**
     * Reads the first items of a cursor. No key in the result has a deadline, since it is judged here. A page ends at
     * a pause, if all nodes know pauses.
     */
    private static Entries page(
            ShardLeader leader, KeyView view, RunState run, StoredCursor cursor, boolean ofRows, int itemsMax) {
        List<Item> items = new ArrayList<>();
        long bytes = 0;
        int expired = 0;
        boolean pauses = leader.steps.state().level() >= ClusterLevel.VERSION_0_7;
        if (pauses) {
            cursor.pausing();
        }
        while (StoredRows.next(cursor, run)) {
            view.spend(1);
            byte[] key = cursor.key();
            boolean isGone = run.isGone(cursor);
            if (cursor.isPause() || (pauses && isGone && ++expired == StoredCursor.PAUSE_KEYS)) {
                items.add(new Item(key, Stored.PAUSE));
                return new Entries(items, true);
            } else if (!isGone) {
                int length = cursor.valueLength();
                boolean withValue = cursor.isHead() || (ofRows && length <= ShardReply.SHORT_BYTES);
                long itemBytes = (long) ITEM_BYTES + key.length + (withValue ? length : 0);
                view.hold(itemBytes);
                bytes += itemBytes;
                byte[] value = withValue ? cursor.value() : null;
                items.add(new Item(key, new Stored(cursor.revision(), 0, cursor.isHead(), length, value)));
                if (items.size() >= itemsMax || bytes >= replyBytes(view)) {
                    return new Entries(items, true);
                }
            }
        }
        return new Entries(items, false);
    }

    private void start(@Nullable PendingCommand write) {
        pending.take(this);
        steps.submit(pending, write);
    }

    private ShardReply replyFor(Outcome outcome) {
        if (outcome instanceof Outcome.Failed failed) {
            return isLost ? new ShardReply.Lost() : ShardReply.of(failed.failure());
        }
        return reply instanceof ShardReply.Locked locked // The expiries are committed only now.
                ? new ShardReply.Locked(
                        locked.lock(),
                        locked.descriptor(),
                        steps.state().revision(),
                        locked.keys(),
                        locked.indexed(),
                        Math.max(locked.timeMicros(), loggedMicros),
                        locked.lostEnd(),
                        locked.dueMicros())
                : Objects.requireNonNull(reply);
    }

    // ---- As an operation ----

    @Override
    public List<byte[]> keys() {
        return List.of();
    }

    @Override
    public Result apply(KeyView view) {
        reply = reading.read(view, RunState.of(view));
        return Result.of(true);
    }

    // ---- As a role ----

    @Override
    public boolean takeTurn() {
        // A repetition would judge by the same time.
        boolean hasExpired = judgedMicros() != 0 && pending.hasLostToExpiry();
        if (hasExpired) {
            leader.lostToExpiry();
        }
        return goesOn(!hasExpired && (lock == null || lock.state == HeldLock.State.HELD));
    }

    private boolean goesOn(boolean isValid) {
        isLost = !isValid;
        if (isLost) {
            steps.refuse(pending, new StoreException(StoreException.Kind.OVERLOADED, "the lock has ended"));
        }
        return isValid;
    }

    @Override
    public long judgedMicros() {
        return lock == null ? 0 : lock.timeMicros;
    }

    @Override
    public PendingCommand owner(PendingCommand own) {
        return lock == null ? own : lock.holder;
    }

    @Override
    public boolean servesAttempt() {
        return true;
    }

    @Override
    public boolean stopped(Run.Wait wait) {
        if (wait == Run.Wait.MEMORY) {
            steps.refuse(pending, leader.lacksMemory());
        }
        return wait != Run.Wait.MEMORY;
    }

    /** A repeated message may be read until its lock is prepared. It must let no key expire after that. */
    @Override
    public boolean ran(Run run) {
        boolean hasTimeOfLock = judgedMicros() == 0 || judgedMicros() == run.nowMicros();
        if (!takeTurn() || !goesOn(hasTimeOfLock) || !steps.logExpiries(run)) {
            return false;
        }
        loggedMicros = leader.loggedMicros();
        if (lock != null) {
            lock.timeMicros = run.nowMicros();
            lock.earliestLiveMicros = Math.min(lock.earliestLiveMicros, run.earliestLiveMicros());
            if ((pinsTime && lock.earliestLiveMicros != Long.MAX_VALUE)
                    || ((run.meetsFields() || !lock.ranges.isEmpty())
                            && !lock.attempt.isRead()
                            && leader.losesToExpiry())) {
                steps.pinTime(lock.holder);
            }
        }
        return true;
    }
}
