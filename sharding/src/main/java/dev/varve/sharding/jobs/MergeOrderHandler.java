package dev.varve.sharding.jobs;

import dev.varve.commands.shards.Merge;
import dev.varve.commands.shards.MergeOrders;
import dev.varve.commands.shards.MergeStatus;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.ShardReplica;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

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
        Merge merge = merged.shardView().descriptor().mergedFrom();
        long revision = merge == null ? 0 : merged.shardView().mergeRevision(merge);
        if (revision == 0) {
            throw new StoreException(Kind.OVERLOADED, "the replica of shard " + merged.shard() + " knows no merge");
        }
        return new BodyWriter(Long.BYTES).i64(revision).bytes();
    }

    /** @param leader is asked only if the order is for the leader */
    static CompletableFuture<byte[]> release(Order.Release order, ShardReplica replica, Supplier<MergeOrders> leader) {
        if (!replica.shardView().descriptor().isRetired()) {
            throw needed("one of its replicas has not applied the merge");
        } else if (replica.store().state().isNeededByBackups()) {
            throw needed("a backup or an archiver still needs it");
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
