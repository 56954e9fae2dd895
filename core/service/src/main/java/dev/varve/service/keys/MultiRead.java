package dev.varve.service.keys;

import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.service.Caller;
import dev.varve.service.Homes;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ResultsReader;
import dev.varve.service.ServiceException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A read of several keys and ranges at one moment, with a revision for conditions on them.
 *
 * <p>Short strings of one shard are read as {@code MGET} reads them, usually on the thread of the request. Everything
 * else is streamed from snapshots, as a range is. Only these raise several shards to a common revision. One thread at a
 * time.
 */
final class MultiRead implements ResultsReader {

    private final RangeMap map;
    private final Caller caller;
    private final List<byte[]> keys;
    private final List<RangeQuery> ranges;
    private final ReadTerms terms;
    private final MultiReader reader;
    private final LongSupplier timeMicros;

    /** @param timeMicros the cluster time on this node */
    MultiRead(
            RangeMap map,
            Caller caller,
            List<byte[]> keys,
            List<RangeQuery> ranges,
            ReadTerms terms,
            MultiReader reader,
            LongSupplier timeMicros) {
        this.map = map;
        this.caller = caller;
        this.keys = keys;
        this.ranges = ranges;
        this.terms = terms;
        this.reader = reader;
        this.timeMicros = timeMicros;
    }

    /** Tries operations first, if they may suffice. */
    void begin() {
        List<Operation> operations = ranges.isEmpty() ? operations() : List.of();
        if (operations.isEmpty() || map.homes().shardOf(operations) == Homes.SPANNING) {
            stream();
        } else {
            map.operations(caller, operations, terms, this);
        }
    }

    private List<Operation> operations() {
        List<Operation> operations = new ArrayList<>(2 * keys.size() + 1);
        for (int i = 0; i < keys.size(); i++) {
            operations.add(new Operation.Get(keys.get(i)));
            operations.add(new Operation.Revision(keys.get(i)));
        }
        operations.add(new Operation.ReadRevision(keys.getFirst()));
        return operations;
    }

    /** Reads from snapshots. */
    void stream() {
        Stream<RangeQuery> ofKeys =
                keys.stream().map(key -> RangeQuery.closed(key, key).withCollections());
        map.range(caller, Stream.concat(ofKeys, ranges.stream()).toList(), terms, reader, reader::range);
    }

    @Override
    public void results(List<Result> results) {
        long revision = results.getLast().number();
        List<MultiReader.@Nullable Found> strings = new ArrayList<>(keys.size());
        for (int i = 0; i < keys.size(); i++) {
            Result read = results.get(2 * i);
            if (revision == 0 || read.failure() != null) { // The read has needed locks, or met a collection.
                stream();
                return;
            }
            byte[] value = read.value();
            long millis = read.number() == 0 ? -1 : Reading.millisUntil(read.number(), timeMicros.getAsLong());
            strings.add(
                    value == null
                            ? null
                            : new MultiReader.Found(
                                    keys.get(i), value, results.get(2 * i + 1).number(), millis));
        }
        reader.strings(strings, revision);
    }

    @Override
    public void failed(ServiceException failure) {
        if (failure.kind() == ServiceException.Kind.TOO_LARGE) {
            stream();
        } else {
            reader.failed(failure);
        }
    }

    @Override
    public boolean downloads() {
        return true;
    }

    @Override
    public void waitsFor(Wait wait) {
        reader.waitsFor(wait);
    }

    @Override
    public Executor suspend() {
        return reader.suspend();
    }

    @Override
    public void cancelIfClientLeaves(Future<?> task) {
        reader.cancelIfClientLeaves(task);
    }

    @Override
    public long memoryFor(int valueBytes) {
        return reader.memoryFor(valueBytes);
    }

    @Override
    public void withMemory(long bytes, Runnable then) {
        reader.withMemory(bytes, then);
    }
}
