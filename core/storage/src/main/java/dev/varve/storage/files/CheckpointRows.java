package dev.varve.storage.files;

import static java.util.Objects.requireNonNull;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.BlockCache;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexCursor;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.RangeTombstones;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.CompleteSegment;
import dev.varve.storage.log.FrameReader;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.ReadMode;
import dev.varve.storage.log.Segment;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Reads a small range of system rows from a checkpoint whose files are elsewhere. It fetches only the tables that
 * overlap the range and the segments that have its values, and keeps one file at a time. Used by one thread.
 */
public final class CheckpointRows {

    private static final int CACHE_BYTES = 1 << 20;

    /** Copies a file of the checkpoint. */
    @FunctionalInterface
    public interface Source {
        void copy(FileName name, StoreFile target) throws IOException;
    }

    private final FileSystem files;
    private final Path scratch;
    private final ManifestState checkpoint;
    private final Source source;

    /** A segment's number is its place in this list. */
    private final List<FileName> segments;

    private final Map<Long, Integer> numbers = new HashMap<>();

    /** The newest version of each index key so far. */
    private final SortedMap<byte[], IndexEntry> entries = new TreeMap<>(Arrays::compareUnsigned);

    private RangeTombstones ranges = RangeTombstones.NONE;

    private CheckpointRows(FileSystem files, Path scratch, ManifestState checkpoint, Source source) {
        this.files = files;
        this.scratch = scratch;
        this.checkpoint = checkpoint;
        this.source = source;
        this.segments = HeldFiles.names(checkpoint).stream()
                .filter(name -> name.kind() != FileKind.TABLE)
                .toList();
        segments.forEach(name -> numbers.put(name.id(), numbers.size()));
    }

    /**
     * Returns the values of the rows from {@code start} to before {@code end}, by their keys.
     *
     * @param scratch a temporary file, which is replaced. The caller removes it
     * @throws CorruptionException if a file is damaged
     */
    public static SortedMap<byte[], byte[]> read(
            FileSystem files, Path scratch, ManifestState checkpoint, Source source, byte[] start, byte[] end)
            throws IOException {
        CheckpointRows rows = new CheckpointRows(files, scratch, checkpoint, source);
        byte[] from = IndexKey.of(Frames.SYSTEM, start);
        byte[] to = IndexKey.of(Frames.SYSTEM, end);
        for (TableInfo table : checkpoint.tables()) {
            if (Arrays.compareUnsigned(table.smallestKey(), to) < 0
                    && Arrays.compareUnsigned(table.largestKey(), from) >= 0) {
                rows.add(table, from, to);
            }
        }
        return rows.values();
    }

    private void fetch(FileName name) throws IOException {
        if (files.exists(scratch)) {
            files.delete(scratch);
        }
        try (StoreFile file = files.create(scratch)) {
            source.copy(name, file);
        }
    }

    private void add(TableInfo info, byte[] from, byte[] to) throws IOException {
        fetch(new FileName(FileKind.TABLE, info.id()));
        BlockCache cache = new BlockCache(CACHE_BYTES, Long.MAX_VALUE);
        try (TableReader table = TableReader.ofCopy(
                files, scratch, checkpoint.storeId(), info, id -> numbers.getOrDefault(id, segments.size()), cache)) {
            ranges = ranges.with(RangeTombstones.copyOf(table.rangeTombstones(), from, to));
            IndexCursor cursor = table.cursor();
            for (boolean found = cursor.seek(from); found; found = cursor.next()) {
                byte[] key = Arrays.copyOf(cursor.keyBytes(), cursor.keyLength());
                if (Arrays.compareUnsigned(key, to) >= 0) {
                    break;
                }
                entries.merge(key, cursor.entry(), (one, other) -> one.revision() > other.revision() ? one : other);
            }
        }
    }

    private SortedMap<byte[], byte[]> values() throws IOException {
        SortedMap<byte[], byte[]> values = new TreeMap<>(Arrays::compareUnsigned);
        Map<Integer, List<Map.Entry<byte[], IndexEntry>>> pointers = new TreeMap<>();
        entries.forEach((indexKey, entry) -> {
            if (entry.isTombstone() || ranges.covering(indexKey, indexKey.length, Long.MAX_VALUE) > entry.revision()) {
                return;
            }
            byte[] key = IndexKey.key(indexKey, indexKey.length);
            if (entry.kind() == EntryKind.INLINE) {
                values.put(key, requireNonNull(entry.value()));
            } else {
                pointers.computeIfAbsent(LogPosition.segmentNumber(entry.position()), _ -> new ArrayList<>())
                        .add(Map.entry(key, entry));
            }
        });
        for (Map.Entry<Integer, List<Map.Entry<byte[], IndexEntry>>> inSegment : pointers.entrySet()) {
            if (inSegment.getKey() == segments.size()) {
                throw new CorruptionException("the index", 0, "an entry points to a missing segment");
            }
            FileName name = segments.get(inSegment.getKey());
            fetch(name);
            try (StoreFile file = files.openForRead(scratch)) {
                Segment segment = CompleteSegment.of(name, file);
                for (Map.Entry<byte[], IndexEntry> row : inSegment.getValue()) {
                    values.put(row.getKey(), value(segment, row.getKey(), row.getValue()));
                }
            }
        }
        return values;
    }

    private static byte[] value(Segment segment, byte[] key, IndexEntry entry) throws IOException {
        return requireNonNull(new FrameReader()
                .value(
                        segment,
                        LogPosition.offset(entry.position()),
                        key,
                        entry.flags(),
                        entry.deadlineMicros(),
                        entry.storedLength(),
                        entry.valueLength(),
                        ReadMode.DEVICE));
    }
}
