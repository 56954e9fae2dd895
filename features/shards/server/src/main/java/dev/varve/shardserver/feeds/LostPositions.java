package dev.varve.shardserver.feeds;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.FeedRpc;
import dev.varve.service.feeds.RangeLogs;
import dev.varve.service.feeds.Refusal;
import dev.varve.storage.Changes;
import dev.varve.storage.CompactedException;
import dev.varve.storage.WriteVisitor;
import dev.varve.storage.format.RevisionGap;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the positions that are lost because all nodes of a cluster with shards have started on old copies of their
 * files. After each start of the cluster, the root has a gap from its last entry to that start. Shards may have written
 * in the gap. So a position in it is lost only if none of the watched shards had reached it before the gap's end.
 */
final class LostPositions {

    private static final Codec<Long> NUMBER = Codec.ofFields(BodyWriter::i64, BodyReader::i64);

    /** Asks for the first revision of a shard's log that is not below a position. */
    static final FeedRpc<Long, Long> REACHED = FeedRpc.of(MessageIds.FEED_REACHED, NUMBER, NUMBER);

    private LostPositions() {}

    /** Answers with the position itself if the log begins later. Reading that log decides then. */
    static CompletableFuture<Long> answer(ShardLogs logs, ShardReplica replica, long position) {
        if (replica.store().revision() < position) {
            throw new Refusal();
        }
        return logs.onPool(Tenant.SYSTEM, done -> {
            try (Changes log = replica.store().changes(position - 1)) {
                var _ = log.visitRecord(WriteVisitor.NONE);
                done.accept(log.position() + (log.isWithinWrite() ? 1 : 0));
            } catch (CompactedException _) {
                done.accept(position);
            }
        });
    }

    /**
     * Checks a position. No shard must be raised to it before.
     *
     * @param shards the watched shards
     * @param then receives null, or why no watch can begin there; on any thread
     */
    static void check(
            ShardLogs logs,
            Tenant tenant,
            List<RangeLogs.Confirmed> shards,
            long position,
            Consumer<@Nullable ServiceException> then) {
        RevisionGap gap = logs.node.served().replica().store().state().gaps().around(position);
        if (gap == null) {
            then.accept(null);
            return;
        }
        CompletableFuture<Boolean> reached = logs.start(
                tenant,
                0,
                () -> shards.stream()
                        .filter(each -> each.revision() >= position)
                        .anyMatch(each -> logs.ask(REACHED, each.range().id(), position, 0) < gap.end()));
        var _ = reached.whenComplete((isKept, failure) -> {
            if (failure != null) {
                then.accept(new ServiceException(
                        ServiceException.Kind.NO_LEADER, "no replica of a watched shard has answered; try again"));
            } else {
                then.accept(isKept ? null : lost(position, gap));
            }
        });
    }

    private static ServiceException lost(long position, RevisionGap gap) {
        return ServiceException.compacted(
                "no watched shard had reached revision " + position + " when the cluster started; its write may have"
                        + " been lost",
                gap.end());
    }
}
