package dev.varve.sequencer.collections;

import dev.varve.storage.Stored;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The stored chunks of one string, for one command. When the lookups have cost about as much as a scan, it reads all
 * chunks into memory, if they fit. So a script that tests thousands of bits does not read a row, or call another node,
 * for each. Not thread-safe.
 */
public final class CachedChunks implements RowSource {

    // A scan costs as much as this many lookups, and one more for each of these numbers of rows and bytes.
    private static final int SCAN_LOOKUPS = 64;
    private static final int ROWS_PER_LOOKUP = 64;
    private static final int BYTES_PER_LOOKUP = 8 << 10;

    /** The memory of a cached chunk besides its bytes. */
    private static final int ROW_BYTES = 120;

    private final Generation generation;
    private final RowSource stored;
    private final LongPredicate reserves;
    private final long memoryBytes;
    private long lookupsLeft;
    private @Nullable Map<Integer, Stored> chunks;

    private CachedChunks(byte[] key, Head head, RowSource stored, LongPredicate reserves) {
        this.generation = new Generation(key, head.generation());
        this.stored = stored;
        this.reserves = reserves;
        this.memoryBytes = head.sizeBytes() + ROW_BYTES * head.count();
        this.lookupsLeft = SCAN_LOOKUPS + head.count() / ROWS_PER_LOOKUP + head.sizeBytes() / BYTES_PER_LOOKUP;
    }

    /**
     * Returns the rows of a chunked string. One with a patch gets no cache, since a fold changes its rows.
     *
     * @param reserves takes memory of a size for the command, or returns false
     */
    public static RowSource over(byte[] key, Head head, RowSource stored, LongPredicate reserves) {
        return head.patch() == 0 ? new CachedChunks(key, head, stored, reserves) : stored;
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, boolean withValue) {
        if (--lookupsLeft == 0 && reserves.test(memoryBytes)) {
            Map<Integer, Stored> all = new HashMap<>();
            stored.scan(generation.start(), generation.end(), false, (found, length, value) -> {
                all.put(index(found), new Stored(0, 0, false, length, value.get()));
                return true;
            });
            chunks = all;
        }
        return chunks != null && generation.has(rowKey) ? chunks.get(index(rowKey)) : stored.row(rowKey, withValue);
    }

    private static int index(byte[] rowKey) {
        return ByteBuffer.wrap(rowKey).getInt(rowKey.length - Integer.BYTES);
    }

    @Override
    public boolean scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
        return stored.scan(from, to, descending, visitor);
    }
}
