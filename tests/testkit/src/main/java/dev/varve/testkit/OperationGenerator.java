package dev.varve.testkit;

import dev.varve.storage.Compression;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Generates keys, values, batches, ranges and options for random tests. Keys come from a small pool, so that operations
 * often use the same ones. They have all shapes: one byte, shared prefixes, bytes 0 and 255, long keys. Value sizes
 * cover the limits at which a store treats values differently. Not thread-safe.
 */
public final class OperationGenerator {

    private static final int LONG_KEY_BYTES = 300;
    private static final int LONGEST_BATCH = 20;
    private static final int KIB = 1 << 10;

    private final RandomGenerator random;
    private final List<byte[]> keys = new ArrayList<>();
    private final int largestValueBytes;

    /**
     * Creates a generator.
     *
     * @param random the source of all random choices
     * @param keys the number of keys in the pool
     * @param largestValueBytes the maximum size of a value
     */
    public OperationGenerator(RandomGenerator random, int keys, int largestValueBytes) {
        this.random = random;
        this.largestValueBytes = largestValueBytes;
        byte[] prefix = bytes(1 + random.nextInt(20));
        while (this.keys.size() < keys) {
            this.keys.add(drawKey(prefix));
        }
    }

    private byte[] drawKey(byte[] prefix) {
        byte[] key = switch (random.nextInt(10)) {
            case 0 -> bytes(1);
            case 1 -> bytes(1 + random.nextInt(LONG_KEY_BYTES));
            case 2 -> extremes(1 + random.nextInt(5));
            default -> bytes(4 + random.nextInt(16));
        };
        if (random.nextInt(3) == 0) {
            return key;
        }
        byte[] together = Arrays.copyOf(prefix, prefix.length + key.length);
        System.arraycopy(key, 0, together, prefix.length, key.length);
        return together;
    }

    /** Returns all keys of the pool, which may contain duplicates. */
    public List<byte[]> keys() {
        return List.copyOf(keys);
    }

    /** Returns a key of the pool. Some keys are returned more often than others. */
    public byte[] key() {
        int bound = random.nextInt(4) == 0 ? Math.max(1, keys.size() / 10) : keys.size();
        return keys.get(random.nextInt(bound));
    }

    /** Returns a value. */
    public byte[] value() {
        int size = switch (random.nextInt(20)) {
            case 0 -> 0;
            case 1, 2, 3, 4, 5, 6, 7, 8 -> random.nextInt(50);
            case 9, 10, 11, 12, 13 -> 100 + random.nextInt(500);
            case 14, 15, 16, 17, 18 -> random.nextInt(4 * KIB);
            default -> random.nextInt(largestValueBytes + 1);
        };
        byte[] value = bytes(Math.min(size, largestValueBytes));
        if (random.nextBoolean() && value.length > 16) {
            Arrays.fill(value, 8, value.length, value[8]);
        }
        return value;
    }

    /**
     * Returns a batch of one or more changes. Most are puts, some with a deadline, and few delete ranges. A key may
     * occur more than once.
     */
    public WriteBatch batch() {
        WriteBatch batch = new WriteBatch();
        int size = random.nextInt(3) > 0 ? 1 : 1 + random.nextInt(LONGEST_BATCH);
        for (int i = 0; i < size; i++) {
            switch (random.nextInt(32)) {
                case 0 -> batch.deleteRange(rangeToDelete());
                case 1, 2, 3, 4, 5, 6, 7 -> batch.delete(key());
                case 8, 9, 10, 11, 12 -> batch.put(key(), value(), deadlineMicros());
                default -> batch.put(key(), value());
            }
        }
        return batch;
    }

    /** Returns a deadline. */
    public long deadlineMicros() {
        return 1 + random.nextLong(Long.MAX_VALUE);
    }

    /** Returns a range: everything, open at one end, between two keys, of a prefix, or empty. */
    public KeyRange range() {
        return switch (random.nextInt(6)) {
            case 0 -> KeyRange.all();
            case 1 -> KeyRange.atLeast(key());
            case 2 -> KeyRange.prefix(Arrays.copyOf(key(), 1 + random.nextInt(2)));
            case 3 -> new KeyRange(null, key());
            case 4 -> KeyRange.closed(key(), key());
            default -> KeyRange.closedOpen(key(), key());
        };
    }

    /** Returns a range to delete. Most ranges have one or few keys, and some have any number. */
    private KeyRange rangeToDelete() {
        byte[] key = key();
        return switch (random.nextInt(4)) {
            case 0 -> KeyRange.closed(key, key);
            case 1 -> KeyRange.prefix(Arrays.copyOf(key, Math.max(1, key.length - 1 - random.nextInt(3))));
            case 2 -> KeyRange.closedOpen(key, Arrays.copyOf(key, 1 + random.nextInt(key.length)));
            default -> range();
        };
    }

    /** Returns a direction. */
    public Order order() {
        return random.nextBoolean() ? Order.ASCENDING : Order.DESCENDING;
    }

    /** Returns a durability. */
    public Durability durability() {
        return one(Durability.values());
    }

    /** Returns one of the given values. */
    public <T> T one(T[] values) {
        return values[random.nextInt(values.length)];
    }

    /** Returns options that make a store start new segments and flush memtables after little work. */
    public StoreOptions options() {
        return StoreOptions.defaults()
                .withSegmentBytes(256 * KIB + random.nextInt(256 * KIB))
                .withMemtableBytes((64 * KIB) << random.nextInt(4))
                .withCheckpoint((64L * KIB) << random.nextInt(5), 100 << random.nextInt(5))
                .withInlineValueBytes(random.nextInt(3) == 0 ? 0 : random.nextInt(4 * KIB))
                .withCompression(one(Compression.values()))
                .withCacheBytes(random.nextInt(4) == 0 ? 0 : (8L * KIB) << random.nextInt(8))
                .withMaxPendingBytes((64 * KIB) << random.nextInt(5))
                .withMaxValueBytes(Math.max(1, largestValueBytes));
    }

    private byte[] bytes(int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }

    private byte[] extremes(int length) {
        byte[] bytes = new byte[length];
        for (int i = 0; i < length; i++) {
            bytes[i] = (byte) (random.nextBoolean() ? 0 : 0xff);
        }
        return bytes;
    }
}
