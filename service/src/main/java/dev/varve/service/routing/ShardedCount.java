package dev.varve.service.routing;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.service.Caller;
import dev.varve.service.CountsReader;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.service.counts.KeyCount;
import dev.varve.storage.KeyRange;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;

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
        List<List<KeyRange>> asked = reader.ranges().stream()
                .map(ranges -> KeyCounter.readable(checked.user(), ranges))
                .toList();
        boolean mayLag = reader.mayLag();
        boolean needsNew = reader.needsNew();
        reads.onTask(checked, reader, () -> {
            List<KeyCount> counts = reads.tasks.inParallel(asked, ranges -> {
                ReadTerms own =
                        reads.inShards(terms, !mayLag && reads.cut(ranges).size() > 1);
                try {
                    return remember(ranges, reads.replicas.askEach(checked, own, ranges, ShardQuestion::count));
                } catch (ServiceException e) {
                    if (needsNew) {
                        throw e;
                    }
                    return last(ranges);
                }
            });
            // The shards may have shown this node other rights.
            return checked.isCurrent() ? () -> reader.counts(counts) : () -> count(caller, terms, reader);
        });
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
}
