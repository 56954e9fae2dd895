package dev.varve.storage.index;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import dev.varve.storage.io.LazyMemory;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;

/**
 * A blocked Bloom filter, which recognizes keys that are certainly not in a table (Putze, Sanders, Singler, "Cache-,
 * hash- and space-efficient Bloom filters", 2007). All bits of a key lie in one block of 64 bytes, so that a lookup
 * costs one cache miss. With 10 bits and 6 probes a key, the false positive rate is about 1.2 %.
 *
 * <pre>
 * filter := block{n} u8 probes        (n > 0 blocks of 64 bytes)
 * </pre>
 *
 * <p>Block: high 32 bits of the key's XXH3 hash, scaled to n. Bits: the top 9 bits of {@code a}, where {@code a} starts
 * as the low 32 bits and grows with each probe by the hash's middle 32 bits, made odd. Thread-safe.
 */
public final class BloomFilter {

    private static final int BITS_PER_KEY = 10;
    private static final int PROBES = 6;
    private static final int BLOCK_BYTES = 64;
    private static final Hasher64 HASHER = Hashing.xxh3_64();

    private final ByteBuffer blocks;
    private final int blockCount;
    private final int probes;
    private volatile boolean discarded;

    private BloomFilter(ByteBuffer blocks, int blockCount, int probes) {
        this.blocks = blocks;
        this.blockCount = blockCount;
        this.probes = probes;
    }

    /** The hash of a key, for {@link #build} and {@link #mayContain}. */
    public static long hash(byte[] indexKey, int length) {
        return HASHER.hashBytesToLong(indexKey, 0, length);
    }

    /** Builds and encodes the filter for the keys with these hashes. */
    public static ByteBuffer build(long[] hashes, int count) {
        int blockCount = (int) Math.max(1, ((long) count * BITS_PER_KEY + 8 * BLOCK_BYTES - 1) / (8 * BLOCK_BYTES));
        byte[] bytes = new byte[blockCount * BLOCK_BYTES + 1];
        for (int i = 0; i < count; i++) {
            int block = block(hashes[i], blockCount);
            int a = (int) hashes[i];
            int step = step(hashes[i]);
            for (int probe = 0; probe < PROBES; probe++, a += step) {
                int bit = a >>> 23;
                bytes[block + (bit >>> 3)] |= (byte) (1 << (bit & 7));
            }
        }
        bytes[bytes.length - 1] = PROBES;
        return ByteBuffer.wrap(bytes);
    }

    /**
     * Reads a filter in place. The bytes must not change afterwards.
     *
     * @throws IllegalArgumentException if the bytes are not a filter
     */
    public static BloomFilter read(ByteBuffer bytes) {
        int length = bytes.remaining() - 1;
        if (length < BLOCK_BYTES || length % BLOCK_BYTES != 0) {
            throw new IllegalArgumentException("a Bloom filter has an invalid size of " + (length + 1) + " bytes");
        }
        ByteBuffer blocks = bytes.slice();
        return new BloomFilter(blocks, length / BLOCK_BYTES, Byte.toUnsignedInt(blocks.get(length)));
    }

    /**
     * Returns a copy outside the heap, which its owner should {@link #discard}. Returns this filter on a system that
     * cannot discard memory.
     */
    BloomFilter copyOffHeap() {
        if (!LazyMemory.canDiscard()) {
            return this;
        }
        int length = blockCount * BLOCK_BYTES;
        ByteBuffer copy = LazyMemory.allocatePages(length).asByteBuffer().put(0, blocks, 0, length);
        return new BloomFilter(copy, blockCount, probes);
    }

    /**
     * Returns the memory of a {@linkplain #copyOffHeap copy} to the system. The garbage collector would do that late,
     * since the copy takes almost no heap. Afterwards {@link #mayContain} still misses no key.
     */
    void discard() {
        discarded = true;
        LazyMemory.discard(MemorySegment.ofBuffer(blocks));
    }

    private static int block(long hash, int blockCount) {
        return (int) (((hash >>> 32) * blockCount) >>> 32) * BLOCK_BYTES;
    }

    private static int step(long hash) {
        return (int) (hash >>> 16) | 1;
    }

    /** False if the table has no key with this hash. */
    public boolean mayContain(long hash) {
        int block = block(hash, blockCount);
        int a = (int) hash;
        int step = step(hash);
        for (int probe = 0; probe < probes; probe++, a += step) {
            int bit = a >>> 23;
            if ((blocks.get(block + (bit >>> 3)) & (1 << (bit & 7))) == 0) {
                VarHandle.acquireFence();
                return discarded; // Discarded pages read as zero.
            }
        }
        return true;
    }
}
