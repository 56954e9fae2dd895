package dev.varve.sharding.leader;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.ExpiryTime;
import dev.varve.sequencer.ForeignKeys;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.RangeSet;
import dev.varve.sequencer.Role;
import dev.varve.sequencer.Run;
import dev.varve.sequencer.RunState;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.ShardHooks;
import dev.varve.sequencer.ShardSteps;
import dev.varve.sequencer.StateReader;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sequencer.shards.Trim;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.sharding.protocol.MergeHost;
import dev.varve.sharding.protocol.MergeOrders;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Makes a {@link WriteSequencer} that of a shard: {@code docs/design/shards.md}. It keeps foreign keys out, and
 * takes the messages of other nodes and the orders of jobs. The {@link Coordinator} is the home's side of a spanning
 * write, and the {@link Participant} the other one. Until the shard has a descriptor, this object sends nothing and
 * sets no timer.
 *
 * <p>A retired shard answers commands and locks with {@code WrongShard}, and runs no expiry or sweeps. It still logs
 * its time for reads that began before the merge, and it reports and forgets its decisions.
 *
 * <p>The public methods are thread-safe, and never block. The sequencer's lock guards everything else.
 */
public final class ShardLeader implements ShardHooks {

    /** The pause between two checks for timed tasks. */
    private static final long TICK_MILLIS = 250;

    /** The Raft group of the shard. No method may block. */
    public interface Group {

        /** Returns false for a root that has not been split, by what its manifest says. */
        boolean isSharded();

        /** Returns the term in which this node leads, or 0. */
        long term();

        /** Makes a ReadIndex round, and reports whether it has succeeded. It may succeed on any node. */
        void readIndex(Consumer<Boolean> succeeded);

        /** Lets another node lead, since this one cannot read the rows that a leader needs. */
        void handOver(StoreException reason);
    }

    /** The rows from which an epoch begins. */
    private record Rows(
            Descriptor descriptor,
            @Nullable Intake intake,
            List<Participant.Found> prepared,
            List<Coordinator.Decision> decisions) {}

    private record Raise(long floor, List<Consumer<ShardReply>> callers) {}

    final int id;
    final ShardSteps steps;
    final ShardCalls calls;

    /** The share of the {@linkplain ShardCalls#waitingThreads waiting threads} for the runs of spanning writes. */
    final ThreadShare runs;

    final LockBudgets budgets;

    private final Group group;
    private final Coordinator coordinator;
    private final Participant participant;
    private final Merges merges;

    /** Each epoch has its own. Written under the lock. */
    private volatile MergeTarget mergeTarget;

    private volatile @Nullable MergeHost mergeHost;

    /** Written under the lock. It includes every split and merge that has ended. */
    private volatile Descriptor descriptor = Descriptor.UNSHARDED;

    /** Why this node decides nothing now, or null. */
    private @Nullable StoreException refusal = notLeading();

    private long term;
    private long epoch;

    /** The latest {@link ExpiryTime} that this node has proposed. */
    private long loggedMicros;

    private @Nullable Split split;
    private boolean ticks;

    /** The latest raise, until it has ended. */
    private @Nullable Raise raise;

    private ShardLeader(
            int id, ShardSteps steps, ShardCalls calls, Group group, ThreadShare runs, LockBudgets budgets) {
        this.id = id;
        this.steps = steps;
        this.calls = calls;
        this.group = group;
        this.runs = runs;
        this.budgets = budgets;
        this.coordinator = new Coordinator(this);
        this.participant = new Participant(this);
        this.merges = new Merges(this, coordinator, participant);
        this.mergeTarget = new MergeTarget(this, coordinator, null);
    }

    /**
     * Makes a suspended sequencer that of a shard, or of a root that may get shards.
     *
     * @param runs the node's share of the pool for spanning writes. It must leave threads for their remote reads
     */
    public static ShardLeader of(
            WriteSequencer sequencer, int id, ShardCalls calls, Group group, ThreadShare runs, LockBudgets budgets) {
        return sequencer.shard(steps -> new ShardLeader(id, steps, calls, group, runs, budgets));
    }

    // ---- For other nodes and jobs ----

    /**
     * Answers a message.
     *
     * @param caller is called once, without a lock, within three seconds unless the log or a disk stalls
     */
    public void handle(ShardRequest request, Consumer<ShardReply> caller) {
        steps.locked(() -> {
            if (refusal != null || !descriptor.isSharded()) {
                reply(caller, ShardReply.of(refusal == null ? notLeading() : refusal));
                return;
            }
            switch (request) {
                case ShardRequest.Lock lock -> participant.lock(lock, caller);
                case ShardRequest.Extend extend -> participant.extend(extend, caller);
                case ShardRequest.Get get ->
                    participant.withLock(
                            get.attempt(), get.lock(), caller, lock -> LockedRead.get(this, lock, get, caller));
                case ShardRequest.Walk walk ->
                    participant.withLock(
                            walk.attempt(), walk.lock(), caller, lock -> LockedRead.walk(this, lock, walk, caller));
                case ShardRequest.Check check ->
                    participant.withLock(
                            check.attempt(), check.lock(), caller, lock -> LockedRead.check(this, lock, check, caller));
                case ShardRequest.Piece piece ->
                    participant.withLock(
                            piece.attempt(),
                            piece.lock(),
                            caller,
                            lock -> ReceivedPieces.take(this, lock, piece, caller));
                case ShardRequest.Scan scan -> ifStillLeading(caller, () -> scan(scan, caller));
                case ShardRequest.Renew renew -> participant.renew(renew, caller);
                case ShardRequest.Confirm confirm -> participant.confirm(confirm, caller);
                case ShardRequest.Unlock unlock -> participant.unlock(unlock, caller);
                case ShardRequest.Prepare prepare -> participant.prepare(prepare, caller);
                case ShardRequest.Finish finish -> participant.finish(finish, caller);
                case ShardRequest.Ask ask -> reply(caller, coordinator.outcome(ask.attempt()));
                case ShardRequest.Raise raise -> raise(raise.floor(), caller);
            }
        });
    }

    private void scan(ShardRequest.Scan scan, Consumer<ShardReply> caller) {
        HeldLock lock = participant.heldBy(scan.attempt());
        if (lock != null && new RangeSet(lock.ranges).encloses(scan.range())) {
            LockedRead.scan(this, lock, scan, caller);
            return;
        }
        participant.awaitPrepared(scan.range(), failure -> {
            if (failure == null) {
                LockedRead.scan(this, null, scan, caller);
            } else {
                reply(caller, ShardReply.of(failure));
            }
        });
    }

    /** Readers ask at the same time, and by replicas that are behind. A second raise would pass their floor. */
    private void raise(long floor, Consumer<ShardReply> caller) {
        HeldLock freeze = participant.freeze();
        if (freeze != null) { // The merged shard may write below the floor.
            participant.awaitFinish(freeze, failure -> {
                if (failure == null) {
                    raise(floor, caller);
                } else {
                    reply(caller, ShardReply.of(failure));
                }
            });
        } else if (floor > 0 && steps.state().settledRevision() >= floor) {
            reply(caller, new ShardReply.Done(steps.state().revision()));
        } else if (floor > 0 && raise != null && raise.floor >= floor) {
            raise.callers.add(caller);
        } else {
            Raise next = new Raise(floor, new ArrayList<>(List.of(caller)));
            raise = next;
            steps.raise(floor, write -> raised(next, write));
        }
    }

    private void raised(Raise ended, PendingCommand write) {
        raise = ended.equals(raise) ? null : raise;
        ShardReply answer =
                write.failure() == null ? new ShardReply.Done(write.revision()) : ShardReply.of(write.failure());
        ended.callers.forEach(caller -> reply(caller, answer));
    }

    /** Returns how many spanning writes this node coordinates now. */
    public int spanningCommands() {
        int[] running = new int[1];
        steps.locked(() -> running[0] = coordinator.running());
        return running[0];
    }

    /**
     * Splits this shard by one write. The order may be repeated: it succeeds if the shard has this child. It fails
     * with {@link WrongShard} if the descriptor has another version.
     *
     * @param key the first key of the child; null enables shards, on the root
     * @param members the present members, which become those of the child
     */
    public void split(
            long expectedVersion, byte @Nullable [] key, int child, List<String> members, Consumer<Outcome> callback) {
        split(expectedVersion, key, child, members, () -> true, callback);
    }

    /**
     * Like the other method, for a split that can be cancelled.
     *
     * @param isWanted is asked under the sequencer's lock, just before the split begins. It must not block
     */
    public void split(
            long expectedVersion,
            byte @Nullable [] key,
            int child,
            List<String> members,
            BooleanSupplier isWanted,
            Consumer<Outcome> callback) {
        order(callback, () -> {
            if (descriptor.children().stream().anyMatch(known -> known.id() == child)) {
                steps.later(() -> callback.accept(new Outcome.Committed(0)));
                return;
            }
            requireVersion(expectedVersion);
            if (child <= id) {
                throw new StoreException(
                        StoreException.Kind.INVALID_ARGUMENT, "shard " + id + " cannot have the child " + child);
            } else if (!isWanted.getAsBoolean()) {
                throw new StoreException(
                        StoreException.Kind.OVERLOADED, "the order to split shard " + id + " is out of date");
            }
            requireNoSplit();
            mergeTarget.requireNoIntake();
            Split next = new Split(this, descriptor.split(key, child, members), callback);
            split = next;
            next.start();
            tickLater();
        });
    }

    /**
     * Confirms by a ReadIndex round that the descriptor has a version, and that no split is under way. It fails with
     * {@link WrongShard} if the descriptor has another version.
     */
    public void confirmUnsplit(long expectedVersion, Consumer<Outcome> callback) {
        order(callback, () -> {
            requireVersion(expectedVersion);
            requireNoSplit();
            ifStillLeading(
                    _ -> callback.accept(new Outcome.Failed(notLeading())),
                    () -> steps.later(() -> callback.accept(new Outcome.Committed(0))));
        });
    }

    void requireNoSplit() {
        if (split != null) {
            throw new StoreException(StoreException.Kind.OVERLOADED, "shard " + id + " is being split already");
        }
    }

    /**
     * Deletes the foreign keys of this shard, and the rows that it has inherited and does not need. The order may be
     * repeated. It fails with {@link WrongShard} if the descriptor has another version.
     */
    public void trim(long expectedVersion, Consumer<Outcome> callback) {
        order(callback, () -> {
            requireVersion(expectedVersion);
            Descriptor shard = descriptor;
            if (!shard.isSharded()) {
                throw new StoreException(StoreException.Kind.INVALID_ARGUMENT, "the cluster has no shards to trim");
            }
            mergeTarget.requireNoIntake();
            steps.write(
                    frames -> Trim.addTo(frames, shard),
                    Long.MAX_VALUE,
                    write -> steps.later(() -> callback.accept(write.outcome())));
        });
    }

    /** Returns what takes the orders of merges. */
    public MergeOrders merges() {
        return merges;
    }

    /** Lets this shard be the target of merges. */
    public void mergeThrough(MergeHost host) {
        mergeHost = host;
    }

    private void order(Consumer<Outcome> callback, Runnable order) {
        steps.locked(() -> {
            try {
                requireLeading();
                order.run();
            } catch (StoreException e) {
                steps.later(() -> callback.accept(new Outcome.Failed(e)));
            }
        });
    }

    void requireLeading() {
        if (refusal != null) {
            throw refusal;
        }
    }

    private void requireVersion(long expected) {
        if (descriptor.version() != expected || descriptor.isRetired()) {
            throw WrongShard.failure(descriptor);
        }
    }

    /** @param after the descriptor if the split is committed */
    void splitEnded(Split ended, @Nullable Descriptor after, @Nullable StoreException failure) {
        if (split != ended) {
            return; // Its epoch has ended.
        }
        split = null;
        decided(after, failure);
    }

    /**
     * Called when a write of this epoch has ended that may change the descriptor or the intake.
     *
     * @param after the descriptor if the write has committed a new one
     */
    void decided(@Nullable Descriptor after, @Nullable StoreException failure) {
        if (after != null) {
            adopt(after);
        } else if (failure != null && failure.outcomeUnknown()) {
            refusal = notLeading(); // This node does not know the range. The epoch ends soon.
        }
    }

    private void adopt(Descriptor next) {
        descriptor = next;
        if (next.isRetired()) {
            steps.endSweeps();
        }
        if (next.isSharded()) {
            steps.later(() -> calls.learn(next));
        }
    }

    // ---- For the sequencer ----

    @Override
    public Descriptor descriptor() {
        return descriptor;
    }

    /** Returns whether an intake is open. Any thread may call this. */
    boolean hasIntake() {
        return mergeTarget.copied() != null;
    }

    @Override
    public boolean isCopied(byte[] key) {
        KeyRange copied = mergeTarget.copied();
        return copied != null && copied.contains(key);
    }

    /** Returns the write of a split or merge that is in flight, or null. Nothing is decided meanwhile. */
    private @Nullable PendingCommand splitting() {
        return split != null && split.isProposed() ? split.command : mergeTarget.decision();
    }

    @Override
    public boolean takeTurn(PendingCommand pending) {
        Role role = pending.role();
        PendingCommand splitting = splitting();
        HeldLock freeze = participant.freeze();
        if (refusal != null) {
            steps.refuse(pending, refusal);
            return false;
        } else if (splitting != null) {
            steps.awaitEnd(pending, splitting);
            return false;
        } else if (freeze != null && pending != freeze.holder) {
            awaitThaw(pending, freeze);
            return false;
        } else if (descriptor.isRetired() && !logsTime(pending.command())) {
            steps.refuse(pending, WrongShard.failure(descriptor));
            return false;
        } else if (role != null && !(role instanceof SpanningWrite)) {
            return role.takeTurn();
        } else if (!descriptor.isSharded() || pending.command().staysInShard()) {
            return true;
        } else if (role == null && pending.liesIn(descriptor)) {
            return true;
        } else if (!descriptor.has(pending.command().homeKey())) {
            steps.refuse(pending, WrongShard.failure(descriptor));
            return false;
        }
        return (role == null ? coordinator.adopt(pending) : role).takeTurn();
    }

    /** A frozen source decides nothing, since the target would not copy it. Only commands without keys get here. */
    private void awaitThaw(PendingCommand pending, HeldLock freeze) {
        steps.releaseMemory(pending);
        steps.enqueue(pending);
        participant.awaitFinish(freeze, failure -> {
            if (failure == null) {
                steps.wake(pending);
            } else if (pending.isQueued()) {
                steps.refuse(pending, failure);
            }
        });
    }

    /** A read that began before the merge may need the time before it checks the descriptor. */
    private static boolean logsTime(Command command) {
        return !command.operations().isEmpty() && command.operations().getFirst() instanceof ExpiryTime;
    }

    @Override
    public void queued() {
        participant.failStalled();
    }

    @Override
    public void span(PendingCommand pending) {
        var _ = coordinator.adopt(pending);
        steps.awaitTurn(pending);
    }

    @Override
    public @Nullable ForeignKeys foreignKeys(PendingCommand pending, RunState run) {
        return descriptor.isSharded()
                ? new RemoteAccess(
                        this, pending, run, pending.role() instanceof SpanningWrite write ? write.locks() : null)
                : null;
    }

    @Override
    public Outcome await(CompletableFuture<Outcome> write) {
        return calls.await(write);
    }

    @Override
    public void timeLogged(long micros) {
        loggedMicros = Math.max(loggedMicros, micros);
    }

    @Override
    public @Nullable Runnable prepareEpoch(long newTerm) {
        Rows rows = read();
        return rows == null ? null : () -> resume(rows, newTerm);
    }

    /** Reads the rows for the next epoch. Returns null, and hands over, if that fails. */
    private @Nullable Rows read() {
        StateReader state = steps.state();
        try {
            Entry row = state.lookupNote(Descriptor.key(id), false).entry();
            if (row == null && id != Descriptor.ROOT) {
                throw new StoreException(StoreException.Kind.CORRUPTION, "shard " + id + " has no descriptor");
            }
            Entry intake =
                    row == null ? null : state.lookupNote(Intake.key(), false).entry();
            Rows rows = new Rows(
                    row == null ? Descriptor.UNSHARDED : Descriptor.decode(row.value()),
                    intake == null ? null : Intake.decode(intake.value()),
                    new ArrayList<>(),
                    new ArrayList<>());
            if (row != null) {
                state.forEachNote(
                        new byte[] {PreparedRow.KIND},
                        new byte[] {PreparedRow.KIND + 1},
                        each -> rows.prepared.add(
                                new Participant.Found(PreparedRow.decode(each.key(), each.value()), each.revision())));
                state.forEachNote(
                        DecisionRow.bound(id),
                        DecisionRow.bound(id + 1),
                        each -> rows.decisions.add(Coordinator.Decision.of(each)));
            }
            return rows;
        } catch (StoreException e) {
            if (id == Descriptor.ROOT && !group.isSharded()) { // Damage in other rows must not stop such a cluster.
                return new Rows(Descriptor.UNSHARDED, null, List.of(), List.of());
            }
            group.handOver(e);
            return null;
        }
    }

    private void resume(Rows rows, long newTerm) {
        term = newTerm;
        epoch++;
        refusal = null;
        adopt(rows.descriptor);
        steps.proposer().settleUpTo(participant::oldestPrepare);
        participant.resume(rows.prepared);
        coordinator.resume(rows.decisions);
        mergeTarget = new MergeTarget(this, coordinator, rows.intake);
        mergeTarget.pull();
        if (!rows.prepared.isEmpty() || !rows.decisions.isEmpty()) {
            after(0, this::tick);
        }
    }

    @Override
    public void suspend(StoreException reason) {
        refusal = reason;
        split = null;
        raise = null;
        mergeTarget.suspend(reason);
        coordinator.suspend(reason);
        participant.suspend(reason);
    }

    // ---- For the coordinator and the participant ----

    long term() {
        return term;
    }

    MergeTarget mergeTarget() {
        return mergeTarget;
    }

    @Nullable
    MergeHost mergeHost() {
        return mergeHost;
    }

    /** Returns the message of an assertion that has failed, and reports it to the test. */
    String broken(String invariant, AttemptId attempt) {
        String message = invariant + ", in shard " + id + ": " + attempt;
        steps.state().witness().broken(message);
        return message;
    }

    /** Returns the latest {@link ExpiryTime} that this node has proposed. */
    long loggedMicros() {
        return loggedMicros;
    }

    /** Returns whether the state that a kept run has read in this shard still holds. */
    boolean isValid(Run run) {
        return !steps.isOutdated(run, loggedMicros);
    }

    /** See {@link Participant#losesToExpiry}. */
    boolean losesToExpiry() {
        return participant.losesToExpiry();
    }

    /** See {@link Participant#lostToExpiry}. */
    void lostToExpiry() {
        participant.lostToExpiry();
    }

    /** Returns whether the log has let no deadline pass from this one on. */
    boolean hasNotExpired(long deadlineMicros) {
        return deadlineMicros > loggedMicros;
    }

    /** Returns a sender whose rights the other node has checked. */
    static Sender system(Tenant tenant) {
        return new Sender(Sender.SYSTEM.user(), Sender.SYSTEM.usersRevision(), 0, tenant);
    }

    /** Runs an action after a ReadIndex round, if this node still leads in this term and epoch. */
    void ifStillLeading(Consumer<ShardReply> caller, Runnable action) {
        long asked = epoch;
        long askedTerm = term;
        steps.later(() -> group.readIndex(succeeded -> {
            boolean leads = succeeded && group.term() == askedTerm;
            steps.locked(() -> {
                if (leads && refusal == null && epoch == asked) {
                    action.run();
                } else {
                    reply(caller, ShardReply.of(notLeading()));
                }
            });
        }));
    }

    /** Sends a request, and takes the reply under the lock. */
    void call(int shard, ShardRequest request, Consumer<ShardReply> then) {
        steps.later(() -> calls.call(shard, request, reply -> steps.locked(() -> then.accept(reply))));
    }

    /** Runs an action under the lock, after a delay. */
    void after(long millis, Runnable action) {
        steps.later(() -> calls.later(() -> steps.locked(action), millis));
    }

    void tickLater() {
        if (!ticks) {
            ticks = true;
            after(TICK_MILLIS, () -> {
                ticks = false;
                tick();
            });
        }
    }

    private void tick() {
        if (refusal != null) {
            return;
        }
        long now = steps.state().nanos();
        steps.spreadProgress();
        if (split != null) {
            split.tick(now);
        }
        steps.unpinTimeIfOld(now);
        boolean hasLocks = participant.tick(now);
        boolean hasDecisions = coordinator.tick(now, splitting() == null);
        if (hasLocks || hasDecisions || split != null) {
            tickLater();
        }
    }

    private void reply(Consumer<ShardReply> caller, ShardReply answer) {
        steps.later(() -> caller.accept(answer));
    }

    StoreException lacksMemory() {
        return new StoreException(StoreException.Kind.OVERLOADED, "its leader lacks memory for further writes");
    }

    static StoreException notLeading() {
        return new StoreException(StoreException.Kind.NO_LEADER, "this node is not the leader; nothing was written");
    }
}
