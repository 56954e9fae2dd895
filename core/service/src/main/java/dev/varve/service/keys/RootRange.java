package dev.varve.service.keys;

import dev.varve.protocol.SpaceUsage;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Condition.Unchanged;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.operations.CollectionTypes;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.quotas.QuotaMeters;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.User;
import dev.varve.service.Caller;
import dev.varve.service.CountsReader;
import dev.varve.service.Handover;
import dev.varve.service.Homes;
import dev.varve.service.ItemsQuery;
import dev.varve.service.ItemsRead;
import dev.varve.service.ItemsReader;
import dev.varve.service.KeysReader;
import dev.varve.service.OperationsRead;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ResultsReader;
import dev.varve.service.ServiceException;
import dev.varve.service.ValueRead;
import dev.varve.service.ValueReader;
import dev.varve.service.WriteTerms;
import dev.varve.service.counts.KeyCount;
import dev.varve.service.counts.KeySpread;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The one range of a store whose root has all keys. Each read uses this node's replica. If it then finds that the root
 * has been split, the {@linkplain Handover successor} repeats it. Thread-safe.
 */
public final class RootRange implements RangeMap {

    public final ServedStore served;
    public final ReadPool pool;
    public final CollectionTypes collections;
    public final KeyCounter counter;
    public final Handover<RangeMap> handover = new Handover<>(this);
    private volatile QuotaMeters quotas = QuotaMeters.NONE;
    private volatile SpaceQuery.@Nullable Counter space;

    /** A read of the root. A root that has been split has no key left. */
    private final class RootReading extends Reading {
        private final Consumer<RangeMap> again;

        RootReading(Caller caller, ReadTerms terms, ReadRequest request, Consumer<RangeMap> again) {
            super(caller, served.replica(), RootRange.this.pool, terms, request);
            this.again = again;
        }

        @Override
        protected QuotaMeters quotas() {
            return quotas;
        }

        @Override
        protected boolean isSettled(byte[] key, boolean mayHaveExpired) {
            requireOwn(key);
            return true;
        }

        @Override
        protected boolean mayShow(byte[] key) {
            return descriptor().has(key);
        }

        @Override
        protected boolean mayShow(KeyRange range) {
            return descriptor().has(range);
        }

        @Override
        public void failed(ServiceException failure) {
            Descriptor split = failure.moved();
            if (split == null) {
                request.failed(failure);
            } else {
                guarded(request, () -> again.accept(handover.after(split)));
            }
        }
    }

    RootRange(ServedStore served, ReadPool pool, CollectionTypes collections) {
        this.collections = collections;
        this.served = served;
        this.pool = pool;
        this.counter = new KeyCounter(pool, served::nanos);
    }

    /** Notes the reads of keys in these meters from now on. */
    public void noteIn(QuotaMeters meters) {
        quotas = meters;
    }

    public QuotaMeters quotas() {
        return quotas;
    }

    /** Lets this node count {@linkplain #space space}, also for other nodes. */
    public void countSpaceBy(SpaceQuery.Counter inReplica) {
        space = inReplica;
    }

    /** Counts the space of a range in a replica on this node. */
    public CompletableFuture<SpaceUsage> space(Replica replica, KeyRange range, SpaceQuery query) {
        SpaceQuery.Counter inReplica = space;
        if (inReplica == null) {
            throw new ServiceException(ServiceException.Kind.NOT_READY, "a node with a replica is starting");
        }
        return inReplica.count(replica, range, query);
    }

    /** Starts a read once the root is as new as the terms demand. */
    private void read(
            Caller caller, ReadTerms terms, ReadRequest request, Consumer<RangeMap> again, Consumer<Reading> read) {
        ReadRequest failing = request;
        try {
            Reading reading = new RootReading(caller, terms, request, again);
            failing = reading;
            reading.whenCurrent(() -> read.accept(reading));
        } catch (StoreException e) {
            failing.failed(ServiceException.of(e));
        } catch (ServiceException e) {
            failing.failed(e);
        }
    }

    /** Like {@link #read}, once the root has also logged the time, so that a snapshot shows what has expired. */
    private void scan(
            Caller caller, ReadTerms terms, ReadRequest request, Consumer<RangeMap> again, Consumer<Reading> read) {
        read(
                caller,
                terms,
                request,
                again,
                reading -> reading.whenTimeIsLogged(() -> {
                    reading.requireOwn(KeyRange.all());
                    read.accept(reading);
                }));
    }

    /** Returns a count of the root, unless that may have seen the trim after a split. */
    private <T> CompletableFuture<T> counted(
            Function<Replica, CompletableFuture<T>> count, Function<RangeMap, CompletableFuture<T>> again) {
        try {
            Replica root = served.replica();
            return count.apply(root)
                    .thenCompose(result -> root.descriptor().has(KeyRange.all())
                            ? CompletableFuture.completedFuture(result)
                            : again.apply(handover.after(root.descriptor())));
        } catch (StoreException | ServiceException e) {
            return CompletableFuture.failedFuture(ServiceException.ofRead(e));
        }
    }

    @Override
    public Homes homes() {
        return Homes.ROOT;
    }

    @Override
    public @Nullable Replica replicaOf(byte[] key) {
        return served.replica();
    }

    @Override
    public void submit(Command command, WriteTerms terms, Consumer<Outcome> callback) {
        // If the root is split meanwhile, it hands the write over.
        Durability durability = Objects.requireNonNullElse(terms.durability(), Durability.MAJORITY);
        served.replica().submit(command, durability, terms.deadlineNanos(), callback);
    }

    @Override
    public void value(Caller caller, byte[] key, boolean lengthOnly, ReadTerms terms, ValueReader reader) {
        read(
                caller,
                terms,
                reader,
                next -> next.value(caller, key, lengthOnly, terms, reader),
                reading -> new ValueRead(reading, key, reader, lengthOnly).cacheStage());
    }

    @Override
    public void operations(Caller caller, List<Operation> operations, ReadTerms terms, ResultsReader reader) {
        read(
                caller,
                terms,
                reader,
                next -> next.operations(caller, operations, terms, reader),
                reading -> new OperationsRead(reading, operations, reader).cacheStage());
    }

    @Override
    public void items(Caller caller, ItemsQuery query, ReadTerms terms, ItemsReader reader) {
        read(
                caller,
                terms,
                reader,
                next -> next.items(caller, query, terms, reader),
                reading -> new ItemsRead(reading, collections, query, reader).cacheStage());
    }

    @Override
    public void range(
            Caller caller,
            List<RangeQuery> queries,
            ReadTerms terms,
            ReadRequest request,
            RangeEntries.Receiver receiver) {
        scan(caller, terms, request, next -> next.range(caller, queries, terms, request, receiver), reading -> {
            Caller now = caller.current(); // Rights that were revoked before are gone now.
            queries.forEach(query -> now.require(Permission.READ, query));
            RangeEntries entries = new RangeEntries(reading, collections, queries, snapshots(reading, queries));
            receiver.accept(entries, reading.store.revision(), reading.lag());
        });
    }

    @Override
    public RangeSnapshots snapshots(Reading root, List<RangeQuery> queries) {
        return new RootSnapshot(root, queries, handover);
    }

    @Override
    public void keys(Caller caller, byte @Nullable [] after, ReadTerms terms, KeysReader reader) {
        scan(caller, terms, reader, next -> next.keys(caller, after, terms, reader), reading -> {
            List<KeyRange> ranges = KeyScanRead.readable(caller.current(), reader.ranges(), after);
            RootSnapshot root = new RootSnapshot(reading, ranges);
            pool.run(
                    caller.tenant(),
                    reading,
                    new KeyScanRead(reading, reader, ranges, () -> root.begin().keys(), root::close, reader::end));
        });
    }

    @Override
    public void count(Caller caller, ReadTerms terms, CountsReader reader) {
        scan(
                caller,
                terms,
                reader,
                next -> next.count(caller, terms, reader),
                reading -> counter.count(reading, reader));
    }

    @Override
    public KeyCount lastCount(User user, List<KeyRange> ranges) {
        return counter.last(user, ranges);
    }

    @Override
    public CompletableFuture<KeySpread> spread(List<KeyRange> ranges, ReadTerms terms) {
        return counted(root -> counter.spread(root, Tenant.SYSTEM, terms, ranges), next -> next.spread(ranges, terms));
    }

    @Override
    public CompletableFuture<SpaceUsage> space(SpaceQuery query) {
        return counted(root -> space(root, KeyRange.prefix(query.prefix()), query), next -> next.space(query));
    }

    @Override
    public void unchangedFromNow(
            Caller caller, List<byte[]> keys, ReadTerms terms, ReadRequest request, Consumer<List<Unchanged>> then) {
        read(caller, terms, request, next -> next.unchangedFromNow(caller, keys, terms, request, then), reading -> {
            long revision = reading.store.revision();
            reading.requireOwn(KeyRange.all());
            UnchangedKeys.requireRights(caller, keys);
            then.accept(UnchangedKeys.since(keys, revision));
        });
    }

    @Override
    public void areUnchanged(
            Caller caller, List<Unchanged> keys, ReadTerms terms, ReadRequest request, Consumer<Boolean> then) {
        ReadTerms newest = new ReadTerms(Consistency.LINEARIZABLE, null, null, terms.deadlineNanos());
        scan(
                caller,
                newest,
                request,
                next -> next.areUnchanged(caller, keys, terms, request, then),
                reading -> pool.run(caller.tenant(), reading, () -> {
                    boolean hold = UnchangedKeys.hold(reading, keys);
                    reading.requireOwn(KeyRange.all());
                    UnchangedKeys.requireRights(caller, UnchangedKeys.keysOf(keys));
                    return () -> Reading.guarded(request, () -> then.accept(hold));
                }));
    }
}
