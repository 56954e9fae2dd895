package dev.varve.shardserver.reads;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.rpc.Leases;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.service.ReadPool;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Miss;
import dev.varve.storage.Order;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.RowKeys;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The snapshots of one read. A cursor must stay within one of their {@link #ranges}. Those that a task has
 * {@linkplain #handOver handed over} are closed soon after the deadline of the read, unless the request has
 * {@linkplain #claim claimed} them. Thread-safe.
 */
final class ShardSnapshots implements StoredKeys, AutoCloseable {

    private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final ShardReads reads;
    private volatile long lease = Leases.NONE;

    /** By their first keys. */
    @GuardedBy("this")
    private final NavigableMap<byte[], ShardSnapshot> snapshots = new TreeMap<>(Arrays::compareUnsigned);

    @GuardedBy("this")
    private boolean closed;

    ShardSnapshots(ShardReads reads) {
        this.reads = reads;
    }

    /** Returns these snapshots as new ones for a request, and leaves none here. */
    synchronized ShardSnapshots handOver(long deadlineNanos) {
        ShardSnapshots handed = new ShardSnapshots(reads);
        snapshots.values().forEach(handed::add);
        snapshots.clear();
        handed.lease = reads.unclaimed.add(handed, deadlineNanos + GRACE_NANOS);
        return handed;
    }

    /** Takes a snapshot over, and returns it. It replaces an earlier one of the same ranges. */
    ShardSnapshot add(ShardSnapshot snapshot) {
        ShardSnapshot unused;
        synchronized (this) {
            unused = closed
                    ? snapshot
                    : snapshots.put(Descriptor.start(snapshot.ranges().getFirst()), snapshot);
        }
        if (unused != null) {
            unused.close();
        }
        return snapshot;
    }

    /** Called by a request that is certain to close the snapshots. */
    void claim() {
        var _ = reads.unclaimed.remove(lease);
    }

    /** Returns the ranges in order. Each lies in one shard. */
    synchronized List<KeyRange> ranges() {
        return snapshots.values().stream()
                .flatMap(snapshot -> snapshot.ranges().stream())
                .toList();
    }

    synchronized List<ShardSnapshot> all() {
        return List.copyOf(snapshots.values());
    }

    /** Returns the pool for reading the snapshots. */
    synchronized ReadPool pool() {
        return snapshots.values().stream().anyMatch(snapshot -> snapshot.keys() instanceof RemoteSnapshot)
                ? reads.waiting
                : reads.pool;
    }

    /** Returns by how many log entries the replica of the only shard is behind; otherwise -1. */
    synchronized long lag() {
        return snapshots.size() == 1 ? snapshots.firstEntry().getValue().lag() : -1;
    }

    /** Returns the time of the shard with a key. */
    long timeMicros(byte[] key) {
        return with(key).timeMicros(reads.nanos());
    }

    /** An empty range may begin before the first snapshot. */
    synchronized ShardSnapshot with(byte[] key) {
        Map.Entry<byte[], ShardSnapshot> below = snapshots.floorEntry(key);
        return (below == null ? snapshots.firstEntry() : below).getValue();
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        return with(key).keys().key(key, lengthMax, resident);
    }

    /** Each shard gets one call, with those of the keys that it has. */
    @Override
    public List<@Nullable Stored> several(List<byte[]> keys, int lengthMax) {
        List<ShardSnapshot> owners = keys.stream().map(this::with).toList();
        IdentityHashMap<ShardSnapshot, List<byte[]>> asked = new IdentityHashMap<>();
        for (int i = 0; i < keys.size(); i++) {
            asked.computeIfAbsent(owners.get(i), _ -> new ArrayList<>()).add(keys.get(i));
        }
        IdentityHashMap<ShardSnapshot, Iterator<@Nullable Stored>> answers = new IdentityHashMap<>();
        List<@Nullable Stored> found = new ArrayList<>(keys.size());
        for (ShardSnapshot owner : owners) {
            Iterator<@Nullable Stored> answer = answers.computeIfAbsent(
                    owner,
                    _ -> owner.keys()
                            .several(Objects.requireNonNull(asked.get(owner)), lengthMax)
                            .iterator());
            if (!answer.hasNext()) {
                break;
            }
            found.add(answer.next());
        }
        return found;
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        return with(key).keys().find(key, resident);
    }

    @Override
    public synchronized void reportMisses(Miss.Listener listener) {
        snapshots.values().forEach(snapshot -> snapshot.keys().reportMisses(listener));
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        return with(RowKeys.key(rowKey)).keys().row(rowKey, lengthMax, resident);
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        return with(Descriptor.start(range)).keys().keys(range, order, readAhead);
    }

    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        return with(RowKeys.key(from)).keys().rows(from, to, order, readAhead);
    }

    @Override
    public void close() {
        List<ShardSnapshot> open;
        synchronized (this) {
            open = closed ? List.of() : List.copyOf(snapshots.values());
            closed = true;
        }
        claim();
        open.forEach(ShardSnapshot::close);
    }
}
