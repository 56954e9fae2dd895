package dev.varve.shardserver.reads;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.RangeSet;
import dev.varve.sequencer.users.ReadableRanges;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ServiceException;
import dev.varve.service.keys.ListCursor;
import dev.varve.service.keys.RangeSnapshots;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.ClusterLevel;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Opens the snapshots from which a range is streamed on a sharded cluster. They show one moment.
 *
 * <p>A page that its first shard fills needs no lock, unless a prepared row has one of its keys. Otherwise the range is
 * locked in two shards, then in four, and so on, until the page is full. A
 * first page raises all shards within its bounds, so a watch from its revision misses no write. Several queries
 * take all their shards at once, and raise them too.
 */
final class ShardedRange implements RangeSnapshots {

    /** A larger page is taken from all shards at once, since counting its entries first would take too long. */
    private static final long COUNTED_ENTRIES_MAX = 10_000;

    /** So many entries are passed to find out whether a page is full. The query may leave out most of them. */
    private static final int COUNTED_STEPS_MAX = 100_000;

    private final ShardReads reads;
    private final Reading root;
    private final List<RangeQuery> queries;

    /** The first query, which usually is the only one. */
    private final RangeQuery query;

    /** Null until they are open. */
    private @Nullable ShardSnapshots opened;

    private long openedRevision;

    ShardedRange(ShardReads reads, Reading root, List<RangeQuery> queries) {
        this.reads = reads;
        this.root = root;
        this.queries = queries;
        this.query = queries.getFirst();
    }

    @Override
    public ReadPool pool() {
        return opened == null ? reads.waiting : opened.pool();
    }

    @Override
    public StoredKeys keys() {
        ShardSnapshots snapshots;
        try {
            snapshots = opened != null
                    ? opened
                    : reads.tasks.start(root.caller.tenant(), this::open).join();
        } catch (CompletionException e) {
            throw ServiceException.ofFuture(e);
        }
        snapshots.claim();
        return snapshots;
    }

    @Override
    public List<KeyRange> ranges() {
        return requireNonNull(opened).ranges();
    }

    @Override
    public long revision() {
        return openedRevision;
    }

    @Override
    public long aheadMicros(byte[] key) {
        return requireNonNull(opened).timeMicros(key) - root.replica.timeMicros();
    }

    @Override
    public long passedMicros(byte[] key) {
        ShardSnapshot shard = requireNonNull(opened).with(key);
        if (root.isStale() || root.replica.level() < ClusterLevel.VERSION_0_7) {
            return shard.timeMicros(reads.nanos());
        }
        return shard.keys() instanceof RemoteSnapshot remote
                ? remote.passedMicros(root.caller)
                : requireNonNull(shard.local()).passedMicros();
    }

    @Override
    public void close() {
        if (opened != null) {
            opened.close();
        }
    }

    /** Runs on a task. Each turn of the loop is an attempt with new snapshots. */
    ShardSnapshots open() {
        Caller caller = root.caller;
        ReadTerms asked = root.terms;
        boolean isFirstPage = queries.size() > 1 || query.keys().equals(query.asked());
        int width = queries.size() > 1 || query.limit() > COUNTED_ENTRIES_MAX ? Integer.MAX_VALUE : 1;
        boolean metBusyShard = false;
        Retries retries = new Retries(reads, asked);
        while (true) {
            retries.requireTime();
            Caller checked = caller.current();
            queries.forEach(each -> checked.require(Permission.READ, each));
            List<List<KeyRange>> shards = cut(checked, RangeQuery::keys);
            List<List<KeyRange>> taken = shards.subList(0, Math.min(width, shards.size()));
            List<List<KeyRange>> later = shards.subList(taken.size(), shards.size());
            boolean spans = (isFirstPage ? shards : cut(checked, RangeQuery::asked)).size() > 1;
            boolean raises = isFirstPage && spans;
            ReadTerms terms = reads.inShards(asked, spans);
            long floor = raises ? recentRevision() : 0;
            try (ShardSnapshots snapshots = new ShardSnapshots(reads)) {
                // 1. Open the first shards. Several of them show one moment only under locks.
                long revision = taken.isEmpty()
                        ? reads.served.replica().store().revision()
                        : reads.replicas.openAtOneMoment(
                                checked, terms, taken, ShardSnapshot.Use.READ, floor, snapshots);

                // 2. Take twice as many shards, unless the page is full.
                if (!later.isEmpty() && !reads.await(snapshots.pool(), checked, terms, () -> isFull(snapshots))) {
                    width = 2 * taken.size();
                    continue;
                }

                // 3. Raise the shards that a first page does not show.
                if (raises) {
                    var _ = reads.tasks.inParallel(
                            later, own -> reads.replicas.ask(checked, terms, ShardQuestion.raise(own, revision)));
                }

                // 4. Begin again if a shard was far ahead of the page, or has shown this node other rights.
                if (raises && !metBusyShard && revision < recentRevision()) {
                    metBusyShard = true;
                } else if (checked.isCurrent()) {
                    reads.shards.router().answered(revision);
                    openedRevision = revision;
                    opened = snapshots.handOver(terms.deadlineNanos());
                    return opened;
                }
            } catch (StoreException | ServiceException e) {
                retries.pauseOrThrow(e);
            }
        }
    }

    /** Returns the ranges of each shard, as far as the queries show them. The shards are in the order of the page. */
    private List<List<KeyRange>> cut(Caller caller, Function<RangeQuery, KeyRange> keys) {
        List<List<KeyRange>> shards = reads.cut(
                query.isReadableOnly()
                        ? ReadableRanges.of(caller.user(), keys.apply(query))
                        : new RangeSet(queries.stream().map(keys).toList()).ranges());
        return query.order() == Order.ASCENDING ? shards : shards.reversed();
    }

    /**
     * The revision of an idle shard is old, and a watch of a busy one could not begin there any more. The root follows
     * the clock also in a quiet cluster, so it counts only as far as a shard has come.
     */
    private long recentRevision() {
        return Math.min(
                reads.served.replica().store().revision(), reads.shards.router().answered());
    }

    /** Returns whether the snapshots have the entries of the page, and one that shows that another page follows. */
    private boolean isFull(ShardSnapshots snapshots) {
        long left = query.limit() + 1;
        try (ListCursor cursor = new ListCursor(snapshots, query.keysOnly(), snapshots.ranges())) {
            for (int steps = 0; left > 0 && steps < COUNTED_STEPS_MAX; ) {
                ListCursor.Found found = cursor.next();
                steps += found == ListCursor.Found.PAUSE ? StoredCursor.PAUSE_KEYS : 1;
                if (found == ListCursor.Found.END) {
                    return false;
                }
                boolean isShown = found == ListCursor.Found.KEY
                        && (query.shown() != RangeQuery.Shown.NOTHING || cursor.isString());
                left -= isShown || found == ListCursor.Found.FOLDER ? 1 : 0;
            }
        }
        return left == 0;
    }
}
