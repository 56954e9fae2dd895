package dev.varve.storage.index;

import dev.varve.storage.format.BlockBuilder;
import dev.varve.storage.format.BlockCursor;
import dev.varve.storage.format.BlockHandle;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.VarInt;
import dev.varve.storage.index.RangeTombstones.Fragment;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The meta block with a table's range tombstones: an entry for each fragment, with its start as the key.
 *
 * <pre>
 * payload := varint length of the end, end, varint revision, (varint difference)*
 * </pre>
 *
 * <p>Revisions descend. Each but the first is encoded as its difference from the previous one.
 */
public final class RangeTombstoneBlock {

    /** The block is written in pieces of about this size. */
    private static final int PIECE_BYTES = 32 << 10;

    /** Lengths and a revision take about this many bytes of an entry. */
    private static final int ENTRY_OVERHEAD_BYTES = 8;

    private RangeTombstoneBlock() {}

    /** Appends bytes to the table. */
    interface Output {
        void write(ByteBuffer bytes) throws IOException;
    }

    /**
     * A block that has been written.
     *
     * @param handle its place
     * @param start start of the first fragment
     * @param end end of the last fragment
     * @param count number of range tombstones
     */
    record Written(BlockHandle handle, byte[] start, byte[] end, long count, long minRevision, long maxRevision) {}

    /**
     * Writes the block for the range tombstones in a range, piece by piece.
     *
     * @param end end of the range, exclusive, or null for no bound
     * @param offset offset of the block in the table
     * @return null if there are none. Then nothing was written
     */
    static @Nullable Written write(
            FragmentCursor ranges, byte[] start, byte @Nullable [] end, long tableId, long offset, Output output)
            throws IOException {
        Fragment first = ranges.first(start, end);
        if (first == null) {
            return null;
        }
        BlockBuilder block = new BlockBuilder();
        byte[] last = first.end();
        long count = 0;
        long minRevision = Long.MAX_VALUE;
        long maxRevision = 0;
        for (Fragment each = first; each != null; each = ranges.first(last, end)) {
            long[] revisions = each.revisions();
            add(block, each);
            last = each.end();
            count += revisions.length;
            minRevision = Math.min(minRevision, revisions[revisions.length - 1]);
            maxRevision = Math.max(maxRevision, revisions[0]);
            if (block.bufferedBytes() >= PIECE_BYTES) {
                output.write(block.drain());
            }
        }
        BlockHandle handle = new BlockHandle(offset, Math.addExact(block.sizeBytes(), BlockBuilder.TRAILER_BYTES));
        output.write(block.finish(tableId, offset));
        return new Written(handle, first.start(), last, count, minRevision, maxRevision);
    }

    /** Appends a fragment to a block. */
    public static void add(BlockBuilder block, Fragment fragment) {
        byte[] end = fragment.end();
        long[] revisions = fragment.revisions();
        ByteBuffer payload = ByteBuffer.allocate(5 + end.length + 10 * revisions.length);
        VarInt.put(payload, end.length);
        payload.put(end);
        VarInt.put(payload, revisions[0]);
        for (int i = 1; i < revisions.length; i++) {
            VarInt.put(payload, revisions[i - 1] - revisions[i]);
        }
        block.add(fragment.start(), fragment.start().length, payload.flip());
    }

    /** Estimates the size of a fragment's entry. */
    public static int bytesFor(Fragment fragment) {
        return ENTRY_OVERHEAD_BYTES + fragment.start().length + fragment.end().length + fragment.revisions().length;
    }

    /**
     * Reads a whole block into the heap, for tools.
     *
     * @param block a cursor on the block
     * @throws CorruptionException if it does not contain range tombstones
     */
    public static RangeTombstones decode(BlockCursor block) throws CorruptionException {
        List<Fragment> fragments = new ArrayList<>();
        try {
            for (boolean found = block.first(); found; found = block.next()) {
                fragments.add(fragment(Arrays.copyOf(block.keyBytes(), block.keyLength()), block.payload()));
            }
            return RangeTombstones.of(fragments);
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw block.damagedEntry(String.valueOf(e.getMessage()));
        }
    }

    /**
     * Decodes an entry.
     *
     * @throws IllegalArgumentException or {@link BufferUnderflowException} if it is malformed
     */
    static Fragment fragment(byte[] start, ByteBuffer payload) {
        byte[] end = new byte[endLength(payload)];
        payload.get(end);
        if (Arrays.compareUnsigned(start, end) >= 0) {
            throw new IllegalArgumentException("a range tombstone does not end after its start");
        }
        long[] revisions = new long[Math.max(1, payload.remaining())]; // Each revision takes at least one byte.
        int n = 0;
        do {
            revisions[n] = nextRevision(payload, n == 0 ? 0 : revisions[n - 1]);
            n++;
        } while (payload.hasRemaining());
        return new Fragment(start, end, Arrays.copyOf(revisions, n));
    }

    /**
     * Like {@link RangeTombstones#covering}, for the entry with the last start up to the key. Allocates nothing.
     *
     * @throws IllegalArgumentException or {@link BufferUnderflowException} if the entry is malformed
     */
    static long covering(ByteBuffer payload, byte[] key, long maxRevision) {
        int length = endLength(payload);
        int end = payload.arrayOffset() + payload.position();
        if (Arrays.compareUnsigned(key, 0, key.length, payload.array(), end, end + length) >= 0) {
            return 0;
        }
        payload.position(payload.position() + length);
        for (long revision = 0; payload.hasRemaining(); ) {
            revision = nextRevision(payload, revision);
            if (revision <= maxRevision) {
                return revision;
            }
        }
        return 0;
    }

    private static int endLength(ByteBuffer payload) {
        return VarInt.getInt(payload, payload.remaining() - 1);
    }

    /** @param previous 0 for the first revision */
    private static long nextRevision(ByteBuffer payload, long previous) {
        long number = VarInt.get(payload);
        long revision = previous == 0 ? number : previous - number;
        if (revision <= 0 || number <= 0) {
            throw new IllegalArgumentException("the revisions of a range tombstone do not descend");
        }
        return revision;
    }
}
