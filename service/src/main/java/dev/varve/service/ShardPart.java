package dev.varve.service;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.TwoRounds;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.KeyRange;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * The part of a range, a scan, a count or a round that lies in one shard. Its steps run on the read pool. If the shard
 * has been split within the ranges, the part fails so that {@link #isOutdated} says so, and the read cuts them again.
 *
 * @param <T> the result
 */
abstract class ShardPart<T> extends RoutedRead {

    /** In order, and at least one. */
    final List<KeyRange> ranges;

    private final CompletableFuture<T> result;

    private static final class Outdated extends RuntimeException {
        private static final long serialVersionUID = 1L;

        Outdated() {
            super(null, null, false, false);
        }
    }

    private static final class Request extends PooledRequest {
        private final CompletableFuture<?> result;

        Request(ShardReads reads, Caller caller, CompletableFuture<?> result) {
            super(reads, caller.tenant());
            this.result = result;
        }

        @Override
        public void failed(ServiceException failure) {
            result.completeExceptionally(failure);
        }
    }

    ShardPart(ShardReads reads, Caller caller, ReadTerms terms, List<KeyRange> ranges) {
        this(reads, caller, terms, ranges, new CompletableFuture<>());
    }

    private ShardPart(
            ShardReads reads, Caller caller, ReadTerms terms, List<KeyRange> ranges, CompletableFuture<T> result) {
        super(reads, caller, terms, new Request(reads, caller, result));
        this.ranges = ranges;
        this.result = result;
    }

    /** Returns the smallest range around some keys, as the ranges of a part. */
    static List<KeyRange> around(List<byte[]> keys) {
        return List.of(KeyRange.closed(
                Collections.min(keys, Arrays::compareUnsigned), Collections.max(keys, Arrays::compareUnsigned)));
    }

    /** Writes a result for the node that has asked. */
    abstract void write(T value, BodyWriter out);

    /** Reads a result that another node has written. */
    abstract T read(BodyReader in, int shard, String node);

    /** Starts the part. The result fails with a {@link ServiceException}. */
    final CompletableFuture<T> run() {
        start();
        return result;
    }

    /** Returns the results of some parts in their order, once all have ended. */
    static <T> CompletableFuture<List<T>> all(List<CompletableFuture<T>> parts) {
        return TwoRounds.all(parts);
    }

    /** Returns whether a part has failed because its ranges lie in several shards by now. */
    static boolean isOutdated(@Nullable Throwable failure) {
        Throwable own = failure instanceof CompletionException ? failure.getCause() : failure;
        return own != null && own.getCause() instanceof Outdated;
    }

    final void complete(T value) {
        result.complete(value);
    }

    final KeyRange hull() {
        return ShardReads.hull(ranges);
    }

    @Override
    final byte[] homeKey() {
        return Descriptor.start(ranges.getFirst());
    }

    @Override
    final boolean liesIn(Descriptor shard) {
        return shard.has(hull());
    }

    @Override
    final void span() {
        if (liesIn(reads.shards.map().shardWith(homeKey()).descriptor())) {
            throw new ServiceException(
                    ServiceException.Kind.TOO_LARGE, "the user's rights cut the range into too many parts");
        }
        throw new ServiceException(ServiceException.Kind.BLOCKED, "a shard has been split; try again", new Outdated());
    }

    @Override
    final void answered(BodyReader in, int shard, String node) {
        complete(read(in, shard, node));
    }

    /** Writes the kind of the part, and its ranges. */
    final BodyWriter ask(BodyWriter out, int kind) {
        return ReadCodec.list(out.u8(kind), ranges, range -> ReadCodec.range(out, range));
    }

    static List<KeyRange> ranges(BodyReader in) {
        return ReadCodec.list(in, () -> ReadCodec.range(in));
    }

    /** Lets the result answer the call of another node. */
    final RoutedRead answering(SentRead.Call call) {
        SentRead sent = new SentRead(call);
        var _ = result.whenComplete((value, failure) -> sent.take(() -> {
            if (failure != null) {
                throw ServiceException.ofFuture(failure);
            }
            sent.answer(0, out -> write(value, out));
        }));
        return this;
    }
}
