package dev.varve.replication.raft;

import com.alipay.sofa.jraft.entity.LogEntry;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.memory.Allocator;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Caches the last entries of the log and their positions, up to a number of bytes. So the log need not be read for
 * entries that are applied next, or that a lagging follower requests. Entries that nobody needs are dropped early,
 * since the garbage collector would otherwise copy and promote every one. Thread-safe.
 */
final class RecentEntries {

    /** Approximate memory of an entry besides its data. */
    private static final int ENTRY_BYTES = 200;

    private final LongSupplier capacityBytes;

    /** Invariant: contains exactly the indexes from {@code first} to {@code next - 1}. */
    @GuardedBy("this")
    private final Map<Long, Recent> entries = new HashMap<>();

    @GuardedBy("this")
    private long first;

    @GuardedBy("this")
    private long next;

    @GuardedBy("this")
    private long bytes;

    /**
     * An entry, its term and its {@link dev.varve.storage.log.LogPosition}.
     *
     * @param entry the entry from JRaft, which is never modified; null if it is larger than the cache
     */
    record Recent(@Nullable LogEntry entry, long term, long position) {

        private long bytes() {
            return ENTRY_BYTES + (entry == null ? 0 : dataBytes(entry));
        }
    }

    private static long dataBytes(LogEntry entry) {
        return entry.getData() == null ? 0 : Allocator.sizeOf(entry.getData().remaining());
    }

    /** @param capacityBytes returns the size of the cache, which may change; 0 disables it */
    RecentEntries(LongSupplier capacityBytes) {
        this.capacityBytes = capacityBytes;
    }

    /** Returns the entry with this index, or null if it is not cached. */
    synchronized @Nullable Recent get(long index) {
        return entries.get(index);
    }

    /** Adds the newest entry of the log. */
    synchronized void add(LogEntry entry, long position) {
        long index = entry.getId().getIndex();
        if (index != next) {
            clear();
            first = index;
        }
        next = index + 1;
        boolean tooLarge = dataBytes(entry) > Math.max(0, capacityBytes.getAsLong() - ENTRY_BYTES);
        Recent recent = new Recent(tooLarge ? null : entry, entry.getId().getTerm(), position);
        entries.put(index, recent);
        bytes += recent.bytes();
        trim();
    }

    /** Removes the oldest entries until the others fit. */
    synchronized void trim() {
        for (long capacity = capacityBytes.getAsLong(); bytes > capacity; ) {
            remove(first++);
        }
    }

    /** Removes the entries below this index. */
    synchronized void dropBefore(long firstKept) {
        while (first < Math.min(next, firstKept)) {
            remove(first++);
        }
    }

    /** Returns the number of entries. */
    synchronized int size() {
        return entries.size();
    }

    /** Returns the approximate memory of the entries. */
    synchronized long bytes() {
        return bytes;
    }

    /** Removes the entries above this index. */
    synchronized void truncateSuffix(long lastKept) {
        while (next > first && next - 1 > lastKept) {
            remove(--next);
        }
    }

    /** Removes all entries. */
    synchronized void clear() {
        entries.clear();
        bytes = 0;
        first = 0;
        next = 0;
    }

    @GuardedBy("this")
    private void remove(long index) {
        Recent removed = entries.remove(index);
        if (removed != null) {
            bytes -= removed.bytes();
        }
    }
}
