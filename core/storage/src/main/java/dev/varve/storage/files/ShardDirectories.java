package dev.varve.storage.files;

import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.VoteFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestEdit;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The directories of a node's replicas of shards. They lie in {@code shards} within the directory of the root:
 *
 * <pre>
 * ID           the store of the replica. It appears and disappears as a whole
 * ID.linked    an empty file, which stays for good: this node has had a replica of the shard
 * ID.tmp       a store that is being created
 * ID.old       a store that is being deleted
 * ID.restored  a store from a backup that has never run: see {@link NodeRestore}
 * ID.staged    a store for a shard that has lost all replicas: see {@link StagedDirectories}
 * ID.saved-... a replica as it was before a recovery: see {@link SavedCopy}
 * </pre>
 *
 * <p>A split gives the child the member name of its parent, and an empty vote. A second link could therefore vote twice
 * in one term. So a replica may be opened only once {@code ID.linked} is on the device, and from then on the shard is
 * never linked.
 *
 * <p>Thread-safe. A node has one such object, which keeps a split and a move from creating the same replica at once.
 */
public final class ShardDirectories {

    private static final String RESTORED_SUFFIX = ".restored";
    static final Pattern RESTORED = Pattern.compile("(0|[1-9][0-9]{0,8})" + Pattern.quote(RESTORED_SUFFIX));
    private static final String LINKED = ".linked";
    private static final String OLD = ".old";
    static final String COPY = ".copy";
    private static final Pattern ID = Pattern.compile("[1-9][0-9]{0,9}");
    private static final Pattern LEFTOVER = Pattern.compile(ID + "\\.(tmp|old|copy)|" + SavedCopy.NAME + "\\.tmp");

    private final Environment environment;
    private final FileSystem files;
    private final Path data;
    private final Path directory;

    /** @param data the directory of the root. Nothing is created in it before the first replica */
    public ShardDirectories(Environment environment, Path data) {
        this.environment = environment;
        this.files = environment.files();
        this.data = data;
        this.directory = data.resolve(FileName.SHARDS);
    }

    /** Returns the directory of the root. */
    public Path data() {
        return data;
    }

    /** Returns the directory of a shard's replica, whether it exists or not. */
    public Path path(int shard) {
        if (shard <= 0) {
            throw new IllegalArgumentException("the id of a shard is " + shard + ", but must be positive");
        }
        return directory.resolve(Integer.toString(shard));
    }

    private Path path(int shard, String suffix) {
        return directory.resolve(path(shard).getFileName() + suffix);
    }

    /** Returns the shards whose replicas may be opened, in ascending order. Removes what a crash has left behind. */
    public synchronized List<Integer> list() throws IOException {
        if (!files.exists(directory)) {
            return List.of();
        }
        files.syncDirectory(directory); // An earlier process may have changed names without this.
        List<String> names = files.list(directory);
        List<Integer> shards = new ArrayList<>();
        for (String name : names) {
            if (LEFTOVER.matcher(name).matches()) {
                StoreDirectory.removeAll(files, directory.resolve(name));
            } else if (ID.matcher(name).matches()
                    && Long.parseLong(name) <= Integer.MAX_VALUE
                    && names.contains(name + LINKED)) {
                shards.add(Integer.valueOf(name));
            }
        }
        return shards.stream().sorted().toList();
    }

    /** Returns the directories of a node's replicas within {@code data}, by ascending ids. Changes nothing. */
    public static List<Path> peek(FileSystem files, Path data) throws IOException {
        Path directory = data.resolve(FileName.SHARDS);
        return !files.isDirectory(directory)
                ? List.of()
                : files.list(directory).stream()
                        .filter(name -> ID.matcher(name).matches())
                        .sorted(Comparator.comparingLong(Long::parseLong))
                        .map(name -> data.relativize(directory.resolve(name)))
                        .toList();
    }

    /** Returns whether the node has a replica of a shard that may be opened. */
    public synchronized boolean has(int shard) throws IOException {
        return wasLinked(shard) && files.exists(path(shard));
    }

    /** Returns whether the node has or had a replica of a shard. If so, that fact is on the device. */
    public synchronized boolean wasLinked(int shard) throws IOException {
        if (!files.exists(path(shard, LINKED))) {
            return false;
        }
        files.syncDirectory(directory); // The attempt that created the file may have ended before this.
        return true;
    }

    /**
     * Links the child of a split, unless the node has or had a replica of it. After a failure it may be called again.
     *
     * @param parent the state of the parent at the split: see {@link StoreCopy#writeChild}
     * @param member the id that the parent had as a member when the split was logged
     */
    public synchronized void link(StoreCopy parent, SplitMark mark, String member) throws IOException {
        if (wasLinked(mark.child())) {
            return;
        }
        if (files.exists(path(mark.child()))) { // An earlier attempt has come so far.
            files.syncDirectory(directory);
        } else {
            parent.writeChild(path(mark.child()), mark, member);
        }
        markLinked(mark.child());
    }

    /**
     * Creates the empty store of a new member of a shard's group. It has not voted, and gets its data by a checkpoint.
     *
     * @param node the name of this node
     * @param incarnation that of the cluster
     * @return the name of the new member
     * @throws UnusableDirectoryException if the node has a replica of the shard
     */
    public synchronized String create(int shard, String node, long incarnation) throws IOException {
        if (has(shard)) {
            throw new UnusableDirectoryException(
                    "node '" + node + "' has a replica of shard " + shard + " already; it must be deleted first");
        }
        files.createDirectories(directory);
        delete(shard); // A link may have ended just before its last step.
        StoreId storeId = StoreId.random(environment.random());
        int origin = environment.random().nextInt();
        String member = new Founding(node, incarnation, false).memberId(origin);
        ManifestEdit.Identity identity =
                new ManifestEdit.Identity(incarnation, origin, environment.wallMicros(), member);
        markLinked(shard);
        new AtomicDirectory(files).write(path(shard), store -> {
            VoteFile.create(files, store, storeId, 0, null).close();
            try (Manifest manifest = Manifest.create(files, store, storeId, identity)) {
                manifest.append(
                        List.of(new ManifestEdit.LevelRaised(ClusterLevel.SHARDS), new ManifestEdit.ReplicaOf(shard)));
            }
        });
        return member;
    }

    /** Adds files to a store before it appears. They are on the device afterwards. */
    @FunctionalInterface
    public interface Addition {
        void addTo(FileSystem files, Path directory) throws IOException;
    }

    /**
     * Deletes the replica of a shard, if there is one, and links a checkpoint as a new one. That is the only member of
     * its group. After a failure it may be called again.
     *
     * @param checkpoint as for {@link StoreCopy#writeChild}
     */
    public synchronized void replace(
            StoreCopy checkpoint, int shard, long incarnation, String member, Addition addition) throws IOException {
        files.createDirectories(directory);
        delete(shard);
        markLinked(shard);
        Path earlier = path(shard, FileName.TEMPORARY_SUFFIX);
        if (files.exists(earlier)) { // It may have an addition.
            StoreDirectory.removeAll(files, earlier);
        }
        new AtomicDirectory(files).write(path(shard), store -> {
            checkpoint.fillChild(store, new SplitMark(shard, RaftConfiguration.alone(member)), incarnation, member);
            addition.addTo(files, store);
        });
    }

    /**
     * Deletes the replica of a shard, if there is one.
     *
     * @throws FileSystem.LockedException if its store is open
     */
    public synchronized void delete(int shard) throws IOException {
        Path old = path(shard, OLD);
        if (files.exists(old)) {
            StoreDirectory.removeAll(files, old);
        }
        if (files.exists(path(shard))) {
            StoreDirectory.unlock(files.lock(path(shard).resolve(FileName.LOCK)));
            markLinked(shard);
            files.rename(path(shard), old);
            files.syncDirectory(directory);
            StoreDirectory.removeAll(files, old);
        }
    }

    /**
     * Saves a copy of a replica, or of the root for 0, unless that copy exists. The store may be open.
     *
     * @param end null if the store has not been opened
     * @param writes false to only check that the copy fits
     * @return null if the node has no such replica
     * @throws dev.varve.storage.io.IoErrors.DiskFullException if the copy does not fit; then nothing is left of it
     */
    public synchronized @Nullable SavedCopy save(int shard, SavedCopy.@Nullable End end, boolean writes)
            throws IOException {
        return shard == 0 || has(shard)
                ? SavedCopy.of(files, shard == 0 ? data : path(shard), directory, shard, end, writes)
                : null;
    }

    /**
     * Renames a closed replica, so that it becomes a saved copy. Unlike {@link #save}, this needs no space. After a
     * crash the directory has one of its two names.
     *
     * @param end null if the store has not been opened
     * @return the path of the copy
     */
    public synchronized Path setAside(int shard, SavedCopy.@Nullable End end) throws IOException {
        Path copy = end == null ? null : SavedCopy.path(directory, shard, end);
        for (long number = 0; copy == null || files.exists(copy); number++) {
            copy = SavedCopy.path(directory, shard, new SavedCopy.End(0, number));
        }
        StoreDirectory.unlock(files.lock(path(shard).resolve(FileName.LOCK)));
        files.rename(path(shard), copy);
        files.syncDirectory(directory);
        return copy;
    }

    Path restoredPath(int shard) {
        return directory.resolve(shard + RESTORED_SUFFIX);
    }

    /** Returns the groups whose restored stores have never run, in ascending order. */
    public synchronized List<Integer> restored() throws IOException {
        return !files.exists(directory)
                ? List.of()
                : files.list(directory).stream()
                        .map(RESTORED::matcher)
                        .filter(Matcher::matches)
                        .map(name -> Integer.valueOf(name.group(1)))
                        .sorted()
                        .toList();
    }

    /**
     * Makes a restored store the replica of its shard. The caller must know that the shard has had no other one. After
     * a failure it may be called again.
     */
    public synchronized void adopt(int shard) throws IOException {
        markLinked(shard);
        if (files.exists(restoredPath(shard))) {
            files.rename(restoredPath(shard), path(shard));
        }
        files.syncDirectory(directory);
    }

    /** Deletes the restored store of a group, if there is one. A crash may leave a part of it. */
    public synchronized void discard(int shard) throws IOException {
        if (files.exists(restoredPath(shard))) {
            StoreDirectory.removeAll(files, restoredPath(shard));
            files.syncDirectory(directory);
        }
    }

    private void markLinked(int shard) throws IOException {
        if (!wasLinked(shard)) {
            try (StoreFile mark = files.create(path(shard, LINKED))) {
                mark.sync();
            }
            files.syncDirectory(directory);
        }
    }
}
