package dev.varve.backup.source;

import dev.varve.backup.format.BackupFile;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.manifest.ManifestState;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The files of a checkpoint, which a node keeps for one backup. One thread at a time uses a hold. */
public interface Hold extends Closeable {

    /** The manifest of the checkpoint; see {@link ManifestState#shipped}. */
    ManifestState state();

    List<BackupFile> files();

    /** The node's wall clock, read after the checkpoint was made. So the checkpoint has no later write. */
    long wallMicros();

    /** The node's cluster time at {@link #wallMicros}. */
    long clusterMicros();

    /** The shards of the cluster, with all that were split off before the checkpoint; empty without shards. */
    default List<Integer> shards() {
        return List.of();
    }

    /** The descriptor of the shard, read after the checkpoint was made. Null for the root. */
    default @Nullable Descriptor descriptor() {
        return null;
    }

    /** Keeps an unused hold from ending. Any thread may call this. */
    default void renew() throws IOException {}

    /**
     * Opens a file at an offset. The stream may end or fail before the end of the file. The caller then continues with
     * another call.
     *
     * @throws HoldEndedException if the node has ended the hold
     */
    InputStream read(BackupFile file, long offset) throws IOException;

    /** Releases the files. */
    @Override
    void close() throws IOException;
}
