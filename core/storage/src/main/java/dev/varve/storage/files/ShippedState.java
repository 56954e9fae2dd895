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

/**
 * A checkpoint that one member of a group sends to another, or that a backup copies.
 *
 * @param state the manifest of the checkpoint; see {@link ManifestState#shipped}
 * @param files the files of the checkpoint: tables, value segments, and segments of the log to which tables point
 */
public record ShippedState(ManifestState state, List<ShippedFile> files) {

    private static final int CACHE_BYTES = 1 << 20;

    public ShippedState {
        files = List.copyOf(files);
    }

    /** A file that never changes. So all files with its name are identical, on any member. */
    public record ShippedFile(FileName name, long sizeBytes) {}

    /** Returns the total size of all files. */
    public long sizeBytes() {
        return files.stream().mapToLong(ShippedFile::sizeBytes).sum();
    }

    /** Returns the index of the last entry in the checkpoint. */
    public long index() {
        return state.madeCheckpoint().appliedIndex();
    }

    /**
     * Reads a copy of a file of a checkpoint, and verifies every checksum.
     *
     * @param directory has the copy, under the file's name
     * @throws CorruptionException if the copy is damaged, incomplete, or not part of this store
     */
    public static void verify(FileSystem fileSystem, Path directory, ManifestState state, FileName name)
            throws IOException {
        if (name.kind() != FileKind.TABLE) {
            CompleteSegment.verify(fileSystem, directory, state.storeId(), name);
            return;
        }
        TableInfo info = state.tables().stream()
                .filter(table -> table.id() == name.id())
                .findFirst()
                .orElseThrow(() -> new CorruptionException(name.toString(), 0, "the checkpoint has no such table"));
        BlockCache cache = new BlockCache(CACHE_BYTES, Long.MAX_VALUE);
        try (TableReader table =
                new TableReader(fileSystem, directory, state.storeId(), info, new SegmentSet(), cache)) {
            table.verify();
        }
    }

    /**
     * True if the checkpoint contains everything that a member whose log ends with this entry may have acknowledged.
     * Then it may replace the member's store, and the member still votes. This is the order in which Raft compares logs
     * (Raft, section 5.4.1): an entry of a later term follows everything that was committed in earlier terms.
     */
    public boolean covers(long lastIndex, long lastTerm) {
        long term = state.madeCheckpoint().appliedTerm();
        return term > lastTerm || (term == lastTerm && index() >= lastIndex);
    }
}
