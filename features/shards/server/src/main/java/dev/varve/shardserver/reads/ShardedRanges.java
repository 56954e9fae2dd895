package dev.varve.shardserver.reads;

import dev.varve.protocol.SpaceUsage;
import dev.varve.replication.node.Replica;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Condition.Unchanged;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.users.User;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.CountsReader;
import dev.varve.service.Homes;
import dev.varve.service.ItemsQuery;
import dev.varve.service.ItemsReader;
import dev.varve.service.KeysReader;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ResultsReader;
import dev.varve.service.ValueReader;
import dev.varve.service.WriteTerms;
import dev.varve.service.counts.KeyCount;
import dev.varve.service.counts.KeySpread;
import dev.varve.service.keys.KeyCounter;
import dev.varve.service.keys.RangeEntries;
import dev.varve.service.keys.RangeMap;
import dev.varve.service.keys.RangeSnapshots;
import dev.varve.service.keys.RootRange;
import dev.varve.service.keys.SpaceQuery;
import dev.varve.sharding.Shards;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The ranges of a cluster with shards. It passes each kind of request to the class for it. Thread-safe. */
public final class ShardedRanges implements RangeMap {

    private final ShardReads reads;
    private final Shards shards;
    private final Homes homes;
    private final ShardedCount counts;

    private ShardedRanges(ShardReads reads) {
        this.reads = reads;
        this.shards = reads.shards;
        this.homes = new ShardHomes(shards);
        this.counts = new ShardedCount(reads);
    }

    /**
     * Answers the reads of other nodes, and takes over once there are shards. Does nothing on a single server.
     *
     * @param threads the size of the read pool
     * @param memory the memory for large answers
     */
    public static void install(
            RootRange root, int threads, FairBudget memory, EncodedOperation.Decoder decoder, AuditLog audit) {
        ShardHost host = ShardHost.of(root.served);
        if (host != null) {
            ShardReads reads = new ShardReads(root, threads, memory);
            reads.answerOthers(host, decoder, audit);
            Shards shards = reads.shards;
            root.handover.expect(new ShardedRanges(reads), shards::isSharded, shards::learn, shards::onChange);
        }
    }

    /** Starts a read that uses the root only for its terms and its time. Shards confirm themselves. */
    private void read(Caller caller, ReadTerms terms, ReadRequest request, Consumer<Reading> read) {
        Reading.guarded(
                request, () -> read.accept(new Reading(caller, reads.served.replica(), reads.pool, terms, request)));
    }

    @Override
    public Homes homes() {
        return homes;
    }

    @Override
    public @Nullable Replica replicaOf(byte[] key) {
        return shards.host().replica(shards.map().shardWith(key).id());
    }

    @Override
    public void submit(Command command, WriteTerms terms, Consumer<Outcome> callback) {
        shards.router().submit(command, terms.deadlineNanos(), callback);
    }

    @Override
    public void value(Caller caller, byte[] key, boolean lengthOnly, ReadTerms terms, ValueReader reader) {
        KeyReads.start(reads, caller, terms, new KeyQuestion.Value(key, lengthOnly, terms.known(), reader));
    }

    @Override
    public void operations(Caller caller, List<Operation> operations, ReadTerms terms, ResultsReader reader) {
        KeyReads.start(reads, caller, terms, new KeyQuestion.Operations(operations, false, reader));
    }

    @Override
    public void items(Caller caller, ItemsQuery query, ReadTerms terms, ItemsReader reader) {
        KeyReads.start(reads, caller, terms, new KeyQuestion.Items(reads.root.collections, query, reader));
    }

    @Override
    public void range(
            Caller caller,
            List<RangeQuery> queries,
            ReadTerms terms,
            ReadRequest request,
            RangeEntries.Receiver receiver) {
        read(
                caller,
                terms,
                request,
                root -> reads.onTask(caller, request, () -> {
                    ShardedRange range = new ShardedRange(reads, root, queries);
                    long lag = range.open().lag();
                    return () -> receiver.accept(
                            new RangeEntries(root, reads.root.collections, queries, range), range.revision(), lag);
                }));
    }

    @Override
    public RangeSnapshots snapshots(Reading root, List<RangeQuery> queries) {
        return new ShardedRange(reads, root, queries);
    }

    @Override
    public void keys(Caller caller, byte @Nullable [] after, ReadTerms terms, KeysReader reader) {
        read(caller, terms, reader, root -> new ShardedScan(root, reads, reader, after).begin());
    }

    @Override
    public void count(Caller caller, ReadTerms terms, CountsReader reader) {
        Reading.guarded(reader, () -> counts.count(caller, terms, reader));
    }

    @Override
    public KeyCount lastCount(User user, List<KeyRange> ranges) {
        return counts.last(KeyCounter.readable(user, ranges));
    }

    @Override
    public CompletableFuture<KeySpread> spread(List<KeyRange> ranges, ReadTerms terms) {
        return reads.tasks.start(() -> {
            KeySpread.Builder all = new KeySpread.Builder();
            for (KeySpread own :
                    reads.replicas.askEach(reads.others().access.node(), terms, ranges, ShardQuestion::spread)) {
                own.stretches().forEach(stretch -> all.add(stretch.start(), stretch.keys()));
            }
            return all.build();
        });
    }

    @Override
    public CompletableFuture<SpaceUsage> space(SpaceQuery query) {
        return new ShardedSpace(reads).count(query);
    }

    @Override
    public void unchangedFromNow(
            Caller caller, List<byte[]> keys, ReadTerms terms, ReadRequest request, Consumer<List<Unchanged>> then) {
        new ShardedUnchanged(reads).fromNow(caller, keys, terms, request, then);
    }

    @Override
    public void areUnchanged(
            Caller caller, List<Unchanged> keys, ReadTerms terms, ReadRequest request, Consumer<Boolean> then) {
        new ShardedUnchanged(reads).check(caller, keys, terms, request, then);
    }
}
