package dev.varve.service;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.shards.LockSet;
import dev.varve.commands.shards.ShardReply;
import dev.varve.commands.users.ReadableRanges;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Opens the snapshots from which a range is streamed on a sharded cluster. They show one moment.
 *
 * <p>A page that its first shard fills needs no lock, unless a prepared row has one of its keys. Otherwise the range is
 * locked in two shards, then in four, and so on, until the page is full. A listing of folders is a scan, and locks
 * nothing. A first page raises all shards within its bounds, so a watch from its revision misses no write.
 *
 * <p>One thread at a time.
 */
final class ShardedRange {

    /** A larger page is taken from all shards at once, since counting its entries first would take too long. */
    private static final long COUNTED_ENTRIES_MAX = 10_000;

    /** So many entries are passed to find out whether a page is full. The query may leave out most of them. */
    private static final int COUNTED_STEPS_MAX = 100_000;

    /** @param revision the snapshots have all writes of the page up to this commit revision */
    record Opened(ShardSnapshots snapshots, long revision) {}

    private final ShardReads reads;
    private final Caller caller;
    private final ReadTerms asked;
    private final RangeQuery query;
    private final CompletableFuture<Opened> result = new CompletableFuture<>();

    /** Runs steps on the read pool. */
    private final Executor steps;

    /** How many shards the next attempt reads. */
    private int width;

    private boolean metPrepared;

    /** Whether an attempt has been repeated because a shard was far ahead of its revision. */
    private boolean metBusyShard;

    private int failures;
    private volatile @Nullable Attempt attempt;

    private ShardedRange(ShardReads reads, Caller caller, ReadTerms terms, RangeQuery query) {
        this.reads = reads;
        this.caller = caller;
        this.asked = terms;
        this.query = query;
        this.width = query.limit() > COUNTED_ENTRIES_MAX ? Integer.MAX_VALUE : 1;
        this.steps = new PooledRequest(reads, caller.tenant()) {
            @Override
            public void failed(ServiceException failure) {
                fail(failure);
            }
        }.suspend();
    }

    /** Never blocks. The result fails with a {@link ServiceException}. */
    static CompletableFuture<Opened> open(ShardReads reads, Caller caller, ReadTerms terms, RangeQuery query) {
        ShardedRange range = new ShardedRange(reads, caller, terms, query);
        range.begin();
        return range.result;
    }

    private void begin() {
        try {
            Attempt next = new Attempt();
            attempt = next;
            next.begin();
        } catch (RuntimeException e) {
            fail(ServiceException.ofRead(e));
        }
    }

    private void fail(ServiceException failure) {
        Attempt last = attempt;
        if (last != null) {
            last.snapshots.close();
        }
        result.completeExceptionally(failure);
    }

    private final class Attempt {
        private final Caller checked = caller.current();
        private final ReadTerms terms;

        /** The ranges of the shards that are read, and those of each later shard. */
        private final List<List<KeyRange>> taken;

        private final List<List<KeyRange>> later;

        /** Whether this is a first page whose bounds lie in several shards. */
        private final boolean raises;

        private final ShardSnapshots snapshots;

        Attempt() {
            checked.require(Permission.READ, query);
            List<List<KeyRange>> all = reads.cut(readable(query.keys()));
            boolean isFirst = query.keys().equals(query.asked());
            boolean spans = (isFirst ? all : reads.cut(readable(query.asked()))).size() > 1;
            int count = Math.min(width, all.size());
            boolean ascending = query.order() == Order.ASCENDING;
            this.terms = reads.inShards(asked, spans);
            this.taken = ascending ? all.subList(0, count) : all.subList(all.size() - count, all.size());
            this.later = ascending ? all.subList(count, all.size()) : all.subList(0, all.size() - count);
            this.raises = isFirst && spans && !reads.has(ShardReads.PlantedBug.RAISES_NO_SHARD);
            this.snapshots = ShardSnapshots.until(reads, terms.deadlineNanos());
        }

        private List<KeyRange> readable(KeyRange range) {
            return query.isReadableOnly() ? ReadableRanges.of(checked.user(), range) : List.of(range);
        }

        void begin() {
            long floor = raises ? recentRevision() : 0;
            boolean scans = query.folders() != null;
            if (taken.isEmpty()) {
                finish(reads.served.replica().store().revision());
            } else if (scans || (taken.size() == 1 && !metPrepared)) {
                openUnlocked(scans, floor);
            } else {
                lock(floor);
            }
        }

        /**
         * The revision of an idle shard is old, and a watch of a busy one could not begin there any more. The root
         * follows the clock also in a quiet cluster, so it counts only as far as a shard has come.
         */
        private long recentRevision() {
            return Math.min(
                    reads.served.replica().store().revision(),
                    reads.shards.router().answered());
        }

        private CompletableFuture<ShardSnapshot> open(SnapshotPart part) {
            return part.run().thenApply(snapshots::add);
        }

        private void openUnlocked(boolean scans, long floor) {
            List<CompletableFuture<ShardSnapshot>> parts = taken.stream()
                    .map(own -> open(new SnapshotPart(reads, checked, terms, own, scans, SnapshotPart.UNLOCKED, floor)))
                    .toList();
            var _ = ShardPart.all(parts).whenComplete((opened, failure) -> {
                if (failure != null) {
                    failed(failure);
                } else if (!scans && opened.getFirst().metPrepared()) {
                    metPrepared = true;
                    again(0);
                } else {
                    check(opened.stream()
                            .mapToLong(ShardSnapshot::revision)
                            .min()
                            .orElseThrow());
                }
            });
        }

        private void lock(long floor) {
            List<KeyRange> ranges = taken.stream().flatMap(List::stream).toList();
            reads.locks().lock(checked.tenant(), List.of(), ranges, terms.deadlineNanos(), (locks, failure) -> {
                if (locks == null) {
                    fail(ServiceException.of(requireNonNull(failure)));
                } else {
                    locks.closeAfter(SnapshotPart.LOCKED_MILLIS_MAX);
                    steps.execute(() -> openLocked(locks, ranges, floor));
                }
            });
        }

        /** No write of the ranges comes between a lock and its end. By then each shard has the highest revision. */
        private void openLocked(LockSet locks, List<KeyRange> ranges, long floor) {
            List<ShardReply.Locked> shards = locks.shards();
            long revision =
                    shards.stream().mapToLong(ShardReply.Locked::revision).reduce(floor, Math::max);
            var _ = SnapshotPart.openLocked(
                            reads, checked, locks, shard -> ShardReads.clip(ranges, shard), revision, snapshots)
                    .whenComplete((_, failure) -> {
                        if (failure == null) {
                            check(revision);
                        } else {
                            failed(ServiceException.ofFuture(failure), SnapshotPart.mayPass(failure, locks));
                        }
                    });
        }

        /** Goes on to further shards unless the page is full. */
        private void check(long revision) {
            if (later.isEmpty()) {
                steps.execute(() -> finish(revision));
            } else if (!snapshots.pool().goOn(checked.tenant(), () -> count(revision))) {
                fail(new ServiceException(ServiceException.Kind.STOPPING, "the server is stopping"));
            }
        }

        private void count(long revision) {
            boolean isFull;
            try {
                isFull = isFull();
            } catch (RuntimeException | Error e) { // The request has to be answered all the same.
                failed(e);
                return;
            }
            if (!isFull) {
                width = 2 * taken.size();
                again(0);
                return;
            }
            List<CompletableFuture<Boolean>> parts = later.stream()
                    .filter(_ -> raises)
                    .map(own -> new RaisePart(reads, checked, terms, own, revision).run())
                    .toList();
            var _ = ShardPart.all(parts).whenComplete((_, failure) -> {
                if (failure == null) {
                    finish(revision);
                } else {
                    failed(failure);
                }
            });
        }

        /** Returns whether the snapshots have the entries of the page, and one that shows that another page follows. */
        private boolean isFull() {
            long left = query.limit() + 1;
            try (ListCursor cursor = new ListCursor(snapshots, query.keysOnly(), snapshots.ranges())) {
                for (int step = 0; left > 0 && step < COUNTED_STEPS_MAX; step++) {
                    ListCursor.Found found = cursor.next();
                    if (found == ListCursor.Found.END) {
                        return false;
                    }
                    boolean isShown = found == ListCursor.Found.KEY
                            && !(cursor.entry().isHead() && query.shown() == RangeQuery.Shown.NOTHING);
                    left -= isShown || found == ListCursor.Found.FOLDER ? 1 : 0;
                }
            }
            return left == 0;
        }

        /** This node now has the users that the shards have seen, so the rights may be other ones. */
        private void finish(long revision) {
            if (raises && !metBusyShard && revision < recentRevision()) {
                metBusyShard = true;
                again(0);
            } else if (checked.isCurrent()) {
                reads.shards.router().answered(revision);
                result.complete(new Opened(snapshots, revision));
            } else {
                again(0);
            }
        }

        private void failed(Throwable thrown) {
            failed(ServiceException.ofFuture(thrown), SnapshotPart.mayPass(thrown, null));
        }

        private void failed(ServiceException failure, boolean mayPass) {
            if (mayPass && RoutedRead.hasTimeAfter(failure, terms.deadlineNanos() - reads.nanos())) {
                again(RoutedRead.pauseMillis(failures++));
            } else {
                fail(failure);
            }
        }

        private void again(long pauseMillis) {
            snapshots.close();
            Runnable next = () -> steps.execute(() -> {
                terms.requireTime(reads.nanos());
                ShardedRange.this.begin();
            });
            if (pauseMillis == 0) {
                next.run();
            } else {
                reads.later(next, pauseMillis);
            }
        }
    }
}
