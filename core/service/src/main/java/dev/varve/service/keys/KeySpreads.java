package dev.varve.service.keys;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.User;
import dev.varve.service.AccessControl;
import dev.varve.service.ReadTerms;
import dev.varve.service.counts.KeySpread;
import dev.varve.storage.KeyRange;
import dev.varve.storage.io.Ticker;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/**
 * Knows where the keys lie that a user may read, so that {@code RANDOMKEY} needs to read only one stretch. A replica of
 * each range takes its {@link KeySpread} from its count of the keys.
 *
 * <p>A spread only weighs the draws. The keys themselves are read with the user's rights and consistency. So the node
 * asks in its own name, and uses the former spread if a count is slow or fails. Thread-safe.
 */
final class KeySpreads {

    private static final int SPREADS_MAX = 32;

    /** A spread is used for so many times as long as its count has taken, within the next two limits. */
    private static final int USE_FACTOR = 4;

    private static final long USE_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long USE_NANOS_MAX = TimeUnit.SECONDS.toNanos(30);
    private static final long COUNT_NANOS_MAX = TimeUnit.SECONDS.toNanos(30);

    /** Draws wait for a count during so much of its time. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** A script holds its thread and its keys while it waits. */
    private static final long SCRIPT_PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final RootRange root;
    private final Tasks tasks;
    private final Ticker ticker;

    /** By the readable ranges. The least recently used one is first. */
    @GuardedBy("this")
    private final SequencedMap<List<KeyRange>, Update> updates = new LinkedHashMap<>(16, 0.75f, true);

    /** One count of some ranges. */
    private static final class Update {
        final long begunNanos;
        final CompletableFuture<KeySpread> result = new CompletableFuture<>();

        /** The former spread, until the count has succeeded. */
        volatile KeySpread latest;

        volatile long outdatedNanos;

        Update(long begunNanos, KeySpread former) {
            this.begunNanos = begunNanos;
            this.latest = former;
            this.outdatedNanos = begunNanos + COUNT_NANOS_MAX + USE_NANOS_MAX;
        }

        void end(long nowNanos) {
            outdatedNanos = nowNanos + Math.clamp(USE_FACTOR * (nowNanos - begunNanos), USE_NANOS_MIN, USE_NANOS_MAX);
            result.complete(latest);
        }
    }

    KeySpreads(RootRange root) {
        this.root = root;
        this.tasks = new Tasks("reads", root.pool::goOn);
        this.ticker = root.served.replica().store().state().environment().ticker();
    }

    /** See {@link KeyValueService#drawStretch}. */
    KeyRange draw(String name, List<KeyRange> ranges, RandomGenerator random) {
        User user = AccessControl.user(root.served.users().known().table(), name);
        return user == null
                ? KeyRange.all()
                : of(user, ranges, SCRIPT_PATIENCE_NANOS).join().draw(random);
    }

    /** Returns the spread of the keys that a user may read in some ranges. Never blocks, and the result never fails. */
    CompletableFuture<KeySpread> of(User user, List<KeyRange> asked, long waitNanosMax) {
        List<KeyRange> ranges = KeyCounter.readable(user, asked);
        if (ranges.isEmpty()) {
            return CompletableFuture.completedFuture(KeySpread.UNKNOWN);
        }
        Update update = update(ranges);
        Deadline patience = new Deadline(ticker, update.begunNanos + Math.min(waitNanosMax, PATIENCE_NANOS));
        if (update.result.isDone() || patience.hasPassed()) {
            return CompletableFuture.completedFuture(update.latest);
        }
        return tasks.start(Tenant.user(user.name()), () -> patience.await(update.result))
                .handle((_, _) -> update.latest);
    }

    /** Returns the last count of some ranges. Starts a new one if that is outdated. */
    private Update update(List<KeyRange> ranges) {
        long now = ticker.nanos();
        Update update;
        boolean isNew;
        synchronized (this) {
            update = updates.get(ranges);
            isNew = update == null || now - update.outdatedNanos > 0;
            if (update == null || isNew) {
                update = new Update(now, update == null ? KeySpread.UNKNOWN : update.latest);
                updates.put(ranges, update);
            }
            if (updates.size() > SPREADS_MAX) {
                updates.pollFirstEntry();
            }
        }
        if (isNew) {
            start(ranges, update);
        }
        return update;
    }

    private void start(List<KeyRange> ranges, Update update) {
        ReadTerms terms = new ReadTerms(Consistency.STALE, null, null, update.begunNanos + COUNT_NANOS_MAX);
        var _ = root.handover
                .current()
                .spread(ranges, terms)
                .thenAccept(spread -> update.latest = spread)
                .whenComplete((_, _) -> update.end(ticker.nanos()));
    }
}
