package dev.varve.service.watch;

import dev.varve.commands.Consistency;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.Outage;
import dev.varve.commands.sharing.FairBudget;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadTerms;
import dev.varve.service.ResultsReader;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.SizeLimits;
import dev.varve.service.feeds.LeaderContact;
import dev.varve.service.feeds.ShardFeed;
import dev.varve.service.feeds.ShardLogs;
import dev.varve.service.routing.KeyValueService;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** All watches of a node. Thread-safe. */
public final class Watches implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(Watches.class);

    /** The time limit for the read of a chunked string. */
    private static final long READ_NANOS = TimeUnit.SECONDS.toNanos(15);

    /** How long a new watch waits for a leader. The client can then try another node. */
    static final long OPEN_NANOS_MAX = TimeUnit.SECONDS.toNanos(3);

    /** A watch ends after this time without a leader. */
    private static final Duration PATIENCE = Duration.ofSeconds(4);

    private final ShardLogs logs;
    private final KeyValueService values;
    private final ServedStore served;
    private final ReadPool pool;
    private final WatchFeeder feeder;
    private final LeaderContact leader;
    private final AtomicInteger open = new AtomicInteger();

    /** The writes that watches which are behind have read, and that their shards have not settled. */
    private final FairBudget unsettled = new FairBudget(8 << 20, 4 << 20);

    /** @param values reads chunked strings, of which the log has only parts */
    public Watches(ShardLogs logs, KeyValueService values) {
        this.values = values;
        this.logs = logs;
        this.served = logs.served();
        this.pool = logs.pool();
        this.leader = new LeaderContact(logs, PATIENCE);
        this.feeder = new WatchFeeder(logs, leader);
    }

    /**
     * Begins a watch. In a cluster, a leader must first confirm that this node has the newest writes.
     *
     * @param prefix the keys to watch begin with it
     * @param after reports the writes behind this one; null for those to come
     * @param deadlineNanos until when it may wait for a leader, and for shards to reach {@code after}
     */
    public void open(Caller caller, byte[] prefix, @Nullable RevisionToken after, long deadlineNanos, Watcher watcher) {
        if (logs.isSharded() || served.replica().isCurrent(Consistency.LINEARIZABLE)) {
            place(caller, prefix, after, deadlineNanos, watcher);
            return;
        }
        Executor suspended = watcher.suspend();
        long now = watcher.nowNanos();
        served.replica()
                .awaitCurrent(
                        Consistency.LINEARIZABLE,
                        now + Math.min(deadlineNanos - now, OPEN_NANOS_MAX),
                        failure -> suspended.execute(() -> {
                            if (failure == null) {
                                place(caller, prefix, after, deadlineNanos, watcher);
                            } else {
                                watcher.refused(ServiceException.of(failure));
                            }
                        }));
    }

    /** Finds the position at which a watch begins. */
    private void place(
            Caller caller, byte[] prefix, @Nullable RevisionToken after, long deadlineNanos, Watcher watcher) {
        try {
            Store store = served.replica().store();
            long now = store.revision(); // Read once, since a further write must be reported.
            if (after != null && after.incarnation() != store.incarnation()) {
                throw new ServiceException(
                        ServiceException.Kind.OTHER_POSITION,
                        "the position was counted by another incarnation of the store, such as before a restore");
            }
            if (logs.isSharded()) { // Asked only now, since the root's revisions after its split are no positions.
                placeInShards(caller, prefix, after == null ? ShardFeed.NOW : after.revision(), deadlineNanos, watcher);
                return;
            }
            if (after == null || after.revision() == now) {
                begin(caller, prefix, now, false, watcher);
                return;
            }
            find(caller, prefix, after.revision(), watcher);
        } catch (StoreException e) {
            watcher.refused(ServiceException.of(e));
        } catch (ServiceException e) {
            watcher.refused(e);
        }
    }

    private void placeInShards(Caller caller, byte[] prefix, long after, long deadlineNanos, Watcher watcher) {
        caller.current().require(Permission.READ, RangeQuery.prefix(prefix)); // Before any shard is raised.
        Executor suspended = watcher.suspend();
        WatchStart.Outcome outcome = new WatchStart.Outcome() {
            @Override
            public void found(long position, boolean isBehind) {
                logs.answered(position);
                suspended.execute(() -> {
                    try {
                        begin(caller, prefix, position, isBehind, watcher);
                    } catch (ServiceException e) {
                        watcher.refused(e);
                    }
                });
            }

            @Override
            public void refused(ServiceException failure) {
                suspended.execute(() -> watcher.refused(failure));
            }
        };
        new WatchStart(logs, caller.tenant(), KeyRange.prefix(prefix), after, deadlineNanos, outcome).begin();
    }

    /** @param readsFirst whether the watch must read to the end of the logs before it joins the others */
    private void begin(Caller caller, byte[] prefix, long position, boolean readsFirst, Watcher watcher) {
        Caller now = caller.current();
        now.require(Permission.READ, RangeQuery.prefix(prefix));
        open.incrementAndGet();
        watcher.opened(new Watch(this, watcher, now, prefix, position, readsFirst));
    }

    /** Checks whether the log has what follows a position, which may need the disk. */
    private void find(Caller caller, byte[] prefix, long after, Watcher watcher) {
        Executor suspended = watcher.suspend();
        boolean begun = pool.begin(caller.tenant(), () -> {
            ServiceException refusal = refusal(after);
            suspended.execute(() -> {
                try {
                    if (refusal != null) {
                        throw refusal;
                    }
                    begin(caller, prefix, after, true, watcher);
                } catch (ServiceException e) {
                    watcher.refused(e);
                }
            });
        });
        if (!begun) {
            suspended.execute(() -> watcher.refused(
                    new ServiceException(ServiceException.Kind.OVERLOADED, "too many reads are waiting for the disk")));
        }
    }

    /** The node has all committed writes, so a position that it has not reached is that of a lost write. */
    private @Nullable ServiceException refusal(long after) {
        try {
            store().changes(after).close();
            return null;
        } catch (StoreException e) {
            return ServiceException.of(e);
        }
    }

    private Store store() {
        return served.replica().store();
    }

    /** Returns a reader of the logs for a watch that is behind. */
    Backlog backlog(Watch watch, Runnable wake) {
        return new Backlog(logs, unsettled, watch, wake);
    }

    ShardLogs logs() {
        return logs;
    }

    /** Holds a position in the present shards of some keys, and in the shards whose logs a watch has read. */
    void hold(KeyRange keys, Set<Integer> read, long position) {
        Stream.concat(read.stream(), logs.shardsIn(keys).stream().map(Descriptor::id))
                .forEach(shard -> logs.pastStrings().hold(shard, position));
    }

    /** Returns the limit for a chunked string. */
    int valueBytesMax() {
        return SizeLimits.of(store()).valueBytesMax();
    }

    /** Reads a state that has every write which a watch has seen. */
    void read(Caller caller, List<Operation> operations, ResultsReader reader) {
        values.read(
                caller,
                operations,
                new ReadTerms(Consistency.LINEARIZABLE, null, null, logs.nanos() + READ_NANOS),
                reader);
    }

    /** The failure of a watch that reads the log. Where the log is damaged, it cannot go on. */
    ServiceException failure(StoreException failure, long position) {
        return switch (failure.kind()) {
            case CORRUPTION, IO -> {
                logger.error("A watch cannot read the log behind revision {}: {}", position, failure.getMessage());
                yield ServiceException.compacted(
                        "the log cannot be read",
                        logs.isSharded() ? served.replica().timeMicros() : store().revision());
            }
            default -> ServiceException.of(failure);
        };
    }

    /** See {@link Watch#checkLeader}. */
    void checkLeader(KeyRange keys, long openedNanos, long nowNanos) {
        Descriptor silent = leader.silentIn(keys, openedNanos, nowNanos);
        if (silent != null) {
            throw new ServiceException(
                    ServiceException.Kind.NO_LEADER,
                    silent.id() == Descriptor.ROOT
                            ? "no leader confirms that this node has the newest writes"
                            : Outage.of(silent.id()));
        }
    }

    void join(Watch watch, long ticket) {
        feeder.join(watch, ticket);
    }

    void leave(Watch watch) {
        feeder.leave(watch);
    }

    long delivered(KeyRange keys) {
        return feeder.delivered(keys);
    }

    void closed() {
        open.decrementAndGet();
    }

    /** The number of open watches. */
    public int count() {
        return open.get();
    }

    /** The number of open watches that read the log by themselves. */
    public int behind() {
        return Math.max(0, open.get() - feeder.count());
    }

    @Override
    public void close() {
        feeder.close();
    }
}
