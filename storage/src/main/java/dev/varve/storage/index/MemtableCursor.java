package dev.varve.storage.index;

import org.jspecify.annotations.Nullable;

/** Iterates over the entries of a memtable. Not thread-safe, but another thread may add entries meanwhile. */
final class MemtableCursor implements IndexCursor {

    private final Memtable memtable;
    private final Nodes nodes;
    private final SkipList list;
    private int node;
    private byte[] key = new byte[64];
    private int keyLength;

    MemtableCursor(Memtable memtable) {
        this.memtable = memtable;
        this.nodes = memtable.nodes();
        this.list = memtable.order();
    }

    @Override
    public boolean seek(byte @Nullable [] indexKey) {
        memtable.order();
        return at(
                indexKey == null
                        ? list.next(Nodes.HEAD, 0)
                        : list.findCeiling(indexKey, indexKey.length, Long.MAX_VALUE));
    }

    @Override
    public boolean seekBefore(byte @Nullable [] indexKey) {
        memtable.order();
        return at(indexKey == null ? list.findLast() : list.findLess(indexKey, indexKey.length, Long.MAX_VALUE));
    }

    @Override
    public boolean next() {
        return at(list.next(node, 0));
    }

    @Override
    public boolean previous() {
        int before = list.findLess(key, keyLength, revision());
        for (int next = list.next(before, 0); next != node; next = list.next(before, 0)) {
            before = next; // It has the same key and revision, and was added later.
        }
        return at(before);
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
