package dev.varve.transfer.dump;

import dev.varve.client.Keys;
import dev.varve.redis.rdb.LongString;
import dev.varve.redis.rdb.RdbFile;
import dev.varve.redis.rdb.ValueReader;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.compare.SharedKeys;
import dev.varve.transfer.files.StoredFile;
import dev.varve.transfer.redis.RedisFunctions;
import dev.varve.transfer.text.CountedInput;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** The first pass over snapshots. It checks that each is intact, and that they are the shards of one backup. */
final class SnapshotSurvey implements RdbFile.Visitor {

    /**
     * What the pass has found.
     *
     * @param contentBytes the size of all snapshots, decompressed
     * @param missingSlots see {@link UsedSlots#gap}
     */
    record Result(long contentBytes, @Nullable String missingSlots) {}

    private final RdbSource.Placement placement;
    private final UsedSlots slots = new UsedSlots();
    private final Map<String, byte[]> libraries = new HashMap<>();

    /** Null for a single file. */
    private final @Nullable SharedKeys shared;

    private int index;

    private SnapshotSurvey(RdbSource.Placement placement, @Nullable SharedKeys shared) {
        this.placement = placement;
        this.shared = shared;
    }

    /**
     * Reads all files.
     *
     * @param read receives how many more bytes of the files were read
     * @throws TransferException if a file has a flaw, or if two files have the same key or contradict each other
     */
    static Result run(List<StoredFile> files, RdbSource.Placement placement, LongConsumer read) throws IOException {
        Path temporary = Path.of(System.getProperty("java.io.tmpdir"));
        try (SharedKeys shared = files.size() == 1 ? null : new SharedKeys(temporary)) {
            SnapshotSurvey survey = new SnapshotSurvey(placement, shared);
            long contentBytes = 0;
            for (StoredFile file : files) {
                try (CountedInput in = DumpFile.open(file, read)) {
                    DumpFile.readSnapshot(file.path(), in, survey);
                    contentBytes += in.count();
                    DumpFile.requireEnd(file.path(), in);
                }
                survey.index++;
            }
            SharedKeys.Shared key = shared == null ? null : shared.find();
            if (key != null) {
                throw new TransferException(
                        files.get(key.first()) + " and " + files.get(key.second())
                                + " both have the key " + Keys.show(key.name()) + " in database " + key.database()
                                + ", so they may be of a master and its replica, or of different days. Name one file for"
                                + " each shard. To merge the files, import one after the other, with --overwrite in place of --mirror.");
            }
            return new Result(contentBytes, survey.slots.gap());
        }
    }

    private void add(RdbFile.Key key) {
        slots.add(key.name());
        if (shared != null && placement.takes(key.database(), key.name())) {
            shared.add(index, key.database(), key.name());
        }
    }

    @Override
    public void string(RdbFile.Key key, byte[] value) {
        add(key);
    }

    @Override
    public void longString(RdbFile.Key key, LongString value) {
        add(key);
    }

    @Override
    public void collection(RdbFile.Key key, ValueReader value) {
        add(key);
        value.read(_ -> {});
    }

    @Override
    public void ofOtherType(RdbFile.Key key, String type) {
        add(key);
    }

    @Override
    public void library(byte[] code) {
        String name = RedisFunctions.nameOf(code);
        byte[] earlier = libraries.putIfAbsent(name, code);
        if (earlier != null && !Arrays.equals(earlier, code)) {
            throw new TransferException("The snapshots have different code for the library " + name + ", and Varve"
                    + " keeps one. Import one file after the other, without --mirror, and the right code last.");
        }
    }

    @Override
    public void slotOfCluster() {
        slots.markAsCluster();
    }
}
