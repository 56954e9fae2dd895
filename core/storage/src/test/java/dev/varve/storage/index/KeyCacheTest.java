package dev.varve.storage.index;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.io.LazyMemory;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Keys and blocks share the frames of one cache. */
class KeyCacheTest {

    private static final int VALUE_BYTES = 200;

    private static byte[] key(int number) {
        return IndexKey.of(0, ByteBuffer.allocate(4).putInt(number).array());
    }

    private static byte[] value(int number) {
        byte[] value = new byte[VALUE_BYTES];
        Arrays.fill(value, (byte) number);
        return value;
    }

    private static @Nullable IndexEntry get(KeyCache cache, int number) {
        byte[] key = key(number);
        return cache.get(key, BloomFilter.hash(key, key.length), 1, 1, any -> true);
    }

    /** Reads a key as the store does, and checks the value of a hit. Returns true for a hit. */
    private static boolean read(KeyCache cache, int number) {
        IndexEntry entry = get(cache, number);
        if (entry != null) {
            assertThat(entry.value()).isEqualTo(value(number));
            return true;
        }
        byte[] key = key(number);
        IndexEntry found = new IndexEntry(EntryKind.INLINE, 1, 0, VALUE_BYTES, 0, value(number));
        cache.offer(key, BloomFilter.hash(key, key.length), found, true, 1, 1);
        return false;
    }

    private static void addBlock(KeyCache cache, long offset) {
        byte[] block = new byte[BlockCache.FRAME_BYTES];
        Arrays.fill(block, (byte) offset);
        cache.blocks().add(7, offset, ByteBuffer.wrap(block));
    }

    @Test
    void aClearedCacheIsEmptyAndFillsAgain() {
        CacheMemory memory = new CacheMemory(1 << 20, 0);
        KeyCache cache = memory.open();
        for (int round = 0; round < 3; round++) {
            assertThat(read(cache, 0)).isFalse();
            assertThat(read(cache, 0)).isTrue();
            for (int i = 0; i < 10_000; i++) {
                read(cache, i);
                addBlock(cache, i / 20);
            }
            assertThat(cache.figures().bytes() + cache.blocks().figures().bytes())
                    .isEqualTo((1 << 20) / 16 * 15);
            addBlock(cache, 1000);
            long ticket = cache.blocks().find(7, 1000);
            assertThat(cache.blocks().holds(ticket)).isTrue();

            memory.clear();

            assertThat(cache.blocks().holds(ticket)).isFalse();
            assertThat(cache.blocks().find(7, 1000)).isEqualTo(BlockCache.NONE);
            assertThat(cache.figures().bytes() + cache.blocks().figures().bytes())
                    .isZero();
        }
    }

    @Test
    void clearingDiscardsThePagesOfBlocks() {
        MemorySegment probe = LazyMemory.allocatePages(1).fill((byte) 1);
        LazyMemory.discard(probe);
        CacheMemory memory = new CacheMemory(100_000, 0);
        KeyCache cache = memory.open();
        addBlock(cache, 1);
        memory.clear();
        assertThat(cache.blocks().memory(0).get(0))
                .as("0 on a system that discards pages")
                .isEqualTo(probe.get(ValueLayout.JAVA_BYTE, 0));
    }

    @Test
    void aReadThatStartedBeforeClearingNeverHolds() {
        KeyBuckets buckets = new KeyBuckets(2, 0);
        long unused = buckets.sequence(0);
        buckets.beginChange(0);
        buckets.endChange(0);
        long changed = buckets.sequence(0);
        buckets.clear();
        for (int i = 0; i < 3; i++) {
            assertThat(buckets.holds(0, unused)).isFalse();
            assertThat(buckets.holds(0, changed)).isFalse();
            buckets.beginChange(0);
            buckets.endChange(0);
            assertThat(buckets.holds(0, buckets.sequence(0))).isTrue();
        }
    }

    @Test
    void keysAndBlocksTogetherStayWithinTheBudget() {
        KeyCache cache = new CacheMemory(1 << 20, 0).open();
        for (int i = 0; i < 50_000; i++) {
            read(cache, i);
            addBlock(cache, i / 20);
        }
        assertThat(cache.figures().bytes()).isPositive();
        assertThat(cache.figures().bytes() + cache.blocks().figures().bytes()).isEqualTo((1 << 20) / 16 * 15);
    }

    @Test
    void hotKeysOutlastAScanOfBlocksAndOfOtherKeys() {
        KeyCache cache = new CacheMemory(1 << 20, 0).open();
        int hits = 0;
        for (int i = 0; i < 50_000; i++) {
            hits += read(cache, i % 500) ? 1 : 0;
            read(cache, 1_000 + i);
            addBlock(cache, i);
        }
        assertThat(hits).isGreaterThan(48_000);
    }

    @Test
    void blocksThatAreReadAgainTakeTheFramesOfKeysThatAreNot() {
        KeyCache cache = new CacheMemory(1 << 20, 0).open();
        for (int i = 0; i < 10_000; i++) {
            read(cache, i);
        }
        for (int i = 0; i < 10_000; i++) {
            if (cache.blocks().find(7, i % 200) == BlockCache.NONE) {
                addBlock(cache, i % 200);
            }
        }
        assertThat(cache.blocks().figures().bytes()).isEqualTo(200L * BlockCache.FRAME_BYTES);
    }

    @Test
    void keysWithTheSameHashAreToldApart() {
        KeyCache cache = new CacheMemory(1 << 20, 0).open();
        IndexEntry entry = new IndexEntry(EntryKind.INLINE, 1, 0, VALUE_BYTES, 0, value(1));
        cache.offer(key(1), 42, entry, true, 1, 1);
        assertThat(cache.get(key(1), 42, 1, 1, any -> true)).isNotNull();
        assertThat(cache.get(key(2), 42, 1, 1, any -> true)).isNull();
    }

    @Test
    void storesWhoseHashesCollideAreToldApart() {
        BlockCache blocks = new BlockCache(1 << 20);
        KeyBuckets buckets = new KeyBuckets(2, 0);
        KeyCache one = new KeyCache(blocks, buckets, 0);
        KeyCache other = new KeyCache(blocks, buckets, 0); // It has the same salt.
        IndexEntry first = new IndexEntry(EntryKind.INLINE, 1, 0, VALUE_BYTES, 0, value(1));
        IndexEntry second = new IndexEntry(EntryKind.INLINE, 1, 0, VALUE_BYTES, 0, value(2));
        read(other, 7);

        one.offer(key(1), 42, first, true, 1, 1);
        assertThat(other.get(key(1), 42, 1, 1, any -> true)).isNull();

        other.offer(key(1), 42, second, true, 1, 1);
        assertThat(one.get(key(1), 42, 1, 1, any -> true)).isNull();
        assertThat(other.get(key(1), 42, 1, 1, any -> true))
                .extracting(IndexEntry::value)
                .isEqualTo(value(2));
    }

    @Test
    void aClosedStoreLeavesItsFramesToTheOthers() {
        CacheMemory memory = new CacheMemory(1 << 20, 0);
        KeyCache staying = memory.open();
        KeyCache leaving = memory.open();
        BlockCache blocks = memory.blocks();
        long stayingFile = blocks.newFile(staying.store());
        long leavingFile = blocks.newFile(leaving.store());
        for (int i = 0; i < 100; i++) {
            read(staying, i);
            read(leaving, i);
            blocks.add(stayingFile, i, ByteBuffer.allocate(BlockCache.FRAME_BYTES));
            blocks.add(leavingFile, i, ByteBuffer.allocate(BlockCache.FRAME_BYTES));
        }

        memory.close(leaving);

        assertThat(read(leaving, 1)).isFalse();
        assertThat(leaving.figures().bytes()).isZero();
        assertThat(blocks.find(leavingFile, 1)).isEqualTo(BlockCache.NONE);
        for (int i = 100; i < 230; i++) {
            blocks.add(stayingFile, i, ByteBuffer.allocate(BlockCache.FRAME_BYTES));
        }
        assertThat(blocks.figures().bytes()).isEqualTo(230L * BlockCache.FRAME_BYTES);
        for (int i = 0; i < 100; i++) {
            assertThat(read(staying, i)).isTrue();
        }
        memory.close(staying);
        assertThat(blocks.figures().bytes()).isZero();
    }

    @Test
    void aCacheWithoutMemoryHoldsNothing() {
        KeyCache cache = new CacheMemory(0, 0).open();
        read(cache, 1);
        assertThat(get(cache, 1)).isNull();
    }

    @Test
    void aReaderNeverGetsTheBytesOfAReusedFrame() {
        KeyCache cache = new CacheMemory(BlockCache.FRAME_BYTES + 2 * KeyBuckets.BUCKET_BYTES, 0).open();
        AtomicBoolean done = new AtomicBoolean();
        CompletableFuture<Void> blocks = CompletableFuture.runAsync(
                () -> {
                    for (int i = 0; !done.get(); i++) {
                        addBlock(cache, i);
                        read(cache, i % 5);
                    }
                },
                task -> new Thread(task).start());
        try {
            for (int i = 0; i < 300_000; i++) {
                read(cache, i / 16 % 5);
            }
        } finally {
            done.set(true);
        }
        blocks.join();
    }
}
