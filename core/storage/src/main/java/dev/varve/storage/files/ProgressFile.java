package dev.varve.storage.files;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.FileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.stream.LongStream;

/** The file with the last entry that each member of a Raft group is known to have applied. */
public final class ProgressFile {

    public static final int MEMBERS_MAX = 1024;

    /** Its magic is VPRG. Its numbers are the count of the members, and a key and an index for each. */
    private static final NumberFile FILE = new NumberFile(FileName.PROGRESS, 0x47525056);

    private ProgressFile() {}

    /**
     * Returns the indexes by the keys of their members; none without the file.
     *
     * @throws CorruptionException if the file is damaged, or of an unknown version
     */
    public static SequencedMap<Long, Long> read(FileSystem files, Path directory) throws IOException {
        long[] numbers = FILE.readAll(files, directory, 1 + 2 * MEMBERS_MAX);
        if (numbers.length != 1 + 2 * numbers[0]) {
            throw FILE.damaged();
        }
        SequencedMap<Long, Long> indexes = new LinkedHashMap<>();
        for (int i = 1; i < numbers.length; i += 2) {
            indexes.put(numbers[i], numbers[i + 1]);
        }
        return indexes;
    }

    /** Replaces the indexes atomically and durably. After a failure, the directory has the old or the new ones. */
    public static void write(FileSystem files, Path directory, Map<Long, Long> indexes) throws IOException {
        LongStream pairs =
                indexes.entrySet().stream().flatMapToLong(each -> LongStream.of(each.getKey(), each.getValue()));
        FILE.write(
                files,
                directory,
                LongStream.concat(LongStream.of(indexes.size()), pairs).toArray());
    }
}
