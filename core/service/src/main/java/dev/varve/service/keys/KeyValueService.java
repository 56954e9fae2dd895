package dev.varve.service.keys;

import dev.varve.protocol.SpaceUsage;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.CommandRights;
import dev.varve.sequencer.Condition;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.CollectionTypes;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.users.Users;
import dev.varve.service.Caller;
import dev.varve.service.CountsReader;
import dev.varve.service.Homes;
import dev.varve.service.ItemsQuery;
import dev.varve.service.ItemsReader;
import dev.varve.service.KeysReader;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ResultsReader;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.SizeLimits;
import dev.varve.service.ValueReader;
import dev.varve.service.WriteOutcome;
import dev.varve.service.WriteTerms;
import dev.varve.service.counts.KeyCount;
import dev.varve.service.counts.KeySpread;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Reads and writes keys for clients, whatever the protocol. Thread-safe. */
public final class KeyValueService {

    private final ServedStore served;
    private final ReadPool pool;
    private final SizeLimits limits;
    private final RootRange root;
    private final KeySpreads spreads;

    /** Creates a service that knows no type of collections. */
    public KeyValueService(ServedStore served, ReadPool pool) {
        this(served, pool, CollectionTypes.NONE);
    }

    /**
     * Creates the service of a node.
     *
     * @param pool runs the reads that may wait for the disk
     */
    public KeyValueService(ServedStore served, ReadPool pool, CollectionTypes collections) {
        this.served = served;
        this.pool = pool;
        this.limits = SizeLimits.of(served.replica().store());
        this.root = new RootRange(served, pool, collections);
        this.spreads = new KeySpreads(root);
    }

    /** Returns the range that has all keys at first. Features plug in there. */
    public RootRange root() {
        return root;
    }

    private RangeMap ranges() {
        return root.handover.current();
    }

    /** The incarnation of the store, the first part of its {@linkplain RevisionToken revisions}. */
    public long incarnation() {
        return served.replica().store().incarnation();
    }

    /** Returns whether a write may have {@linkplain Write#inSteps steps}. Nodes of 0.6.0 would ignore them. */
    public boolean takesSteps() {
        return served.replica().level() >= ClusterLevel.VERSION_0_7;
    }

    /** The revision that a token stands for; 0, which no key has, if another incarnation of the store counted it. */
    public long revisionOf(RevisionToken token) {
        return token.incarnation() == incarnation() ? token.revision() : 0;
    }

    /** The durability that a write gets if it asks for this one: never less. */
    public Durability durability(Durability asked) {
        return served.replica().durability(asked);
    }

    // ---- Writes ----

    /**
     * Draws the generation for the rows of an upload.
     *
     * @throws ServiceException if the store is being replaced
     */
    public synchronized long newGeneration() {
        try {
            Store store = served.replica().store();
            return store.state().environment().random().nextLong()
                    ^ store.state().visibleRevision();
        } catch (StoreException e) {
            throw ServiceException.of(e);
        }
    }

    /** Returns the types of collections, whose parts a write may have. */
    public CollectionTypes collections() {
        return root.collections;
    }

    /** Returns the lookup of the commands' ranges. */
    public Homes homes() {
        return ranges().homes();
    }

    /**
     * Returns a number that changes while this node logs or applies a large write, for which all others wait.
     *
     * @param home see {@link Homes#homeKey}
     */
    public long largeWriteSteps(byte[] home) {
        try {
            Replica replica = ranges().replicaOf(home);
            return replica == null ? 0 : replica.store().state().partSteps();
        } catch (StoreException e) { // The store is being replaced.
            return 0;
        }
    }

    /**
     * Makes changes, on whatever node leads. Writes of one thread with a common key take effect in the order of the
     * calls, as long as the leader stays, and unless one of them {@linkplain Homes#maySpan may span ranges}. The caller
     * needs the rights of {@link CommandRights}.
     */
    public void write(Caller caller, Write write, WriteTerms terms, WriteOutcome outcome) {
        Command command;
        try {
            Caller now = caller.current();
            command = write.command(now.sender());
            StoreException refusal = CommandRights.refusal(now.user(), command);
            if (refusal != null) {
                outcome.failed(caller.refusal(ServiceException.ofWrite(refusal)));
                return;
            }
            // Even a command that changes nothing can log its name, unless it has only conditions.
            now.require(command.onlyChecks() ? Permission.READ : Permission.WRITE);
            limits.check(command);
            if (command.needsLevelTen() && !hasLevelTen()) {
                throw new ServiceException(
                        ServiceException.Kind.UNSUPPORTED_VERSION,
                        "the write needs a cluster whose upgrade to 0.7.0 is complete; nothing was written");
            }
        } catch (ServiceException e) { // Such as a secret that has just expired.
            outcome.failed(e);
            return;
        }
        byte[] name = terms.idempotencyKey();
        Command named = name == null ? command : command.named(RequestId.ofClient(name, command));
        Consumer<Outcome> callback = ended -> tell(caller, !command.operations().isEmpty(), ended, outcome);
        ranges().submit(named, terms, callback);
    }

    private static void tell(Caller caller, boolean hasResults, Outcome ended, WriteOutcome outcome) {
        switch (ended) {
            case Outcome.Committed done
            when hasResults && done.results().isEmpty() ->
                outcome.failed(new ServiceException(
                        ServiceException.Kind.OUTCOME_UNKNOWN,
                        "the write was made, but its results are not remembered"));
            case Outcome.Committed done -> outcome.committed(done.revision(), done.results());
            case Outcome.ConditionFailed unmet -> outcome.conditionFailed(unmet.condition(), unmet.keyRevision());
            case Outcome.Failed failed -> outcome.failed(caller.refusal(ServiceException.ofWrite(failed.failure())));
        }
    }

    // ---- Reads ----

    /** Applies operations that {@linkplain Operation#onlyReads only read}, as of one moment. */
    public void read(Caller caller, List<Operation> operations, ReadTerms terms, ResultsReader reader) {
        ranges().operations(caller, operations, terms, reader);
    }

    /**
     * Reads keys and ranges as of one moment. The caller needs the right to read them all. The revision of the answer
     * serves a {@link Condition.Unchanged} of whatever it shows.
     *
     * @param keys may be empty if there is a range
     */
    public void read(Caller caller, List<byte[]> keys, List<RangeQuery> ranges, ReadTerms terms, MultiReader reader) {
        Reading.guarded(reader, () -> {
            Caller now = caller.current();
            for (int i = 0; i < keys.size(); i++) {
                now.require(Permission.READ, keys.get(i));
            }
            MultiRead read = new MultiRead(ranges(), caller, keys, ranges, terms, reader, served.replica()::timeMicros);
            // Only a snapshot tells the lag of a stale read, and passes no prepared rows with its revision.
            if (served.isStandalone() || (terms.consistency() != Consistency.STALE && hasLevelTen())) {
                read.begin();
            } else {
                read.stream();
            }
        });
    }

    /** Returns whether all nodes know a write {@linkplain Write#inOrder that changes a key twice}. */
    public boolean takesRepeatedKeys() {
        return hasLevelTen();
    }

    /** Returns whether all nodes know {@link Condition.Unchanged}, and the two reads for it. */
    public boolean knowsUnchanged() {
        return hasLevelTen();
    }

    /** Returns whether all nodes know a point in time as the deadline in a part of a collection. */
    public boolean takesPointsInTime() {
        return hasLevelTen();
    }

    private boolean hasLevelTen() {
        try {
            return served.isStandalone() || served.replica().level() >= ClusterLevel.VERSION_0_7;
        } catch (StoreException e) {
            throw ServiceException.of(e);
        }
    }

    /**
     * Returns a condition for each key, which holds until the key changes. The caller needs the right to read the keys.
     *
     * @param terms must not allow a stale read
     */
    public void unchangedFromNow(
            Caller caller,
            List<byte[]> keys,
            ReadTerms terms,
            ReadRequest request,
            Consumer<List<Condition.Unchanged>> then) {
        ranges().unchangedFromNow(caller, keys, terms, request, then);
    }

    /** Tells whether such conditions still hold, without a write. The terms must not allow a stale read. */
    public void areUnchanged(
            Caller caller,
            List<Condition.Unchanged> keys,
            ReadTerms terms,
            ReadRequest request,
            Consumer<Boolean> then) {
        ranges().areUnchanged(caller, keys, terms, request, then);
    }

    /** Reads the value of a key, or the length of a chunked string. The caller needs the right to read the key. */
    public void get(Caller caller, byte[] key, ReadTerms terms, ValueReader reader) {
        ranges().value(caller, key, false, terms, reader);
    }

    /** Reads the length of a value from the index. */
    public void length(Caller caller, byte[] key, ReadTerms terms, ValueReader reader) {
        ranges().value(caller, key, true, terms, reader);
    }

    /** Reads a range. The caller needs the right to read every key that can be in it. */
    public void range(Caller caller, RangeQuery query, ReadTerms terms, RangeReader reader) {
        ranges().range(caller, List.of(query), terms, reader, reader::range);
    }

    /**
     * Begins to read a chunked string from a snapshot. The caller needs the right to read the key.
     *
     * @param receiver must open the download, and close it in any case
     */
    public void download(Caller caller, byte[] key, ReadTerms terms, ReadRequest request, Consumer<Download> receiver) {
        ranges().range(
                        caller,
                        List.of(RangeQuery.closed(key, key).keysOnly()),
                        terms,
                        request,
                        (entries, _, lag) ->
                                receiver.accept(new Download(entries, pool, caller.tenant(), request, lag)));
    }

    /** Reads one page of the members of a collection. The caller needs the right to read the key. */
    public void items(Caller caller, ItemsQuery query, ReadTerms terms, ItemsReader reader) {
        ranges().items(caller, query, terms, reader);
    }

    /**
     * Reads the keys in the ranges of the reader that the caller may read. Others are left out.
     *
     * @param cursor 0 for all keys, or a {@linkplain #cursor cursor} of any node for those that follow its key
     */
    public void keys(Caller caller, long cursor, ReadTerms terms, KeysReader reader) {
        if (cursor == 0) {
            ranges().keys(caller, null, terms, reader);
            return;
        }
        Executor suspended = reader.suspend();
        served.cursors()
                .find(
                        caller.name(),
                        cursor,
                        terms.deadlineNanos(),
                        key -> suspended.execute(() -> {
                            if (key == null) {
                                reader.failed(
                                        new ServiceException(ServiceException.Kind.INVALID_ARGUMENT, "invalid cursor"));
                            } else {
                                ranges().keys(caller, key, terms, reader);
                            }
                        }));
    }

    /**
     * Returns a cursor for the keys that follow this one. All nodes know it for some minutes, while this one runs.
     *
     * @param former the cursor with which the scan has come so far, or 0
     * @param key null if the scan is complete; the cursor is 0 then
     */
    public long cursor(Caller caller, long former, byte @Nullable [] key) {
        return served.cursors().advance(caller.name(), former, key);
    }

    /** Counts the keys in the ranges of the reader that the caller may read. It estimates over ten million. */
    public void count(Caller caller, ReadTerms terms, CountsReader reader) {
        ranges().count(caller, terms, reader);
    }

    /**
     * Returns where the keys lie that the caller may read in some ranges. The result never fails. It is an earlier one,
     * or unknown, if the keys cannot be counted within the time to wait.
     */
    public CompletableFuture<KeySpread> spread(Caller caller, List<KeyRange> ranges, long waitNanosMax) {
        return spreads.of(caller.current().user(), ranges, waitNanosMax);
    }

    /** Returns what {@link #count} has last found for these ranges and these rights, or no keys. */
    public KeyCount lastCount(Caller caller, List<KeyRange> ranges) {
        return ranges().lastCount(caller.current().user(), ranges);
    }

    /** Draws a stretch of the keys that a user may read in some ranges, by its number of keys. May wait a second. */
    public KeyRange drawStretch(String user, List<KeyRange> ranges, RandomGenerator random) {
        return spreads.draw(user, ranges, random);
    }

    /** Counts the space under a prefix, as {@link SpaceQuery} says. It checks no rights, and asks no leader. */
    public CompletableFuture<SpaceUsage> space(
            byte[] prefix, byte[] separator, int childrenMax, long deadlineNanos, BooleanSupplier abandoned) {
        return ranges().space(new SpaceQuery(prefix, separator, childrenMax, deadlineNanos, abandoned));
    }

    /**
     * Counts the other nodes that have every write that was answered before this call. A sharded cluster has
     * {@code ShardCopies} instead.
     *
     * @param wanted the count is reported as soon as it reaches this number, else when the wait is over
     * @param counted receives the count, on the thread of the request
     */
    public void replicas(
            Caller caller, int wanted, long waitUntilNanos, ReadTerms terms, ReadRequest request, IntConsumer counted) {
        read(caller, terms, request, reading -> {
            Executor suspended = request.suspend();
            reading.replica.countApplied(
                    caller.tenant(),
                    reading.store.revision(),
                    wanted,
                    waitUntilNanos,
                    count -> suspended.execute(() -> counted.accept(count)));
        });
    }

    /** Returns the time of this node by both of its clocks. */
    public Times times() {
        Users users = served.users().known();
        return users.times(users::nowMicros);
    }

    /** Returns how many expired keys this node has deleted since its start. */
    public long expiredKeys() {
        return served.replicas().stream()
                .mapToLong(replica -> replica.sequencerStats().expiry().expired())
                .sum();
    }

    /** Starts a read of the root, once its state is as new as the terms demand. */
    private void read(Caller caller, ReadTerms terms, ReadRequest request, Consumer<Reading> read) {
        Reading.guarded(request, () -> {
            Reading reading = new Reading(caller, served.replica(), pool, terms, request);
            reading.whenCurrent(() -> read.accept(reading));
        });
    }
}
