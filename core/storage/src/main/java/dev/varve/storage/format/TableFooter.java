package dev.varve.storage.format;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The last 64 bytes of a table.
 *
 * <pre>
 *  0  u64  offset of the meta index
 *  8  u32  its length, trailer included
 * 12  u32  levels of the index: 1 if the root points to data blocks
 * 16  u64  offset of the index's root
 * 24  u32  its length, trailer included
 * 28  u32  zero
 * 32  u64  number of entries
 * 40  u64  size of the file
 * 48  u32  zero
 * 52  u32  CRC32C of bytes 0 to 51, salted with table id and offset of the footer
 * 56  u64  magic "VARVEEND"
 * </pre>
 *
 * @param meta place of the meta index, which maps the names of meta blocks to their places
 * @param indexLevels levels of the index
 * @param root place of the index's root
 * @param entries number of entries
 */
public record TableFooter(BlockHandle meta, int indexLevels, BlockHandle root, long entries) {

    /** Size in bytes. */
    public static final int BYTES = 64;

    /** The meta block with the table's properties. */
    public static final String PROPERTIES = "properties";
    /** The meta block with the Bloom filter over the index keys. */
    public static final String BLOOM_FILTER = "filter.bloom";
    /** The meta block with the range tombstones. Only tables with range tombstones have it. */
    public static final String RANGE_TOMBSTONES = "!range-tombstones";
    /**
     * The meta block with the newest revision in each group of data blocks. Only tables with several groups have it.
     */
    public static final String NEWEST_REVISIONS = "revisions.newest";
    /**
     * The root of the tree of indexed deadlines. The number of its levels follows the handle. Only tables with such
     * deadlines have it.
     */
    public static final String DEADLINES = "deadlines";
    /**
     * First character of the names of critical meta blocks. A reader that does not know such a block must refuse the
     * table.
     */
    public static final char CRITICAL = '!';

    private static final long MAGIC = 0x444e454556524156L;
    private static final int CRC = 52;
    private static final int MAX_LEVELS = 8;

    /** Returns this footer with the root and the levels of another tree, which an entry of the meta index names. */
    public TableFooter withTree(BlockCursor metaIndex) throws CorruptionException {
        try {
            ByteBuffer payload = metaIndex.payload();
            BlockHandle treeRoot = BlockHandle.get(payload);
            int levels = VarInt.getInt(payload, MAX_LEVELS);
            if (levels > 0 && treeRoot.fits(meta.offset())) {
                return new TableFooter(meta, levels, treeRoot, entries);
            }
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw metaIndex.damagedEntry(String.valueOf(e.getMessage()));
        }
        throw metaIndex.damagedEntry("a tree has no levels, or lies outside the table");
    }

    /** The footer as bytes, for a file of the given size. */
    public ByteBuffer encode(long tableId, long fileSize) {
        ByteBuffer b = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
        b.putLong(0, meta.offset())
                .putInt(8, meta.length())
                .putInt(12, indexLevels)
                .putLong(16, root.offset())
                .putInt(24, root.length())
                .putLong(32, entries)
                .putLong(40, fileSize)
                .putLong(56, MAGIC);
        return b.putInt(CRC, Checksum.of(b, 0, CRC) ^ Checksum.salt(tableId, fileSize - BYTES));
    }

    /**
     * Reads a footer from index 0.
     *
     * @param fileSize size of the file that ends with the footer
     */
    public static TableFooter decode(ByteBuffer bytes, FileName name, long fileSize) throws CorruptionException {
        ByteBuffer b = bytes.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        long at = fileSize - BYTES;
        if (b.limit() < BYTES || b.getLong(56) != MAGIC) {
            throw new CorruptionException(name.toString(), at, "the table has no footer: it was not finished");
        }
        if (b.getInt(CRC) != (Checksum.of(b, 0, CRC) ^ Checksum.salt(name.id(), at)) || b.getLong(40) != fileSize) {
            throw new CorruptionException(name.toString(), at, "the footer's checksum or size does not match");
        }
        TableFooter footer = new TableFooter(
                new BlockHandle(b.getLong(0), b.getInt(8)),
                b.getInt(12),
                new BlockHandle(b.getLong(16), b.getInt(24)),
                b.getLong(32));
        if (!footer.meta.fits(at)
                || !footer.root.fits(at)
                || footer.indexLevels < 1
                || footer.indexLevels > MAX_LEVELS) {
            throw new CorruptionException(name.toString(), at, "the footer points outside the table");
        }
        return footer;
    }
}
