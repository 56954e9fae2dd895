package dev.varve.shardserver.reads;

import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.rpc.Deadline;
import dev.varve.service.Caller;
import dev.varve.service.CountsReader;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.service.counts.KeyCount;
import dev.varve.service.counts.Tally;
import dev.varve.service.keys.KeyCounter;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Counts keys on a sharded cluster. It opens a snapshot in each shard as a range does, and each replica counts the keys
 * of that moment. So the locks do not last while keys are counted. A replica counts only the ranges that it is given,
 * so no key counts twice, although a parent and its child both store it until the trim.
 *
 * <p>The sum of the shards' estimates needs no lock. It tells whether the keys are few enough for an exact count, and
 * is the result if they are not, or below level 10. Thread-safe.
 */
final class ShardedCount {

    private static final int TOTALS_MAX = 64;

    /** A sum shows for so long that its ranges need no estimate. */
    private static final long RECENT_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** Clients send {@code INFO} whenever they connect. A reader that can do with the last sum waits only so long. */
    private static final long HASTE_MILLIS = 200;

    /** After such a reader has held up writers, the next one leaves them alone for so many times as long. */
    private static final int REST_FACTOR = 10;

    /** What a reader asks of some ranges; see {@link CountsReader}. */
    private record Wanted(List<KeyRange> ranges, boolean mayLag, boolean needsNew) {}

    private record Total(KeyCount count, long nanos) {}

    private final ShardReads reads;
    private final SharedRounds<Wanted, KeyCount> rounds = new SharedRounds<>();

    /** The end of that rest. */
    private volatile long restedNanos;

    /** The last sums by their ranges. The least recently used one is first. */
    @GuardedBy("this")
    private final SequencedMap<List<KeyRange>, Total> totals = new LinkedHashMap<>(16, 0.75f, true);

    ShardedCount(ShardReads reads) {
        this.reads = reads;
        this.restedNanos = reads.nanos();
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
                try {
                    return count(checked, terms, new Wanted(ranges, mayLag, needsNew));
                } catch (ServiceException e) {
                    if (needsNew) {
                        throw e;
                    }
                    reader.getsOldCount();
                    return last(ranges);
                }
            });
            // The shards may have shown this node other rights.
            return checked.isCurrent() ? () -> reader.counts(counts) : () -> count(caller, terms, reader);
        });
    }

    private KeyCount count(Caller caller, ReadTerms terms, Wanted wanted) {
        boolean isExact = reads.served.replica().level() >= ClusterLevel.VERSION_0_7 && !wanted.ranges.isEmpty();
        if (!isExact || !wereFew(wanted.ranges)) {
            KeyCount estimate = estimate(caller, terms, wanted);
            if (!isExact || !areFew(estimate)) {
                return remember(wanted.ranges, estimate);
            }
        }
        KeyCount exact = spans(wanted)
                ? rounds.ask(wanted, reads.at(terms.deadlineNanos()), () -> countExactly(caller, terms, wanted, true))
                : countExactly(caller, terms, wanted, false);
        if (exact == null) {
            throw KeyCounter.late();
        }
        return remember(wanted.ranges, exact);
    }

    private boolean spans(Wanted wanted) {
        return reads.cut(wanted.ranges).size() > 1;
    }

    private KeyCount estimate(Caller caller, ReadTerms terms, Wanted wanted) {
        ReadTerms own = reads.inShards(terms, !wanted.mayLag && spans(wanted));
        return sum(reads.replicas.askEach(caller, own, wanted.ranges, ShardQuestion::estimate));
    }

    /** Each turn of the loop is an attempt with new snapshots. */
    private KeyCount countExactly(Caller caller, ReadTerms terms, Wanted wanted, boolean spans) {
        ReadTerms own = reads.inShards(terms, spans);
        Retries retries = new Retries(reads, terms);
        while (true) {
            retries.requireTime();
            boolean isOpen = false;
            try (ShardSnapshots snapshots = new ShardSnapshots(reads)) {
                open(caller, own, wanted, snapshots);
                isOpen = true;
                return sum(awaitCounts(caller, own, snapshots));
            } catch (StoreException | ServiceException e) {
                ServiceException failure = ServiceException.ofFuture(e);
                boolean hasMoved = failure.moved() != null || ReplicaReads.isSplit(failure);
                if (!isOpen && !hasMoved && !wanted.needsNew && spans(wanted)) {
                    throw failure;
                }
                boolean hasExpired = failure.kind() == ServiceException.Kind.SNAPSHOT_EXPIRED;
                retries.pauseOrThrow(hasExpired ? Retries.passing(failure) : failure);
            }
        }
    }

    private void open(Caller caller, ReadTerms terms, Wanted wanted, ShardSnapshots snapshots) {
        List<List<KeyRange>> shards = reads.cut(wanted.ranges);
        Deadline deadline = reads.at(terms.deadlineNanos());
        boolean isHasty = !wanted.needsNew && shards.size() > 1;
        if (isHasty) {
            long restMillis = reads.at(restedNanos).leftMillis();
            if (restMillis > HASTE_MILLIS) {
                throw KeyCounter.late();
            }
            deadline.sleep(restMillis);
            deadline = deadline.atMost(Math.min(HASTE_MILLIS, deadline.leftMillis() / 2));
        }
        ReadTerms brief = new ReadTerms(terms.consistency(), terms.least(), null, deadline.nanos());
        long begin = reads.nanos();
        try {
            var _ = reads.replicas.openAtOneMoment(
                    caller, brief, shards, ShardSnapshot.Use.COUNT, ReplicaReads.NO_RAISE, snapshots);
        } finally {
            if (isHasty) {
                long now = reads.nanos();
                restedNanos = now + REST_FACTOR * (now - begin);
            }
        }
    }

    private List<KeyCount> awaitCounts(Caller caller, ReadTerms terms, ShardSnapshots snapshots) {
        List<CompletableFuture<KeyCount>> counts = snapshots.all().stream()
                .map(each -> each.keys() instanceof RemoteSnapshot remote
                        ? remote.count(caller, terms)
                        : requireNonNull(each.count()))
                .toList();
        Deadline deadline = reads.at(terms.deadlineNanos()).minus(Retries.MARGIN_MILLIS);
        List<KeyCount> all = new ArrayList<>();
        for (CompletableFuture<KeyCount> count : counts) {
            if (!deadline.await(count)) {
                throw KeyCounter.late();
            } else if (count.isCompletedExceptionally()) {
                throw ServiceException.ofFuture(count.exceptionNow());
            }
            all.add(count.resultNow());
        }
        return all;
    }

    private static KeyCount sum(List<KeyCount> counts) {
        return new KeyCount(
                counts.stream().mapToLong(KeyCount::keys).sum(),
                counts.stream().mapToLong(KeyCount::expires).sum());
    }

    private static boolean areFew(KeyCount count) {
        return count.keys() <= Tally.estimateMax(Tally.EXACT_KEYS);
    }

    private synchronized boolean wereFew(List<KeyRange> ranges) {
        Total last = totals.get(ranges);
        return last != null && areFew(last.count) && reads.nanos() - last.nanos < RECENT_NANOS;
    }

    private synchronized KeyCount remember(List<KeyRange> ranges, KeyCount total) {
        totals.put(ranges, new Total(total, reads.nanos()));
        if (totals.size() > TOTALS_MAX) {
            totals.pollFirstEntry();
        }
        return total;
    }

    /** Returns the last sum for some ranges, or none. */
    synchronized KeyCount last(List<KeyRange> ranges) {
        Total last = totals.get(ranges);
        return last == null ? KeyCount.NONE : last.count;
    }
}
