package dev.varve.storage.index;

import dev.varve.storage.format.BlockBuilder;
import dev.varve.storage.format.BlockCursor;
import dev.varve.storage.format.BlockHandle;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.io.ObjectPool;
import dev.varve.storage.io.ScanGuard;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over a table. It works on a copy of one data block at a time, so that the cache may reuse the block's frame.
 * Positioning by key searches the index blocks in place. The path through the index is copied only when the iteration
 * leaves the data block. Not thread-safe.
 */
final class TableCursor implements IndexCursor {

    private OpenTable table;
    private final @Nullable ReadAhead readAhead;
    private final @Nullable Stride stride;
    private final ScanGuard guard;
    private final BlockCursor data;
    private ByteBuffer copy = ByteBuffer.allocate(BlockCache.FRAME_BYTES + BlockBuilder.TRAILER_BYTES)
            .order(ByteOrder.LITTLE_ENDIAN);
    private long dataOffset;
    private @Nullable IndexPath path;

    /** True if {@link #path} leads to the current data block. */
    private boolean onPath;

    private boolean positioned;
    private long revision;

    /** Creates a cursor that reads through the cache. */
    TableCursor(OpenTable table, ScanGuard guard) {
        this(table, null, null, guard);
    }

    /**
     * @param readAhead reads the data blocks
     * @param stride skips blocks when the cursor moves forward; null to read all
     */
    TableCursor(OpenTable table, ReadAhead readAhead, @Nullable Stride stride) {
        this(table, readAhead, stride, ScanGuard.NONE);
    }

    private TableCursor(OpenTable table, @Nullable ReadAhead readAhead, @Nullable Stride stride, ScanGuard guard) {
        this.table = table;
        this.guard = guard;
        this.stride = stride;
        this.readAhead = readAhead;
        this.data = new BlockCursor(table.blocks().name());
    }

    /** Switches to another table. The cursor then has no entry. Only for cursors that read through the cache. */
    void moveTo(OpenTable other) {
        if (!other.equals(table)) {
            table = other;
            data.moveTo(other.blocks().name());
            if (path != null && !path.moveTo(other)) {
                path = null;
            }
        }
        positioned = false;
    }

    private void openData(long offset, int length) throws IOException {
        ByteBuffer block;
        if (readAhead != null) {
            block = readAhead.block(offset, length);
        } else {
            block = table.blocks().copy(offset, length, copy, guard);
            copy = block;
        }
        data.reset(block, offset);
        dataOffset = offset;
    }

    private void openData() throws IOException {
        BlockHandle handle = path().data();
        openData(handle.offset(), handle.length());
    }

    private IndexPath path() {
        IndexPath made = path;
        if (made == null) {
            made = new IndexPath(table, guard);
            path = made;
        }
        return made;
    }

    @Override
    public boolean seek(byte @Nullable [] indexKey) throws IOException {
        positioned = false;
        if (table.footer().entries() == 0) {
            return false; // The table has only range tombstones.
        }
        if (indexKey == null) {
            onPath = true;
            if (!path().first()) {
                return false;
            }
            openData();
            return found(data.first());
        }
        onPath = false;
        ObjectPool<BlockAccess> pool = table.blocks().cache().access();
        BlockAccess access = pool.take();
        try {
            guard.spend(table.footer().indexLevels());
            boolean hasBlock = access.descend(table, indexKey, indexKey.length, guard.avoidsDisk());
            if (access.isCold()) {
                guard.beforeDisk();
                hasBlock = access.descend(table, indexKey, indexKey.length, false);
            }
            if (!hasBlock) {
                return false;
            }
            openData(access.dataOffset(), access.dataLength());
        } finally {
            pool.giveBack(access);
        }
        return found(data.seek(indexKey, indexKey.length) || nextBlock());
    }

    @Override
    public boolean seekBefore(byte @Nullable [] indexKey) throws IOException {
        if (indexKey != null && seek(indexKey)) {
            return previous();
        }
        positioned = false;
        onPath = true;
        if (!path().last()) {
            return false;
        }
        openData();
        return found(data.last());
    }

    @Override
    public boolean next() throws IOException {
        check();
        return found(data.next() || nextBlock());
    }

    @Override
    public boolean previous() throws IOException {
        check();
        return found(data.previous() || previousBlock());
    }

    private boolean nextBlock() throws IOException {
        findPath();
        if (!path().next()) {
            return false;
        }
        if (stride != null) {
            stride.skip(path());
        }
        openData();
        return data.first();
    }

    private boolean previousBlock() throws IOException {
        findPath();
        if (!path().previous()) {
            return false;
        }
        openData();
        return data.last();
    }

    private void findPath() throws IOException {
        if (!onPath) {
            path().lead(data.keyBytes(), data.keyLength(), dataOffset);
            onPath = true;
        }
    }

    private void check() {
        if (!positioned) {
            throw new IllegalStateException("the cursor has no entry");
        }
    }

    private boolean found(boolean there) throws CorruptionException {
        positioned = there;
        if (there) {
            try {
                revision = EntryCodec.revision(data.payload());
            } catch (IllegalArgumentException | BufferUnderflowException e) {
                throw data.damagedEntry(String.valueOf(e.getMessage()));
            }
        }
        return there;
    }

    @Override
    public byte[] keyBytes() {
        check();
        return data.keyBytes();
    }

    @Override
    public int keyLength() {
        check();
        return data.keyLength();
    }

    @Override
    public long revision() {
        check();
        return revision;
    }

    @Override
    public IndexEntry entry() throws CorruptionException, UnsupportedVersionException {
        check();
        try {
            return EntryCodec.get(data.payload(), table.segments());
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw data.damagedEntry(String.valueOf(e.getMessage()));
        }
    }
}
