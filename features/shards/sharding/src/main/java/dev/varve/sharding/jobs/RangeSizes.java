package dev.varve.sharding.jobs;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Estimates the size of a range of keys, as {@link OwnSizes} does for whole shards. */
final class RangeSizes {

    /** Asks a replica for the bytes of a part of its shard's range. */
    static final Rpc<KeyRange, Long> CALL = Rpc.of(
                    MessageIds.SHARD_RANGE_SIZE,
                    Codec.<KeyRange>ofFields(
                            (out, range) -> out.optionalBytes(range.start()).optionalBytes(range.end()),
                            in -> new KeyRange(in.optionalBytes(), in.optionalBytes())),
                    Codec.<Long>ofFields(BodyWriter::i64, BodyReader::i64).orFailure())
            .repeatable();

    private static final long ANSWER_MILLIS = 10_000;

    private RangeSizes() {}

    static void serve(ShardHost host) {
        host.nodeHost()
                .serveShards(CALL, (replica, range) -> host.peers().tasks().startOnDisk(() -> sample(replica, range)));
    }

    private static long sample(ShardReplica replica, KeyRange range) {
        StateMachine state = replica.store().state();
        long liveBytes = state.sizes().space().liveBytes();
        long bytes = OwnSizes.sample(state, replica.shard(), range, liveBytes);
        if (bytes < 0) {
            throw RequestCheck.later("the keys of shard " + replica.shard() + " cannot be measured");
        }
        return bytes;
    }

    /** Returns the bytes that some shards have in a range. The future fails with a {@link StoreException}. */
    static CompletableFuture<Long> measure(Peers peers, List<Catalogue.Listed> shards, KeyRange range) {
        Deadline deadline = peers.in(ANSWER_MILLIS);
        return peers.tasks().start(() -> {
            List<Long> parts = peers.tasks().inParallel(shards, shard -> {
                KeyRange part = Descriptor.intersection(shard.descriptor().range(), range);
                return peers.leader(shard.id(), CALL, part, deadline);
            });
            return parts.stream().mapToLong(Long::longValue).sum();
        });
    }
}
