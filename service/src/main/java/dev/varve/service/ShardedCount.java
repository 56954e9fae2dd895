package dev.varve.service;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.service.counts.KeyCount;
import dev.varve.storage.KeyRange;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Counts keys on a sharded cluster. A replica of each shard counts the ranges that it is given, and checks afterwards
 * that it still has them. So no key counts twice, although a parent and its child both store it until the trim.
 * Thread-safe.
 */
final class ShardedCount {

    private static final int TOTALS_MAX = 64;

    private final ShardReads reads;

    /** The last sums by their ranges. The least recently used one is first. */
    @GuardedBy("this")
    private final SequencedMap<List<KeyRange>, KeyCount> totals = new LinkedHashMap<>(16, 0.75f, true);

    ShardedCount(ShardReads reads) {
        this.reads = reads;
    }

    /** Makes the counts of a read. Called on the thread of its request. */
    void count(Caller caller, ReadTerms terms, CountsReader reader) {
        Caller checked = caller.current();
        List<CompletableFuture<KeyCount>> counts = reader.ranges().stream()
                .map(asked -> KeyCounter.readable(checked.user(), asked))
                .map(ranges -> {
                    CompletableFuture<KeyCount> sum = sum(checked, terms, reader.mayLag(), ranges);
                    return reader.needsNew() ? sum : sum.exceptionally(_ -> last(ranges));
                })
                .toList();
        Executor suspended = reader.suspend();
        var _ = ShardPart.all(counts)
                .whenComplete((all, failure) -> suspended.execute(() -> Reading.guarded(reader, () -> {
                    if (failure != null) {
                        throw ServiceException.ofFuture(failure);
                    } else if (checked.isCurrent()) {
                        reader.counts(all);
                    } else {
                        count(caller, terms, reader);
                    }
                })));
    }

    private CompletableFuture<KeyCount> sum(Caller caller, ReadTerms asked, boolean mayLag, List<KeyRange> ranges) {
        List<List<KeyRange>> shards = reads.cut(ranges);
        ReadTerms terms = reads.inShards(asked, shards.size() > 1 && !mayLag);
        return ShardPart.all(shards.stream()
                        .map(own -> new Part(reads, caller, terms, own).run())
                        .toList())
                .thenApply(counts -> remember(ranges, counts))
                .exceptionallyCompose(failure -> ShardPart.isOutdated(failure)
                        ? sum(caller, asked, mayLag, ranges)
                        : CompletableFuture.failedFuture(failure));
    }

    private synchronized KeyCount remember(List<KeyRange> ranges, List<KeyCount> counts) {
        KeyCount total = new KeyCount(
                counts.stream().mapToLong(KeyCount::keys).sum(),
                counts.stream().mapToLong(KeyCount::expires).sum());
        totals.put(ranges, total);
        if (totals.size() > TOTALS_MAX) {
            totals.pollFirstEntry();
        }
        return total;
    }

    /** Returns the last sum for some ranges, or none. */
    synchronized KeyCount last(List<KeyRange> ranges) {
        return totals.getOrDefault(ranges, KeyCount.NONE);
    }

    static ShardPart<KeyCount> received(ShardReads reads, Caller caller, ReadTerms terms, BodyReader in) {
        return new Part(reads, caller, terms, ShardPart.ranges(in));
    }

    private static final class Part extends ShardPart<KeyCount> {

        Part(ShardReads reads, Caller caller, ReadTerms terms, List<KeyRange> ranges) {
            super(reads, caller, terms, ranges);
        }

        @Override
        void begin(Reading reading) {
            reading.requireOwn(hull());
            reading.afterPrepared(
                    ranges,
                    () -> reading.whenTimeIsLogged(() -> reading.when(reads.counter.count(reading, ranges), count -> {
                        reading.requireOwn(hull());
                        reading.requireUsers();
                        complete(count);
                    })));
        }

        @Override
        boolean ask(BodyWriter out) {
            ask(out, ReadCodec.COUNT);
            return true;
        }

        @Override
        void write(KeyCount count, BodyWriter out) {
            out.i64(count.keys()).i64(count.expires());
        }

        @Override
        KeyCount read(BodyReader in, int shard, String node) {
            return new KeyCount(in.i64(), in.i64());
        }
    }
}
