package dev.varve.shardserver.reads;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.Condition.Unchanged;
import dev.varve.service.Caller;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.keys.KeyValueService;
import dev.varve.service.keys.UnchangedKeys;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.KeyRange;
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
final class ShardedUnchanged {

    private final ShardReads reads;

    ShardedUnchanged(ShardReads reads) {
        this.reads = reads;
    }

    /** See {@link KeyValueService#unchangedFromNow}. */
    void fromNow(
            Caller caller, List<byte[]> keys, ReadTerms terms, ReadRequest request, Consumer<List<Unchanged>> then) {
        reads.onTask(caller, request, () -> {
            List<Unchanged> all =
                    askEach(caller, terms, UnchangedKeys.since(keys, 0), ShardQuestion::unchangedFromNow).stream()
                            .flatMap(List::stream)
                            .toList();
            return () -> then.accept(all);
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
        UnchangedKeys.requireRights(caller, UnchangedKeys.keysOf(keys));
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

    static List<KeyRange> rangesOf(List<Unchanged> keys) {
        return keys.stream().map(Unchanged::range).toList();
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
                done.accept(UnchangedKeys.since(UnchangedKeys.keysOf(keys), revision));
            });
        });
    }

    static void answerCheck(RoutedReading reading, List<Unchanged> keys, Consumer<Boolean> done) {
        Runnable check = () -> {
            boolean hold = UnchangedKeys.hold(reading, keys);
            requireAnswerable(reading, keys);
            done.accept(hold);
        };
        reading.afterRound(() -> reading.afterPrepared(rangesOf(keys), () -> reading.whenTimeIsLogged(check)));
    }

    private static void requireAnswerable(RoutedReading reading, List<Unchanged> keys) {
        reading.requireOwn(ShardReads.hull(rangesOf(keys)));
        reading.requireUsers();
        UnchangedKeys.requireRights(reading.caller, UnchangedKeys.keysOf(keys));
    }
}
