package dev.varve.sharding;

import dev.varve.replication.group.Forwarding;
import dev.varve.replication.group.LeaderSequencer;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sharding.protocol.Outage;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * How commands reach the leader of one shard. Replicas come and go on this node, so each command looks for one again.
 * Thread-safe.
 */
final class ShardRoute extends Forwarding {

    private final int shard;
    private final ShardHost host;
    private final ShardLeaders leaders;
    private final LongSupplier floor;

    ShardRoute(int shard, ShardHost host, int writeBytesMax, ShardLeaders leaders, LongSupplier floor) {
        super(host.nodeHost().transport(shard), host.nodeHost().turns(), writeBytesMax);
        this.shard = shard;
        this.host = host;
        this.leaders = leaders;
        this.floor = floor;
    }

    @Override
    public @Nullable String leader() {
        String node = leaders.confirmed(shard);
        return host.node().equals(node) ? null : node;
    }

    @Override
    public boolean leadsHere() {
        ShardReplica replica = host.replica(shard);
        return replica != null && replica.requests().leadsHere();
    }

    @Override
    public void decide(Command command, long deadlineNanos, Consumer<Outcome> callback) {
        ShardReplica replica = host.replica(shard);
        if (replica == null) {
            callback.accept(new Outcome.Failed(LeaderSequencer.notLeading()));
        } else {
            replica.requests().decide(command, floor(), deadlineNanos, callback);
        }
    }

    @Override
    public StoreException explain(StoreException failure) {
        return explain(shard, leaders, failure);
    }

    /** Adds the shard to the failure of a write whose deadline has passed. */
    static StoreException explain(int shard, ShardLeaders leaders, StoreException failure) {
        String cause = leaders.likely(shard) == null
                ? Outage.of(shard)
                : "shard " + shard + " has not answered the write in time (" + Outage.REMEDY + ")";
        return new StoreException(
                failure.kind(),
                cause + (failure.outcomeUnknown() ? "; the write may have been applied" : "; nothing was written"),
                failure);
    }

    @Override
    protected long floor() {
        return floor.getAsLong();
    }

    @Override
    protected void refused() {
        leaders.doubt(shard);
    }
}
