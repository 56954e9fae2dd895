package dev.varve.sharding.jobs;

import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.leader.ShardLeader;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Carries out the {@link Order}s that this node gets. Thread-safe. */
final class OrderHandler {

    private static final long CONFIRM_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final ShardHost host;
    private final MapKeeper keeper;
    private final Ticker ticker;

    OrderHandler(ShardHost host, MapKeeper keeper, Ticker ticker) {
        this.host = host;
        this.keeper = keeper;
        this.ticker = ticker;
    }

    /** Starts an order. May wait for the disk, and for the lock of a Raft node. */
    CompletableFuture<byte[]> carryOut(Order order) {
        int shard = order.shard();
        return switch (order) {
            case Order.Recover to ->
                ended(done -> host.recoveries().recover(shard, to.epoch(), to.member(), to.newMember(), done));
            case Order.Flush _ -> ended(replica(shard)::flush);
            case Order.ChooseKey choice -> CompletableFuture.completedFuture(chooseKey(choice));
            case Order.Split split -> split(split);
            case Order.ConfirmUnsplit confirm ->
                current(Survey.root(host))
                        .thenCompose(_ -> written(done -> leader(shard).confirmUnsplit(confirm.version(), done)));
            case Order.Trim trim -> written(done -> leader(shard).trim(trim.version(), done));
            case Order.SetVoters change -> setVoters(change);
            case Order.Create create -> ended(done -> host.create(shard, create.from(), done));
            case Order.Delete delete -> delete(delete);
            case Order.Merge merge ->
                MergeOrderHandler.merge(merge, leader(shard).merges(), () -> members(shard));
            case Order.MergeRevision _ -> CompletableFuture.completedFuture(MergeOrderHandler.revision(replica(shard)));
            case Order.FinishMerge finish ->
                MergeOrderHandler.finish(finish, leader(shard).merges());
            case Order.Release release ->
                MergeOrderHandler.release(
                        release,
                        replica(shard),
                        host.nodeHost().attached(Archivers.class),
                        () -> leader(shard).merges());
            case Order.Transfer transfer ->
                ended(done ->
                        done.accept(replica(shard).transferLeadership(transfer.to(), "the balancer asked for it")));
        };
    }

    /**
     * A node that returns must know of a recovery first, so that it saves a copy of its old replica. On a full disk it
     * learns nothing until the delete has made room.
     */
    private CompletableFuture<byte[]> delete(Order.Delete order) {
        CompletableFuture<?> informed =
                host.rootWaitsForSpace() ? CompletableFuture.completedFuture(true) : current(Survey.root(host));
        return informed.thenCompose(_ -> ended(done -> host.delete(order.shard(), order.member(), done)));
    }

    private byte[] chooseKey(Order.ChooseKey order) {
        ShardReplica replica = replica(order.shard());
        try {
            byte[] key = SplitKey.choose(
                    replica.store().state(),
                    ShardParts.view(replica).descriptor().range(),
                    order.parts(),
                    order.keptPrefixes());
            if (key == null) {
                throw new StoreException(
                        Kind.INVALID_ARGUMENT,
                        "shard " + order.shard() + " has no two keys that a split could separate outside kept prefixes;"
                                + " nothing was changed. Name the key at which to split it");
            }
            return key;
        } catch (IOException e) {
            throw new StoreException(
                    Kind.IO, "cannot read the keys of shard " + order.shard() + ": " + IoErrors.describe(e), e);
        }
    }

    private CompletableFuture<byte[]> split(Order.Split order) {
        ShardLeader leader = leader(order.shard());
        List<String> members = members(order.shard());
        // The term is read before the catalogue. So a later leader has the cancellation that an earlier one confirmed.
        ShardReplica replica = replica(order.shard());
        long term = replica.leadingTerm();
        BooleanSupplier isWanted = () -> term != 0 && term == replica.leadingTerm() && isAtWrite(order);
        return current(Survey.root(host))
                .thenCompose(_ -> written(
                        done -> leader.split(order.version(), order.key(), order.child(), members, isWanted, done)));
    }

    /** Returns the members of a group, which become those of its child. */
    private List<String> members(int shard) {
        // The row of the job holds later joins. One that has begun before must end first.
        boolean admits = shard == Descriptor.ROOT && host.nodeHost().members().admitsNode();
        ReplicaReport report = host.report(shard);
        if (admits || report == null || report.joint()) {
            throw new StoreException(Kind.OVERLOADED, "the members of the group are changing");
        }
        return Stream.concat(report.voters().stream(), report.learners().stream())
                .toList();
    }

    private boolean isAtWrite(Order.Split order) {
        Job job = keeper.isUnreadable() ? null : keeper.catalogue().jobOf(order.child());
        return job != null
                && job.step() == Job.Step.WRITE
                && job.shard() == order.shard()
                && Arrays.equals(job.key(), order.key());
    }

    private CompletableFuture<byte[]> current(ShardReplica replica) {
        return ended(done -> replica.awaitCurrent(Consistency.LINEARIZABLE, ticker.nanos() + CONFIRM_NANOS, done));
    }

    /** Raft reports success at once if it has nothing to change, also on a deposed leader. So a round follows. */
    private CompletableFuture<byte[]> setVoters(Order.SetVoters order) {
        ShardReplica replica = replica(order.shard());
        long term = replica.leadingTerm();
        return ended(done -> replica.changeMembers(order.expected(), order.wanted(), done))
                .thenCompose(_ -> current(replica))
                .thenApply(nothing -> {
                    if (term == 0 || term != replica.leadingTerm()) {
                        throw notLeading(order.shard());
                    }
                    return nothing;
                });
    }

    private static CompletableFuture<byte[]> ended(Consumer<Consumer<@Nullable StoreException>> operation) {
        return Tasks.future(operation).thenApply(_ -> new byte[0]);
    }

    private static CompletableFuture<byte[]> written(Consumer<Consumer<Outcome>> write) {
        return ended(done -> write.accept(
                outcome -> done.accept(outcome instanceof Outcome.Failed failed ? failed.failure() : null)));
    }

    private ShardReplica replica(int shard) {
        ShardReplica replica = host.replica(shard);
        if (replica == null) {
            throw new StoreException(Kind.NO_LEADER, "node '" + host.node() + "' runs no replica of shard " + shard);
        }
        return replica;
    }

    private ShardLeader leader(int shard) {
        ShardLeader leader = ShardParts.leader(replica(shard));
        if (leader == null) {
            throw notLeading(shard);
        }
        return leader;
    }

    private StoreException notLeading(int shard) {
        return new StoreException(Kind.NO_LEADER, "node '" + host.node() + "' does not lead shard " + shard);
    }
}
