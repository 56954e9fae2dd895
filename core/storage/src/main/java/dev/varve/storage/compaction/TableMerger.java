package dev.varve.storage.compaction;

import dev.varve.storage.format.Codec;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.index.FragmentCursor;
import dev.varve.storage.index.IndexCursor;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.RangeTombstoneBlock;
import dev.varve.storage.index.RangeTombstones.Fragment;
import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableWriter;
import dev.varve.storage.io.FileDeleter;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.Segment;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.log.ValueRunWriter;
import dev.varve.storage.log.ValueSegmentInfo;
import dev.varve.storage.log.ValueSegments;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the live entries of a sorted run as tables, and moves values out of victims. When it returns, tables, value
 * segments, and their directory entries are durable. They belong to the store once the manifest lists them.
 * Thread-safe.
 */
public final class TableMerger {

    private static final Logger logger = LoggerFactory.getLogger(TableMerger.class);

    /** Long keys that compress well could fill the heap with the index of a small table. So it ends at this size. */
    private static final long INDEX_KEY_BYTES_MAX = 8 << 20;

    private final FileSystem files;
    private final FileDeleter deleter;
    private final Path directory;
    private final StoreId storeId;
    private final LongSupplier ids;
    private final IntSupplier clusterLevel;
    private final SegmentSet segments;
    private final ValueSegments values;
    private final int inlineBytesMax;
    private final Codec codec;

    /**
     * @param ids draws the id of a new file
     * @param clusterLevel returns the level of the store, which limits the version of new tables
     * @param segments the segments that entries point to
     * @param values creates the value segments for moved values
     * @param inlineBytesMax largest value that a table stores inline
     * @param codec compresses tables of level 1 and below. Tables of level 0 are compressed with LZ4, since writers
     *     wait for them
     */
    public TableMerger(
            FileSystem files,
            FileDeleter deleter,
            Path directory,
            StoreId storeId,
            LongSupplier ids,
            IntSupplier clusterLevel,
            SegmentSet segments,
            ValueSegments values,
            int inlineBytesMax,
            Codec codec) {
        this.files = files;
        this.deleter = deleter;
        this.directory = directory;
        this.storeId = storeId;
        this.ids = ids;
        this.clusterLevel = clusterLevel;
        this.segments = segments;
        this.values = values;
        this.inlineBytesMax = inlineBytesMax;
        this.codec = codec;
    }

    /**
     * Writes the tables. All versions of a key go into one table. Range tombstones are cut where a table ends.
     *
     * @return the metadata for the manifest; no tables if nothing is live
     * @throws InterruptedIOException if the merge was cancelled. After any exception all new files have been deleted
     */
    public MergeResult write(MergeRequest merge) throws IOException {
        return write(merge, values.newRun(), () -> true);
    }

    /**
     * Like {@link #write(MergeRequest)}, for a quiet store. The merge compresses values thoroughly, and may stop moving
     * them. It then still writes all entries, so the values that it has moved stay moved.
     *
     * @param quiet checked after each batch of values; once it is false, the other values stay in their victims
     */
    public MergeResult writeAtRest(MergeRequest merge, BooleanSupplier quiet) throws IOException {
        return write(merge, values.newThoroughRun(), quiet);
    }

    private MergeResult write(MergeRequest merge, ValueRunWriter run, BooleanSupplier moving) throws IOException {
        Sequence tables = new Sequence(merge);
        ValueMover mover = new ValueMover(segments, run, merge.victims(), moving, inlineBytesMax, tables);
        Output output = new Output(mover);
        RemovedRuns removed = merge.removed();
        try {
            IndexCursor source = merge.source();
            boolean more = source.seek(merge.start());
            while (more) {
                more = copy(merge, output) && source.next();
            }
            if (removed != null) {
                removed.finish(output);
            }
            List<ValueSegmentInfo> moved = mover.finish();
            tables.finishLast();
            if (!tables.written.isEmpty() || !moved.isEmpty()) {
                files.syncDirectory(directory);
            }
            int oldPerMille = output.oldPerMille();
            List<TableInfo> written = tables.written.stream()
                    .map(table -> table.withOld(oldPerMille))
                    .toList();
            return new MergeResult(written, tables.pointers, moved, mover.movedBytes(), mover.unreadable());
        } catch (IOException | RuntimeException | Error e) {
            mover.abandon();
            tables.abandon();
            throw e;
        }
    }

    /** Passes the current entry on if it stays. Returns false if it is after the end of the merge. */
    private static boolean copy(MergeRequest merge, Output output) throws IOException {
        requireGoingOn(merge);
        IndexCursor source = merge.source();
        byte[] key = source.keyBytes();
        int length = source.keyLength();
        byte[] end = merge.end();
        if (end != null && Arrays.compareUnsigned(key, 0, length, end, 0, end.length) > 0) {
            return false;
        }
        if (!merge.part().getAsBoolean()) { // It only hides older entries, and need not be decoded.
            var _ = merge.live().keep(key, length, source.revision(), /* tombstone= */ false);
            return true;
        }
        IndexEntry entry = source.entry();
        boolean kept = merge.live().keep(key, length, entry.revision(), entry.isTombstone());
        RemovedRuns removed = merge.removed();
        if (removed != null) {
            removed.take(key, length, entry, kept, merge.live().isOld(), output);
        } else if (kept) {
            output.add(key, length, entry, merge.live().isOld());
        }
        return true;
    }

    private static void requireGoingOn(MergeRequest merge) throws InterruptedIOException {
        if (merge.cancelled().getAsBoolean()) {
            throw new InterruptedIOException("the store is being closed");
        }
    }

    /** Deletes the files of a merge that the manifest does not list. */
    public void discard(MergeResult merged) {
        merged.tables().forEach(table -> delete(table.id()));
        for (ValueSegmentInfo info : merged.values()) {
            Segment segment = segments.find(info.id());
            if (segment != null) {
                values.remove(segment);
            }
        }
    }

    /** Deletes the file of a table that the manifest does not list. */
    public void delete(long id) {
        Path path = path(id);
        try {
            deleter.delete(path);
        } catch (IOException e) {
            logger.warn("cannot delete {}, which is no longer needed: {}", path, e.getMessage());
        }
    }

    private Path path(long id) {
        return directory.resolve(new FileName(FileKind.TABLE, id).toString());
    }

    /** Receives the entries that stay, and computes the part that only readers of older revisions need. */
    private static final class Output implements RemovedRuns.Target {

        private final ValueMover mover;
        private long bytes;
        private long oldBytes;

        Output(ValueMover mover) {
            this.mover = mover;
        }

        @Override
        public void add(byte[] key, int keyLength, IndexEntry entry, boolean old) throws IOException {
            long own = entry.isTombstone() ? 0 : entry.frameBytes(keyLength);
            bytes += own;
            oldBytes += old ? own : 0;
            mover.add(key, keyLength, entry);
        }

        int oldPerMille() {
            return (int) (1000 * oldBytes / Math.max(1, bytes));
        }
    }

    /**
     * The tables that are written one after another. A new one starts when the current one is full of entries and range
     * tombstones. A table gets its range tombstones last, so a second cursor measures them beside the entries.
     */
    private final class Sequence implements ValueMover.Target {

        private final MergeRequest merge;
        private final Codec codec;
        private final FragmentCursor ranges;
        private final FragmentCursor measured;
        private final List<TableInfo> written = new ArrayList<>();
        private final Map<Long, SegmentBytes> pointers = new HashMap<>();
        private @Nullable Table output;

        /** The first key that the current table may have. */
        private byte[] begin = new byte[0];

        /** The first fragment that ends after the last entry; null if there is none, or if the size has no limit. */
        private @Nullable Fragment coming;

        /** The size of the earlier fragments of the current table. */
        private long rangeBytes;

        Sequence(MergeRequest merge) throws IOException {
            this.merge = merge;
            this.codec = merge.level() == 0 ? Codec.LZ4 : TableMerger.this.codec;
            this.ranges = merge.ranges().cursor();
            this.measured = merge.ranges().cursor();
            this.coming = merge.tableBytes() == Long.MAX_VALUE ? null : measured.first(begin, null);
        }

        @Override
        public void add(byte[] key, int keyLength, IndexEntry entry) throws IOException {
            Fragment next;
            while ((next = coming) != null
                    && Arrays.compareUnsigned(next.end(), 0, next.end().length, key, 0, keyLength) <= 0) {
                pass(next);
            }
            Table current = output;
            if (current != null && isFull() && !current.writer.endsWith(key, keyLength)) {
                finish(current.writer.behindLast());
            }
            output().writer.add(key, keyLength, entry);
        }

        /** Measures a fragment that ends before the next entry. The table ends with it if it is full then. */
        private void pass(Fragment fragment) throws IOException {
            requireGoingOn(merge);
            rangeBytes += RangeTombstoneBlock.bytesFor(fragment);
            coming = measured.first(fragment.end(), null);
            if (isFull()) {
                finish(fragment.end());
            }
        }

        private boolean isFull() {
            if (output == null) {
                return rangeBytes >= merge.tableBytes();
            }
            return rangeBytes + output.writer.sizeBytes() >= merge.tableBytes()
                    || (output.writer.indexKeyBytes() >= INDEX_KEY_BYTES_MAX && merge.tableBytes() < Long.MAX_VALUE);
        }

        private Table output() throws IOException {
            if (output == null) {
                output = new Table(codec);
            }
            return output;
        }

        /** Finishes the last tables, which get the remaining range tombstones. */
        void finishLast() throws IOException {
            while (coming != null) {
                pass(coming);
            }
            finish(null);
        }

        /** Finishes the current table before a key, unless it would be empty. */
        private void finish(byte @Nullable [] end) throws IOException {
            RemovedRuns removed = merge.removed(); // Its range tombstones are complete up to the last received entry.
            FragmentCursor all = removed == null
                    ? ranges
                    : FragmentCursor.union(
                            List.of(ranges, removed.rangeTombstones().cursor()));
            if (output != null || all.first(begin, end) != null) {
                Table last = output();
                output = null;
                written.add(last.finish(all, begin, end));
                pointers.put(last.id, last.writer.segmentBytes());
            }
            begin = end == null ? begin : end;
            rangeBytes = 0;
        }

        void abandon() {
            Table last = output;
            if (last != null) {
                last.abandon();
            }
            written.forEach(table -> delete(table.id()));
        }
    }

    /** A table that is being written. */
    private final class Table {

        private final long id = ids.getAsLong();
        private final StoreFile file = files.create(path(id));
        private final TableWriter writer;

        Table(Codec codec) throws IOException {
            try {
                this.writer = new TableWriter(file, storeId, id, segments, codec, clusterLevel.getAsInt());
            } catch (IOException | RuntimeException | Error e) {
                abandon();
                throw e;
            }
        }

        TableInfo finish(FragmentCursor ranges, byte[] start, byte @Nullable [] end) throws IOException {
            try (file) {
                return writer.finish(ranges, start, end);
            } catch (IOException | RuntimeException | Error e) {
                delete(id);
                throw e;
            }
        }

        void abandon() {
            try {
                file.close();
            } catch (IOException e) {
                logger.warn("cannot close {}, which is no longer needed: {}", path(id), e.getMessage());
            }
            delete(id);
        }
    }
}
