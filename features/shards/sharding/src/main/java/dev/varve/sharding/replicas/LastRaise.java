package dev.varve.sharding.replicas;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.format.ClusterLevel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Raises a shard before a node with one of its replicas stops. If the whole cluster stops, the shard's next gap begins
 * at its last entry. An idle shard would then refuse the revisions that clients have got from other shards since. Not
 * thread-safe.
 */
final class LastRaise {

    /** A stop waits so long for shards that have a majority, but do not answer. */
    private static final long WAIT_MILLIS = 3000;

    private static final long LOOK_MILLIS = 10;

    private final HostedReplica replica;
    private @Nullable CompletableFuture<ShardReply> reply;

    private LastRaise(HostedReplica replica) {
        this.replica = replica;
    }

    /** Raises the shards of a node to a floor, as far as they still have a majority. Blocks. */
    static void ofAll(List<HostedReplica> replicas, Peers peers, ShardCalls calls, long floor) {
        List<LastRaise> open = new ArrayList<>(replicas.stream()
                .filter(replica -> replica.level() >= ClusterLevel.VERSION_0_7)
                .map(LastRaise::new)
                .toList());
        Deadline deadline = peers.in(WAIT_MILLIS);
        open.removeIf(LastRaise::hasEnded);
        while (!open.isEmpty() && !deadline.hasPassed()) {
            open.forEach(raise -> raise.ask(calls, floor));
            deadline.sleep(LOOK_MILLIS);
            open.removeIf(LastRaise::hasEnded);
        }
    }

    private boolean hasEnded() {
        return isRaised() || replica.isRetired() || !hasMajority();
    }

    private boolean isRaised() {
        return reply != null && reply.isDone() && reply.join() instanceof ShardReply.Done;
    }

    private boolean hasMajority() {
        List<String> voters = replica.peers().known().members().voters();
        long present = voters.stream()
                .map(MessageIds::node)
                .filter(node -> !replica.peers().statuses().isGone(node))
                .count();
        return 2 * present > voters.size();
    }

    /** Asks again after a failure, as when the leader stops too. */
    private void ask(ShardCalls calls, long floor) {
        if (reply == null || (reply.isDone() && !isRaised())) {
            reply = new CompletableFuture<>();
            calls.call(replica.shard(), new ShardRequest.Raise(floor), reply::complete);
        }
    }
}
