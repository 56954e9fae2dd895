package dev.varve.storage;

import java.util.Arrays;
import java.util.List;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The keys, or the rows, that a caller will read in about this order. When one of them {@linkplain Miss misses}, the
 * batch prefetches a <em>window</em> of the next ones: their blocks if the miss lacks a block, and also their values if
 * it lacks its value. The first key after the window misses again.
 *
 * <pre>{@code
 * stored.reportMisses(ReadBatch.withValues(keys));
 * keys.forEach(key -> use(stored.key(key, Integer.MAX_VALUE, false)));
 * }</pre>
 *
 * <p>So a batch in memory costs nothing, and the hints never run far ahead of the reads. The caller may skip keys,
 * read others, and start again. Not thread-safe.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public final class ReadBatch implements Miss.Listener {

    /** The most keys of a window. A device has its full rate with fewer reads at once. */
    static final int WINDOW_KEYS = 128;

    /** A miss is compared with so many keys, which takes less time than its read. The next miss continues there. */
    private static final int SEARCH_KEYS = 8 * WINDOW_KEYS;

    private final List<byte[]> keys;
    private final IntUnaryOperator lengthMax;

    /** The index at which the next search begins. */
    private int position;

    /** The miss that has opened the last window, or null. */
    private @Nullable Miss opener;

    private int windowStart;
    private int windowEnd;
    private boolean takesHints = true;

    /**
     * @param keys has random access, and may compute its elements
     * @param lengthMax gives for the index of a key the length up to which its value will be read, or -1. If the value
     *     of a key with -1 misses all the same, its window gets all values
     */
    public ReadBatch(List<byte[]> keys, IntUnaryOperator lengthMax) {
        this.keys = keys;
        this.lengthMax = lengthMax;
    }

    /** Returns a batch whose values may all be read. */
    public static ReadBatch withValues(List<byte[]> keys) {
        return new ReadBatch(keys, _ -> Integer.MAX_VALUE);
    }

    @Override
    public boolean missed(Miss miss) {
        var _ = prefetchFrom(miss);
        return takesHints;
    }

    /** Returns false once the system has turned out to take no hints. */
    public boolean takesHints() {
        return takesHints;
    }

    /** Prefetches the window that begins at a miss, unless that was done. Returns whether the key was found. */
    public boolean prefetchFrom(Miss miss) {
        int index = search(miss.key());
        if (index >= 0 && index < keys.size() - 1 && !isInWindow(miss, index)) {
            List<byte[]> window = List.copyOf(keys.subList(index, Math.min(keys.size(), index + WINDOW_KEYS)));
            boolean isForeseen = lengthMax.applyAsInt(index) >= 0; // A script, for one, does not say what it reads.
            int count = miss.prefetch(window, i -> isForeseen ? lengthMax.applyAsInt(index + i) : Integer.MAX_VALUE);
            takesHints = count > 0;
            opener = miss;
            windowStart = index;
            windowEnd = index + count;
        }
        return index >= 0;
    }

    /** Such a key misses if its read is late, or has failed. A second hint would not help. */
    private boolean isInWindow(Miss miss, int index) {
        return opener != null
                && opener.reader.equals(miss.reader) // The keys may lie in several shards.
                && (opener.isOfValue || !miss.isOfValue)
                && index >= windowStart
                && index < windowEnd;
    }

    private int search(byte[] key) {
        for (int i = Math.min(keys.size(), SEARCH_KEYS); i > 0; i--) {
            if (Arrays.equals(keys.get(position), key)) {
                return position;
            }
            position = (position + 1) % keys.size();
        }
        return -1;
    }
}
