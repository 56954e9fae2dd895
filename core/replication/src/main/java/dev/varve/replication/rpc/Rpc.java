package dev.varve.replication.rpc;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallHandler;
import dev.varve.storage.StoreException.Kind;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * A message between nodes, with a request {@code Q} and an answer {@code A}. {@link Peers} sends it.
 *
 * @param number from {@link MessageIds}
 * @param isRepeatable whether a request may be sent again although it may have taken effect
 * @param isUrgent whether it travels with the Raft messages of a shard. It must then be small and quickly answered
 * @param mayPass whether a failure concerns only this node or moment, so that another attempt may succeed
 */
public record Rpc<Q, A>(
        int number,
        Codec<Q> request,
        Codec<A> answer,
        boolean isRepeatable,
        boolean isUrgent,
        Predicate<RuntimeException> mayPass) {

    /** Answers a request. It must not block, and may throw. {@link Tasks} runs what has to wait. */
    @FunctionalInterface
    public interface Handler<Q, A> {
        CompletableFuture<A> handle(Q request);
    }

    /** Declares a message that is sent again only if it has certainly had no effect. */
    public static <Q, A> Rpc<Q, A> of(int number, Codec<Q> request, Codec<A> answer) {
        return new Rpc<>(number, request, answer, false, false, Backoff.after(Kind.NO_LEADER));
    }

    /** Returns this message as one that only reads, or whose repetition has no further effect. */
    public Rpc<Q, A> repeatable() {
        return new Rpc<>(number, request, answer, true, isUrgent, mayPass.or(Backoff.after(Kind.OUTCOME_UNKNOWN)));
    }

    /** See {@link #isUrgent}. */
    public Rpc<Q, A> urgent() {
        return new Rpc<>(number, request, answer, isRepeatable, true, mayPass);
    }

    /** Returns this message with further failures that {@link #mayPass}. */
    public Rpc<Q, A> retryingIf(Predicate<RuntimeException> passes) {
        return new Rpc<>(number, request, answer, isRepeatable, isUrgent, mayPass.or(passes));
    }

    /** Returns what a transport needs to let a handler answer this message, also for its own node. */
    public CallHandler handledBy(Handler<Q, A> handler) {
        return new Served<>(this, handler);
    }

    /** A handler with its message. Calls of the same node pass the codecs. */
    record Served<Q, A>(Rpc<Q, A> rpc, Handler<Q, A> handler) implements CallHandler {

        CompletableFuture<A> run(Q request) {
            try {
                return handler.handle(request);
            } catch (RuntimeException e) {
                return CompletableFuture.failedFuture(e);
            }
        }

        @Override
        public void handle(String from, byte[] body, Reply reply) {
            if (rpc.number == MessageIds.SHARD_READ) {
                reply.holdCopy(); // A read keeps its message beside the operations that it decodes later.
            }
            Function<RuntimeException, byte[]> failures = rpc.answer.failures();
            var _ = run(rpc.request.decoder().apply(body))
                    .thenApply(rpc.answer.encoder())
                    .whenComplete((bytes, thrown) -> {
                        if (thrown == null) {
                            reply.answer(bytes);
                        } else if (failures != null) {
                            reply.answer(failures.apply(Tasks.unwrap(thrown)));
                        } else {
                            reply.fail(Tasks.reason(thrown).getMessage());
                        }
                    });
        }
    }
}
