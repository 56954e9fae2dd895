package dev.varve.service.feeds;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Rpc;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * A message that any replica of a range answers for a reader of its log: {@code docs/formats/raft-messages.md}. The
 * reader gets the answer only when its node has the users of that replica.
 */
public record FeedRpc<Q, A>(Rpc<Q, Answer<A>> rpc) {

    /** The longest that a replica waits before it answers, except for the memory of a large page. */
    public static final long WAIT_MILLIS_MAX = 1000;

    /** The time that one replica gets, with a further millisecond for each {@link #BYTES_PER_MILLI}. */
    public static final long TIMEOUT_MILLIS = 2000;

    private static final int BYTES_PER_MILLI = 2 << 10;
    private static final int ANSWERED = 0;
    private static final int UNAVAILABLE = 1;
    private static final int COMPACTED = 2;

    /** An answer, with the {@link ShardReplica#usersRevision} of the replica that gave it. */
    public record Answer<A>(long usersRevision, A value) {}

    /** Declares a message. It is not {@link Rpc#repeatable}, since each wait of an idle feed would then get a probe. */
    public static <Q, A> FeedRpc<Q, A> of(int number, Codec<Q> request, Codec<A> value) {
        return of(
                number,
                request,
                given -> List.of(ByteBuffer.wrap(value.encoder().apply(given))),
                in -> value.decoder().apply(in.longBytes()));
    }

    /** Declares a message whose answer may be large. The sender copies its pieces once, and the receiver not at all. */
    public static <Q> FeedRpc<Q, List<ByteBuffer>> ofPieces(int number, Codec<Q> request) {
        return of(number, request, pieces -> pieces, in -> List.of(in.longSlice()));
    }

    private static <Q, A> FeedRpc<Q, A> of(
            int number, Codec<Q> request, Function<A, List<ByteBuffer>> writer, Function<BodyReader, A> reader) {
        Codec<Answer<A>> answer = new Codec<>(
                given -> encode(ANSWERED, given.usersRevision, writer.apply(given.value)),
                body -> decode(new BodyReader(body), reader),
                failure -> encode(Refusal.of(failure)));
        return new FeedRpc<>(Rpc.of(number, request, answer).retryingIf(_ -> true));
    }

    private static byte[] encode(Refusal refusal) {
        return refusal.isCompacted ? encode(COMPACTED, refusal.oldest, List.of()) : encode(UNAVAILABLE, 0, List.of());
    }

    private static byte[] encode(int status, long revision, List<ByteBuffer> value) {
        BodyWriter head = new BodyWriter(1 + Long.BYTES + Integer.BYTES);
        return join(head.u8(status).i64(revision).i32(sizeOf(value)).bytes(), value);
    }

    public static int sizeOf(List<ByteBuffer> pieces) {
        int bytes = 0;
        for (int i = 0; i < pieces.size(); i++) {
            bytes = Math.addExact(bytes, pieces.get(i).remaining());
        }
        return bytes;
    }

    public static byte[] join(byte[] head, List<ByteBuffer> pieces) {
        ByteBuffer all = ByteBuffer.allocate(head.length + sizeOf(pieces)).put(head);
        pieces.forEach(piece -> all.put(piece.duplicate()));
        return all.array();
    }

    private static <A> Answer<A> decode(BodyReader in, Function<BodyReader, A> reader) {
        return switch (in.u8()) {
            case ANSWERED -> new Answer<>(in.i64(), reader.apply(in));
            case COMPACTED -> throw new Refusal(in.i64(), true);
            default -> throw new Refusal();
        };
    }

    /** Answers for all replicas of a node. The root is asked like the node, so no page delays its Raft messages. */
    public void serve(NodeHost host, BiFunction<ShardReplica, Q, CompletableFuture<A>> handler) {
        BiFunction<ShardReplica, Q, CompletableFuture<Answer<A>>> withUsers = (replica, request) ->
                handler.apply(replica, request).thenApply(value -> new Answer<>(replica.usersRevision(), value));
        host.serveShards(rpc, withUsers);
        host.serve(rpc, request -> {
            ShardReplica root = host.runningRoot();
            return root == null ? CompletableFuture.failedFuture(new Refusal()) : withUsers.apply(root, request);
        });
    }

    /** Returns the time that one replica gets for a request or an answer of this size. */
    public static long millisEach(int bytes) {
        return TIMEOUT_MILLIS + bytes / BYTES_PER_MILLI;
    }
}
