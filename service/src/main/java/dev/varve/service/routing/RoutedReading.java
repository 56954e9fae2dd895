package dev.varve.service.routing;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.ShardReply;
import dev.varve.commands.shards.ShardRequest;
import dev.varve.replication.node.Replica;
import dev.varve.service.Caller;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ServiceException;
import dev.varve.storage.StoreException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The read of a replica that was chosen by the map of shards. It checks the descriptor and the prepared keys, and goes
 * to another replica if this one has lost the keys or its leader. One thread at a time.
 */
final class RoutedReading extends Reading {

    final ShardReads reads;

    /** Goes to another replica if this one fails. Null if the request takes all failures. */
    private final @Nullable KeyQuestion question;

    RoutedReading(
            ShardReads reads,
            Caller caller,
            ReadTerms terms,
            Replica replica,
            ReadRequest request,
            @Nullable KeyQuestion question) {
        super(caller, replica, reads.pool, terms, request, reads);
        this.reads = reads;
        this.question = question;
    }

    /** Answers a question once the state of the store is new enough. */
    void begin(KeyQuestion asked) {
        guarded(this, () -> whenCurrent(() -> asked.begin(this)));
    }

    /** Keeps the replica of a shard from being deleted, until the result is run. */
    Runnable hold() {
        Runnable hold = shard == null ? () -> {} : shard.tryHold();
        if (hold == null) {
            throw new StoreException(StoreException.Kind.NO_LEADER, "the replica has moved to another node; try again");
        }
        return hold;
    }

    /** Goes on with a result, on the thread of the request. */
    <T> void when(CompletableFuture<T> result, Consumer<T> then) {
        Executor suspended = suspend();
        var _ = result.whenComplete((value, failure) -> suspended.execute(() -> guarded(this, () -> {
            if (failure != null) {
                throw ServiceException.ofFuture(failure);
            }
            then.accept(value);
        })));
    }

    /** Goes on once this replica has a revision. If it is lower, the leader raises the shard. */
    void whenRaised(long floor, Runnable then) {
        if (shard == null || store.revision() >= floor) {
            whenNotFrozen(then);
            return;
        }
        int id = shard.shard();
        await(
                done -> reads.shards.calls().call(id, new ShardRequest.Raise(floor), reply -> {
                    done.accept(
                            switch (reply) {
                                case ShardReply.Done _ -> null;
                                case ShardReply.Failed failed -> failed.failure();
                                default ->
                                    new StoreException(
                                            StoreException.Kind.NO_LEADER,
                                            "shard " + id + " lies within the range, and has no leader");
                            });
                }),
                () -> whenApplied(floor, () -> whenNotFrozen(then)));
    }

    /** Returns whether another replica of the shard, or this one a little later, may answer after a failure. */
    private boolean mayTryElsewhere(ServiceException failure) {
        return shard != null
                && (failure.kind() == ServiceException.Kind.NO_LEADER
                        || (failure.concernsReplica() && !shard.isServing()));
    }

    @Override
    public void failed(ServiceException failure) {
        Descriptor moved = failure.moved();
        if (moved != null) {
            reads.shards.learn(moved);
        }
        KeyQuestion again = question;
        if (again != null && (moved != null || mayTryElsewhere(failure)) && nanos() - terms.deadlineNanos() < 0) {
            guarded(request, () -> KeyReads.send(reads, caller, terms, again));
        } else {
            request.failed(failure);
        }
    }
}
