package dev.varve.sharding.jobs;

import dev.varve.commands.Outcome;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.node.ShardHost;
import dev.varve.replication.transport.CallCallback;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Carries the messages of jobs to any node, also to this one. An answer has bytes, or a failure. Thread-safe. */
final class NodeCalls {

    static final byte[] NOTHING = {};

    private static final Logger logger = LoggerFactory.getLogger(NodeCalls.class);

    private static final int ANSWER = 0;
    private static final int FAILURE = 1;

    private final ShardHost host;
    private final Executor blocking;
    private final Map<Integer, Function<byte[], CompletableFuture<byte[]>>> handlers = new ConcurrentHashMap<>();

    NodeCalls(ShardHost host, Executor blocking) {
        this.host = host;
        this.blocking = blocking;
    }

    /** Registers the handler of a message. It runs on a thread that may wait for the disk, and may throw. */
    void handle(int number, Function<byte[], CompletableFuture<byte[]>> handler) {
        handlers.put(number, handler);
        host.handle(number, (from, body, reply) -> {
            var _ = blocking(() -> handler.apply(body))
                    .whenComplete((answer, failure) -> reply.answer(encode(answer, failure)));
        });
    }

    private static byte[] encode(byte[] answer, @Nullable Throwable failure) {
        return new BodyWriter(64)
                .u8(failure == null ? ANSWER : FAILURE)
                .longBytes(failure == null ? answer : CommandCodec.encode(new Outcome.Failed(reason(failure))))
                .bytes();
    }

    /** Starts an operation on a thread that may wait for the disk, or for the lock of a Raft node. */
    @SuppressWarnings("FutureReturnValueIgnored") // The inner future is composed at once.
    <T> CompletableFuture<T> blocking(Supplier<CompletableFuture<T>> operation) {
        try {
            return CompletableFuture.supplyAsync(operation, blocking).thenCompose(Function.identity());
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(
                    new StoreException(Kind.OVERLOADED, "node '" + host.node() + "' is busy or stopping", e));
        }
    }

    /** Sends a message. Without an answer it fails as {@code OUTCOME_UNKNOWN}, or as {@code NO_LEADER} if unsent. */
    CompletableFuture<byte[]> call(String node, int number, byte[] body, long timeoutMillis) {
        if (node.equals(host.node())) {
            return blocking(() -> Objects.requireNonNull(handlers.get(number)).apply(body))
                    .orTimeout(timeoutMillis, TimeUnit.MILLISECONDS);
        }
        CompletableFuture<byte[]> answer = new CompletableFuture<>();
        host.transport(ShardHost.NODE).call(node, number, body, timeoutMillis, new CallCallback() {
            @Override
            public void answered(byte[] bytes) {
                answer.complete(bytes);
            }

            @Override
            public void failed(boolean unsent, String why) {
                answer.completeExceptionally(new StoreException(
                        unsent ? Kind.NO_LEADER : Kind.OUTCOME_UNKNOWN, "node '" + node + "' does not answer: " + why));
            }
        });
        return answer.thenApply(NodeCalls::decode);
    }

    private static byte[] decode(byte[] bytes) {
        BodyReader in = new BodyReader(bytes);
        boolean failed = in.u8() == FAILURE;
        byte[] body = in.longBytes();
        if (failed && CommandCodec.decodeAnswer(body) instanceof Outcome.Failed(StoreException failure)) {
            throw failure;
        }
        return body;
    }

    /** Runs an operation whose callback receives null, or why it has failed. */
    static CompletableFuture<byte[]> ended(Consumer<Consumer<@Nullable StoreException>> operation) {
        CompletableFuture<byte[]> ended = new CompletableFuture<>();
        operation.accept(failure -> {
            var _ = failure == null ? ended.complete(NOTHING) : ended.completeExceptionally(failure);
        });
        return ended;
    }

    /** Returns why a future of this package has failed. */
    static StoreException reason(Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        if (cause instanceof StoreException known) {
            return known;
        } else if (cause instanceof TimeoutException) {
            return new StoreException(Kind.OUTCOME_UNKNOWN, "the node did not answer in time", cause);
        }
        logger.warn("unexpected error in a job of shards", cause);
        return new StoreException(Kind.IO, "unexpected error: " + cause, cause);
    }
}
