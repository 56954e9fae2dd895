package dev.varve.storage.index;

import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The limited memory for the Bloom filters of a node's tables. If it is short, tables of higher levels take it from
 * those of deeper ones.
 *
 * <p>A lookup asks one table of each level, and every table of level 0. So each filter saves about the same number of
 * reads for the keys in its range, but a deep level needs many times the memory [1]. Without this rule the deepest
 * tables would keep the memory, since they live longest. A table that has lost its filter does not read it again.
 *
 * <p>The checksums of each {@link PagedBlock} count too. They are never dropped, so later filters get less.
 *
 * <p>[1] Dayan, Athanassoulis, Idreos, "Monkey: optimal navigable key-value store", 2017.
 *
 * <p>Thread-safe. Lookups take no lock.
 */
final class FilterMemory {

    /** The slots that have reserved memory. Guarded by this. */
    private final Set<Slot> holders = new LinkedHashSet<>();

    /** Guarded by this. */
    private long freeBytes;

    FilterMemory(long bytes) {
        this.freeBytes = bytes;
    }

    synchronized long freeBytes() {
        return freeBytes;
    }

    /** Returns an empty slot for a table of level 0. */
    Slot newSlot() {
        return new Slot();
    }

    /** Takes filters from levels below the given one, the deepest first. Takes none unless that frees enough. */
    private boolean makeRoom(long bytes, int level) {
        record Holder(Slot slot, int level) {} // The level of a slot may change during the sort.
        List<Holder> deeper = holders.stream()
                .map(slot -> new Holder(slot, slot.level))
                .filter(holder -> holder.level > level)
                .sorted(Comparator.comparingInt(Holder::level).reversed())
                .toList();
        if (freeBytes + deeper.stream().mapToLong(holder -> holder.slot.bytes).sum() < bytes) {
            return false;
        }
        for (int i = 0; freeBytes < bytes; i++) {
            deeper.get(i).slot.release();
        }
        return true;
    }

    /** The place for the filter of one table. */
    final class Slot {

        private volatile @Nullable BloomFilter filter;
        private volatile int level;

        /** The reserved memory. Guarded by the enclosing object. */
        private long bytes;

        /** The memory that is charged until the table is closed. Guarded by the enclosing object. */
        private long chargedBytes;

        private Slot() {}

        /** Counts memory that the table needs until {@link #close}, even if there is no room. */
        void charge(long moreBytes) {
            synchronized (FilterMemory.this) {
                freeBytes -= moreBytes;
                chargedBytes += moreBytes;
            }
        }

        /** Frees all memory of the table. */
        void close() {
            synchronized (FilterMemory.this) {
                release();
                charge(-chargedBytes);
            }
        }

        void setLevel(int level) {
            this.level = level;
        }

        /** Reserves memory before the filter is read; false if there is too little. */
        boolean reserve(long filterBytes) {
            synchronized (FilterMemory.this) {
                release();
                if (freeBytes < filterBytes && !makeRoom(filterBytes, level)) {
                    return false;
                }
                freeBytes -= filterBytes;
                bytes = filterBytes;
                holders.add(this);
                return true;
            }
        }

        /** Keeps a filter, unless another table has taken the reserved memory meanwhile. */
        void fill(BloomFilter read) {
            synchronized (FilterMemory.this) {
                if (holders.contains(this)) {
                    filter = read;
                } else {
                    read.discard();
                }
            }
        }

        /** Drops the filter, and frees its memory. Lookups that still use it miss no key. */
        void release() {
            synchronized (FilterMemory.this) {
                BloomFilter held = filter;
                filter = null;
                if (held != null) {
                    held.discard();
                }
                holders.remove(this);
                freeBytes += bytes;
                bytes = 0;
            }
        }

        boolean hasFilter() {
            return filter != null;
        }

        /** False if the table has no key with this hash. */
        boolean mayContain(long hash) {
            BloomFilter held = filter;
            return held == null || held.mayContain(hash);
        }
    }
}
