package dev.varve.service.feeds;

import dev.varve.commands.shards.Descriptor;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.ShardHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;

/**
 * A message that any replica of a shard answers for a reader of its log: {@code docs/formats/raft-messages.md}. The
 * reader gets the answer only when its node has the users of that replica.
 */
public record FeedRpc<Q, A>(Rpc<Q, Answer<A>> rpc) {

    /** The longest that a replica waits for anything before it answers. */
    public static final long WAIT_MILLIS_MAX = 1000;

    /** The time that one replica gets, with a further millisecond for each {@link #BYTES_PER_MILLI}. */
    static final long TIMEOUT_MILLIS = 2000;

    private static final int BYTES_PER_MILLI = 2 << 10;
    private static final int ANSWERED = 0;
    private static final int UNAVAILABLE = 1;
    private static final int COMPACTED = 2;

    /** An answer, with the {@link ShardReplica#usersRevision} of the replica that gave it. */
    public record Answer<A>(long usersRevision, A value) {}

    /** Declares a message. It is not {@link Rpc#repeatable}, since each wait of an idle feed would then get a probe. */
    public static <Q, A> FeedRpc<Q, A> of(int number, Codec<Q> request, Codec<A> value) {
        Codec<Answer<A>> answer = new Codec<>(
                given -> encode(ANSWERED, given.usersRevision, value.encoder().apply(given.value)),
                body -> decode(new BodyReader(body), value),
                failure -> encode(Refusal.of(failure)));
        return new FeedRpc<>(Rpc.of(number, request, answer).retryingIf(_ -> true));
    }

    private static byte[] encode(Refusal refusal) {
        return refusal.isCompacted
                ? encode(COMPACTED, refusal.oldest, new byte[0])
                : encode(UNAVAILABLE, 0, new byte[0]);
    }

    private static byte[] encode(int status, long revision, byte[] value) {
        BodyWriter out = new BodyWriter(1 + Long.BYTES + Integer.BYTES + value.length);
        return out.u8(status).i64(revision).longBytes(value).bytes();
    }

    private static <A> Answer<A> decode(BodyReader in, Codec<A> value) {
        return switch (in.u8()) {
            case ANSWERED -> new Answer<>(in.i64(), value.decoder().apply(in.longBytes()));
            case COMPACTED -> throw new Refusal(in.i64(), true);
            default -> throw new Refusal();
        };
    }

    /** Answers for all replicas of a node. The root is asked like the node, so no page delays its Raft messages. */
    public void serve(ShardHost host, BiFunction<ShardReplica, Q, CompletableFuture<A>> handler) {
        BiFunction<ShardReplica, Q, CompletableFuture<Answer<A>>> withUsers = (replica, request) ->
                handler.apply(replica, request).thenApply(value -> new Answer<>(replica.usersRevision(), value));
        host.serveShards(rpc, withUsers);
        host.serve(rpc, request -> {
            ShardReplica root = host.replica(Descriptor.ROOT);
            return root == null ? CompletableFuture.failedFuture(new Refusal()) : withUsers.apply(root, request);
        });
    }

    /**
     * Asks the replicas of a shard in turn: this node's, the one that has answered last, the others. For tasks.
     *
     * @param bytes the size of the request or of the answer, whichever is larger
     * @throws Refusal if none has answered
     */
    public A ask(ShardLogs logs, int shard, Q request, int bytes) {
        Peers peers = logs.peers();
        ShardRevisions known = logs.revisions(shard);
        long millisEach = TIMEOUT_MILLIS + bytes / BYTES_PER_MILLI;
        Peers.Answers<Answer<A>> round =
                peers.inTurn(shard, known.lastNode, rpc, request, peers.in(Integer.MAX_VALUE), millisEach);
        Map.Entry<String, Answer<A>> given = round.values().firstEntry();
        if (given == null) {
            throw Refusal.ofAll(round.failures(), peers.node());
        }
        known.lastNode = given.getKey();
        peers.awaitUsers(given.getValue().usersRevision, peers.in(WAIT_MILLIS_MAX));
        logs.served().replica().store().state().users().awaitReported();
        return given.getValue().value;
    }
}
