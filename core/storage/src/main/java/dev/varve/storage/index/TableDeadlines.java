package dev.varve.storage.index;

import dev.varve.storage.format.BlockCursor;
import dev.varve.storage.format.BlockHandle;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.io.ScanGuard;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the indexed deadlines of a table, by its tree of {@link DeadlineRecords}. Thread-safe. */
final class TableDeadlines implements DeadlineSource {

    /** Opens the table. */
    interface Opener {
        OpenTable open() throws IOException;
    }

    /** The table has no deadline from the first time on and before the second one. */
    private record Gap(long fromMicros, long nextMicros) {}

    private final DeadlineSpan span;
    private final Opener opener;

    /** The gap that a cursor has passed last. The leader asks every few milliseconds, and mostly within it. */
    private volatile Gap gap;

    TableDeadlines(DeadlineSpan span, Opener opener) {
        this.span = span;
        this.opener = opener;
        this.gap = new Gap(0, span.earliestMicros());
    }

    @Override
    public long count() {
        return span.count();
    }

    @Override
    public long nextMicros(long fromMicros) {
        if (span.count() == 0 || fromMicros > span.latestMicros()) {
            return NONE;
        }
        Gap known = gap;
        return Math.max(fromMicros, known.fromMicros <= fromMicros ? known.nextMicros : span.earliestMicros());
    }

    @Override
    public Cursor cursor(IndexedKey from) {
        return new TreeCursor(from, null);
    }

    @Override
    public Cursor cursor(IndexedKey from, List<KeyStretch> wanted) {
        return new TreeCursor(from, wanted);
    }

    /**
     * Each call reads the keys of a record, passes unwanted records within a leaf, or moves to a leaf. It goes on
     * behind a damaged block.
     */
    private final class TreeCursor implements Cursor {

        private final IndexedKey from;

        /** Null for all keys. */
        private final @Nullable List<KeyStretch> wanted;

        private @Nullable Records records;
        private long nextMicros;
        private boolean isAtRecord;

        TreeCursor(IndexedKey from, @Nullable List<KeyStretch> wanted) {
            this.from = from;
            this.wanted = wanted;
            this.nextMicros = TableDeadlines.this.nextMicros(from.deadlineMicros());
        }

        @Override
        public long nextMicros() {
            return nextMicros;
        }

        @Override
        public List<IndexedKey> next() throws IOException {
            if (records != null && isAtRecord) {
                return wanted == null ? read(records) : passOrRead(records, wanted);
            }
            long micros = nextMicros;
            nextMicros = NONE; // Stays so if the table or its index cannot be read.
            boolean isFirst = records == null;
            records = records == null ? new Records(opener.open()) : records;
            if (isFirst ? records.findLeaf(from) : records.findNextLeaf()) {
                nextMicros = micros; // Stays so if the leaf cannot be read.
                records.enterLeaf();
                nextMicros = records.deadlineMicros();
                isAtRecord = true;
                if (isFirst) {
                    noteGap(from.deadlineMicros() + Math.min(1, from.indexKey().length));
                }
            }
            return List.of();
        }

        private List<IndexedKey> passOrRead(Records at, List<KeyStretch> stretches) throws IOException {
            isAtRecord = false; // Stays so at the end of the leaf, or if it cannot be read.
            if (at.mayHaveKeysOf(stretches)) {
                return read(at);
            }
            while (!isAtRecord && at.nextInLeaf()) {
                nextMicros = at.deadlineMicros();
                isAtRecord = at.mayHaveKeysOf(stretches);
            }
            return List.of();
        }

        private List<IndexedKey> read(Records at) throws IOException {
            isAtRecord = false;
            try {
                List<IndexedKey> keys = at.keys();
                keys.removeIf(key -> IndexedKey.compare(key, from) < 0);
                return keys;
            } finally {
                if (at.nextInLeaf()) {
                    long passedMicros = nextMicros;
                    nextMicros = at.deadlineMicros();
                    isAtRecord = true;
                    noteGap(passedMicros + 1);
                }
            }
        }

        /** @param sinceMicros no record before the current one has this deadline or a later one */
        private void noteGap(long sinceMicros) {
            if (sinceMicros >= 0 && nextMicros > sinceMicros) {
                gap = new Gap(sinceMicros, nextMicros);
            }
        }
    }

    /** Takes one key of each chosen record, weighted by the number of its keys. */
    @Override
    public List<Sampled> sample(int wanted) throws IOException {
        List<Sampled> keys = new ArrayList<>();
        if (wanted >= span.count()) {
            for (Cursor all = cursor(IndexedKey.before(0)); all.nextMicros() != NONE; ) {
                all.next().forEach(key -> keys.add(new Sampled(key, 1)));
            }
            return keys;
        }
        Records records = new Records(opener.open());
        List<BlockHandle> leaves = records.leaves();
        long bytes = leaves.stream().mapToLong(BlockHandle::length).sum();
        int leaf = 0;
        long passedBytes = 0;
        for (int i = 0; i < wanted; i++) {
            long at = (2L * i + 1) * bytes / (2L * wanted);
            while (at >= passedBytes + leaves.get(leaf).length()) {
                passedBytes += leaves.get(leaf++).length();
            }
            records.moveTo(
                    leaves.get(leaf),
                    (double) (at - passedBytes) / leaves.get(leaf).length());
            List<IndexedKey> group = records.keys();
            keys.add(new Sampled(group.get(i % group.size()), group.size()));
        }
        return keys;
    }

    /** Reads the leaves of the tree from the file, and verifies their checksums. */
    void verify() throws IOException {
        if (span.count() > 0) {
            OpenTable table = opener.open();
            for (BlockHandle leaf : new Records(table).leaves()) {
                var _ = table.blocks().read(leaf);
            }
        }
    }

    /** A place among the records. Not thread-safe. */
    private static final class Records {

        private final OpenTable table;
        private final OpenTable tree;
        private final BlockFile file;
        private final IndexPath path;
        private final BlockCursor leaf;
        private final BlockCursor data;
        private final ByteBuffer leafCopy = frame();
        private final ByteBuffer dataCopy = frame();

        /** The offset of the data block that was read last, or 0. */
        private long dataOffset;

        /** The record that was asked for last. */
        private byte[] target = {};

        /** The offsets of the first and last data block of each wanted range; null until they are needed. */
        private long @Nullable [] wantedBlocks;

        Records(OpenTable table) {
            this.table = table;
            this.tree = table.deadlineTree();
            this.file = table.blocks();
            this.path = new IndexPath(tree);
            this.leaf = new BlockCursor(file.name());
            this.data = new BlockCursor(file.name());
        }

        private static ByteBuffer frame() {
            return ByteBuffer.allocate(BlockCache.FRAME_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        }

        /** Finds the leaf with the first record that may have a key from a place on. Returns false if there is none. */
        boolean findLeaf(IndexedKey from) throws IOException {
            long block = from.indexKey().length == 0 ? 0 : blockOffset(from.indexKey());
            target = DeadlineRecords.key(from.deadlineMicros(), block, 0);
            BlockHandle found = find(tree, target);
            if (found != null) {
                path.lead(target, target.length, found.offset());
            }
            return found != null;
        }

        /** Returns the offset of the data block with the first key at or after a key, or else the file's size. */
        private long blockOffset(byte[] indexKey) throws IOException {
            BlockHandle block = find(table, indexKey);
            return block == null ? file.sizeBytes() : block.offset();
        }

        /** Returns whether the data block of the record overlaps the ranges. Each call must pass the same ones. */
        boolean mayHaveKeysOf(List<KeyStretch> wanted) throws IOException {
            if (wantedBlocks == null) {
                wantedBlocks = blockOffsets(wanted);
            }
            int at = Arrays.binarySearch(wantedBlocks, DeadlineRecords.blockOffset(key()));
            return at >= 0 || (-at - 1) % 2 == 1;
        }

        private long[] blockOffsets(List<KeyStretch> wanted) {
            long[] bounds = new long[2 * wanted.size()];
            try {
                for (int i = 0; i < wanted.size(); i++) {
                    bounds[2 * i] = blockOffset(wanted.get(i).start());
                    bounds[2 * i + 1] = blockOffset(wanted.get(i).end());
                }
                return bounds;
            } catch (IOException e) { // Records need no index block. Lookups of its keys report the damage.
                return new long[] {0, file.sizeBytes()};
            }
        }

        boolean findNextLeaf() throws IOException {
            return path.next();
        }

        /** Reads the leaf that was found, and moves to its first record that is not before the place. */
        void enterLeaf() throws IOException {
            open(path.data());
            if (!leaf.seek(target, target.length)) {
                throw file.damaged(path.data().offset(), "it lacks the record that the index promises");
            }
        }

        boolean nextInLeaf() throws IOException {
            return leaf.next();
        }

        private void open(BlockHandle block) throws IOException {
            leaf.reset(file.copy(block.offset(), block.length(), leafCopy, ScanGuard.NONE), block.offset());
        }

        /** Returns the block at the end of a tree that has the first key from one on, or null. */
        private @Nullable BlockHandle find(OpenTable in, byte[] key) throws IOException {
            BlockAccess access = file.cache().access().take();
            try {
                return access.descend(in, key, key.length, false)
                        ? new BlockHandle(access.dataOffset(), access.dataLength())
                        : null;
            } finally {
                file.cache().access().giveBack(access);
            }
        }

        List<BlockHandle> leaves() throws IOException {
            List<BlockHandle> leaves = new ArrayList<>();
            for (boolean found = path.first(); found; found = path.next()) {
                leaves.add(path.data());
            }
            if (leaves.isEmpty()) {
                throw file.damaged(tree.footer().root().offset(), "the tree of deadlines is empty");
            }
            return leaves;
        }

        /** Moves to the record that follows a part of the records of a leaf, from 0 to below 1. */
        void moveTo(BlockHandle block, double part) throws IOException {
            open(block);
            int records = 0;
            for (boolean found = leaf.first(); found; found = leaf.next()) {
                records++;
            }
            var _ = leaf.first();
            for (int passed = (int) (part * records); passed > 0; passed--) {
                var _ = leaf.next();
            }
        }

        private byte[] key() throws CorruptionException {
            byte[] key = Arrays.copyOf(leaf.keyBytes(), leaf.keyLength());
            if (key.length != DeadlineRecords.KEY_BYTES || DeadlineRecords.deadlineMicros(key) <= 0) {
                throw leaf.damagedEntry("it is no record of a deadline");
            }
            return key;
        }

        long deadlineMicros() throws CorruptionException {
            return DeadlineRecords.deadlineMicros(key());
        }

        /** Reads the entries for which the record stands. */
        List<IndexedKey> keys() throws IOException {
            byte[] record = key();
            long deadline = DeadlineRecords.deadlineMicros(record);
            List<IndexedKey> keys = new ArrayList<>(1);
            try {
                BlockHandle block = DeadlineRecords.block(record, leaf.payload());
                file.check(block.offset(), block.length(), tree.footer().root().offset());
                if (block.offset() != dataOffset) {
                    dataOffset = 0;
                    data.reset(file.copy(block.offset(), block.length(), dataCopy, ScanGuard.NONE), block.offset());
                    dataOffset = block.offset();
                }
                boolean found = data.moveToRestart(DeadlineRecords.restart(record));
                for (int i = 0; found && i < TableWriter.RESTART_INTERVAL; i++, found = data.next()) {
                    if (EntryCodec.indexedMicros(data.payload()) == deadline) {
                        byte[] key = Arrays.copyOf(data.keyBytes(), data.keyLength());
                        keys.add(new IndexedKey(deadline, key, EntryCodec.revision(data.payload())));
                    }
                }
            } catch (IllegalArgumentException | BufferUnderflowException e) {
                throw leaf.damagedEntry(String.valueOf(e.getMessage()));
            }
            if (keys.isEmpty()) {
                throw leaf.damagedEntry("its data block has no entry with its deadline");
            }
            return keys;
        }
    }
}
