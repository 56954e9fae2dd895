package dev.varve.storage.files;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.index.BlockCache;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.log.CompleteSegment;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The files with the data of a checkpoint: log segments, value segments and tables. */
public final class CheckpointFiles {

    private static final int CACHE_BYTES = 1 << 20;

    private CheckpointFiles() {}

    /** Returns the files that a manifest names. */
    public static List<FileName> names(ManifestState state) {
        return Stream.of(
                        state.segments().stream().map(id -> new FileName(FileKind.LOG, id)),
                        state.values().stream().map(info -> new FileName(FileKind.VALUES, info.id())),
                        state.tables().stream().map(table -> new FileName(FileKind.TABLE, table.id())))
                .flatMap(names -> names)
                .toList();
    }

    /**
     * Reads a whole file of a {@linkplain ManifestState#shipped shipped} checkpoint, and verifies every checksum.
     *
     * @param directory has the file under its own name
     * @throws CorruptionException if the file is damaged, incomplete, or no part of the checkpoint's store
     */
    public static void verify(FileSystem files, Path directory, ManifestState state, FileName name) throws IOException {
        if (name.kind() != FileKind.TABLE) {
            CompleteSegment.verify(files, directory, state.storeId(), name);
            return;
        }
        TableInfo info = state.tables().stream()
                .filter(table -> table.id() == name.id())
                .findFirst()
                .orElseThrow(() -> new CorruptionException(name.toString(), 0, "the checkpoint has no such table"));
        BlockCache cache = new BlockCache(CACHE_BYTES, Long.MAX_VALUE);
        try (TableReader table = new TableReader(files, directory, state.storeId(), info, new SegmentSet(), cache)) {
            table.verify();
        }
    }
}
