package dev.varve.shardserver.reads;

import dev.varve.protocol.SpaceUsage;
import dev.varve.replication.rpc.Empty;
import dev.varve.sequencer.OverdueKeys;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.counts.KeyCount;
import dev.varve.service.counts.KeySpread;
import dev.varve.service.keys.SpaceQuery;
import dev.varve.sharding.protocol.TwoRounds.Mark;
import dev.varve.sharding.protocol.TwoRounds.Shown;
import dev.varve.sharding.protocol.TwoRounds.Wanted;
import dev.varve.shardserver.reads.ShardSnapshot.Use;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Miss;
import dev.varve.storage.ReadBatch;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoredKeys;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * How a replica answers each {@link ShardQuestion}. A handler never blocks: what it has waited for goes on in the read
 * pool. It checks <em>after</em> its read that the shard still has the keys.
 */
final class ShardHandlers {

    /** Round one waits for the prepared rows of so many keys. Round two would fail because of such a row. */
    private static final int AWAITED_KEYS_MAX = 16;

    private ShardHandlers() {}

    /** Under a lock, the replica waits for the lock's revision instead of a ReadIndex round. */
    static void snapshot(
            RoutedReading reading,
            List<KeyRange> ranges,
            Use use,
            long locked,
            long floor,
            long passedMicros,
            Consumer<ShardSnapshot> done) {
        Runnable openNow = () -> done.accept(open(reading, ranges, use, passedMicros));
        Runnable open = passedMicros == 0 ? () -> reading.whenTimeIsLogged(openNow) : openNow;
        Runnable begin = () -> {
            reading.requireOwn(ShardReads.hull(ranges));
            reading.whenApplied(
                    locked,
                    () -> reading.whenRaised(
                            floor, use == Use.SCAN ? () -> reading.afterPrepared(ranges, open) : open));
        };
        if (locked == ShardQuestion.UNLOCKED) {
            reading.whenCurrent(begin);
        } else {
            reading.requireNotLost();
            begin.run();
        }
    }

    private static ShardSnapshot open(RoutedReading reading, List<KeyRange> ranges, Use use, long passedMicros) {
        Runnable hold = reading.hold();
        Runnable release = hold;
        try {
            long settled = reading.settledRevision();
            reading.mark();
            Snapshot snapshot =
                    passedMicros == 0 ? reading.snapshot() : OverdueKeys.snapshotAt(reading.store, passedMicros);
            release = () -> {
                snapshot.close();
                hold.run();
            };
            CompletableFuture<KeyCount> count =
                    use == Use.COUNT ? reading.reads.counter.countNow(reading, ranges, passedMicros) : null;
            if (count != null) {
                Runnable close = release;
                release = () -> {
                    count.cancel(false);
                    close.run();
                };
            }
            reading.requireOwn(ShardReads.hull(ranges));
            reading.requireUsers();
            boolean metPrepared = ranges.stream().anyMatch(reading::meetsPrepared);
            return new ShardSnapshot(
                    ranges,
                    reading.replica.keys(snapshot),
                    new ShardSnapshot.Local(reading.replica, snapshot, passedMicros),
                    release,
                    count,
                    metPrepared || reading.isStale() ? settled : snapshot.revision(),
                    metPrepared,
                    reading.lag(),
                    reading.replica.timeMicros(),
                    reading.nanos());
        } catch (RuntimeException | Error e) {
            release.run();
            throw e;
        }
    }

    /** Only a replica knows whether the shard needs a raise. A child that is split off later inherits the revision. */
    static void raise(RoutedReading reading, List<KeyRange> ranges, long floor, Consumer<Empty> done) {
        reading.whenRaised(floor, () -> {
            reading.requireOwn(ShardReads.hull(ranges));
            reading.reads.shards.router().answered(reading.store.revision());
            done.accept(Empty.EMPTY);
        });
    }

    static void estimate(RoutedReading reading, List<KeyRange> ranges, Consumer<KeyCount> done) {
        KeyRange hull = ShardReads.hull(ranges);
        Runnable count = () -> whenCounted(reading, hull, reading.reads.counter.estimate(reading, ranges), counted -> {
            reading.requireUsers();
            done.accept(counted);
        });
        whenOwn(reading, hull, () -> reading.afterPrepared(ranges, () -> reading.whenTimeIsLogged(count)));
    }

    static void spread(RoutedReading reading, List<KeyRange> ranges, Consumer<KeySpread> done) {
        KeyRange hull = ShardReads.hull(ranges);
        whenOwn(
                reading,
                hull,
                () -> whenCounted(
                        reading,
                        hull,
                        reading.reads.counter.spread(reading.replica, reading.caller.tenant(), reading.terms, ranges),
                        done));
    }

    static void space(RoutedReading reading, KeyRange range, SpaceQuery query, Consumer<SpaceUsage> done) {
        whenOwn(
                reading,
                range,
                () -> whenCounted(reading, range, reading.reads.root.space(reading.replica, range, query), done));
    }

    private static void whenOwn(RoutedReading reading, KeyRange hull, Runnable then) {
        reading.whenCurrent(() -> {
            reading.requireOwn(hull);
            then.run();
        });
    }

    private static <T> void whenCounted(
            RoutedReading reading, KeyRange hull, CompletableFuture<T> count, Consumer<T> done) {
        reading.when(count, counted -> {
            reading.requireOwn(hull);
            done.accept(counted);
        });
    }

    /** Only round two decides whether this answer counts. */
    static void roundOne(
            RoutedReading reading,
            KeyRange hull,
            List<Wanted> keys,
            int bytesMax,
            boolean isSent,
            Consumer<Shown> done) {
        reading.afterRound(() -> {
            Caller now = reading.caller.current();
            keys.forEach(wanted -> now.require(Permission.READ, wanted.key()));
            reading.requireOwn(hull);
            reading.mark();
            List<KeyRange> prepared = keys.stream()
                    .map(Wanted::key)
                    .filter(reading::meetsPrepared)
                    .limit(AWAITED_KEYS_MAX)
                    .map(key -> KeyRange.closed(key, key))
                    .toList();
            reading.afterPrepared(prepared, () -> show(reading, keys, bytesMax, isSent, done));
        });
    }

    private static void show(
            RoutedReading reading, List<Wanted> keys, int bytesMax, boolean isSent, Consumer<Shown> done) {
        reading.requireTime();
        boolean isLarge = isSent && bytesMax > ReadCodec.FREE_BYTES;
        Runnable free = isLarge ? reading.reads.hold(reading.caller.tenant(), 2L * bytesMax) : () -> {};
        try {
            Shown shown;
            try (Snapshot snapshot = reading.snapshot()) {
                StoredKeys all = reading.replica.keys(snapshot);
                all.reportMisses(miss -> prefetch(all, keys, bytesMax, miss));
                shown = reading.recentWrites()
                        .show(keys, bytesMax, snapshot.revision(), key -> all.key(key.key(), key.lengthMax(), false));
            }
            reading.requireUsers();
            if (!reading.hasTime() && reading.mayBeOverdue(shown.mark().earliestMicros())) {
                reading.whenTimeIsLogged(() -> show(reading, keys, bytesMax, isSent, done));
            } else {
                done.accept(shown.at(reading.replica.timeMicros()));
            }
        } finally {
            free.run();
        }
    }

    /** Makes the batch at the first miss, and lets it handle the later ones too. */
    private static boolean prefetch(StoredKeys all, List<Wanted> keys, int bytesMax, Miss miss) {
        ReadBatch batch = new ReadBatch(
                keys.stream().map(Wanted::key).toList(),
                index -> Math.min(bytesMax, keys.get(index).lengthMax()));
        all.reportMisses(batch);
        return batch.missed(miss);
    }

    static void roundTwo(RoutedReading reading, KeyRange hull, List<byte[]> keys, Mark mark, Consumer<Boolean> done) {
        reading.afterRound(() -> {
            reading.requireOwn(hull);
            Store store = reading.store;
            boolean isUnchanged = reading.recentWrites()
                    .isUnchanged(keys, mark, store.reader().newest(), store.revision(), reading.latestMicros());
            reading.requireUsers();
            done.accept(isUnchanged);
        });
    }
}
