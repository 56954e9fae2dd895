package dev.varve.insight.space;

import dev.varve.protocol.ShownKey;
import dev.varve.protocol.SpaceUsage;
import dev.varve.service.Folders;
import dev.varve.storage.KeyRange;
import dev.varve.storage.engine.KeySample;
import java.util.Arrays;
import java.util.Comparator;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/**
 * Sums up keys and bytes by child, and keeps the largest children. Keys arrive in order, so only one child is open at a
 * time.
 *
 * <p>It also decides what a sample skips. A gap stays within the open child, and is a small part of what that child has
 * so far. So small children are read completely, and the cost of a large one grows with the logarithm of its size. With
 * very many children, gaps cross children, and are a small part of the total. Not thread-safe.
 */
final class SpaceTally implements KeySample.Visitor {

    /**
     * The limits of a count.
     *
     * @param exactKeys so many keys are counted exactly, before the sample begins
     * @param wideEntries gaps may cross children after so many entries, if there are very many children
     */
    record Effort(long exactKeys, long wideEntries) {
        static final Effort USUAL = new Effort(100_000, 2_000_000);
    }

    /** A gap is at most this part of what was counted before. The error is then about 3 % if half is deleted. */
    private static final int GAP_DIVISOR = 512;

    /** A smaller gap would hardly be two blocks. */
    private static final int GAP_BYTES_MIN = 4096;

    /** If gaps cross children, fewer entries of a child do not show how much of a gap belongs to it. */
    private static final int REPRESENTATIVE_ENTRIES = 512;

    /** The most bytes in the names of the kept children. */
    private static final int NAMES_BYTES_MAX = 256 << 10;

    /** The smallest child first, and of equal ones the last. */
    private static final Comparator<Child> SMALLEST_FIRST = Comparator.<Child>comparingLong(child -> child.bytes)
            .thenComparing((one, other) -> Arrays.compareUnsigned(other.name, one.name));

    private final Folders folders;
    private final int childrenMax;
    private final Effort effort;
    private final PriorityQueue<Child> largest = new PriorityQueue<>(SMALLEST_FIRST);
    private long namesBytes;

    /** The largest child that was dropped. No smaller one may be kept, even if its name fits. */
    private @Nullable Child dropped;

    private @Nullable Child open;
    private long children;
    private long entries;
    private long keys;
    private long bytes;
    private boolean sampled;
    private boolean wide;

    private static final class Child {
        final byte[] name;
        final boolean folder;
        long keys;
        long bytes;
        boolean estimated;

        /** The entries that were read, and their keys and bytes without weights. */
        long entries;

        long readKeys;
        long readBytes;

        Child(byte[] name, boolean folder) {
            this.name = name;
            this.folder = folder;
        }

        boolean holds(byte[] key) {
            return (folder ? key.length >= name.length : key.length == name.length)
                    && Arrays.equals(key, 0, name.length, name, 0, name.length);
        }

        byte @Nullable [] end() {
            return folder ? KeyRange.prefix(name).end() : KeyRange.successor(name);
        }
    }

    SpaceTally(Folders folders, int childrenMax, Effort effort) {
        this.folders = folders;
        this.childrenMax = childrenMax;
        this.effort = effort;
    }

    /** Returns whether the next key is still counted exactly. */
    boolean wantsExact() {
        return keys < effort.exactKeys();
    }

    /** All further keys come from a sample. */
    void beginSample() {
        sampled = true;
    }

    @Override
    public void key(byte[] key, long keyBytes, int weight) {
        add(key, 1, keyBytes, weight);
    }

    @Override
    public void row(byte[] key, long rowBytes, int weight) {
        add(key, 0, rowBytes, weight);
    }

    private void add(byte[] key, long addedKeys, long addedBytes, int weight) {
        Child child = open;
        if (child == null || !child.holds(key)) {
            closeChild();
            byte[] folder = folders.of(key);
            child = new Child(folder == null ? key : folder, folder != null);
            open = child;
            children++;
            wide = sampled && children > SpaceCounter.CHILDREN_MAX && entries > effort.wideEntries();
        }
        child.estimated |= sampled;
        child.keys += weight * addedKeys;
        child.bytes += weight * addedBytes;
        child.entries++;
        child.readKeys += addedKeys;
        child.readBytes += addedBytes;
        keys += weight * addedKeys;
        bytes += weight * addedBytes;
        entries++;
    }

    @Override
    public KeySample.@Nullable Gap gap() {
        Child child = open;
        if (child == null || (wide ? bytes : child.bytes) / GAP_DIVISOR < GAP_BYTES_MIN) {
            return null;
        }
        return wide
                ? new KeySample.Gap(keys / GAP_DIVISOR, bytes / GAP_DIVISOR, null)
                : new KeySample.Gap(child.keys / GAP_DIVISOR, child.bytes / GAP_DIVISOR, child.end());
    }

    private void closeChild() {
        Child child = open;
        open = null;
        if (child == null) {
            return;
        }
        if (wide && child.entries < REPRESENTATIVE_ENTRIES) {
            child.keys = child.readKeys;
            child.bytes = child.readBytes;
        }
        child.keys = child.folder ? Math.max(1, child.keys) : 1; // The sample may have seen only rows.
        if (dropped != null && SMALLEST_FIRST.compare(child, dropped) < 0) {
            return;
        }
        largest.add(child);
        namesBytes += child.name.length;
        while (largest.size() > childrenMax || (namesBytes > NAMES_BYTES_MAX && largest.size() > 1)) {
            dropped = largest.remove();
            namesBytes -= dropped.name.length;
        }
    }

    /** Ends the count. */
    SpaceUsage result(boolean complete) {
        closeChild();
        return new SpaceUsage(
                keys,
                bytes,
                sampled,
                complete,
                children - largest.size(),
                largest.stream()
                        .sorted(SMALLEST_FIRST.reversed())
                        .map(child -> new SpaceUsage.Child(
                                ShownKey.of(child.name), child.folder, child.keys, child.bytes, child.estimated))
                        .toList());
    }
}
