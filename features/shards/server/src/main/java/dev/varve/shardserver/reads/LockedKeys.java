package dev.varve.shardserver.reads;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.RangeSet;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.protocol.RemoteKeys;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Miss;
import dev.varve.storage.Order;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The keys and ranges that a read had locked, as they were then. The locks have shown the keys with their first short
 * values, and snapshots have the rest. Any other key stops the read. One thread at a time.
 */
final class LockedKeys implements StoredKeys {

    /** So many short values are fetched from another node at once. */
    private static final int AHEAD_KEYS = 16;

    /** Returns the time of a key's shard at its lock. Since then a writer may have kept a field from expiring. */
    final ToLongFunction<byte[]> lockedMicros;

    private final List<byte[]> named;
    private final NavigableMap<byte[], @Nullable Stored> shown;
    private final List<KeyRange> ranges;
    private final ShardSnapshots snapshots;
    private final RangeSet locked;

    /** The values that were last read ahead. */
    private final Map<byte[], @Nullable Stored> ahead = new TreeMap<>(Arrays::compareUnsigned);

    /** The positions in {@link #named}. Empty until a value is read ahead. */
    private final Map<byte[], Integer> positions = new TreeMap<>(Arrays::compareUnsigned);

    /**
     * @param named the locked keys, those of each shard in the order of their use
     * @param shown the same keys as their locks have shown them
     * @param ranges the locked ranges, in order. Each lies in one shard
     * @param snapshots has a snapshot of each of the {@link #rangesToOpen}
     */
    LockedKeys(
            List<byte[]> named,
            NavigableMap<byte[], @Nullable Stored> shown,
            List<KeyRange> ranges,
            ShardSnapshots snapshots,
            ToLongFunction<byte[]> lockedMicros) {
        this.named = named;
        this.shown = shown;
        this.ranges = ranges;
        this.snapshots = snapshots;
        this.locked = new RangeSet(ranges);
        this.lockedMicros = lockedMicros;
    }

    /** Returns the range of a locked shard, or nothing if its lock has shown all that a read can ask for. */
    List<KeyRange> rangesToOpen(Descriptor shard) {
        boolean needsSnapshot = ranges.stream().anyMatch(shard.range()::overlaps)
                || shownIn(shard.range()).values().stream()
                        .anyMatch(key -> key != null && (key.isCold() || key.isHead() || key.value() == null));
        return needsSnapshot ? List.of(shard.range()) : List.of();
    }

    private NavigableMap<byte[], @Nullable Stored> shownIn(KeyRange range) {
        byte[] start = Descriptor.start(range);
        return range.end() == null ? shown.tailMap(start, true) : shown.subMap(start, true, range.end(), false);
    }

    /** Returns {@link Stored#COLD} if only a snapshot knows the key. */
    private @Nullable Stored shown(byte[] key) {
        Stored found = shown.getOrDefault(key, Stored.COLD);
        if (found != null && found.isCold() && !shown.containsKey(key) && !locked.contains(key)) {
            throw new FetchedKeys.NeedsLocks(key, List.of());
        }
        return found;
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        Stored found = shown(key);
        if (found == null) {
            return null;
        } else if (found.isCold()) {
            return snapshots.key(key, lengthMax, resident);
        } else if (!found.isHead() && found.length() > lengthMax) {
            return RemoteKeys.withoutValue(found);
        } else if (found.value() != null) {
            return found;
        }
        Stored near = resident ? null : readAhead(key);
        return near != null ? near : snapshots.key(key, lengthMax, resident);
    }

    /** Returns a short value of another node, and fetches the next named ones with it. Null for any other value. */
    private @Nullable Stored readAhead(byte[] key) {
        ShardSnapshot snapshot = snapshots.with(key);
        if (!ahead.containsKey(key) && lacksShortValue(key) && snapshot.keys() instanceof RemoteSnapshot remote) {
            KeyRange shard = snapshot.ranges().getFirst();
            int position = requireNonNull(positions().get(key));
            List<byte[]> next = named.subList(position, Math.min(named.size(), position + AHEAD_KEYS)).stream()
                    .filter(each -> shard.contains(each) && lacksShortValue(each))
                    .toList();
            List<@Nullable Stored> found = remote.several(next, ShardReply.SHORT_BYTES);
            ahead.keySet().removeIf(shard::contains);
            for (int i = 0; i < found.size(); i++) {
                ahead.put(next.get(i), found.get(i));
            }
        }
        return ahead.get(key);
    }

    private Map<byte[], Integer> positions() {
        for (int i = positions.size(); i < named.size(); i++) {
            positions.put(named.get(i), i);
        }
        return positions;
    }

    private boolean lacksShortValue(byte[] key) {
        Stored found = shown.get(key);
        return found != null && !found.isCold() && found.value() == null && found.length() <= ShardReply.SHORT_BYTES;
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        Stored found = shown(key);
        return found == null ? null : found.isCold() ? snapshots.find(key, resident) : RemoteKeys.withoutValue(found);
    }

    @Override
    public void reportMisses(Miss.Listener listener) {
        snapshots.reportMisses(listener);
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        return snapshots.row(rowKey, lengthMax, resident);
    }

    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        return snapshots.rows(from, to, order, readAhead);
    }

    /** Returns the snapshot with the rows of a collection, or null if another node has it. */
    ShardSnapshot.@Nullable Local local(byte[] key) {
        return snapshots.with(key).local();
    }

    // ---- Scans ----

    /** See {@link dev.varve.service.SpanningKeys#claim}. */
    List<KeyRange> claim(List<KeyRange> wanted) {
        if (!wanted.stream().allMatch(locked::encloses)) {
            throw new FetchedKeys.NeedsLocks(null, wanted);
        }
        List<KeyRange> shards = snapshots.ranges();
        return wanted.stream()
                .flatMap(range ->
                        shards.stream().filter(range::overlaps).map(own -> Descriptor.intersection(range, own)))
                .toList();
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        return snapshots.keys(range, order, readAhead);
    }
}
