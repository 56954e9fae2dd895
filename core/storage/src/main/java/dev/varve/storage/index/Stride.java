package dev.varve.storage.index;

import java.io.IOException;
import java.util.Arrays;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the data blocks that a sample reads, in tables that follow each other. Of a group of adjacent blocks the
 * sample reads only the last one, whose entries then stand for the whole group. Not thread-safe.
 */
public final class Stride {

    /**
     * The largest group of blocks that one block may stand for.
     *
     * @param end all index keys of the group are below this one
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Limit(long entries, long bytes, byte[] end) {}

    /** The limit of bytes for a sample that only counts entries. */
    public static final long ANY_BYTES = Long.MAX_VALUE;

    /** Large values that a table may hide must not outweigh so many groups: they may all be within the limit. */
    private static final int UNEXPLAINED_GROUPS = 8;

    private final Supplier<@Nullable Limit> limits;

    /** Groups differ in size, so that a pattern in the keys cannot match them. Equal data give equal samples. */
    private final SplittableRandom random = new SplittableRandom(1);

    private @Nullable TableReader table;

    /** The last key and the number of blocks of the last group that had several. */
    private byte @Nullable [] groupEnd;

    private int groupBlocks;

    /** @param limits returns the limit for the next group; null to read the next block */
    public Stride(Supplier<@Nullable Limit> limits) {
        this.limits = limits;
    }

    void enter(TableReader next) {
        table = next;
    }

    /** Moves a path from the first block of a group to its last block. */
    void skip(IndexPath path) throws IOException {
        Limit limit = limits.get();
        if (limit == null || !isWithin(path, limit)) {
            return;
        }
        BlockAverages block = Objects.requireNonNull(table).averages();
        long most = limit.entries() / block.entries();
        if (limit.bytes() != ANY_BYTES) {
            if (block.unexplainedBytes() > UNEXPLAINED_GROUPS * limit.bytes()) {
                return;
            }
            most = Math.min(most, limit.bytes() / block.bytes());
        }
        long wanted = most < 2 ? 1 : random.nextLong(most / 2, most + 1);
        int blocks = 1;
        while (blocks < wanted && advance(path, limit)) {
            blocks++;
        }
        if (blocks > 1) {
            groupEnd = path.lastKey();
            groupBlocks = blocks;
        }
    }

    /** Moves to the next block if there is one within the limit. */
    private static boolean advance(IndexPath path, Limit limit) throws IOException {
        if (!path.next()) {
            path.last();
            return false;
        }
        if (isWithin(path, limit)) {
            return true;
        }
        path.previous();
        return false;
    }

    private static boolean isWithin(IndexPath path, Limit limit) {
        return Arrays.compareUnsigned(path.lastKey(), limit.end()) < 0;
    }

    /** Returns whether the cursor may have skipped a key that follows its previous entry. */
    public boolean mayHaveSkipped(byte[] indexKey) {
        return groupEnd != null && Arrays.compareUnsigned(indexKey, groupEnd) <= 0;
    }

    /** Returns for how many entries the cursor's present entry stands. */
    public int weight(byte[] indexKey) {
        return mayHaveSkipped(indexKey) ? groupBlocks : 1;
    }
}
