package dev.varve.service.routing;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.Condition.Unchanged;
import dev.varve.commands.shards.ShardRequest;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.engine.LostRevisions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The reads for the {@link Unchanged} conditions of single keys. They need no common moment of their shards, and so no
 * lock: each key has its own revision, and a key that is unchanged now was unchanged before. Thread-safe.
 */
final class UnchangedKeys {

    private final ShardReads reads;

    UnchangedKeys(ShardReads reads) {
        this.reads = reads;
    }

    /** See {@link KeyValueService#unchangedFromNow}. */
    void fromNow(
            Caller caller, List<byte[]> keys, ReadTerms terms, ReadRequest request, Consumer<List<Unchanged>> then) {
        Runnable inShards = () -> reads.onTask(caller, request, () -> {
            List<Unchanged> all = askEach(caller, terms, since(keys, 0), ShardQuestion::unchangedFromNow).stream()
                    .flatMap(List::stream)
                    .toList();
            return () -> then.accept(all);
        });
        if (reads.shards.isSharded()) {
            inShards.run();
            return;
        }
        Reading root = new Reading(caller, reads.served.replica(), reads.pool, terms, request);
        root.whenCurrent(() -> {
            long revision = root.store.revision();
            if (root.hasShards()) {
                inShards.run();
            } else {
                requireRights(caller, keys);
                then.accept(since(keys, revision));
            }
        });
    }

    /** See {@link KeyValueService#areUnchanged}. */
    void check(Caller caller, List<Unchanged> keys, ReadTerms terms, ReadRequest request, Consumer<Boolean> then) {
        reads.onTask(caller, request, () -> {
            List<Boolean> answers = askEach(caller, terms, keys, ShardQuestion::areUnchanged);
            return () -> then.accept(!answers.contains(false));
        });
    }

    /** Asks each shard about its keys, in as many messages as they need. */
    private <A> List<A> askEach(
            Caller caller,
            ReadTerms terms,
            List<Unchanged> keys,
            Function<List<Unchanged>, ShardQuestion<A>> question) {
        requireRights(caller, keysOf(keys));
        NavigableMap<byte[], Unchanged> sorted = new TreeMap<>(Arrays::compareUnsigned);
        keys.forEach(each -> sorted.merge(each.key(), each, (a, b) -> a.revision() < b.revision() ? a : b));
        List<A> answers = new ArrayList<>();
        for (List<KeyRange> ranges :
                ShardRequest.Check.inMessages(rangesOf(List.copyOf(sorted.values())), range -> range)) {
            answers.addAll(reads.replicas.askEach(
                    caller,
                    terms,
                    ranges,
                    own -> question.apply(own.stream()
                            .map(range -> requireNonNull(sorted.get(requireNonNull(range.start()))))
                            .toList())));
        }
        return answers;
    }

    static List<Unchanged> since(List<byte[]> keys, long revision) {
        return keys.stream().map(key -> Unchanged.of(key, revision)).toList();
    }

    static List<byte[]> keysOf(List<Unchanged> keys) {
        return keys.stream().map(Unchanged::key).toList();
    }

    static List<KeyRange> rangesOf(List<Unchanged> keys) {
        return keys.stream().map(Unchanged::range).toList();
    }

    private static void requireRights(Caller caller, List<byte[]> keys) {
        Caller now = caller.current();
        keys.forEach(key -> now.require(Permission.READ, key));
    }

    // ---- In a replica. The keys are in order. ----

    /** Answers with a revision that each write of the keys exceeds, unless this replica has applied it. */
    static void answerFromNow(RoutedReading reading, List<Unchanged> keys, Consumer<List<Unchanged>> done) {
        List<KeyRange> ranges = rangesOf(keys);
        reading.whenCurrent(() -> {
            long before = reading.store.revision(); // A row that the read does not wait for is prepared later.
            reading.afterPrepared(ranges, () -> {
                long now = reading.store.revision();
                reading.mark();
                long revision = ranges.stream().anyMatch(reading::meetsPrepared) ? before : now;
                requireAnswerable(reading, keys);
                done.accept(since(keysOf(keys), revision));
            });
        });
    }

    static void answerCheck(RoutedReading reading, List<Unchanged> keys, Consumer<Boolean> done) {
        Runnable check = () -> {
            boolean hold;
            try (Snapshot snapshot = reading.snapshot()) {
                hold = keys.stream().allMatch(key -> holds(reading, reading.replica.keys(snapshot), key));
            }
            requireAnswerable(reading, keys);
            done.accept(hold);
        };
        reading.afterRound(() -> reading.afterPrepared(rangesOf(keys), () -> reading.whenTimeIsLogged(check)));
    }

    /** @param live hides the keys that have expired */
    private static boolean holds(Reading reading, StoredKeys live, Unchanged condition) {
        reading.requireTime();
        if (LostRevisions.contain(reading.store.state(), condition.revision())) {
            return false;
        }
        Stored found = live.find(condition.key(), false);
        if (found != null) {
            return found.revision() <= condition.revision();
        }
        return reading.store.reader().newest().find(condition.key(), false) == null
                && !reading.store
                        .state()
                        .recentDeletes()
                        .mayHave(condition.key(), condition.range().end(), condition.revision(), () -> {});
    }

    private static void requireAnswerable(Reading reading, List<Unchanged> keys) {
        reading.requireOwn(ShardReads.hull(rangesOf(keys)));
        reading.requireUsers();
        requireRights(reading.caller, keysOf(keys));
    }
}
