package dev.varve.shardserver.reads;

import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.collections.Buckets;
import dev.varve.sequencer.collections.CountRequest;
import dev.varve.sequencer.collections.ReadCosts;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.SpanningKeys;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.shardserver.reads.ShardSnapshot.Local;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Miss;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.RowKeys;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a read across shards, as its locks or its two rounds have shown them. The rows of a collection come from
 * this node's replica if that has the same head, which saves their messages, and gives ranks their counts. Not
 * thread-safe.
 */
final class GatheredKeys implements SpanningKeys, AutoCloseable {

    /** A replica that is further behind a head would take longer than the other ways to the rows. */
    private static final long BEHIND_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(100);

    private final ShardReads reads;
    private final StoredKeys shown;

    /** The newest one is first. */
    private final List<Local> opened = new ArrayList<>(0);

    /** They keep the replicas of the snapshots from being deleted. */
    private final List<Runnable> holds = new ArrayList<>(0);

    /** Where the rows of a key are read; empty for another node. */
    private final Map<byte[], Optional<Local>> sources = new TreeMap<>(Arrays::compareUnsigned);

    private Miss.Listener listener = _ -> false;

    /** @param shown the keys at the moment of the read */
    GatheredKeys(ShardReads reads, StoredKeys shown) {
        this.reads = reads;
        this.shown = shown;
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        return shown.key(key, lengthMax, resident);
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        return shown.find(key, resident);
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        return shown.keys(range, order, readAhead);
    }

    @Override
    public List<KeyRange> claim(List<KeyRange> ranges) {
        if (shown instanceof LockedKeys locked) {
            return locked.claim(ranges);
        }
        throw new FetchedKeys.NeedsLocks(null, ranges);
    }

    @Override
    public boolean hasPassed(byte[] key, long deadlineMicros) {
        if (shown instanceof LockedKeys locked) {
            return deadlineMicros <= locked.lockedMicros.applyAsLong(key);
        }
        throw new FetchedKeys.NeedsLocks();
    }

    @Override
    public void reportMisses(Miss.Listener next) {
        listener = next;
        shown.reportMisses(next);
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        return resident && !sources.containsKey(RowKeys.key(rowKey))
                ? Stored.COLD
                : withRow(rowKey).row(rowKey, lengthMax, resident);
    }

    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        return withRow(from).rows(from, to, order, readAhead);
    }

    @Override
    public @Nullable Buckets counts(CountRequest request, Tenant tenant, ReadCosts costs) {
        return source(request.generation().start())
                .map(local -> local.replica().counts().ofSnapshot(request, local.snapshot(), tenant, costs, () -> {}))
                .orElse(null);
    }

    private StoredKeys withRow(byte[] rowKey) {
        return source(rowKey).map(Local::keys).orElse(shown);
    }

    private Optional<Local> source(byte[] rowKey) {
        return sources.computeIfAbsent(RowKeys.key(rowKey), this::sourceOf);
    }

    private Optional<Local> sourceOf(byte[] key) {
        Stored head = shown.find(key, false);
        Local locked = head != null && shown instanceof LockedKeys keys ? keys.local(key) : null;
        if (locked != null) {
            return Optional.of(locked);
        }
        ShardReplica replica = reads.serving(reads.shards.map().shardWith(key).id(), Consistency.LINEARIZABLE);
        if (head == null || replica == null || !reaches(replica, head.revision())) {
            return Optional.empty();
        }
        return opened.stream()
                .filter(each ->
                        each.replica().equals(replica) && each.snapshot().revision() >= head.revision())
                .findFirst()
                .or(() -> open(replica))
                .filter(local -> {
                    Stored own = local.keys().find(key, false);
                    // The rows of a foreign key may be swept before its head is deleted.
                    return own != null
                            && own.revision() == head.revision()
                            && ShardParts.view(replica).descriptor().has(key);
                });
    }

    private boolean reaches(ShardReplica replica, long revision) {
        if (replica.store().revision() >= revision) {
            return true;
        }
        CompletableFuture<Boolean> reached = new CompletableFuture<>();
        replica.awaitRevision(revision, reads.nanos() + BEHIND_NANOS_MAX, late -> reached.complete(late == null));
        return reached.join();
    }

    private Optional<Local> open(ShardReplica replica) {
        Runnable hold = replica.tryHold();
        if (hold == null) {
            return Optional.empty();
        }
        holds.add(hold);
        Snapshot snapshot = replica.overdue().snapshot(replica.store(), Consistency.LINEARIZABLE);
        opened.addFirst(new Local(replica, snapshot, 0));
        opened.getFirst().keys().reportMisses(listener);
        return Optional.of(opened.getFirst());
    }

    @Override
    public void close() {
        opened.forEach(local -> local.snapshot().close());
        holds.forEach(Runnable::run);
    }
}
