package dev.varve.storage.index;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A large cache starts small, and grows as far as its tables can fill it. */
class CacheGrowthTest {

    private static final long MIB = 1 << 20;
    private static final long FIRST_BYTES = 64 << 10;
    private static final int VALUE_BYTES = 256;

    private static byte[] key(int number) {
        return IndexKey.of(0, ByteBuffer.allocate(4).putInt(number).array());
    }

    private static long hash(int number) {
        return BloomFilter.hash(key(number), key(number).length);
    }

    private static byte[] filled(int length, int number) {
        byte[] bytes = new byte[length];
        Arrays.fill(bytes, (byte) number);
        return bytes;
    }

    /** Reads a key as the store does, and checks the value of a hit. Returns true for a hit. */
    private static boolean read(KeyCache cache, int number) {
        byte[] value = filled(VALUE_BYTES, number);
        IndexEntry entry = cache.get(key(number), hash(number), 1, 1, any -> true);
        if (entry == null) {
            IndexEntry found = new IndexEntry(EntryKind.INLINE, 1, 0, VALUE_BYTES, 0, value);
            cache.offer(key(number), hash(number), found, true, 1, 1);
        } else if (!Arrays.equals(entry.value(), value)) {
            throw new AssertionError("key " + number + " has another value");
        }
        return entry != null;
    }

    private static int misses(KeyCache cache, int keys) {
        int misses = 0;
        for (int i = 0; i < keys; i++) {
            misses += read(cache, i) ? 0 : 1;
        }
        return misses;
    }

    private static void addBlock(BlockCache blocks, int offset) {
        blocks.add(7, offset, ByteBuffer.wrap(filled(BlockCache.FRAME_BYTES, offset)));
    }

    /** Opens a table with so many values, whose blocks are compressed to a tenth, and reads one block. */
    private static CacheDemand.Share openTable(CacheMemory memory, int entries) {
        long fileBytes = (long) entries * VALUE_BYTES / 10;
        CacheDemand.Share share =
                memory.blocks().demand().open(new TableInfo(1, fileBytes, entries, 0, key(0), key(entries), 1, 1, 0));
        share.loaded(400, 4000);
        return share;
    }

    private static long usedBytes(KeyCache cache) {
        return cache.figures().bytes() + cache.blocks().figures().bytes();
    }

    @Test
    void anEmptyCacheTakesTheHeapOfASmallOne() {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        var _ = new CacheMemory(MIB, 0); // Loads the classes.
        long begin = threads.getCurrentThreadAllocatedBytes();
        CacheMemory small = new CacheMemory(80 * MIB, 0);
        long middle = threads.getCurrentThreadAllocatedBytes();
        CacheMemory large = new CacheMemory(1024 * MIB, 0);

        assertThat(threads.getCurrentThreadAllocatedBytes() - middle).isLessThan(middle - begin + (64 << 10));
        assertThat(large.tableBytes()).isLessThanOrEqualTo(small.tableBytes());
    }

    @Test
    void keysAndBlocksThatAreGoneDoNotMakeTheCacheGrow() {
        CacheMemory memory = new CacheMemory(64 * MIB, MIB, 0);
        KeyCache cache = memory.open();
        for (int table = 0; table < 100; table++) {
            CacheDemand.Share share = openTable(memory, 500);
            for (int i = 500 * table; i < 500 * (table + 1); i++) {
                read(cache, i);
                addBlock(cache.blocks(), i / 16);
            }
            share.close();
        }

        assertThat(usedBytes(cache)).isEqualTo(MIB / 16 * 15);
        assertThat(memory.blocks().demand().bytes()).isZero();
        assertThat(memory.blocks().demand().entries()).isZero();
    }

    @Test
    void theCacheGrowsUntilItHoldsItsTablesAndShrinksWhenCleared() {
        CacheMemory memory = new CacheMemory(64 * MIB, FIRST_BYTES, 0);
        KeyCache cache = memory.open();
        long firstTableBytes = memory.tableBytes();
        openTable(memory, 30_000);
        for (int round = 0; round < 2; round++) {
            for (int i = 0; i < 1000; i++) {
                addBlock(cache.blocks(), i);
            }
            misses(cache, 30_000);
            misses(cache, 30_000);

            assertThat(misses(cache, 30_000)).isLessThan(100);
            assertThat(memory.tableBytes()).isBetween(MIB, 2 * MIB);
            for (int i = 0; i < 1000; i++) {
                assertThat(cache.blocks().find(7, i)).isNotEqualTo(BlockCache.NONE);
            }

            memory.clear();

            assertThat(memory.tableBytes()).isEqualTo(firstTableBytes);
            assertThat(usedBytes(cache)).isZero();
            assertThat(read(cache, 1)).isFalse();
        }
    }

    @Test
    void theCacheNeverExceedsItsSize() {
        CacheMemory memory = new CacheMemory(3 * MIB, FIRST_BYTES, 0);
        KeyCache cache = memory.open();
        openTable(memory, 1_000_000);
        for (int i = 0; i < 50_000; i++) {
            read(cache, i);
            addBlock(cache.blocks(), i / 16);
        }

        assertThat(usedBytes(cache) + memory.tableBytes()).isEqualTo(3 * MIB);
    }

    /** Runs a check again and again while another thread fills a cache. It gets the number of steps that are done. */
    private static void whileFilling(int steps, IntConsumer fill, IntConsumer check) {
        AtomicInteger done = new AtomicInteger();
        CompletableFuture<Void> filling = CompletableFuture.runAsync(
                () -> {
                    while (done.get() < steps) {
                        fill.accept(done.get());
                        done.incrementAndGet();
                    }
                },
                task -> new Thread(task).start());
        while (!filling.isDone()) {
            check.accept(done.get());
        }
        filling.join();
    }

    /** A writer that overlooks a cached key would leave its old value in the cache. */
    @Test
    @Tag("proof")
    void aWriterFindsAKeyThatASplitMoves() {
        BlockCache blocks = new BlockCache(MIB);
        for (int round = 0; round < 3000; round++) {
            KeyBuckets buckets = new KeyBuckets(1, 4);
            KeyCache cache = new KeyCache(blocks, buckets, 0);
            long moved = -1; // All bits of its layer are set, so it moves in each doubling.
            buckets.set(buckets.victim(0), moved, 0);
            whileFilling(
                    30,
                    step -> {
                        long hash = (long) step << 5 | (step % 15L) << 1;
                        long bucket = buckets.bucket(hash);
                        if (buckets.get(buckets.victim(bucket)) == 0) {
                            buckets.set(buckets.victim(bucket), hash, 0);
                        }
                        buckets.grow(Long.MAX_VALUE);
                    },
                    _ -> {
                        if (!cache.mayHold(moved)) {
                            throw new AssertionError("the key was overlooked");
                        }
                    });
            assertThat(buckets.count()).isEqualTo(16);
        }
    }

    @Test
    void readersGetTheRightBytesWhileTheCacheGrows() {
        for (int round = 0; round < 10; round++) {
            CacheMemory memory = new CacheMemory(4 * MIB, FIRST_BYTES, 0);
            KeyCache cache = memory.open();
            BlockCache blocks = memory.blocks();
            openTable(memory, 100_000);
            whileFilling(
                    2000,
                    step -> {
                        addBlock(blocks, step);
                        read(cache, step);
                    },
                    done -> {
                        read(cache, done / 2);
                        long ticket = blocks.find(7, done - 1);
                        if (ticket != BlockCache.NONE) {
                            byte first =
                                    blocks.memory(BlockCache.chunkOf(ticket)).get(BlockCache.frameOf(ticket));
                            assertThat(first == (byte) (done - 1) || !blocks.holds(ticket))
                                    .isTrue();
                        }
                    });
        }
    }
}
