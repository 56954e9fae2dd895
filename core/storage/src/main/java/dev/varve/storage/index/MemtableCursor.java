package dev.varve.storage.index;

import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Iterates over the entries of a memtable. Not thread-safe, but another thread may add entries meanwhile. */
final class MemtableCursor implements IndexCursor {

    /** After so many steps within one key, a search is likely to be shorter than the steps that are left. */
    private static final int STEPS_MAX = 4;

    private final Memtable memtable;
    private final Nodes nodes;
    private final SkipList list;
    private final @Nullable LongSupplier readRevision;
    private int steps;
    private int node;
    private byte[] key = new byte[64];
    private int keyLength;

    /** @param readRevision see {@link Memtable#cursor(LongSupplier)}; null to visit all versions */
    MemtableCursor(Memtable memtable, @Nullable LongSupplier readRevision) {
        this.readRevision = readRevision;
        this.memtable = memtable;
        this.nodes = memtable.nodes();
        this.list = memtable.order();
    }

    @Override
    public boolean seek(byte @Nullable [] indexKey) {
        memtable.order();
        steps = 0;
        return at(
                indexKey == null
                        ? list.next(Nodes.HEAD, 0)
                        : list.findCeiling(indexKey, indexKey.length, Long.MAX_VALUE));
    }

    @Override
    public boolean seekBefore(byte @Nullable [] indexKey) {
        memtable.order();
        steps = 0;
        return at(indexKey == null ? list.findLast() : list.findLess(indexKey, indexKey.length, Long.MAX_VALUE));
    }

    @Override
    public boolean next() {
        int after = list.next(node, 0);
        if (readRevision != null && staysLongInKey(after)) {
            long read = readRevision.getAsLong();
            after = list.findCeiling(key, keyLength, revision() > read ? read : Long.MIN_VALUE);
        }
        return at(after);
    }

    @Override
    public boolean previous() {
        int before = list.findLess(key, keyLength, revision());
        for (int next = list.next(before, 0); next != node; next = list.next(before, 0)) {
            if (readRevision != null
                    && nodes.revision(next) == revision()
                    && nodes.compareKey(next, key, keyLength) == 0) {
                return at(next); // The last change of the key in this write hides the others.
            }
            before = next; // It has the same key and revision, and was added later.
        }
        if (readRevision != null && staysLongInKey(before)) {
            long read = readRevision.getAsLong();
            int newest = revision() > read ? node : list.findCeiling(key, keyLength, read);
            before = newest != node ? newest : list.findLess(key, keyLength, Long.MAX_VALUE);
        }
        return at(before);
    }

    /** Counts a step to a node. True if it is one of many within the current key. */
    private boolean staysLongInKey(int target) {
        boolean stays = target != 0 && target != Nodes.HEAD && nodes.compareKey(target, key, keyLength) == 0;
        steps = stays ? (steps + 1) % (STEPS_MAX + 1) : 0;
        return stays && steps == 0;
    }

    private boolean at(int newNode) {
        if (newNode == 0 || newNode == Nodes.HEAD) {
            node = 0;
            return false;
        }
        node = newNode;
        keyLength = nodes.keyLength(node);
        if (keyLength > key.length) {
            key = new byte[Math.max(keyLength, 2 * key.length)];
        }
        nodes.copyKey(node, key);
        return true;
    }

    @Override
    public byte[] keyBytes() {
        return key;
    }

    @Override
    public int keyLength() {
        return keyLength;
    }

    @Override
    public long revision() {
        return nodes.revision(node);
    }

    @Override
    public IndexEntry entry() {
        return nodes.entry(node, true);
    }
}
