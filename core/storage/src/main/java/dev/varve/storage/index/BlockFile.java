package dev.varve.storage.index;

import dev.varve.storage.format.BlockBuilder;
import dev.varve.storage.format.BlockHandle;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.ScanGuard;
import dev.varve.storage.io.StoreFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Reads and verifies the blocks of a table's file. Blocks that lookups and cursors read go into the cache. Thread-safe.
 *
 * @param file the file
 * @param name its name
 * @param sizeBytes its size
 * @param cache the cache for its blocks
 * @param number its {@linkplain BlockCache#newFile number} there
 * @param share its part in the demand for that cache
 */
record BlockFile(StoreFile file, FileName name, long sizeBytes, BlockCache cache, long number, CacheDemand.Share share)
        implements Closeable {

    /** Reading, verifying and decompressing this many bytes of a block is one step of a {@link ScanGuard}. */
    static final int LOADED_BYTES_A_STEP = 256;

    /** Like {@link StoreFile#read}, but reports a read error as damage. */
    int read(ByteBuffer target, long offset) throws IOException {
        try {
            return file.read(target, offset);
        } catch (IOException e) {
            throw CorruptionException.unreadable(name.toString(), offset, e);
        }
    }

    /** Reads a block from the file, past the cache. */
    ByteBuffer read(BlockHandle handle) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(handle.length()).order(ByteOrder.LITTLE_ENDIAN);
        read(bytes, handle.offset());
        return BlockBuilder.open(bytes.flip(), name, handle.offset());
    }

    /**
     * Reads a block from the file and caches it.
     *
     * @param target receives the stored bytes; large enough
     * @param spare receives the block if it is compressed and fits
     * @param resident true to read only from memory
     * @return the block, or null if {@code resident} is set and the block is not in memory
     */
    @Nullable
    ByteBuffer load(long offset, int length, ByteBuffer target, ByteBuffer spare, boolean resident) throws IOException {
        target.clear().limit(length);
        if (!resident) {
            read(target, offset);
        } else if (file.readResident(target, offset)) {
            target.position(length);
        } else {
            return null;
        }
        ByteBuffer block = BlockBuilder.open(target.flip(), name, offset, spare);
        keep(offset, length, block);
        return block;
    }

    /** Caches verified bytes, which take {@code storedLength} bytes in the file. */
    void keep(long offset, int storedLength, ByteBuffer block) {
        share.loaded(storedLength, block.remaining());
        cache.add(number, offset, block);
    }

    /** A copy of a block from the cache or the file; in {@code target} if that is large enough. */
    ByteBuffer copy(long offset, int length, ByteBuffer target, ScanGuard guard) throws IOException {
        guard.spend(1);
        long ticket;
        while ((ticket = cache.find(number, offset)) != BlockCache.NONE) {
            ByteBuffer copy = fitting(target, BlockCache.FRAME_BYTES);
            int bytes = cache.lengthOf(ticket);
            if (bytes <= copy.capacity()) {
                copy.clear()
                        .put(0, cache.memory(BlockCache.chunkOf(ticket)), BlockCache.frameOf(ticket), bytes)
                        .limit(bytes);
                if (cache.holds(ticket)) {
                    return copy;
                }
            }
        }
        guard.spend(length / LOADED_BYTES_A_STEP);
        ByteBuffer stored = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        ByteBuffer block = guard.avoidsDisk() ? load(offset, length, stored, target, true) : null;
        if (block == null) {
            guard.beforeDisk();
            block = load(offset, length, stored, target, false);
        }
        if (block == null) {
            throw new IllegalStateException("a blocking read returned no block");
        }
        return block;
    }

    private static ByteBuffer fitting(ByteBuffer target, int bytes) {
        return target.capacity() >= bytes
                ? target
                : ByteBuffer.allocate(Math.max(bytes, BlockCache.FRAME_BYTES + BlockBuilder.TRAILER_BYTES))
                        .order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Checks a block handle that was read from the index. */
    void check(long offset, int length, long index) throws CorruptionException {
        if (!new BlockHandle(offset, length).fits(sizeBytes)) {
            throw damaged(index, "a block handle points outside the table");
        }
    }

    /** An exception about the contents of the block at an offset. */
    CorruptionException damaged(long offset, @Nullable String reason) {
        return new CorruptionException(name.toString(), offset, "malformed block: " + reason);
    }

    @Override
    public void close() throws IOException {
        share.close();
        file.close();
        cache.forget(number);
    }
}
