package dev.varve.testkit;

import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.index.BlockCache;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexCursor;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.ValueSegmentInfo;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Compares the counters of live bytes in a manifest with the entries of its tables. */
public final class LiveBytesCheck {

    private LiveBytesCheck() {}

    /** Checks the store in {@link CheckedStore#DIRECTORY}, if there is one. It may be running, or have crashed. */
    public static void check(SimulatedDisk disk) {
        FileSystem files = new SimulatedFileSystem(disk.copy());
        Path directory = CheckedStore.DIRECTORY;
        try {
            Optional<FileName> name = files.exists(directory)
                    ? Manifest.find(FileName.parseAll(files.list(directory)))
                    : Optional.empty();
            if (name.isPresent()) {
                try (StoreFile file = files.open(directory.resolve(name.get().toString()))) {
                    check(files, directory, Manifest.scan(file, name.get()).state());
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void check(FileSystem files, Path directory, ManifestState state) throws IOException {
        List<Long> segments = new ArrayList<>(state.segments());
        state.values().stream().map(ValueSegmentInfo::id).forEach(segments::add);
        Map<Long, Long> pointed = new HashMap<>();
        BlockCache cache = new BlockCache(64 << 10, 0);
        for (TableInfo info : state.tables()) {
            Path path = directory.resolve(new FileName(FileKind.TABLE, info.id()).toString());
            try (TableReader table = TableReader.ofCopy(files, path, state.storeId(), info, segments::indexOf, cache)) {
                IndexCursor cursor = table.sequentialCursor();
                for (boolean found = cursor.seek(null); found; found = cursor.next()) {
                    if (cursor.entry().kind() == EntryKind.POINTER) {
                        int number = LogPosition.segmentNumber(cursor.entry().position());
                        if (number < 0) {
                            throw new AssertionError(table.name() + " points to a segment that the manifest lacks");
                        }
                        int keyLength = cursor.keyLength() - IndexKey.prefixLength(cursor.keyBytes());
                        pointed.merge(segments.get(number), cursor.entry().frameBytes(keyLength), Long::sum);
                    }
                }
            }
        }
        SegmentBytes errors = state.liveBytes().bySegment().minus(SegmentBytes.copyOf(pointed));
        if (!errors.isEmpty()) {
            throw new AssertionError("the counters of live bytes are off by " + errors);
        }
    }
}
