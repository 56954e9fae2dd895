package dev.varve.service.routing;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.collections.Head;
import dev.varve.commands.collections.ReadCosts;
import dev.varve.commands.collections.StoredRows;
import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.KeyView.KeyVisitor;
import dev.varve.commands.operations.Times;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.RemoteKeys;
import dev.varve.commands.shards.ShardReply;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The keys and ranges that a read had locked, as they were then. The locks have shown the keys with their first short
 * values, and snapshots have the rest. Any other key stops the read. One thread at a time.
 */
final class LockedKeys implements StoredKeys {

    /** So many short values are fetched from another node at once. */
    private static final int AHEAD_KEYS = 16;

    /** Ends the operations, which must run again when a further key has been locked. */
    static final class NotLocked extends Error {
        private static final long serialVersionUID = 1L;

        final byte[] key;

        private NotLocked(byte[] key) {
            super("a key was not locked", null, false, false);
            this.key = key;
        }
    }

    /** A time at which the locks were held. Since then a writer may have kept a field from expiring. */
    final Times times;

    private final List<byte[]> named;
    private final NavigableMap<byte[], @Nullable Stored> shown;
    private final List<KeyRange> ranges;
    private final ShardSnapshots snapshots;
    private final RemoteKeys leaders;

    /** The values that were last read ahead. */
    private final Map<byte[], @Nullable Stored> ahead = new TreeMap<>(Arrays::compareUnsigned);

    /** The positions in {@link #named}. Empty until a value is read ahead. */
    private final Map<byte[], Integer> positions = new TreeMap<>(Arrays::compareUnsigned);

    /**
     * @param named the locked keys, those of each shard in the order of their use
     * @param shown the same keys as their locks have shown them
     * @param ranges the locked ranges, in order. Each lies in one shard
     * @param snapshots has a snapshot of each of the {@link #rangesToOpen}
     * @param leaders scans the keys that were not locked
     */
    LockedKeys(
            List<byte[]> named,
            NavigableMap<byte[], @Nullable Stored> shown,
            List<KeyRange> ranges,
            ShardSnapshots snapshots,
            RemoteKeys leaders,
            Times times) {
        this.named = named;
        this.shown = shown;
        this.ranges = ranges;
        this.snapshots = snapshots;
        this.leaders = leaders;
        this.times = times;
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
        if (found != null
                && found.isCold()
                && !shown.containsKey(key)
                && ranges.stream().noneMatch(range -> range.contains(key))) {
            throw new NotLocked(key);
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

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        return leaders.keys(range, order, readAhead);
    }

    /** See {@link RemoteKeys#scannedBytes}. */
    long scannedBytes() {
        return leaders.scannedBytes();
    }

    /**
     * Visits the keys of a range in order. Locked keys are as the read sees them, and the others as their leaders have
     * them now. Returns whether the visitor wants to go on.
     *
     * @param reserve see {@link RemoteKeys#scan}
     */
    boolean scan(KeyRange range, ReadCosts costs, Runnable reserve, KeyVisitor visitor) {
        KeyRange rest = range;
        for (KeyRange locked : ranges) {
            KeyRange common = Descriptor.intersection(rest, locked);
            if (!common.isEmpty()) {
                if (!scanLeaders(rest.before(Descriptor.start(common)), costs, reserve, visitor)
                        || !scanSnapshot(common, costs, visitor)) {
                    return false;
                } else if (common.end() == null) {
                    return true;
                }
                rest = new KeyRange(common.end(), rest.end());
            }
        }
        return scanLeaders(rest, costs, reserve, visitor);
    }

    private boolean scanSnapshot(KeyRange range, ReadCosts costs, KeyVisitor visitor) {
        try (StoredCursor cursor = snapshots.keys(range, Order.ASCENDING, false).pausing()) {
            while (StoredRows.next(cursor, costs)) {
                if (!StoredRows.show(cursor, visitor)) {
                    return false;
                }
            }
            return true;
        }
    }

    private boolean scanLeaders(KeyRange range, ReadCosts costs, Runnable reserve, KeyVisitor visitor) {
        if (range.isEmpty()) {
            return true;
        }
        NavigableMap<byte[], @Nullable Stored> locked = shownIn(range);
        byte[] next = locked.isEmpty() ? null : locked.firstKey();
        try (StoredCursor cursor = leaders.scan(range, reserve).pausing()) {
            while (true) {
                byte[] key = StoredRows.next(cursor, costs) ? cursor.key() : null;
                while (next != null && (key == null || Arrays.compareUnsigned(next, key) <= 0)) {
                    if (!visitLocked(next, visitor)) {
                        return false;
                    }
                    next = locked.higherKey(next);
                }
                if (key == null) {
                    return true;
                } else if (!locked.containsKey(key) && !StoredRows.show(cursor, visitor)) {
                    return false;
                }
            }
        }
    }

    private boolean visitLocked(byte[] key, KeyVisitor visitor) {
        return find(key, false) == null
                || visitor.visit(key, () -> {
                    Head head = Head.of(key(key, -1, false));
                    return head == null ? KeyType.STRING : head.type();
                });
    }
}
