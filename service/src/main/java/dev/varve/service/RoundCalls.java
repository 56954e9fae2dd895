package dev.varve.service;

import dev.varve.commands.Consistency;
import dev.varve.commands.shards.TwoRounds;
import dev.varve.commands.shards.TwoRounds.Mark;
import dev.varve.commands.shards.TwoRounds.Shown;
import dev.varve.commands.shards.TwoRounds.Wanted;
import dev.varve.storage.Stored;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Takes the {@link TwoRounds} of one read to the replicas, and holds the memory of their answers until it is closed. It
 * never waits for memory. Thread-safe.
 */
final class RoundCalls implements TwoRounds.Replicas, AutoCloseable {

    /** The rounds hold memory, so they do not wait long for a shard. A read that waits for locks holds none. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** The rounds get so much longer for each key, which may have to be read from disk. */
    private static final long KEY_NANOS = TimeUnit.MICROSECONDS.toNanos(200);

    /** The memory of a key besides its bytes: its objects, and a short value. */
    private static final int KEY_OBJECT_BYTES = 160;

    private static final int SHORT_BYTES = 64;

    /** The values of one answer may have this size. */
    private static final int ANSWER_BYTES_MAX = 4 << 20;

    private final ShardReads reads;
    private final Caller caller;
    private final ReadTerms terms;
    private final List<Wanted> wanted;
    private final Queue<Runnable> heldValues = new ConcurrentLinkedQueue<>();
    private volatile Runnable heldKeys = () -> {};

    /** @param deadlineNanos that of the read. The rounds leave half of the time to the locks */
    RoundCalls(ShardReads reads, Caller caller, long deadlineNanos, List<Wanted> wanted) {
        long now = reads.nanos();
        long nanos = Math.min((deadlineNanos - now) / 2, PATIENCE_NANOS + KEY_NANOS * wanted.size());
        this.reads = reads;
        this.caller = caller;
        this.terms = new ReadTerms(Consistency.LINEARIZABLE, null, null, now + nanos);
        this.wanted = wanted;
    }

    /** Like {@link TwoRounds#read}. Called once. */
    CompletableFuture<Optional<List<@Nullable Stored>>> read() {
        long bytes = 0;
        for (Wanted key : wanted) {
            bytes += KEY_OBJECT_BYTES + SHORT_BYTES + key.key().length;
        }
        Runnable free = bytes <= RoutedRead.FREE_BYTES ? () -> {} : reads.tryHold(caller.tenant(), bytes);
        if (free == null) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        heldKeys = free;
        return TwoRounds.read(wanted, this);
    }

    @Override
    public int shardOf(byte[] key) {
        return reads.shards.map().shardWith(key).id();
    }

    /** Asks for short values first. If they are longer, it takes their memory, and asks once more. */
    @Override
    public CompletableFuture<Optional<Shown>> show(List<Wanted> keys) {
        int freeBytes = keys.size() * Math.max(SHORT_BYTES, RoutedRead.FREE_BYTES / wanted.size());
        CompletableFuture<Optional<Shown>> shown = new ShowPart(reads, caller, terms, keys, freeBytes)
                .run()
                .thenCompose(first -> first.keys().isEmpty()
                        ? showLong(keys, first.valueBytes())
                        : CompletableFuture.completedFuture(first))
                .thenApply(last -> last.keys().isEmpty() ? Optional.empty() : Optional.of(last));
        return unlessSplit(shown, Optional.empty());
    }

    private CompletableFuture<Shown> showLong(List<Wanted> keys, long valueBytes) {
        if (valueBytes > ANSWER_BYTES_MAX) {
            throw new ServiceException(ServiceException.Kind.TOO_LARGE, "the values do not fit into one answer");
        }
        int bytes = (int) (valueBytes + valueBytes / 8); // They may grow meanwhile.
        heldValues.add(reads.hold(caller.tenant(), bytes));
        return new ShowPart(reads, caller, terms, keys, bytes).run();
    }

    @Override
    public CompletableFuture<Boolean> isUnchanged(List<byte[]> keys, Mark mark) {
        return unlessSplit(new CheckPart(reads, caller, terms, keys, mark).run(), false);
    }

    private static <T> CompletableFuture<T> unlessSplit(CompletableFuture<T> answer, T ifSplit) {
        return answer.exceptionallyCompose(failure -> ShardPart.isOutdated(failure)
                ? CompletableFuture.completedFuture(ifSplit)
                : CompletableFuture.failedFuture(failure));
    }

    @Override
    public void dropValues() {
        for (Runnable free = heldValues.poll(); free != null; free = heldValues.poll()) {
            free.run();
        }
    }

    /** Frees the memory. Called once. */
    @Override
    public void close() {
        dropValues();
        heldKeys.run();
    }
}
