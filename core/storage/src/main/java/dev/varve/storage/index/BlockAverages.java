package dev.varve.storage.index;

import dev.varve.storage.format.BlockCursor;
import dev.varve.storage.format.BlockHandle;
import java.io.IOException;
import java.nio.BufferUnderflowException;

/**
 * What a data block of a table holds on average, measured on a few blocks.
 *
 * <p>A sample would miss a few large values among many small ones. But the manifest knows how many bytes a table points
 * to. If the measured blocks do not explain that sum, the table is {@linkplain #uneven uneven}.
 *
 * @param entries the entries of a block
 * @param bytes the size of their keys and values, wherever the values are stored
 * @param unexplainedBytes the difference between that sum and what the measured blocks predict
 */
record BlockAverages(long entries, long bytes, long unexplainedBytes) {

    private static final int MEASURED_BLOCKS = 32;

    /** The part of a table's bytes that the measured blocks may fail to explain. */
    private static final double TOLERANCE = 0.04;

    /** No block of the table stands for the bytes of others, so a sample of bytes has to read all. */
    private static BlockAverages uneven(long entries) {
        return new BlockAverages(entries, Long.MAX_VALUE, Long.MAX_VALUE);
    }

    static BlockAverages measure(OpenTable table, TableInfo info) throws IOException {
        IndexPath path = new IndexPath(table);
        long blocks = 0;
        for (boolean found = path.first(); found; found = path.next()) {
            blocks++;
        }
        long entries = Math.ceilDiv(info.entries(), blocks);
        if (blocks < 2 * MEASURED_BLOCKS) {
            return uneven(entries); // Measuring would cost as much as it saves.
        }
        Sums sums = new Sums();
        int measured = 0;
        long block = 0;
        for (boolean found = path.first(); found; found = path.next()) {
            if (block++ == (2L * measured + 1) * blocks / (2 * MEASURED_BLOCKS)) {
                sums.add(table, path.data());
                measured++;
            }
        }
        double scale = (double) blocks / measured;
        long unexplained = Math.abs(Math.round(scale * sums.pointedTo) - info.pointedBytes());
        return unexplained > TOLERANCE * scale * sums.bytes
                ? uneven(entries)
                : new BlockAverages(entries, Math.ceilDiv(sums.bytes, measured), unexplained);
    }

    private static final class Sums {
        long bytes;
        long pointedTo;

        void add(OpenTable table, BlockHandle handle) throws IOException {
            BlockCursor block =
                    new BlockCursor(table.blocks().read(handle), table.blocks().name(), handle.offset());
            try {
                for (boolean found = block.first(); found; found = block.next()) {
                    IndexEntry entry = EntryCodec.get(block.payload(), table.segments());
                    int keyLength = block.keyLength() - IndexKey.prefixLength(block.keyBytes());
                    bytes += block.keyLength() + entry.valueLength();
                    pointedTo += entry.kind() == EntryKind.POINTER ? entry.frameBytes(keyLength) : 0;
                }
            } catch (IllegalArgumentException | BufferUnderflowException e) {
                throw block.damagedEntry(String.valueOf(e.getMessage()));
            }
        }
    }
}
