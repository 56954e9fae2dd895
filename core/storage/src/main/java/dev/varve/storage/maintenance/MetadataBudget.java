package dev.varve.storage.maintenance;

import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.manifest.ManifestState;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The heap that the stores of a node need to keep track of their files. It is all that must grow with the data, so it
 * limits their size. Beyond the budget only deletes are written, while the heap is still far from full. Thread-safe.
 */
public final class MetadataBudget {

    /** The budget is the heap divided by this. */
    public static final int HEAP_DIVISOR = 6;

    /**
     * The heap of an open table without its two keys, and of a segment, as {@code ScaleModelTest} has measured them.
     */
    private static final int TABLE_BYTES = 2048;

    private static final int SEGMENT_BYTES = 1024;

    /** Below level 10, each segment of a table takes this much in the manifest's state and in the open table. */
    private static final int PAIR_BYTES = 24;

    private final long limitBytes;
    private final AtomicLong usedBytes = new AtomicLong();
    private final Set<Share> shares = ConcurrentHashMap.newKeySet();

    public MetadataBudget(long limitBytes) {
        this.limitBytes = limitBytes;
    }

    public long limitBytes() {
        return limitBytes;
    }

    public long usedBytes() {
        return usedBytes.get();
    }

    /** Counts again before it returns true, so that no write is refused for files that are gone. */
    public boolean isExceeded() {
        if (usedBytes.get() > limitBytes) {
            shares.forEach(Share::count);
        }
        return usedBytes.get() > limitBytes;
    }

    /** Estimates the heap for the files of one store. */
    public static long bytesOf(ManifestState state) {
        long bytes =
                (long) SEGMENT_BYTES * (state.segments().size() + state.values().size());
        for (TableInfo table : state.tables()) {
            bytes += TABLE_BYTES + table.smallestKey().length + table.largestKey().length;
        }
        for (SegmentBytes list : state.liveBytes().byTable().values()) {
            bytes += (long) PAIR_BYTES * list.size();
        }
        return bytes;
    }

    /** Adds a store, which must {@linkplain Share#count count} its files from time to time. */
    Share add(Supplier<ManifestState> manifest) {
        Share share = new Share(manifest);
        shares.add(share);
        share.count();
        return share;
    }

    /** The part of one store. */
    final class Share implements AutoCloseable {

        private final Supplier<ManifestState> manifest;
        private @Nullable ManifestState counted;
        private long bytes;

        private Share(Supplier<ManifestState> manifest) {
            this.manifest = manifest;
        }

        @SuppressWarnings("ReferenceEquality") // Each edit creates a new state.
        synchronized void count() {
            ManifestState state = manifest.get();
            if (state != counted && shares.contains(this)) {
                counted = state;
                set(bytesOf(state));
            }
        }

        private void set(long newBytes) {
            usedBytes.addAndGet(newBytes - bytes);
            bytes = newBytes;
        }

        @Override
        public synchronized void close() {
            shares.remove(this);
            set(0);
        }
    }
}
