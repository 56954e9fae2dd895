package dev.varve.storage.files;

import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestState;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directory into which one node of a cluster with shards is restored.
 *
 * <pre>
 * restoring             exists from the start of the restore, so that servers refuse the directory
 * shards/ID.restored    a {@link RestoreDirectory} for each group of this node; 0 is the root
 * restored              the {@link RestoreMark}. It is written last
 * </pre>
 *
 * <p>No server opens these stores where they are. Each is the only member of its group, and would elect itself, even if
 * the cluster had long run with an earlier copy. So {@link #start} first asks the other nodes about the root, and
 * the root decides about {@linkplain ShardDirectories#adopt each shard}. Used by one thread.
 */
public final class NodeRestore implements Closeable {

    private static final Logger logger = LoggerFactory.getLogger(NodeRestore.class);

    /** The prefix of an empty file in {@code restoring} that has the {@link #drawnId}. */
    private static final String ID = RestoreDirectory.SOURCE + "id-";

    /** Stands for a group whose store is needed only for a while. */
    public static final int SCRATCH = 999_999_999;

    private final Environment environment;
    private final FileSystem files;
    private final Path path;
    private final ShardDirectories shards;
    private final AutoCloseable lock;

    /** Finds out whether a restored node founds its cluster, or joins it. May take any time. */
    @FunctionalInterface
    public interface Search {
        boolean founds(RestoreMark mark) throws IOException;
    }

    private NodeRestore(Environment environment, Path path) throws IOException {
        this.environment = environment;
        this.files = environment.files();
        this.path = path;
        this.shards = new ShardDirectories(environment, path);
        this.lock = files.lock(path.resolve(FileName.LOCK));
    }

    /**
     * Checks that a directory does not exist, counts as empty, or has an unfinished restore. Changes nothing.
     *
     * @throws UnusableDirectoryException otherwise
     */
    public static void requireEmpty(FileSystem files, Path path) throws IOException {
        Path shards = path.resolve(FileName.SHARDS);
        boolean own = files.exists(path.resolve(RestoreDirectory.NAME))
                && files.isDirectory(shards)
                && files.list(shards).stream().allMatch(ShardDirectories.RESTORED.asMatchPredicate());
        RestoreDirectory.requireEmpty(
                files, path, own ? Set.of(FileName.SHARDS, RestoreMark.NAME + FileName.TEMPORARY_SUFFIX) : Set.of());
    }

    /** Returns the free bytes for a restore into a directory, including those that an earlier attempt occupies. */
    public static long availableBytes(FileSystem files, Path path) throws IOException {
        long occupied = 0;
        Path shards = path.resolve(FileName.SHARDS);
        for (String name : files.exists(shards) ? files.list(shards) : List.<String>of()) {
            Path store = shards.resolve(name);
            occupied += Math.max( // Both may have links to the same files.
                    RestoreDirectory.occupiedBytes(files, store),
                    RestoreDirectory.occupiedBytes(files, store.resolve(RestoreDirectory.NAME)));
        }
        long available = RestoreDirectory.availableBytes(files, path);
        return available + Math.min(occupied, Long.MAX_VALUE - available);
    }

    /**
     * Starts a restore, or continues an earlier one. Creates the directory if needed.
     *
     * @throws FileSystem.LockedException if a server or another restore uses it
     */
    public static NodeRestore lock(Environment environment, Path path) throws IOException {
        FileSystem files = environment.files();
        requireEmpty(files, path);
        files.createDirectories(path);
        NodeRestore restore = new NodeRestore(environment, path);
        try {
            requireEmpty(files, path);
            Path work = path.resolve(RestoreDirectory.NAME);
            files.createDirectories(work);
            restore.deleteStoreFiles(work); // Those of a restore without shards.
            restore.deleteStoreFiles(path);
            files.createDirectories(path.resolve(FileName.SHARDS));
            return restore;
        } catch (IOException | RuntimeException | Error e) {
            restore.close();
            throw e;
        }
    }

    private void deleteStoreFiles(Path directory) throws IOException {
        for (String name : files.list(directory)) {
            if (RestoreDirectory.isStoreFile(name)) {
                files.delete(directory.resolve(name));
            }
        }
        files.syncDirectory(directory);
    }

    /** Returns a random id of this restore, which a repeated attempt gets too. */
    public String drawnId() throws IOException {
        Path work = path.resolve(RestoreDirectory.NAME);
        for (String name : files.list(work)) {
            if (name.startsWith(ID)) {
                return name.substring(ID.length());
            }
        }
        String id = Long.toHexString(environment.random().nextLong());
        files.create(work.resolve(ID + id)).close();
        files.syncDirectory(work);
        return id;
    }

    /** Returns the directory in which the store of a group is restored. */
    public Path store(int shard) {
        return shards.restoredPath(shard);
    }

    /** Deletes the unfinished store of a group. */
    public void discard(int shard) throws IOException {
        shards.discard(shard);
    }

    /**
     * Removes what earlier attempts have built for other groups or another incarnation, and a finished root.
     *
     * @return the wanted shards whose stores are finished
     */
    public Set<Integer> keep(Set<Integer> wanted, long incarnation) throws IOException {
        Set<Integer> finished = new TreeSet<>();
        for (int shard : shards.restored()) {
            Path store = store(shard);
            FileName manifest = manifestIn(store);
            if (manifest == null) {
                if (!wanted.contains(shard) || !files.exists(store.resolve(RestoreDirectory.NAME))) {
                    shards.discard(shard);
                }
            } else if (shard != 0
                    && wanted.contains(shard)
                    && state(store, manifest).identity().incarnation() == incarnation) {
                files.syncDirectory(store); // The attempt may have ended before this.
                finished.add(shard);
            } else {
                files.delete(store.resolve(manifest.toString())); // First, so that no part counts as finished.
                files.syncDirectory(store);
                shards.discard(shard);
            }
        }
        return finished;
    }

    private @Nullable FileName manifestIn(Path store) throws IOException {
        return Manifest.find(FileName.parseAll(files.list(store))).orElse(null);
    }

    private ManifestState state(Path store, FileName manifest) throws IOException {
        try (StoreFile file = files.openForRead(store.resolve(manifest.toString()))) {
            return Manifest.scan(file, manifest).state();
        }
    }

    /** Ends the restore when all its stores are published. It is durable when this returns. */
    public void finish(RestoreMark mark) throws IOException {
        files.syncDirectory(path.resolve(FileName.SHARDS));
        mark.write(files, path);
        RestoreDirectory.tryRemoveWork(files, path);
    }

    /** Returns the directories of the stores of a node that {@linkplain #awaitsStart awaits its start}. */
    public static List<Path> stores(Environment environment, Path path) throws IOException {
        ShardDirectories shards = new ShardDirectories(environment, path);
        return shards.restored().stream().map(shards::restoredPath).toList();
    }

    /** True if a directory has a restored node that has not started yet. */
    public static boolean awaitsStart(FileSystem files, Path path) throws IOException {
        return files.exists(path.resolve(RestoreMark.NAME));
    }

    /**
     * Gives a node that {@linkplain #awaitsStart awaits its start} the store of its root: the restored one if the node
     * founds the cluster, and otherwise that of a new member. After a failure it may be called again.
     */
    public static void start(Environment environment, Path path, Search search) throws IOException {
        try (NodeRestore node = new NodeRestore(environment, path)) {
            node.start(search);
        }
    }

    private void start(Search search) throws IOException {
        RestoreMark mark = RestoreMark.read(files, path);
        if (manifestIn(path) == null) {
            boolean founds = search.founds(mark);
            deleteStoreFiles(path);
            if (founds) {
                publishRoot();
            } else {
                StoreDirectory.createMember(environment, path, new Founding(mark.node(), mark.incarnation(), false));
            }
        }
        files.syncDirectory(path); // An earlier process may have ended before this.
        shards.discard(0);
        files.delete(path.resolve(RestoreMark.NAME));
        files.syncDirectory(path);
    }

    private void publishRoot() throws IOException {
        Path root = store(0);
        FileName manifest = files.exists(root) ? manifestIn(root) : null;
        if (manifest == null) {
            throw new UnusableDirectoryException(
                    "the restored root is missing from " + root + "; empty " + path + ", and repeat 'varve restore'");
        }
        ManifestState state = state(root, manifest);
        for (FileName name : RestoreDirectory.filesOf(state)) {
            RestoreDirectory.linkOrCopy(files, root, path, name);
        }
        files.syncDirectory(path);
        Manifest.create(files, path, state).close();
        logger.info("the restored root founds a new cluster");
    }

    /** Releases the lock. The files of an unfinished restore stay, so that it can be continued. */
    @Override
    public void close() throws IOException {
        StoreDirectory.unlock(lock);
    }
}
