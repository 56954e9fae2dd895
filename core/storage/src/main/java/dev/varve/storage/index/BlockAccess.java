package dev.varve.storage.index;

import dev.varve.storage.format.BlockBuilder;
import dev.varve.storage.format.BlockSearch;
import dev.varve.storage.format.VarInt;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Looks up keys in blocks: in place if the block is in the cache, else in a buffer of its own. Lookups reuse it, so
 * that they create no garbage. Not thread-safe.
 *
 * <p>The results of {@link #seek} and {@link #payload} count only if {@link #holds} is true afterwards. Otherwise the
 * block must be opened again.
 */
final class BlockAccess {

    private static final int LARGEST_KEPT = 64 << 10;

    private final BlockCache cache;
    private @Nullable ByteBuffer[] views = new ByteBuffer[0];
    private final BlockSearch search = new BlockSearch();
    private ByteBuffer own = memory(BlockCache.FRAME_BYTES + BlockBuilder.TRAILER_BYTES);
    private final ByteBuffer spare = memory(BlockCache.FRAME_BYTES);
    private long ticket;
    private ByteBuffer bytes = own;
    private int base;
    private int length;
    private long dataOffset;
    private int dataLength;
    private boolean cold;

    BlockAccess(BlockCache cache) {
        this.cache = cache;
    }

    private static ByteBuffer memory(int bytes) {
        return ByteBuffer.allocateDirect(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    private ByteBuffer view(long frame) {
        int chunk = BlockCache.chunkOf(frame);
        if (chunk >= views.length) {
            views = Arrays.copyOf(views, Math.min(2 * chunk + 1, cache.chunkCount()));
        }
        ByteBuffer view = views[chunk];
        if (view == null) {
            view = cache.memory(chunk).duplicate().order(ByteOrder.LITTLE_ENDIAN);
            views[chunk] = view;
        }
        return view;
    }

    /**
     * Opens a block.
     *
     * @param resident true to read only from memory
     * @return false if {@code resident} is set and the block is not in memory
     */
    boolean open(BlockFile file, long offset, int size, boolean resident) throws IOException {
        ticket = cache.find(file.number(), offset);
        if (ticket != BlockCache.NONE) {
            bytes = view(ticket);
            base = BlockCache.frameOf(ticket);
            length = cache.lengthOf(ticket);
            return true;
        }
        if (size > own.capacity()) {
            own = memory(size);
        } else if (own.capacity() > LARGEST_KEPT) {
            own = memory(Math.max(size, BlockCache.FRAME_BYTES + BlockBuilder.TRAILER_BYTES));
        }
        ByteBuffer block = file.load(offset, size, own, spare, resident);
        if (block == null) {
            return false;
        }
        bytes = block;
        base = 0;
        length = block.limit();
        return true;
    }

    /** Moves to the first entry whose key is at least the target; see {@link BlockSearch}. */
    boolean seek(byte[] key, int keyLength) {
        return search.seek(bytes, base, length, key, keyLength);
    }

    /** Moves to the next entry if it has the same key. */
    boolean nextVersion() {
        return search.nextVersion();
    }

    /** True if this is the last entry of the block. */
    boolean isAtEnd() {
        return search.isLast();
    }

    /** True if the entry has the requested key. */
    boolean isExact() {
        return search.isExact();
    }

    /** The payload of the entry. */
    ByteBuffer payload() {
        return search.payload();
    }

    /**
     * Descends the index to the data block with the first entry at or after a key. {@link #dataOffset} and
     * {@link #dataLength} then return its place.
     *
     * @param resident true to read only from memory
     * @return false if there is no such block, or if {@code resident} is set and an index block is not in memory:
     *     {@link #isCold} distinguishes the two
     */
    boolean descend(OpenTable table, byte[] key, int keyLength, boolean resident) throws IOException {
        dataOffset = table.footer().root().offset();
        dataLength = table.footer().root().length();
        cold = false;
        for (int level = table.footer().indexLevels(); level > 0; ) {
            if (!open(table.blocks(), dataOffset, dataLength, resident)) {
                cold = true;
                return false;
            }
            long at = dataOffset;
            try {
                boolean found = seek(key, keyLength);
                ByteBuffer handle = found ? payload() : own;
                long offset = found ? VarInt.get(handle) : 0;
                int size = found ? VarInt.getInt(handle, Integer.MAX_VALUE) : 0;
                if (!holds()) {
                    continue;
                }
                if (!found) {
                    return false;
                }
                table.blocks().check(offset, size, at);
                dataOffset = offset;
                dataLength = size;
                level--;
            } catch (IllegalArgumentException | IndexOutOfBoundsException | BufferUnderflowException e) {
                if (holds()) {
                    throw table.blocks().damaged(at, e.getMessage());
                }
            }
        }
        return true;
    }

    /** Offset of the data block, or of the index block at which a {@linkplain #isCold cold} descent has stopped. */
    long dataOffset() {
        return dataOffset;
    }

    /** Length of that block, trailer included. */
    int dataLength() {
        return dataLength;
    }

    /** True if the last descent stopped at a block that was not in memory. */
    boolean isCold() {
        return cold;
    }

    /** True if the block has not changed since it was opened. */
    boolean holds() {
        return ticket == BlockCache.NONE || cache.holds(ticket);
    }
}
