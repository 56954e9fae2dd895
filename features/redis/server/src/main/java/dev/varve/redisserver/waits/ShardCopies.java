package dev.varve.redisserver.waits;

import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.service.feeds.RangeLogs.Confirmed;
import dev.varve.service.feeds.RemoteRanges;
import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;

/**
 * Counts the copies, besides the first one, that every answered write of a sharded cluster has. A script or a blocking
 * command may write to any shard, so the shard with the fewest copies decides. Thread-safe; no method blocks.
 */
public final class ShardCopies {

    /** The leaders get at least this long to name their revisions, however short the wait is. */
    private static final long CONFIRM_NANOS_MIN = TimeUnit.SECONDS.toNanos(2);

    private final NodeLogs logs;

    ShardCopies(NodeLogs logs) {
        this.logs = logs;
    }

    /** Returns the count that the majorities guarantee. */
    public int certain() {
        if (!(logs.ranges() instanceof RemoteRanges shards)) {
            return 0;
        }
        return shards.rangesIn(KeyRange.all()).stream()
                .mapToInt(shard -> shards.majorityOthers(shard.id()))
                .min()
                .orElse(0);
    }

    /**
     * Asks the replicas of all shards.
     *
     * @param counted receives the count once it is at least {@code wanted}, else when the wait is over; on any thread.
     *     It is 0 if a shard does not answer
     */
    public void count(Tenant tenant, int wanted, long waitUntilNanos, IntConsumer counted) {
        if (!(logs.ranges() instanceof RemoteRanges shards)) {
            counted.accept(0);
            return;
        }
        long now = logs.nanos();
        shards.confirm(List.of(KeyRange.all()), now + Math.max(waitUntilNanos - now, CONFIRM_NANOS_MIN), (all, _) -> {
            if (all.isEmpty()) {
                counted.accept(0);
            }
            AtomicInteger least = new AtomicInteger(Integer.MAX_VALUE);
            AtomicInteger missing = new AtomicInteger(all.size());
            for (Confirmed each : all) {
                shards.countApplied(tenant, each, wanted, waitUntilNanos, count -> {
                    least.accumulateAndGet(count, Math::min);
                    if (missing.decrementAndGet() == 0) {
                        counted.accept(least.get());
                    }
                });
            }
        });
    }
}
