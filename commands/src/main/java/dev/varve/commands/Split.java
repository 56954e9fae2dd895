package dev.varve.commands;

import dev.varve.commands.shards.DecisionRow;
import dev.varve.commands.shards.Descriptor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.SplitMark;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * The write that splits a shard, and the trim that follows it. The split locks the whole range. So it waits for all
 * locks and prepared rows, and for the runs that own keys. It keeps that lock until it is applied, and the sequencer
 * decides nothing meanwhile. Guarded by the sequencer's lock.
 */
final class Split implements Role {

    /** All writes of the shard wait behind a split. So it gives way to work that takes longer than this. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** The kinds of rows: {@code docs/formats/requests.md}. */
    private static final int REQUESTS = 1;

    private static final int NODES = 2;
    private static final int USERS = 3;
    private static final int DEADLINES = 4;
    private static final int ADDRESSES = 7;
    private static final int FIRST_OF_ROOT = 12;
    private static final int LAST_OF_ROOT = 15;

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
        Write lock = leader.has(PlantedBug.SPLIT_IGNORES_LOCKS) ? new Write() : new Write().deleteRange(KeyRange.all());
        this.command = steps.command(lock.command(Sender.SYSTEM), callback);
    }

    void start() {
        command.take(this);
        steps.admission().charge(command);
        steps.waiting().awaitTurn(command);
    }

    boolean isProposed() {
        return command.sequence != 0;
    }

    @Override
    public boolean takeTurn() {
        Descriptor.Child child = parent.children().getLast();
        SystemRows rows = frames ->
                new SplitMark(child.id(), null).addTo(parent.first(child).addTo(parent.addTo(frames)));
        Proposer log = steps.proposer();
        WriteBatch nothing = new WriteBatch();
        steps.dropSlowRuns();
        steps.propose(command, new Effects(nothing, null, log, command.prepare(log, nothing, rows), null));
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
        leader.splitEnded(this, write.failure == null ? parent : null, write.failure);
    }

    /** Adds the deletes of all that a shard has inherited or given away. The rows of keys go with their keys. */
    static FrameEncoder addTrim(FrameEncoder frames, Descriptor shard) {
        byte[] start = Descriptor.start(shard.range());
        if (start.length > 0) {
            Slices.addRangeDelete(frames, Frames.USER, new KeyRange(null, start));
        }
        if (shard.range().end() != null) {
            Slices.addRangeDelete(
                    frames, Frames.USER, KeyRange.atLeast(shard.range().end()));
        }
        if (shard.id() == Descriptor.ROOT) {
            deleteRows(frames, kind(REQUESTS), kind(REQUESTS + 1));
            deleteRows(frames, kind(DEADLINES), kind(DEADLINES + 1));
            return frames;
        }
        deleteRows(frames, kind(DecisionRow.KIND), DecisionRow.bound(shard.id()));
        deleteRows(frames, DecisionRow.bound(shard.id() + 1), kind(DecisionRow.KIND + 1));
        if (shard.parent() == Descriptor.ROOT) {
            deleteRows(frames, kind(NODES), kind(NODES + 1));
            deleteRows(frames, KeyRange.successor(kind(USERS)), kind(USERS + 1)); // The row without a name stays.
            deleteRows(frames, kind(ADDRESSES), kind(ADDRESSES + 1));
            deleteRows(frames, kind(FIRST_OF_ROOT), kind(LAST_OF_ROOT + 1));
        }
        return frames;
    }

    private static byte[] kind(int number) {
        return new byte[] {(byte) number};
    }

    private static void deleteRows(FrameEncoder frames, byte[] from, byte[] to) {
        Slices.addRangeDelete(frames, Frames.SYSTEM, new KeyRange(from, to));
    }
}
