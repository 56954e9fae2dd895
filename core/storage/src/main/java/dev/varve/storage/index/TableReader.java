package dev.varve.storage.index;

import dev.varve.storage.format.BlockCursor;
import dev.varve.storage.format.BlockHandle;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.format.TableFooter;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.io.FileCache;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.Misses;
import dev.varve.storage.io.ScanGuard;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.SegmentSet;
import java.io.Closeable;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.function.LongToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Reads a sorted table. Nothing is read before the first use. From then on the table's filter (1.25 bytes a key) stays
 * in memory, as long as {@link FilterMemory} has room for it. Without a filter, each lookup of an absent key searches a
 * block. Index blocks, data blocks and range tombstones go through the cache. Thread-safe.
 */
public final class TableReader implements Closeable {

    /** The number of a segment that the store does not have. Reading a value from it is an error. */
    static final int UNKNOWN_SEGMENT = Integer.MAX_VALUE;

    /** Number of entries between two progress reports of a verification. */
    private static final int VERIFY_STEP = 4096;

    /** In a table of fewer blocks, the place of a key within its block matters. Its values may be gigabytes. */
    private static final int FEW_BLOCKS = 16;

    /** The size of one read of a sample. Larger reads would mostly fetch blocks that the sample skips. */
    private static final int SAMPLE_PIECE_BYTES = 16 << 10;

    private final FileSystem files;
    private final FileCache fileCache;
    private final Path path;
    private final FileName name;
    private final StoreId storeId;
    private final LongToIntFunction segmentNumbers;
    private final TableInfo info;
    private final BlockCache cache;
    private final long cacheNumber;
    private final TableDeadlines deadlines;
    private final TableRanges ranges;
    private final FilterMemory.Slot filter;
    private volatile @Nullable OpenTable loaded;
    private volatile boolean closed;

    /** The block of its {@link RevisionGroups}, opened on first use. */
    private volatile @Nullable PagedBlock revisionGroups;

    /** Measured on first use. */
    private volatile @Nullable BlockAverages averages;

    /** Creates a reader with a cache that no other store uses. */
    public TableReader(
            FileSystem files, Path directory, StoreId storeId, TableInfo info, SegmentSet segments, BlockCache cache) {
        this(files, directory, storeId, info, segments, cache, 0);
    }

    /**
     * @param directory directory of the table
     * @param info the metadata of the table in the manifest
     * @param segments the segments that its entries point to
     * @param cache the cache for its blocks
     * @param store the {@linkplain KeyCache#store number of its store} in that cache
     */
    public TableReader(
            FileSystem files,
            Path directory,
            StoreId storeId,
            TableInfo info,
            SegmentSet segments,
            BlockCache cache,
            long store) {
        Path path = directory.resolve(new FileName(FileKind.TABLE, info.id()).toString());
        this(files, segments.fileCache(), path, storeId, info, id -> numberIn(segments, id), cache, store);
    }

    /**
     * Creates a reader of a copy that belongs to no open store.
     *
     * @param segmentNumbers gives each segment's id the number that the positions of entries will have
     */
    public static TableReader ofCopy(
            FileSystem files,
            Path copy,
            StoreId storeId,
            TableInfo info,
            LongToIntFunction segmentNumbers,
            BlockCache cache) {
        return new TableReader(files, new FileCache(), copy, storeId, info, segmentNumbers, cache, 0);
    }

    private TableReader(
            FileSystem files,
            FileCache fileCache,
            Path path,
            StoreId storeId,
            TableInfo info,
            LongToIntFunction segmentNumbers,
            BlockCache cache,
            long store) {
        this.files = files;
        this.fileCache = fileCache;
        this.name = new FileName(FileKind.TABLE, info.id());
        this.path = path;
        this.storeId = storeId;
        this.segmentNumbers = segmentNumbers;
        this.info = info;
        this.cache = cache;
        this.cacheNumber = cache.newFile(store);
        this.filter = cache.filters().newSlot();
        this.deadlines = new TableDeadlines(info.deadlines(), this::load);
        this.ranges = new TableRanges(
                info.rangeTombstones(), cache, guard -> load(guard).ranges());
    }

    private static int numberIn(SegmentSet segments, long id) {
        var segment = segments.find(id);
        return segment == null ? UNKNOWN_SEGMENT : segment.number();
    }

    /** The metadata of the table in the manifest. */
    public TableInfo info() {
        return info;
    }

    /** The name of its file. */
    public FileName name() {
        return name;
    }

    /** Records the level of the table, which decides whether it gets memory for its filter. */
    public void setLevel(int level) {
        filter.setLevel(level);
    }

    /** The indexed deadlines of its entries. */
    public DeadlineSource deadlines() {
        return deadlines;
    }

    /** Opens the table if it has rows of collections, so that resident lookups can read it. */
    public void openForRows() {
        try {
            if (IndexKey.isRow(info.largestKey(), info.largestKey().length)) {
                var _ = load();
            }
        } catch (IOException e) {
            // The next reader tries again, and reports the failure.
        }
    }

    private OpenTable load(ScanGuard guard) throws IOException {
        if (loaded == null) {
            guard.beforeDisk();
        }
        return load();
    }

    private OpenTable load() throws IOException {
        OpenTable done = loaded;
        if (done != null) {
            return done;
        }
        synchronized (this) {
            done = loaded;
            if (done == null) {
                done = read();
                loaded = done;
            }
            return done;
        }
    }

    private OpenTable read() throws IOException {
        FileCache.Opener opener = CorruptionException.reporting(name, () -> files.openForRead(path));
        StoreFile file = fileCache.adopt(opener.open(), opener);
        try {
            long size = file.size();
            BlockFile blocks = new BlockFile(
                    file, name, size, cache, cacheNumber, cache.demand().open(info));
            ByteBuffer header = ByteBuffer.allocate(FileHeader.BYTES);
            blocks.read(header, 0);
            FileHeader.check(header.flip(), name, storeId);
            if (size != info.sizeBytes()) {
                throw new CorruptionException(
                        name.toString(), size, "the file should have " + info.sizeBytes() + " bytes");
            }
            ByteBuffer footerBytes = ByteBuffer.allocate(TableFooter.BYTES);
            blocks.read(footerBytes, size - TableFooter.BYTES);
            TableFooter footer = TableFooter.decode(footerBytes.flip(), name, size);
            file.expectFrequentReads();
            return readMeta(blocks, footer, FileHeader.oldestVersion(header));
        } catch (IOException | RuntimeException | Error e) {
            file.close();
            throw e;
        }
    }

    private OpenTable readMeta(BlockFile file, TableFooter footer, int version) throws IOException {
        BlockHandle filterBlock = null;
        TableSegments segments = null;
        BlockHandle revisions = null;
        TableFooter deadlineTree = null;
        PagedBlock rangeBlock = null;
        BlockCursor meta =
                new BlockCursor(file.read(footer.meta()), name, footer.meta().offset());
        for (boolean found = meta.first(); found; found = meta.next()) {
            String block = new String(meta.keyBytes(), 0, meta.keyLength(), StandardCharsets.UTF_8);
            if (block.equals(TableFooter.BLOOM_FILTER)) {
                filterBlock = handle(meta);
            } else if (block.equals(TableFooter.PROPERTIES)) {
                segments = TableSegments.read(file, handle(meta), version, segmentNumbers);
            } else if (block.equals(TableFooter.NEWEST_REVISIONS)) {
                revisions = handle(meta);
            } else if (block.equals(TableFooter.DEADLINES)) {
                deadlineTree = footer.withTree(meta);
            } else if (block.equals(TableFooter.RANGE_TOMBSTONES)) {
                rangeBlock = new PagedBlock(file, handle(meta));
            } else if (!block.isEmpty() && block.charAt(0) == TableFooter.CRITICAL) {
                throw new UnsupportedVersionException(
                        name + " needs a newer Varve: it has a meta block named " + block);
            }
        }
        if (filterBlock == null || segments == null || (deadlineTree == null && deadlines.count() > 0)) {
            throw new CorruptionException(name.toString(), footer.meta().offset(), "a meta block is missing");
        }
        if ((rangeBlock == null) != (info.rangeTombstones() == 0)) {
            throw new CorruptionException(
                    name.toString(),
                    footer.meta().offset(),
                    "it has " + (rangeBlock == null ? "0" : "some") + " range tombstones instead of "
                            + info.rangeTombstones());
        }
        readFilter(file, filterBlock);
        filter.charge((long) Long.BYTES * segments.names().groups().length
                + (rangeBlock == null ? 0 : rangeBlock.residentBytes()));
        return new OpenTable(file, footer, segments, rangeBlock, revisions, deadlineTree);
    }

    private void readFilter(BlockFile file, BlockHandle handle) throws IOException {
        if (!filter.reserve(handle.length())) {
            return;
        }
        try {
            filter.fill(BloomFilter.read(file.read(handle)).copyOffHeap());
        } catch (IOException | RuntimeException | Error e) {
            filter.release();
            if (e instanceof IllegalArgumentException) {
                throw new CorruptionException(name.toString(), handle.offset(), String.valueOf(e.getMessage()));
            }
            throw e;
        }
    }

    /** Reads how many bytes the table points to in each segment. Reads nothing if it has no pointers. */
    public SegmentBytes segmentBytes() throws IOException {
        if (info.pointedBytes() == 0) {
            return SegmentBytes.NONE;
        }
        OpenTable table = load();
        return table.segments().bytes(table.blocks());
    }

    private BlockHandle handle(BlockCursor index) throws CorruptionException {
        try {
            BlockHandle handle = BlockHandle.get(index.payload());
            if (handle.fits(info.sizeBytes())) {
                return handle;
            }
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw index.damagedEntry(String.valueOf(e.getMessage()));
        }
        throw index.damagedEntry("a block handle points outside the table");
    }

    /** Like {@link #get(byte[], long, long, boolean, Misses)}, and notes no miss. */
    public @Nullable IndexEntry get(byte[] indexKey, long hash, long maxRevision, boolean resident) throws IOException {
        return get(indexKey, hash, maxRevision, resident, null);
    }

    /**
     * The newest entry of a key whose revision is at most {@code maxRevision}.
     *
     * <p>The method is long on purpose: the JVM then compiles it once, and not again inside each of its callers.
     *
     * @param hash {@link BloomFilter#hash} of the index key
     * @param resident true to read only from memory
     * @param misses receives the block that is not in memory, if its place is known
     * @return the entry; null if there is none; {@link IndexEntry#COLD} if {@code resident} is set and a block is not
     *     in memory
     */
    public @Nullable IndexEntry get(
            byte[] indexKey, long hash, long maxRevision, boolean resident, @Nullable Misses misses)
            throws IOException {
        if (maxRevision < info.minRevision() || !hasInRange(indexKey)) {
            return null;
        }
        if (resident && loaded == null) {
            return IndexEntry.COLD;
        }
        OpenTable table = load();
        if (!filter.mayContain(hash)) {
            return null;
        }
        BlockAccess access = cache.access().take();
        try {
            if (!access.descend(table, indexKey, indexKey.length, resident)) {
                return access.isCold() ? missed(table, access, misses) : null;
            }
            long offset = access.dataOffset();
            while (true) {
                if (!access.open(table.blocks(), offset, access.dataLength(), resident)) {
                    return missed(table, access, misses);
                }
                try {
                    IndexEntry entry = null;
                    boolean found = access.seek(indexKey, indexKey.length);
                    boolean exact = found && access.isExact();
                    while (exact && EntryCodec.revision(access.payload()) > maxRevision) {
                        found = !access.isAtEnd();
                        exact = found && access.nextVersion();
                    }
                    if (exact) {
                        entry = EntryCodec.get(access.payload(), table.segments());
                    }
                    if (access.holds()) {
                        if (entry != null && KeyCache.replacesBlock(indexKey, entry)) {
                            cache.discount(cacheNumber, offset);
                        }
                        return entry != null || found ? entry : findBehind(table, indexKey, maxRevision, resident);
                    }
                } catch (IllegalArgumentException | IndexOutOfBoundsException | BufferUnderflowException e) {
                    if (access.holds()) {
                        throw table.blocks().damaged(offset, e.getMessage());
                    }
                } catch (UnsupportedVersionException e) {
                    if (access.holds()) {
                        throw e;
                    }
                }
            }
        } finally {
            cache.access().giveBack(access);
        }
    }

    private static IndexEntry missed(OpenTable table, BlockAccess access, @Nullable Misses misses) {
        if (misses != null) {
            misses.add(table.blocks().file(), access.dataOffset(), access.dataLength());
        }
        return IndexEntry.COLD;
    }

    private boolean hasInRange(byte[] indexKey) {
        return info.entries() > 0
                && Arrays.compareUnsigned(indexKey, info.smallestKey()) >= 0
                && Arrays.compareUnsigned(indexKey, info.largestKey()) <= 0;
    }

    /**
     * True if the table has an entry of the key. Usually only the filter is asked, which also returns true for about
     * one in eighty absent keys.
     *
     * @param hash {@link BloomFilter#hash} of the index key
     */
    public boolean mayHold(byte[] indexKey, long hash) throws IOException {
        if (!hasInRange(indexKey)) {
            return false;
        }
        var _ = load();
        return filter.hasFilter()
                ? filter.mayContain(hash)
                : closed || get(indexKey, hash, Long.MAX_VALUE, false) != null;
    }

    /** True if {@link #mayHold} can answer for the key without reading the file. */
    public boolean answersFromMemory(byte[] indexKey) {
        return filter.hasFilter() || !hasInRange(indexKey);
    }

    /**
     * Estimates what part of the table lies in a range of keys, 0 to 1, from the offsets of the range's bounds in the
     * file.
     *
     * @param start first index key
     * @param end end of the range, exclusive
     */
    public double shareOf(byte[] start, byte[] end) throws IOException {
        boolean fromFirst = Arrays.compareUnsigned(start, info.smallestKey()) <= 0;
        boolean toLast = Arrays.compareUnsigned(end, info.largestKey()) > 0;
        if (info.entries() == 0
                || Arrays.compareUnsigned(start, info.largestKey()) > 0
                || Arrays.compareUnsigned(end, info.smallestKey()) <= 0) {
            return 0;
        }
        double from = fromFirst ? 0 : place(start);
        return Math.max(0, (toLast ? 1 : place(end)) - from);
    }

    /** The place of a key in the file, from 0 to 1. */
    private double place(byte[] indexKey) throws IOException {
        OpenTable table = load();
        BlockAccess access = cache.access().take();
        try {
            if (!access.descend(table, indexKey, indexKey.length, false)) {
                return 1;
            }
            BlockHandle block = new BlockHandle(access.dataOffset(), access.dataLength());
            boolean isLargePart = (long) FEW_BLOCKS * block.length() > info.sizeBytes();
            return (block.offset() + (isLargePart ? block.length() * place(table, block, indexKey) : 0))
                    / info.sizeBytes();
        } finally {
            cache.access().giveBack(access);
        }
    }

    /** The place of a key in a data block, from 0 to 1. */
    private double place(OpenTable table, BlockHandle handle, byte[] indexKey) throws IOException {
        BlockCursor block = new BlockCursor(table.blocks().read(handle), name, handle.offset());
        int entries = 0;
        int before = 0;
        for (boolean found = block.first(); found; found = block.next()) {
            entries++;
            if (Arrays.compareUnsigned(block.keyBytes(), 0, block.keyLength(), indexKey, 0, indexKey.length) < 0) {
                before++;
            }
        }
        return (double) before / Math.max(1, entries);
    }

    /** Continues a lookup in the next blocks, which may have further versions of the key. */
    private static @Nullable IndexEntry findBehind(OpenTable table, byte[] indexKey, long maxRevision, boolean resident)
            throws IOException {
        if (resident) {
            return IndexEntry.COLD;
        }
        IndexCursor cursor = cursor(table);
        for (boolean found = cursor.seek(indexKey); found; found = cursor.next()) {
            if (!Arrays.equals(cursor.keyBytes(), 0, cursor.keyLength(), indexKey, 0, indexKey.length)) {
                return null;
            }
            if (cursor.revision() <= maxRevision) {
                return cursor.entry();
            }
        }
        return null;
    }

    private static IndexCursor cursor(OpenTable table) {
        return new TableCursor(table, ScanGuard.NONE);
    }

    /** The range tombstones. Using them reads nothing if the manifest says that there are none. */
    public TableRanges rangeTombstones() {
        return ranges;
    }

    /**
     * Checks whether a range tombstone hides all entries of this table around a key. Narrows the stretch to the part
     * for which the answer holds.
     *
     * @param tombstone revision of the newest range tombstone of the stretch
     * @return true if it hides all entries of this table in the stretch
     */
    public boolean hides(Stretch stretch, byte[] key, int length, long tombstone, ScanGuard guard) throws IOException {
        if (tombstone > info.maxRevision()) {
            return true;
        }
        PagedBlock groups = tombstone < info.minRevision() ? null : revisionGroups(guard);
        return groups != null && RevisionGroups.narrow(groups, stretch, key, length, tombstone, guard);
    }

    private @Nullable PagedBlock revisionGroups(ScanGuard guard) throws IOException {
        OpenTable table = load(guard);
        BlockHandle handle = table.revisions();
        if (handle != null && revisionGroups == null) {
            guard.beforeDisk();
            synchronized (this) {
                if (revisionGroups == null) {
                    PagedBlock opened = new PagedBlock(table.blocks(), handle);
                    filter.charge(opened.residentBytes());
                    revisionGroups = opened;
                }
            }
        }
        return revisionGroups;
    }

    /** A cursor over the entries, which reads through the cache. */
    public IndexCursor cursor() throws IOException {
        return cursor(load());
    }

    /** Like {@link #cursor()}, but reuses {@code spare} if possible, which must have the same guard. */
    public IndexCursor cursor(@Nullable IndexCursor spare, ScanGuard guard) throws IOException {
        OpenTable table = load(guard);
        if (spare instanceof TableCursor cursor) {
            cursor.moveTo(table);
            return cursor;
        }
        return new TableCursor(table, guard);
    }

    /** A cursor for reading the whole table once. It reads large pieces of the file, past the cache. */
    public IndexCursor sequentialCursor() throws IOException {
        OpenTable table = load();
        return new TableCursor(table, new ReadAhead(table.blocks()), null);
    }

    /** A forward cursor that reads only the blocks that a stride chooses, past the cache. */
    public IndexCursor sampleCursor(Stride stride) throws IOException {
        OpenTable table = load();
        stride.enter(this);
        return new TableCursor(table, new ReadAhead(table.blocks(), SAMPLE_PIECE_BYTES), stride);
    }

    BlockAverages averages() throws IOException {
        BlockAverages known = averages;
        if (known == null) {
            known = BlockAverages.measure(load(), info);
            averages = known;
        }
        return known;
    }

    /** Reads every block of the table, and verifies its checksums and the order of its entries. */
    public void verify() throws IOException {
        verify(bytes -> {});
    }

    /**
     * Like {@link #verify()}, with progress reports.
     *
     * @param progress receives the number of bytes read since its last call. It may block to slow the verification
     *     down, or throw to stop it
     */
    public void verify(LongConsumer progress) throws IOException {
        long bytesPerEntry = info.sizeBytes() / Math.max(1, info.entries());
        IndexCursor cursor = sequentialCursor();
        byte[] last = new byte[0];
        long lastRevision = 0;
        long count = 0;
        for (boolean found = cursor.seek(null); found; found = cursor.next()) {
            int order = Arrays.compareUnsigned(last, 0, last.length, cursor.keyBytes(), 0, cursor.keyLength());
            if (count > 0 && (order > 0 || (order == 0 && lastRevision <= cursor.revision()))) {
                throw new CorruptionException(name.toString(), 0, "entry " + count + " is out of order");
            }
            cursor.entry();
            last = Arrays.copyOf(cursor.keyBytes(), cursor.keyLength());
            lastRevision = cursor.revision();
            count++;
            if (count % VERIFY_STEP == 0) {
                progress.accept(VERIFY_STEP * bytesPerEntry);
            }
        }
        if (count != load().footer().entries()) {
            throw new CorruptionException(
                    name.toString(),
                    0,
                    "it has " + count + " entries instead of " + load().footer().entries());
        }
        PagedBlock groups = revisionGroups(ScanGuard.NONE);
        if (groups != null) {
            groups.verify();
        }
        ranges.verify();
        deadlines.verify();
        progress.accept(info.sizeBytes() - count / VERIFY_STEP * VERIFY_STEP * bytesPerEntry);
    }

    /** Checks each readable entry of a table. */
    @FunctionalInterface
    public interface Examiner {
        /**
         * Checks an entry.
         *
         * @return false if the value that it points to cannot be read
         */
        boolean isWhole(byte[] indexKey, IndexEntry entry) throws IOException;
    }

    /**
     * Finds the keys with damage: those with an unreadable entry or value. Reads the table's own blocks past the cache.
     *
     * @return all keys of the table if its index or metadata are damaged
     */
    public List<KeyStretch> damage(Examiner examiner) throws IOException {
        KeyStretch all = new KeyStretch(info.smallestKey(), KeyStretch.behind(info.largestKey()));
        List<KeyStretch> damaged = new ArrayList<>();
        try {
            OpenTable table = load();
            ranges.verify();
            IndexPath path = new IndexPath(table);
            byte[] begin = info.smallestKey();
            for (boolean found = table.footer().entries() > 0 && path.first(); found; found = path.next()) {
                byte[] lastKey = path.lastKey();
                if (!examine(table, path.data(), examiner, damaged)) {
                    // The versions of the previous block's last key may continue in this block.
                    damaged.add(new KeyStretch(begin, KeyStretch.behind(lastKey)));
                }
                begin = lastKey;
            }
        } catch (CorruptionException e) {
            return List.of(all);
        }
        return KeyStretch.union(damaged);
    }

    /** Checks the entries of a block; false if the block itself is damaged. */
    private static boolean examine(OpenTable table, BlockHandle handle, Examiner examiner, List<KeyStretch> damaged)
            throws IOException {
        try {
            BlockCursor block =
                    new BlockCursor(table.blocks().read(handle), table.blocks().name(), handle.offset());
            for (boolean found = block.first(); found; found = block.next()) {
                byte[] key = Arrays.copyOf(block.keyBytes(), block.keyLength());
                if (!examiner.isWhole(key, EntryCodec.get(block.payload(), table.segments()))) {
                    damaged.add(KeyStretch.of(key));
                }
            }
            return true;
        } catch (CorruptionException | IllegalArgumentException | BufferUnderflowException e) {
            return false;
        }
    }

    @Override
    public synchronized void close() throws IOException {
        closed = true;
        filter.close();
        OpenTable table = loaded;
        if (table != null) {
            table.blocks().close();
        }
    }
}
