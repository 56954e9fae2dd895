package dev.varve.sharding.jobs;

import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sharding.protocol.MergeOrders;
import dev.varve.sharding.protocol.MergeStatus;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The part of {@link OrderHandler} for merges and retired shards. Its methods may wait for the disk. */
final class MergeOrderHandler {

    private static final byte[] NOTHING = {};

    private MergeOrderHandler() {}

    /** @param members returns the members of the target, or throws while they change */
    static CompletableFuture<byte[]> merge(Order.Merge order, MergeOrders target, Supplier<List<String>> members) {
        CompletableFuture<MergeStatus> status = switch (order.verb()) {
            case OPEN -> target.open(order.plan());
            case COMMIT -> target.commit(order.plan(), members.get());
            case CANCEL -> target.cancel(order.plan());
        };
        return status.thenApply(MergeStatus::encode);
    }

    static CompletableFuture<byte[]> finish(Order.FinishMerge order, MergeOrders source) {
        return source.finish(order.merged(), order.revision()).thenApply(_ -> NOTHING);
    }

    static byte[] revision(ShardReplica merged) {
        Merge merge = ShardParts.view(merged).descriptor().mergedFrom();
        long revision = merge == null ? 0 : ShardParts.view(merged).mergeRevision(merge);
        if (revision == 0) {
            throw new StoreException(Kind.OVERLOADED, "the replica of shard " + merged.shard() + " knows no merge");
        }
        return new BodyWriter(Long.BYTES).i64(revision).bytes();
    }

    /**
     * @param archivers null on a node that serves no clients
     * @param leader is asked only if the order is for the leader
     */
    static CompletableFuture<byte[]> release(
            Order.Release order, ShardReplica replica, @Nullable Archivers archivers, Supplier<MergeOrders> leader) {
        Merge merge = ShardParts.view(replica).descriptor().mergedInto();
        if (merge == null) {
            throw needed("one of its replicas has not applied the merge");
        }
        String repository = archivers == null
                ? null
                : archivers.lacking(ShardParts.view(replica).mergeRevision(merge));
        if (repository != null) {
            throw needed("the archiver of " + repository + " has not reached the merge");
        } else if (replica.store().state().isHeldByBackup()) {
            throw needed("a backup still reads it");
        } else if (!order.leads()) {
            return CompletableFuture.completedFuture(NOTHING);
        }
        return leader.get().mayBeDeleted().thenApply(mayBeDeleted -> {
            if (!mayBeDeleted) {
                throw needed("a write across shards has not ended in all of its shards");
            }
            return NOTHING;
        });
    }

    private static StoreException needed(String why) {
        return new StoreException(Kind.OVERLOADED, why);
    }
}
