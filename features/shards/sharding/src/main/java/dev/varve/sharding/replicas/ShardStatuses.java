package dev.varve.sharding.replicas;

import dev.varve.replication.members.PeerStatusTable;
import dev.varve.replication.members.PeerStatusTable.PeerStatus;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.MemberStatus;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.RaftTransport;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Fills the {@link PeerStatusTable}s of all shards on this node, with one question to each node that shares a shard
 * with it. Thread-safe.
 */
public final class ShardStatuses {

    private static final long ASK_MILLIS = 500;

    private final RaftTransport transport;
    private final Supplier<List<? extends Group>> groups;

    /** A replica on this node. Its methods never block, so that a stalled shard does not silence the others. */
    public interface Group {

        int shard();

        /** Returns the nodes of the other members. */
        List<String> others();

        PeerStatusTable statuses();

        /** Returns a recent status of this replica; null if there is none yet. */
        @Nullable
        PeerStatus recentStatus();
    }

    /** @param transport that of the node itself on the connections of the shards */
    public ShardStatuses(RaftTransport transport, Supplier<List<? extends Group>> groups) {
        this.transport = transport;
        this.groups = groups;
        transport.handle(MessageIds.SHARD_STATUS, (from, body, reply) -> reply.answer(answer(from)));
    }

    private byte[] answer(String from) {
        Map<Integer, PeerStatus> own = new HashMap<>();
        for (Group group : groups.get()) {
            PeerStatus status = group.recentStatus();
            group.statuses().askedBy(from);
            if (status != null) {
                own.put(group.shard(), status);
            }
        }
        BodyWriter out = new BodyWriter(4 + 128 * own.size()).i32(own.size());
        own.forEach((shard, status) -> out.i32(shard).longBytes(status.encode()));
        return out.bytes();
    }

    private static Map<Integer, PeerStatus> decode(byte[] body) {
        BodyReader in = new BodyReader(body);
        Map<Integer, PeerStatus> statuses = new HashMap<>();
        for (int left = in.i32(); left > 0; left--) {
            statuses.put(in.i32(), PeerStatus.decode(in.longBytes()));
        }
        return statuses;
    }

    /** Starts to ask the other nodes regularly, until the transport is closed. */
    public void start() {
        transport.repeat(
                transport::isClosed,
                ASK_MILLIS,
                () -> groups.get().stream()
                        .flatMap(group -> group.others().stream())
                        .distinct()
                        .forEach(this::poll));
    }

    private void poll(String node) {
        // A node that does not answer is soon asked again.
        var _ = ask(node).thenAccept(statuses -> {
            for (Group group : groups.get()) {
                PeerStatus status = statuses.get(group.shard());
                if (status != null) {
                    group.statuses().heard(node, status);
                }
            }
        });
    }

    private CompletableFuture<Map<Integer, PeerStatus>> ask(String node) {
        CallFuture answer = new CallFuture();
        transport.callUrgently(node, MessageIds.SHARD_STATUS, new byte[0], 2 * ASK_MILLIS, answer);
        return answer.thenApply(ShardStatuses::decode);
    }

    /** Returns one of some nodes that says that it leads a shard, or null. Blocks for a second at most. */
    public @Nullable String leaderAmong(List<String> nodes, int shard) {
        List<CompletableFuture<Map<Integer, PeerStatus>>> answers = nodes.stream()
                .map(node -> ask(node).exceptionally(failure -> Map.of()))
                .toList();
        for (int i = 0; i < nodes.size(); i++) {
            PeerStatus status = answers.get(i).join().get(shard);
            if (status != null && status.role() == MemberStatus.Role.LEADER) {
                return nodes.get(i);
            }
        }
        return null;
    }
}
