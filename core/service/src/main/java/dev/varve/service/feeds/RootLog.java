package dev.varve.service.feeds;

import dev.varve.replication.node.Replica;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.Caller;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The log of a root that has all keys. Each node has a replica of it, so no other node is asked. Thread-safe. */
final class RootLog implements RangeLogs {

    private static final List<Descriptor> ONE_RANGE = List.of(Descriptor.UNSHARDED);

    private final NodeLogs node;

    RootLog(NodeLogs node) {
        this.node = node;
    }

    /** Returns whether the root has been split. A caller asks this after it has read the root's revision. */
    boolean isReplaced() {
        return !node.ranges().equals(this);
    }

    private Store store() {
        return node.served().replica().store();
    }

    @Override
    public List<Descriptor> rangesIn(KeyRange keys) {
        return ONE_RANGE;
    }

    @Override
    public Replica replica(int range) {
        return node.served().replica();
    }

    @Override
    public LogFeed open(LogFeeds owner, int range, KeyRange keys, long position, long part, long settled) {
        return new RootFeed(this, owner, keys, position, part);
    }

    @Override
    public List<KeyRange> toFollow(Supplier<List<KeyRange>> keys) {
        return List.of(KeyRange.all());
    }

    @Override
    public void confirm(
            List<KeyRange> keys, long deadlineNanos, BiConsumer<List<Confirmed>, @Nullable ServiceException> then) {
        Replica root = node.served().replica();
        root.awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, failure -> {
            long revision = root.store().revision();
            try {
                if (isReplaced()) {
                    node.ranges().confirm(keys, deadlineNanos, then);
                    return;
                } else if (failure != null) {
                    throw failure;
                }
            } catch (StoreException e) {
                then.accept(List.of(), ServiceException.of(e));
                return;
            }
            then.accept(List.of(new Confirmed(revision, Descriptor.UNSHARDED)), null);
        });
    }

    @Override
    public void start(Caller caller, KeyRange keys, @Nullable RevisionToken after, long deadlineNanos, Start start) {
        confirm(List.of(keys), node.startDeadline(deadlineNanos), (ranges, failure) -> {
            try {
                if (failure != null) {
                    throw failure;
                } else if (isReplaced()) { // The root's revisions after its split are no positions.
                    node.ranges().start(caller, keys, after, deadlineNanos, start);
                } else {
                    place(
                            caller.tenant(),
                            node.revisionOf(after),
                            ranges.getFirst().revision(),
                            start);
                }
            } catch (StoreException | ServiceException e) {
                start.refused(ServiceException.ofRead(e));
            }
        });
    }

    /** The node has all committed writes, so a position that it has not reached is that of a lost write. */
    private void place(Tenant tenant, long after, long now, Start start) {
        if (after == LogFeed.NOW || after == now) {
            start.found(now, false);
            return;
        }
        Runnable probe = () -> {
            try {
                store().changes(after).close();
            } catch (StoreException e) {
                start.refused(ServiceException.of(e));
                return;
            }
            start.found(after, true);
        };
        if (!node.pool().begin(tenant, probe)) {
            throw new ServiceException(ServiceException.Kind.OVERLOADED, "too many reads are waiting for the disk");
        }
    }

    @Override
    public long newestPosition() {
        return store().revision();
    }

    @Override
    public long applied() {
        long revision = store().revision();
        return isReplaced() ? node.ranges().applied() : revision;
    }

    @Override
    public long answered() {
        long revision = store().revision();
        return isReplaced() ? node.ranges().answered() : revision;
    }

    @Override
    public void holdStrings(int range, long position) {
        try {
            store().reader().holdEdits(position);
        } catch (StoreException e) {
            // The store is being replaced, which its readers notice.
        }
    }

    @Override
    public CompletableFuture<Optional<byte[]>> fetch(Tenant tenant, PastString wanted) {
        return CompletableFuture.completedFuture(Optional.empty());
    }
}
