package dev.varve.service.watch;

import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadTerms;
import dev.varve.service.ResultsReader;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.SizeLimits;
import dev.varve.service.feeds.LeaderContact;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.service.feeds.RangeLogs;
import dev.varve.service.keys.KeyValueService;
import dev.varve.storage.KeyRange;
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

    /** A watch ends after this time without a leader. */
    private static final Duration PATIENCE = Duration.ofSeconds(4);

    private final NodeLogs logs;
    private final KeyValueService values;
    private final WatchFeeder feeder;
    private final LeaderContact leader;
    private final AtomicInteger open = new AtomicInteger();

    /** The writes that watches which are behind have read, and that their shards have not settled. */
    private final FairBudget unsettled = new FairBudget(8 << 20, 4 << 20);

    /** @param values reads chunked strings, of which the log has only parts */
    public Watches(NodeLogs logs, KeyValueService values) {
        this.values = values;
        this.logs = logs;
        this.leader = new LeaderContact(logs, PATIENCE);
        this.feeder = new WatchFeeder(logs, leader);
    }

    /**
     * Begins a watch. In a cluster, a leader must first confirm that this node has the newest writes.
     *
     * @param keys those with a prefix, or one key
     * @param after reports the writes behind this one; null for those to come
     * @param deadlineNanos until when it may wait for a leader, and for the logs to reach {@code after}
     */
    public void open(Caller caller, KeyRange keys, @Nullable RevisionToken after, long deadlineNanos, Watcher watcher) {
        Executor suspended = watcher.suspend();
        RangeLogs.Start start = new RangeLogs.Start() {
            @Override
            public void found(long position, boolean isBehind) {
                suspended.execute(() -> {
                    try {
                        begin(caller, keys, position, isBehind, watcher);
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
        try {
            logs.ranges().start(caller, keys, after, deadlineNanos, start);
        } catch (StoreException | ServiceException e) {
            start.refused(ServiceException.ofRead(e));
        }
    }

    /** @param readsFirst whether the watch must read to the end of the logs before it joins the others */
    private void begin(Caller caller, KeyRange keys, long position, boolean readsFirst, Watcher watcher) {
        Caller now = caller.current();
        now.require(Permission.READ, RangeQuery.between(keys.start(), keys.end()));
        open.incrementAndGet();
        watcher.opened(new Watch(this, watcher, now, keys, position, readsFirst));
    }

    /** Returns a reader of the logs for a watch that is behind. */
    Backlog backlog(Watch watch, Runnable wake) {
        return new Backlog(logs, unsettled, watch, wake);
    }

    RangeLogs ranges() {
        return logs.ranges();
    }

    /** Holds a position in the present ranges of some keys, and in the ranges whose logs a watch has read. */
    void hold(KeyRange keys, Set<Integer> read, long position) {
        Stream.concat(read.stream(), ranges().rangesIn(keys).stream().map(Descriptor::id))
                .forEach(range -> ranges().holdStrings(range, position));
    }

    /** Returns the limit for a chunked string. */
    int valueBytesMax() {
        return SizeLimits.of(logs.served().replica().store()).valueBytesMax();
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
                yield ServiceException.compacted("the log cannot be read", ranges().newestPosition());
            }
            default -> ServiceException.of(failure);
        };
    }

    /** See {@link Watch#checkLeader}. */
    void checkLeader(KeyRange keys, long openedNanos, long nowNanos) {
        Descriptor silent = leader.silentIn(keys, openedNanos, nowNanos);
        if (silent != null) {
            throw new ServiceException(ServiceException.Kind.NO_LEADER, ranges().withoutLeader(silent.id()));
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
        if (open.decrementAndGet() == 0) {
            logs.excerpts().clear();
        }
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
