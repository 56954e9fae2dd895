package dev.varve.storage.files;

import dev.varve.storage.format.FileName;
import dev.varve.storage.io.FileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The copy of a replica from before a recovery, in {@code shards/ID.saved-TERM-INDEX}. Term and index are those of the
 * last log entry. So a repeated order finds its copy, and a replica that has got further entries gets another one. A
 * store that cannot be opened has the term 0, and a checksum of its files as the index. Only the operator removes a
 * copy.
 *
 * @param sizeBytes the space that it needs beside its hard links; 0 if it existed already
 * @param roomBytes the space that the disk had for copies
 */
public record SavedCopy(Path path, long sizeBytes, long roomBytes) {

    static final Pattern NAME = Pattern.compile("[0-9]+\\.saved-[0-9]+-[0-9]+");

    /** The last entry of a replica's log. */
    public record End(long term, long index) {}

    /** See {@link ShardDirectories#save}. */
    static SavedCopy of(FileSystem files, Path store, Path parent, int shard, @Nullable End end, boolean writes)
            throws IOException {
        StoreImage image = new StoreImage(files, store);
        End named = end != null ? end : new End(0, image.digest().checksum());
        Path path = path(parent, shard, named);
        long roomBytes = image.roomBytes();
        if (files.exists(path)) {
            files.syncDirectory(parent); // The earlier attempt may have ended before this.
            return new SavedCopy(path, 0, roomBytes);
        } else if (writes) {
            return new SavedCopy(path, image.write(path).sizeBytes(), roomBytes);
        }
        long sizeBytes = image.digest().sizeBytes();
        image.requireRoom(sizeBytes);
        return new SavedCopy(path, sizeBytes, roomBytes);
    }

    static Path path(Path parent, int shard, End end) {
        return parent.resolve(shard + ".saved-" + end.term + "-" + end.index);
    }

    /** Returns whether a directory has the name of a copy. */
    public static boolean isNamed(Path directory) {
        return NAME.matcher(String.valueOf(directory.getFileName())).matches();
    }

    /** Returns the complete copies within the data directory of a node. */
    public static List<Path> list(FileSystem files, Path data) throws IOException {
        Path parent = data.resolve(FileName.SHARDS);
        return files.isDirectory(parent)
                ? files.list(parent).stream()
                        .map(parent::resolve)
                        .filter(SavedCopy::isNamed)
                        .toList()
                : List.of();
    }
}
