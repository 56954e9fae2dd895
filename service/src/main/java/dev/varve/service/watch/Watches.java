package dev.varve.service.watch;

import dev.varve.replication.node.ServedStore;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadPool;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** All watches of a node. Thread-safe. */
public final class Watches implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(Watches.class);

    private final ServedStore served;
    private final ReadPool pool;
    private final WatchFeeder feeder;
    private final LeaderContact leader;
    private final AtomicInteger open = new AtomicInteger();

    /** @param pool reads the log for watches that are behind */
    public Watches(ServedStore served, ReadPool pool) {
        this.served = served;
        this.pool = pool;
        this.feeder = new WatchFeeder(this::store);
        this.leader = new LeaderContact(served);
    }

    /**
     * Begins a watch. In a cluster, a leader must first confirm that this node has the newest writes.
     *
     * @param prefix the keys to watch begin with it
     * @param after reports the writes behind this one; null for those to come
     * @param deadlineNanos until when it may wait for a leader, and for the node to apply {@code after}
     */
    public void open(Caller caller, byte[] prefix, @Nullable RevisionToken after, long deadlineNanos, Watcher watcher) {
        if (!leader.isNeeded()) {
            place(caller, prefix, after, deadlineNanos, watcher);
            return;
        }
        Executor suspended = watcher.suspend();
        leader.confirm(
                watcher.nowNanos(),
                deadlineNanos,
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
            if (after == null || (after.incarnation() == store.incarnation() && after.revision() == now)) {
                begin(caller, prefix, now, watcher);
                return;
            }
            if (after.incarnation() != store.incarnation()) {
                throw new ServiceException(
                        ServiceException.Kind.OTHER_POSITION,
                        "the position was counted by another incarnation of the store, such as before a restore");
            }
            Executor suspended = watcher.suspend();
            served.replica()
                    .awaitRevision(
                            after.revision(),
                            deadlineNanos,
                            failure -> find(caller, prefix, after.revision(), failure, watcher, suspended));
        } catch (StoreException e) {
            watcher.refused(ServiceException.of(e));
        } catch (ServiceException e) {
            watcher.refused(e);
        }
    }

    private void begin(Caller caller, byte[] prefix, long position, Watcher watcher) {
        Caller now = caller.current();
        now.require(Permission.READ, RangeQuery.prefix(prefix));
        open.incrementAndGet();
        watcher.opened(new Watch(this, watcher, now, prefix, position));
    }

    /** Checks whether the log has what follows a position, which may need the disk. */
    private void find(
            Caller caller,
            byte[] prefix,
            long after,
            @Nullable StoreException failure,
            Watcher watcher,
            Executor suspended) {
        boolean begun = pool.begin(caller.tenant(), () -> {
            ServiceException refusal = refusal(after, failure);
            suspended.execute(() -> {
                try {
                    if (refusal != null) {
                        throw refusal;
                    }
                    begin(caller, prefix, after, watcher);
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

    private @Nullable ServiceException refusal(long after, @Nullable StoreException failure) {
        try {
            Store store = store();
            if (failure != null && failure.kind() != StoreException.Kind.INVALID_ARGUMENT) {
                return ServiceException.of(failure);
            }
            if (after > store.revision()) { // A single server has lost writes that were not on its disk yet.
                return ServiceException.compacted(
                        "the store no longer has revision " + after + "; its last one is " + store.revision(),
                        store.revision());
            }
            store.changes(after).close();
            return null;
        } catch (StoreException e) {
            return ServiceException.of(e);
        }
    }

    Store store() {
        return served.replica().store();
    }

    /** The failure of a watch that reads the log. Where the log is damaged, it cannot go on. */
    ServiceException failure(StoreException failure, long position) {
        return switch (failure.kind()) {
            case CORRUPTION, IO -> {
                logger.error("A watch cannot read the log behind revision {}: {}", position, failure.getMessage());
                yield ServiceException.compacted("the log cannot be read", store().revision());
            }
            default -> ServiceException.of(failure);
        };
    }

    LeaderContact leader() {
        return leader;
    }

    long join(Watch watch) {
        return feeder.join(watch);
    }

    void leave(Watch watch) {
        feeder.leave(watch);
    }

    long delivered() {
        return feeder.delivered();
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
