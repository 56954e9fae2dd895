package dev.varve.service;

import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallCallback;
import java.util.concurrent.CompletableFuture;

/**
 * One message of a read to a replica on another node. A read may take long, but a frozen node must not keep it until
 * its deadline. So a call that is late goes on only while the replica answers probes. Thread-safe.
 */
final class RemoteCall implements CallCallback {

    private static final long PATIENCE_MILLIS = 1000;
    private static final long PROBE_MILLIS = 2000;

    private final ShardReads reads;
    private final int shard;
    private final String node;
    private final long deadlineNanos;
    private final CompletableFuture<ReadCodec.Answer> result = new CompletableFuture<>();

    /** Used by the transport's event loop. */
    private boolean probes;

    private volatile boolean isSilent;

    private RemoteCall(ShardReads reads, int shard, String node, long deadlineNanos) {
        this.reads = reads;
        this.shard = shard;
        this.node = node;
        this.deadlineNanos = deadlineNanos;
    }

    /** Sends a message. The result completes on a thread of the transport, or fails as a read does. */
    static CompletableFuture<ReadCodec.Answer> send(
            ShardReads reads, int shard, String node, int number, byte[] body, long deadlineNanos) {
        RemoteCall call = new RemoteCall(reads, shard, node, deadlineNanos);
        reads.shards.host().transport(shard).call(node, number, body, PATIENCE_MILLIS, call);
        return call.result;
    }

    /** Renews or ends the lease of a snapshot. Any replica answers that at once, also if it knows no such lease. */
    static CompletableFuture<ReadCodec.Answer> lease(
            ShardReads reads, int shard, String node, long lease, boolean ends) {
        RemoteCall call = new RemoteCall(reads, shard, node, reads.nanos());
        byte[] body =
                ReadCodec.flag(new BodyWriter(Long.BYTES + 1).i64(lease), ends).bytes();
        reads.shards.host().transport(shard).call(node, MessageIds.SHARD_LEASE, body, PROBE_MILLIS, call);
        return call.result;
    }

    @Override
    public void answered(byte[] body) {
        try {
            result.complete(ReadCodec.answer(body));
        } catch (RuntimeException e) {
            result.completeExceptionally(ServiceException.ofRead(e));
        }
    }

    @Override
    public void failed(boolean unsent, String why) {
        result.completeExceptionally(new ServiceException(
                ServiceException.Kind.NO_LEADER,
                "node '" + node + "' has not answered a read of shard " + shard + ": " + why));
    }

    @Override
    public boolean isStillAwaited() {
        boolean isAwaited = !isSilent && reads.nanos() - deadlineNanos < 0;
        if (isAwaited && !probes) {
            probes = true;
            reads.later(this::probe, 0);
        }
        return isAwaited;
    }

    private void probe() {
        if (!result.isDone()) {
            var _ = lease(reads, shard, node, Leases.NONE, false).whenComplete((_, failure) -> {
                if (failure == null) {
                    reads.later(this::probe, PATIENCE_MILLIS);
                } else {
                    isSilent = true;
                }
            });
        }
    }
}
