package dev.varve.service.keys;

import dev.varve.protocol.SpaceUsage;
import dev.varve.replication.node.Replica;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Condition.Unchanged;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.users.User;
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
import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The ranges into which the keys are divided. It takes each request to the replicas with its keys. {@link RootRange}
 * has one range with all keys, and the feature of shards has many. {@link KeyValueService} describes the requests.
 * Thread-safe; no method blocks.
 */
public interface RangeMap {

    /** Returns the lookup of the ranges of commands. */
    Homes homes();

    /** Returns this node's replica of the range with a key, or null. */
    @Nullable
    Replica replicaOf(byte[] key);

    /** Takes a command to the leader of its keys. */
    void submit(Command command, WriteTerms terms, Consumer<Outcome> callback);

    /** Reads the value of a key, or only its length. */
    void value(Caller caller, byte[] key, boolean lengthOnly, ReadTerms terms, ValueReader reader);

    void operations(Caller caller, List<Operation> operations, ReadTerms terms, ResultsReader reader);

    void items(Caller caller, ItemsQuery query, ReadTerms terms, ItemsReader reader);

    /** Confirms the ranges of some queries, and passes their entries on, which show one moment. */
    void range(
            Caller caller,
            List<RangeQuery> queries,
            ReadTerms terms,
            ReadRequest request,
            RangeEntries.Receiver receiver);

    /** Returns snapshots for queries whose answer has begun. Their first use opens them. */
    RangeSnapshots snapshots(Reading root, List<RangeQuery> queries);

    /** Scans the keys that follow one, or all for null. */
    void keys(Caller caller, byte @Nullable [] after, ReadTerms terms, KeysReader reader);

    void count(Caller caller, ReadTerms terms, CountsReader reader);

    KeyCount lastCount(User user, List<KeyRange> ranges);

    /** Finds where the keys of some ranges lie. It checks no rights. */
    CompletableFuture<KeySpread> spread(List<KeyRange> ranges, ReadTerms terms);

    CompletableFuture<SpaceUsage> space(SpaceQuery query);

    void unchangedFromNow(
            Caller caller, List<byte[]> keys, ReadTerms terms, ReadRequest request, Consumer<List<Unchanged>> then);

    void areUnchanged(
            Caller caller, List<Unchanged> keys, ReadTerms terms, ReadRequest request, Consumer<Boolean> then);
}
