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
        KeyCache cache = new KeyCache(1 << 20, 0);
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

            cache.clear();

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
        KeyCache cache = new KeyCache(100_000, 0);
        addBlock(cache, 1);
        cache.clear();
        assertThat(cache.blocks().memory(0).get(0))
                .as("0 on a system that discards pages")
                .isEqualTo(probe.get(ValueLayout.JAVA_BYTE, 0));
    }

    @Test
    void aReadThatStartedBeforeClearingNeverHolds() {
        KeyBuckets buckets = new KeyBuckets(2);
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
        KeyCache cache = new KeyCache(1 << 20, 0);
        for (int i = 0; i < 50_000; i++) {
            read(cache, i);
            addBlock(cache, i / 20);
        }
        assertThat(cache.figures().bytes()).isPositive();
        assertThat(cache.figures().bytes() + cache.blocks().figures().bytes()).isEqualTo((1 << 20) / 16 * 15);
    }

    @Test
    void hotKeysOutlastAScanOfBlocksAndOfOtherKeys() {
        KeyCache cache = new KeyCache(1 << 20, 0);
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
        KeyCache cache = new KeyCache(1 << 20, 0);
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
        KeyCache cache = new KeyCache(1 << 20, 0);
        IndexEntry entry = new IndexEntry(EntryKind.INLINE, 1, 0, VALUE_BYTES, 0, value(1));
        cache.offer(key(1), 42, entry, true, 1, 1);
        assertThat(cache.get(key(1), 42, 1, 1, any -> true)).isNotNull();
        assertThat(cache.get(key(2), 42, 1, 1, any -> true)).isNull();
    }

    @Test
    void aCacheWithoutMemoryHoldsNothing() {
        KeyCache cache = new KeyCache(0, 0);
        read(cache, 1);
        assertThat(get(cache, 1)).isNull();
    }

    @Test
    void aReaderNeverGetsTheBytesOfAReusedFrame() {
        KeyCache cache = new KeyCache(BlockCache.FRAME_BYTES + 2 * KeyBuckets.BUCKET_BYTES, 0);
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
