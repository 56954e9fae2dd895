package dev.varve.sharding.leader;

import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.Role;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.ShardSteps;
import dev.varve.sequencer.SystemRows;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Trim;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.SplitMark;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * The write that splits a shard; the {@link Trim} follows later. The split locks the whole range. So it waits for all
 * locks and prepared rows, and for the runs that own keys. It keeps that lock until it is applied, and the sequencer
 * decides nothing meanwhile. Guarded by the sequencer's lock.
 */
final class Split implements Role {

    /** All writes of the shard wait behind a split. So it gives way to work that takes longer than this. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final ShardLeader leader;
    private final ShardSteps steps;
    private final Descriptor parent;
    private final long beganNanos;
    final PendingCommand command;

    /** @param parent the descriptor after the split */
    Split(ShardLeader leader, Descriptor parent, Consumer<Outcome> callback) {
        this.leader = leader;
        this.steps = leader.steps;
        this.parent = parent;
        this.beganNanos = steps.state().nanos();
        Write lock = new Write().deleteRange(KeyRange.all());
        this.command = steps.command(lock.command(Sender.SYSTEM), callback);
    }

    void start() {
        command.take(this);
        steps.admitAlways(command);
        steps.awaitTurn(command);
    }

    boolean isProposed() {
        return command.isProposed();
    }

    @Override
    public boolean takeTurn() {
        Descriptor.Child child = parent.children().getLast();
        SystemRows rows = frames ->
                new SplitMark(child.id(), null).addTo(parent.first(child).addTo(parent.addTo(frames)));
        steps.dropSlowRuns();
        steps.propose(command, rows);
        return false;
    }

    @Override
    public boolean keepsKeys() {
        return true;
    }

    void tick(long nowNanos) {
        if (!isProposed() && nowNanos - beganNanos > PATIENCE_NANOS) {
            steps.refuse(
                    command,
                    new StoreException(
                            StoreException.Kind.OVERLOADED,
                            "shard " + parent.id() + " cannot be split while a long command uses it; try again later"));
        }
    }

    @Override
    public void refused(StoreException reason) {
        leader.splitEnded(this, null, reason);
    }

    @Override
    public void written(PendingCommand write) {
        leader.splitEnded(this, write.failure() == null ? parent : null, write.failure());
    }
}
