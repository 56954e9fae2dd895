package dev.varve.sharding.leader;

import dev.varve.sequencer.ExpiryTime;
import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.Role;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.ShardSteps;
import dev.varve.sequencer.SystemRows;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.protocol.LockSet;
import dev.varve.sharding.protocol.PageReply;
import dev.varve.sharding.protocol.Setback;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.LostSpans;
import dev.varve.storage.format.SplitMark;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One try to commit a merge, on the leader of its target: lock, prepare, drain, decide. It is a spanning write whose
 * decision is a split. Its command locks the target as that of a {@link Split} does, and a {@link LockSet} locks the
 * source. The {@link Coordinator} takes the steps after the decision. Guarded by the sequencer's lock.
 *
 * <p>An expired key must stay expired. So the decision waits until the target's clock has reached the expiry time of
 * the source, and no attempt begins while that time is more than half a second ahead.
 */
final class MergeAttempt implements Role, LockSet.Owner {

    /** The writes of both shards wait meanwhile. So the attempt gives way to work that takes longer. */
    private static final long LOCK_MILLIS = 2000;

    /** The time for the prepare and the drain together. */
    static final long FROZEN_MILLIS = 1000;

    private static final long CLOCK_MILLIS = 5;

    private enum State {
        LOCKING,
        PREPARING,
        DRAINING,
        DECIDING,
        ENDED
    }

    private final ShardLeader leader;
    private final ShardSteps steps;
    private final Coordinator coordinator;
    private final MergeTarget target;
    private final MergePlan plan;
    private final Descriptor home;
    private final Merge merge;
    private final Descriptor retired;
    private final AttemptId id;
    private final LockSet locks;
    final PendingCommand command;

    private State state = State.LOCKING;

    /** Continues the locking when the command is first in the target again; null before its first turn. */
    private @Nullable Runnable entered;

    /** @param members the first members of the merged shard */
    MergeAttempt(
            ShardLeader leader, Coordinator coordinator, MergeTarget target, MergePlan plan, List<String> members) {
        this.leader = leader;
        this.steps = leader.steps;
        this.coordinator = coordinator;
        this.target = target;
        this.plan = plan;
        this.home = leader.descriptor();
        this.merge = home.mergeWith(plan.source(), plan.merged());
        this.retired = home.retiredAsTarget(merge, members);
        this.id = coordinator.begin();
        this.locks = new LockSet(leader.calls, id, Tenant.SYSTEM, leader.budgets.limit, this);
        this.command = steps.command(new Write().deleteRange(KeyRange.all()).command(Sender.SYSTEM), _ -> {});
    }

    void start() {
        command.take(this);
        steps.admitAlways(command);
        steps.awaitTurn(command);
        leader.after(LOCK_MILLIS, () -> {
            if (state == State.LOCKING) {
                giveUp("a long command uses shard " + merge.target() + " or " + merge.source());
            }
        });
    }

    boolean isProposed() {
        return state == State.DECIDING;
    }

    /** Returns the revision of the source that the copy must reach, or 0 while the attempt waits for no page. */
    long drainsTo() {
        return state == State.DRAINING ? locks.revision() : 0;
    }

    /** Ends the attempt, unless its decision is proposed. */
    void giveUp(String reason) {
        if (state != State.DECIDING && state != State.ENDED) {
            steps.refuse(command, new StoreException(StoreException.Kind.OVERLOADED, reason));
        }
    }

    /** Takes a step under the sequencer's lock, unless this attempt has ended. */
    private void step(Runnable step) {
        steps.locked(() -> {
            if (state != State.ENDED) {
                step.run();
            }
        });
    }

    /** Returns the callback for a step of the lock set. */
    private Consumer<@Nullable Setback> then(Runnable next) {
        return failed -> step(failed == null ? next : () -> steps.refuse(command, failed.failure()));
    }

    // ---- Lock ----

    @Override
    public boolean takeTurn() {
        steps.later(Objects.requireNonNullElse(entered, this::lockSource));
        return false;
    }

    private void lockSource() {
        leader.calls.learn(plan.source());
        locks.lock(List.of(), List.of(merge.sourceRange()), then(this::prepare));
    }

    @Override
    public Descriptor home() {
        return home;
    }

    @Override
    public boolean isLate() {
        return false; // A timer ends the attempt, and closes the lock set.
    }

    @Override
    public void beforeWait(boolean leavesHome) {
        if (leavesHome) {
            step(() -> steps.dequeue(command));
        }
    }

    @Override
    public void enterHome(Runnable then) {
        step(() -> {
            entered = then;
            steps.awaitTurn(command);
        });
    }

    // ---- Prepare and drain ----

    private void prepare() {
        List<ShardReply.Locked> locked = locks.shards();
        if (locked.size() != 1 || !isPlanned(locked.getFirst())) {
            target.sourceChanged();
            giveUp("shard " + merge.source() + " has changed");
            return;
        }
        state = State.PREPARING;
        leader.after(FROZEN_MILLIS, () -> giveUp("shard " + merge.source() + " has not sent its last writes in time"));
        steps.later(() -> locks.freeze(plan.source().retiredAsSource(merge), then(this::drain)));
    }

    private boolean isPlanned(ShardReply.Locked source) {
        return source.descriptor().equals(plan.source())
                && Epochs.of(source.lock().term()) == plan.sourceEpoch();
    }

    private void drain() {
        state = State.DRAINING;
        target.pull();
    }

    // ---- Decide ----

    /** Called when the copy equals the frozen source. */
    void drained(PageReply.Needs source) {
        long expiryMicros = source.expiryMicros();
        long nowMicros = steps.state().clusterMicros();
        if (state != State.DRAINING) {
            return;
        } else if (nowMicros < expiryMicros) {
            leader.after(CLOCK_MILLIS, () -> drained(source));
            return;
        }
        state = State.DECIDING;
        // No expiry time of this shard exceeds its clock. So the clock is the later of both times, or later still.
        ExpiryTime time = expiryMicros == 0 ? null : steps.presentTime();
        SystemRows rows = frames -> addDecision(time == null ? frames : time.addTo(frames), source.lost());
        steps.dropSlowRuns();
        steps.proposer().exceed(locks.revision());
        steps.propose(command, rows);
    }

    private FrameEncoder addDecision(FrameEncoder frames, LostSpans lostBySource) {
        byte[] row = new DecisionRow(id, List.of(merge.source())).encode();
        Intake.addDelete(merge.first().addTo(retired.addTo(frames)))
                .add(FrameKind.PUT, false, Frames.SYSTEM, DecisionRow.key(id), row);
        steps.state().inheritLost(lostBySource, frames);
        return new SplitMark(merge.merged(), null).addTo(frames);
    }

    @Override
    public boolean keepsKeys() {
        return true;
    }

    @Override
    public void written(PendingCommand write) {
        StoreException failure = write.failure();
        if (failure != null && !failure.outcomeUnknown()) {
            refused(failure);
            return;
        }
        state = State.ENDED;
        locks.abandon();
        if (failure == null) {
            coordinator.committed(id, List.of(merge.source()), write.revision());
        }
        target.attemptEnded(failure == null ? retired : null, failure);
    }

    @Override
    public void refused(StoreException reason) {
        state = State.ENDED;
        coordinator.aborted(id);
        steps.later(locks::close);
        target.attemptEnded(null, reason);
    }
}
