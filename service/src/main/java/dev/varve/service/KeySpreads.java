package dev.varve.service;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.Consistency;
import dev.varve.commands.users.User;
import dev.varve.redis.KeyStretches;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.service.counts.KeySpread;
import dev.varve.storage.KeyRange;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/**
 * Knows where the keys lie that a user may read, so that {@code RANDOMKEY} needs to read only one stretch. A replica of
 * each shard takes its {@link KeySpread} from its count of the keys.
 *
 * <p>A spread only weighs the draws. The keys themselves are read with the user's rights and consistency. So the node
 * asks in its own name, and uses the former spread if a count is slow or fails. Thread-safe.
 */
final class KeySpreads implements KeyStretches {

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

    private final ShardReads reads;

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

    KeySpreads(ShardReads reads) {
        this.reads = reads;
    }

    @Override
    public KeyRange draw(String name, List<KeyRange> ranges, RandomGenerator random) {
        User user = reads.others().access.user(name);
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
        long now = reads.served.nanos();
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
            count(ranges, update);
        }
        long waitNanos = update.begunNanos + Math.min(waitNanosMax, PATIENCE_NANOS) - now;
        return update.result.isDone() || waitNanos <= 0
                ? CompletableFuture.completedFuture(update.latest)
                : update.result.copy().completeOnTimeout(update.latest, waitNanos, TimeUnit.NANOSECONDS);
    }

    private void count(List<KeyRange> ranges, Update update) {
        ReadTerms terms = new ReadTerms(Consistency.STALE, null, null, update.begunNanos + COUNT_NANOS_MAX);
        var _ = CompletableFuture.completedFuture(ranges)
                .thenCompose(all -> ofShards(all, terms)) // It throws while the node has no store.
                .thenAccept(spread -> update.latest = spread)
                .whenComplete((_, _) -> update.end(reads.served.nanos()));
    }

    private CompletableFuture<KeySpread> ofShards(List<KeyRange> ranges, ReadTerms terms) {
        Caller node = reads.others().access.node();
        List<List<KeyRange>> shards = reads.shards.isSharded() ? reads.cut(ranges) : List.of(ranges);
        return ShardPart.all(shards.stream()
                        .map(own -> new Part(reads, node, terms, own).run())
                        .toList())
                .thenApply(KeySpreads::joined)
                .exceptionallyCompose(failure -> ShardPart.isOutdated(failure)
                        ? ofShards(ranges, terms)
                        : CompletableFuture.failedFuture(failure));
    }

    private static KeySpread joined(List<KeySpread> spreads) {
        KeySpread.Builder all = new KeySpread.Builder();
        for (KeySpread spread : spreads) {
            spread.stretches().forEach(stretch -> all.add(stretch.start(), stretch.keys()));
        }
        return all.build();
    }

    static ShardPart<KeySpread> received(ShardReads reads, Caller caller, ReadTerms terms, BodyReader in) {
        return new Part(reads, caller, terms, ShardPart.ranges(in));
    }

    private static final class Part extends ShardPart<KeySpread> {

        Part(ShardReads reads, Caller caller, ReadTerms terms, List<KeyRange> ranges) {
            super(reads, caller, terms, ranges);
        }

        @Override
        void begin(Reading reading) {
            reading.requireOwn(hull());
            reading.when(reads.counter.spread(reading, ranges), spread -> {
                reading.requireOwn(hull());
                complete(spread);
            });
        }

        @Override
        boolean ask(BodyWriter out) {
            ask(out, ReadCodec.SPREAD);
            return true;
        }

        @Override
        void write(KeySpread spread, BodyWriter out) {
            ReadCodec.list(
                    out, spread.stretches(), each -> out.longBytes(each.start()).i64(each.keys()));
        }

        @Override
        KeySpread read(BodyReader in, int shard, String node) {
            return new KeySpread(ReadCodec.list(in, () -> new KeySpread.Stretch(in.longBytes(), in.i64())));
        }
    }
}
