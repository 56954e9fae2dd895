package dev.varve.storage.files;

import static java.util.Objects.requireNonNull;

import dev.varve.storage.format.FileName;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestState;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The directories in which a node gets a store for a shard that has lost all replicas. They lie beside the {@link
 * ShardDirectories}:
 *
 * <pre>
 * ID.staging  has a {@link RestoreDirectory} for each archive that is replayed for the shard
 * ID.staged   the result. It appears as a whole, is never opened, and never changes
 * ID.copy     hard links to these files. The node opens this store, and links the new replica from it
 * </pre>
 *
 * <p>The node touches none of them until it is ordered to, so it may run while a store is staged. Used by one thread.
 */
public final class StagedDirectories {

    /** The member of a staged store. No node has this name. */
    private static final String NOBODY = Founding.SEPARATOR + "0";

    private final Environment environment;
    private final FileSystem files;
    private final Path data;

    /** @param data the directory of the root */
    public StagedDirectories(Environment environment, Path data) {
        this.environment = environment;
        this.files = environment.files();
        this.data = data;
    }

    private Path path(int shard, String suffix) {
        return data.resolve(FileName.SHARDS).resolve(shard + suffix);
    }

    /** Returns the directory in which the store of a shard is built. */
    public Path staging(int shard) {
        return path(shard, ".staging");
    }

    /** Returns the directory in which the archive of a group is replayed for a shard. */
    public Path staging(int shard, int group) {
        return staging(shard).resolve(Integer.toString(group));
    }

    /** Creates the directory in which the store of a shard is built, and keeps other restores out of it. */
    public Closeable lockStaging(int shard) throws IOException {
        files.createDirectories(staging(shard));
        AutoCloseable lock = files.lock(staging(shard).resolve(FileName.LOCK));
        return () -> StoreDirectory.unlock(lock);
    }

    private Path staged(int shard) {
        return path(shard, ".staged");
    }

    /** Returns the manifest of the node's root; null if the directory has no store. */
    public @Nullable ManifestState root() throws IOException {
        return manifestIn(data);
    }

    /** Returns the manifest of the staged store of a shard; null if there is none. */
    public @Nullable ManifestState state(int shard) throws IOException {
        return manifestIn(staged(shard));
    }

    private @Nullable FileName manifestName(Path store) throws IOException {
        List<String> names = files.exists(store) ? files.list(store) : List.of();
        return Manifest.find(FileName.parseAll(names)).orElse(null);
    }

    private @Nullable ManifestState manifestIn(Path store) throws IOException {
        FileName name = manifestName(store);
        if (name == null) {
            return null;
        }
        try (StoreFile file = files.openForRead(store.resolve(name.toString()))) {
            return Manifest.scan(file, name).state();
        }
    }

    /** Makes a checkpoint the staged store of a shard, in place of an earlier one. */
    public void stage(StoreCopy store, int shard, long incarnation) throws IOException {
        discard(shard);
        SplitMark mark = new SplitMark(shard, RaftConfiguration.alone(NOBODY));
        new AtomicDirectory(files).write(staged(shard), target -> store.fillChild(target, mark, incarnation, NOBODY));
    }

    /** Deletes the staged store of a shard, if there is one. */
    public void discard(int shard) throws IOException {
        FileName manifest = manifestName(staged(shard));
        if (manifest != null) { // First, so that no part counts as a store.
            files.delete(staged(shard).resolve(manifest.toString()));
            files.syncDirectory(staged(shard));
        }
        remove(staged(shard));
    }

    /** Deletes the directory in which the store of a shard was built. */
    public void removeStaging(int shard) throws IOException {
        remove(staging(shard));
    }

    /** Deletes the replayed archive of one group. */
    public void removeStaging(int shard, int group) throws IOException {
        remove(staging(shard, group));
    }

    /** Returns the directory for a copy, which does not exist now. */
    public Path newCopy(int shard) throws IOException {
        removeCopy(shard);
        return path(shard, ShardDirectories.COPY);
    }

    public void removeCopy(int shard) throws IOException {
        remove(path(shard, ShardDirectories.COPY));
    }

    /**
     * Links the files of a staged store into a {@linkplain #newCopy new copy}.
     *
     * @param state its {@link #state}
     */
    public RestoreDirectory copy(ManifestState state) throws IOException {
        return copy(state, staged(state.shard()));
    }

    /** Like the other method, for the held checkpoint of a replica. */
    public RestoreDirectory copy(HeldFiles held) throws IOException {
        return copy(held.contents().state(), held.directory());
    }

    private RestoreDirectory copy(ManifestState state, Path store) throws IOException {
        ManifestState shipped = state.shipped();
        RestoreDirectory copy = RestoreDirectory.lock(environment, newCopy(state.shard()), "staged", shipped);
        try {
            copy.linkFrom(store);
            return copy;
        } catch (IOException | RuntimeException | Error e) {
            copy.close();
            throw e;
        }
    }

    private void remove(Path directory) throws IOException {
        if (files.exists(directory)) {
            removeTree(directory);
            files.syncDirectory(requireNonNull(directory.getParent()));
        }
    }

    /** These names are used again, so a crash must not bring an old file back. */
    private void removeTree(Path tree) throws IOException {
        if (files.isDirectory(tree)) {
            for (String name : files.list(tree)) {
                removeTree(tree.resolve(name));
            }
            files.syncDirectory(tree);
        }
        files.delete(tree);
    }
}
