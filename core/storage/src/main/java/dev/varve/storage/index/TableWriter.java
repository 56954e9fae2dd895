package dev.varve.storage.index;

import dev.varve.storage.format.BlockBuilder;
import dev.varve.storage.format.BlockHandle;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.CompressionBackoff;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.format.TableFooter;
import dev.varve.storage.format.VarInt;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.SegmentSet;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Writes a sorted table: data blocks, the index from its lowest level up to its root, meta blocks, and footer.
 *
 * <p>The index is a static B-tree. Each of its entries has the last key of a block and the place of that block. Not
 * thread-safe.
 */
public final class TableWriter {

    /**
     * Largest size of a block, so that it fits into a frame of the cache. Only a block with a single entry may be
     * larger.
     */
    private static final int BLOCK_BYTES = BlockCache.FRAME_BYTES;

    /** A restart at every fourth key. So a lookup compares few keys, and these lie close together. */
    static final int RESTART_INTERVAL = 4;

    /**
     * Smallest number of entries in an index block, whatever the length of the keys. It bounds the number of levels.
     */
    private static final int MIN_INDEX_ENTRIES = 16;

    /**
     * Number of data blocks in a group of {@link RevisionGroups}. With smaller groups, a cursor iterates over fewer
     * hidden entries.
     */
    static final int GROUP_BLOCKS = 16;

    /** The versions of the format that brought deadlines, attributes, indexed deadlines and origins. */
    private static final int DEADLINES_VERSION = 3;

    private static final int ATTRIBUTES_VERSION = 4;
    private static final int INDEXED_VERSION = 5;
    private static final int ORIGINS_VERSION = 6;

    private static final int BUFFER_BYTES = 256 << 10;

    private final StoreFile file;
    private final StoreId storeId;
    private final long id;
    private final TableSegments.Builder segments;
    private final Codec codec;
    private final BlockBuilder data = new BlockBuilder(RESTART_INTERVAL);
    private final List<IndexItem> blocks = new ArrayList<>();
    private final ByteBuffer handle = ByteBuffer.allocate(24);
    private final ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
    private ByteBuffer payload = ByteBuffer.allocate(4 << 10).order(ByteOrder.LITTLE_ENDIAN);
    private final BlockBuilder newestRevisions = new BlockBuilder();
    private final DeadlineRecords deadlines = new DeadlineRecords();

    /** The newest revision in the current group of data blocks. */
    private long groupRevision;

    private long indexKeyBytes;

    private final CompressionBackoff backoff = new CompressionBackoff();

    private long offset;
    private long[] hashes = new long[1024];
    private int keys;
    private byte[] smallest = new byte[0];
    private byte[] largest = new byte[0];
    private long entries;
    private long tombstones;
    private long rows;
    private long minRevision = Long.MAX_VALUE;
    private long maxRevision;
    private long lastRevision;

    /** The flags of all entries together. Older readers do not understand deadlines, attributes or origins. */
    private int flags;

    /** The last key of a block, and the place of the block. */
    private record IndexItem(byte[] lastKey, BlockHandle block) {}

    /** The root of an index, and the number of its levels. */
    private record Tree(BlockHandle root, int levels) {}

    /**
     * @param file a new file
     * @param id the table's id
     * @param segments the segments that entries point to
     * @param codec compresses the data blocks
     * @param clusterLevel the {@link ClusterLevel} of the store, which limits the version of the table
     */
    public TableWriter(StoreFile file, StoreId storeId, long id, SegmentSet segments, Codec codec, int clusterLevel)
            throws IOException {
        this.file = file;
        this.storeId = storeId;
        this.id = id;
        this.segments = new TableSegments.Builder(segments, clusterLevel >= ClusterLevel.VERSION_0_7);
        this.codec = codec;
        write(new FileHeader(FileKind.TABLE, storeId, id).encode());
    }

    /**
     * Adds an entry.
     *
     * @param key index key, from index 0 to {@code keyLength}
     * @throws IllegalArgumentException if the entry does not follow the last one in index order; then nothing was added
     */
    public void add(byte[] key, int keyLength, IndexEntry entry) throws IOException {
        int order = entries == 0 ? -1 : Arrays.compareUnsigned(largest, 0, largest.length, key, 0, keyLength);
        if (order > 0 || (order == 0 && entry.revision() >= lastRevision)) {
            throw new IllegalArgumentException(
                    "entry " + entries + " does not follow the previous entry in index order");
        }
        long segment = 0;
        if (entry.kind() == EntryKind.POINTER) {
            long frameBytes = entry.frameBytes(keyLength - IndexKey.prefixLength(key));
            segment = segments.add(LogPosition.segmentNumber(entry.position()), frameBytes);
        }
        int needed = EntryCodec.MAX_FIXED_BYTES + (entry.value() == null ? 0 : entry.value().length);
        if (payload.capacity() < needed) {
            payload = ByteBuffer.allocate(needed).order(ByteOrder.LITTLE_ENDIAN);
        }
        EntryCodec.put(payload.clear(), entry, segment, LogPosition.offset(entry.position()));
        payload.flip();
        if (!data.hasRoom(keyLength, payload.remaining(), BLOCK_BYTES)) {
            finishData();
        }
        count(key, keyLength, order < 0, entry);
        data.add(key, keyLength, payload);
    }

    private void count(byte[] key, int keyLength, boolean newKey, IndexEntry entry) {
        if (newKey) {
            largest = Arrays.copyOf(key, keyLength);
            if (entries == 0) {
                smallest = largest;
            }
            if (keys == hashes.length) {
                hashes = Arrays.copyOf(hashes, 2 * keys);
            }
            hashes[keys++] = BloomFilter.hash(key, keyLength);
        }
        entries++;
        rows += IndexKey.isRow(key, keyLength) ? 1 : 0;
        lastRevision = entry.revision();
        flags |= entry.flags();
        if (entry.isIndexed()) {
            deadlines.add(entry.deadlineMicros(), blocks.size(), data.entries() / RESTART_INTERVAL);
        }
        tombstones += entry.isTombstone() ? 1 : 0;
        minRevision = Math.min(minRevision, entry.revision());
        maxRevision = Math.max(maxRevision, entry.revision());
        groupRevision = Math.max(groupRevision, entry.revision());
    }

    private void finishBlock(BlockBuilder builder, List<IndexItem> level) throws IOException {
        byte[] lastKey = builder.lastKey();
        level.add(new IndexItem(lastKey, writeBlock(builder)));
    }

    private void finishData() throws IOException {
        byte[] lastKey = data.lastKey();
        int plainBytes = data.sizeBytes();
        ByteBuffer block = backoff.tries() ? data.finishCompressed(codec, id, offset) : data.finish(id, offset);
        backoff.written(block.remaining() < plainBytes);
        blocks.add(new IndexItem(lastKey, writeBlock(block)));
        indexKeyBytes += lastKey.length;
        if (blocks.size() % GROUP_BLOCKS == 0) {
            endGroup();
        }
    }

    private void endGroup() {
        RevisionGroups.add(newestRevisions, blocks.getLast().lastKey, groupRevision);
        groupRevision = 0;
    }

    private BlockHandle writeBlock(BlockBuilder builder) throws IOException {
        return writeBlock(builder.finish(id, offset));
    }

    private BlockHandle writeBlock(ByteBuffer sealed) throws IOException {
        BlockHandle written = new BlockHandle(offset, sealed.remaining());
        write(sealed);
        return written;
    }

    private void write(ByteBuffer bytes) throws IOException {
        if (bytes.remaining() > buffer.remaining()) {
            drain();
        }
        int length = bytes.remaining();
        if (length > buffer.capacity()) {
            file.write(bytes, offset);
        } else {
            buffer.put(bytes);
        }
        offset += length;
    }

    private void drain() throws IOException {
        buffer.flip();
        file.write(buffer, offset - buffer.remaining());
        buffer.clear();
    }

    /** Size of the file if it ended here, without index and filter. */
    public long sizeBytes() {
        return offset + data.sizeBytes() + deadlines.sizeBytes();
    }

    /** Size of the keys for the index, which stay in the heap until the table is finished. */
    public long indexKeyBytes() {
        return indexKeyBytes;
    }

    /** The smallest key greater than the last one. A table that ends here cuts range tombstones at this key. */
    public byte[] behindLast() {
        return Arrays.copyOf(largest, largest.length + 1);
    }

    /** True if the last entry has this key. */
    public boolean endsWith(byte[] key, int keyLength) {
        return entries > 0 && Arrays.equals(largest, 0, largest.length, key, 0, keyLength);
    }

    /**
     * Writes the rest of the table and fsyncs the file. The caller must fsync the directory.
     *
     * @return the metadata for the manifest
     * @throws IllegalStateException if there is no entry
     */
    public TableInfo finish() throws IOException {
        return finish(RangeTombstones.NONE);
    }

    /**
     * Writes range tombstones and the rest of the table, and fsyncs the file. The caller must fsync the directory.
     *
     * @return the metadata for the manifest
     * @throws IllegalStateException if there is neither an entry nor a range tombstone
     */
    public TableInfo finish(FragmentSource ranges) throws IOException {
        return finish(ranges.cursor(), new byte[0], null);
    }

    /**
     * Like {@link #finish(FragmentSource)}, with the range tombstones from {@code start} to before {@code end}.
     *
     * @param end null for no bound
     */
    public TableInfo finish(FragmentCursor ranges, byte[] start, byte @Nullable [] end) throws IOException {
        if (data.entries() > 0) {
            finishData();
        }
        return finish(writeIndex(blocks), ranges, start, end);
    }

    /** Writes the index of some blocks, from its lowest level up to its root. */
    private Tree writeIndex(List<IndexItem> leaves) throws IOException {
        int levels = 1;
        List<IndexItem> level = leaves;
        BlockBuilder index = new BlockBuilder(RESTART_INTERVAL);
        while (true) {
            List<IndexItem> above = new ArrayList<>();
            for (IndexItem item : level) {
                item.block.put(handle.clear());
                handle.flip();
                if (index.entries() >= MIN_INDEX_ENTRIES
                        && !index.hasRoom(item.lastKey.length, handle.remaining(), BLOCK_BYTES)) {
                    finishBlock(index, above);
                }
                index.add(item.lastKey, item.lastKey.length, handle);
            }
            if (index.entries() > 0 || level.isEmpty()) {
                finishBlock(index, above);
            }
            if (above.size() == 1) {
                return new Tree(above.getFirst().block, levels);
            }
            level = above;
            levels++;
        }
    }

    /** Extends the table's bounds to cover its range tombstones. */
    private void cover(RangeTombstoneBlock.Written ranges) {
        smallest = entries == 0 ? ranges.start() : RangeTombstones.earlier(ranges.start(), smallest);
        largest = RangeTombstones.later(lastBelow(ranges.end()), largest);
        maxRevision = Math.max(maxRevision, ranges.maxRevision());
        minRevision = Math.min(minRevision, ranges.minRevision());
    }

    /** The last key below a bound if there is one, otherwise the bound. */
    private static byte[] lastBelow(byte[] end) {
        return end[end.length - 1] == 0 ? Arrays.copyOf(end, end.length - 1) : end;
    }

    /** Writes the blocks with the records of the deadlines, and adds their places to a list. */
    private DeadlineSpan writeDeadlines(List<IndexItem> leaves) throws IOException {
        BlockBuilder leaf = new BlockBuilder();
        DeadlineSpan span = deadlines.finish(number -> blocks.get(number).block, (key, length) -> {
            if (!leaf.hasRoom(key.length, length.remaining(), BLOCK_BYTES)) {
                finishBlock(leaf, leaves);
            }
            leaf.add(key, key.length, length);
        });
        if (leaf.entries() > 0) {
            finishBlock(leaf, leaves);
        }
        return span;
    }

    private TableInfo finish(Tree index, FragmentCursor source, byte[] start, byte @Nullable [] end)
            throws IOException {
        SortedMap<String, BlockHandle> meta = new TreeMap<>();
        List<IndexItem> leaves = new ArrayList<>();
        DeadlineSpan span = writeDeadlines(leaves);
        Tree ofDeadlines = leaves.isEmpty() ? null : writeIndex(leaves);
        if (ofDeadlines != null) {
            meta.put(TableFooter.DEADLINES, ofDeadlines.root);
        }
        RangeTombstoneBlock.Written ranges = RangeTombstoneBlock.write(source, start, end, id, offset, this::write);
        if (ranges != null) {
            cover(ranges);
            meta.put(TableFooter.RANGE_TOMBSTONES, ranges.handle());
        } else if (entries == 0) {
            throw new IllegalStateException("a table needs an entry or a range tombstone");
        }
        if (blocks.size() > GROUP_BLOCKS) {
            if (groupRevision > 0) {
                endGroup();
            }
            meta.put(TableFooter.NEWEST_REVISIONS, writeBlock(newestRevisions));
        }
        ByteBuffer filter = BloomFilter.build(hashes, keys);
        ByteBuffer sealed = ByteBuffer.allocate(filter.remaining() + BlockBuilder.TRAILER_BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(filter);
        meta.put(TableFooter.BLOOM_FILTER, writeBlock(BlockBuilder.seal(sealed, id, offset)));
        meta.put(TableFooter.PROPERTIES, writeProperties());
        BlockBuilder metaIndex = new BlockBuilder();
        meta.forEach((name, block) -> {
            block.put(handle.clear());
            if (ofDeadlines != null && name.equals(TableFooter.DEADLINES)) {
                VarInt.put(handle, ofDeadlines.levels);
            }
            byte[] key = name.getBytes(StandardCharsets.UTF_8);
            metaIndex.add(key, key.length, handle.flip());
        });
        BlockHandle metaHandle = writeBlock(metaIndex);
        long size = offset + TableFooter.BYTES;
        write(new TableFooter(metaHandle, index.levels, index.root, entries).encode(id, size));
        drain();
        if (segments.hasGroups() || (flags & (Frames.EXPIRES | Frames.ATTRIBUTES | Frames.ORIGIN)) != 0) {
            file.write(new FileHeader(FileKind.TABLE, storeId, id).encode(version()), 0);
        }
        file.sync();
        return new TableInfo(
                id,
                size,
                entries,
                tombstones,
                ranges == null ? 0 : ranges.count(),
                smallest,
                largest,
                minRevision,
                maxRevision,
                segmentBytes().total(),
                0,
                rows,
                span);
    }

    /** The number of bytes that the entries point to in each segment. */
    public SegmentBytes segmentBytes() {
        return segments.bytes();
    }

    /** The oldest version of the format that can express all entries. */
    private int version() {
        if (segments.hasGroups()) {
            return SegmentNames.GROUPS_VERSION;
        }
        if ((flags & Frames.ORIGIN) != 0) {
            return ORIGINS_VERSION;
        }
        if ((flags & Frames.INDEXED) != 0) {
            return INDEXED_VERSION;
        }
        return (flags & Frames.ATTRIBUTES) != 0 ? ATTRIBUTES_VERSION : DEADLINES_VERSION;
    }

    private BlockHandle writeProperties() throws IOException {
        BlockBuilder properties = new BlockBuilder();
        add(properties, TableProperties.ENTRIES, number(entries));
        add(properties, TableProperties.LARGEST_KEY, ByteBuffer.wrap(largest));
        add(properties, TableProperties.SMALLEST_KEY, ByteBuffer.wrap(smallest));
        add(properties, TableProperties.MAX_REVISION, number(maxRevision));
        add(properties, TableProperties.MIN_REVISION, number(minRevision));
        add(properties, TableProperties.SEGMENTS, segments.property());
        add(properties, TableProperties.TOMBSTONES, number(tombstones));
        return writeBlock(properties);
    }

    private static void add(BlockBuilder properties, String name, ByteBuffer value) {
        byte[] key = name.getBytes(StandardCharsets.UTF_8);
        properties.add(key, key.length, value);
    }

    private static ByteBuffer number(long value) {
        ByteBuffer bytes = ByteBuffer.allocate(10);
        VarInt.put(bytes, value);
        return bytes.flip();
    }
}
