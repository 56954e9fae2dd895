package dev.varve.storage.files;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.LogCopy;
import dev.varve.storage.log.VoteFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directory into which a backup is restored. The new store is built in its subdirectory {@code restoring}, because
 * the directory itself is often a mount point, which cannot be renamed.
 *
 * <ol>
 *   <li>{@link #lock} keeps the backup's files from an earlier attempt, and removes everything else of that attempt.
 *   <li>{@link #receive} writes and verifies each missing file.
 *   <li>{@link #createStore} adds the manifest, vote and log of a single server with a new incarnation.
 *   <li>{@link #publish} moves the closed store into the directory, the manifest last.
 * </ol>
 *
 * <p>Until the manifest is there, {@link StoreDirectory} refuses the directory. Used by one thread.
 */
public final class RestoreDirectory implements Closeable {

    private static final Logger logger = LoggerFactory.getLogger(RestoreDirectory.class);

    /** The subdirectory in which the store is built. */
    static final String NAME = "restoring";

    /** The prefix of an empty file that names the backup. Files of different backups can have the same name. */
    static final String SOURCE = "from-";

    /** A single server has no elections, so all its entries have this term. */
    public static final long TERM = 1;

    private final Environment environment;
    private final FileSystem files;
    private final Path path;
    private final Path work;
    private final ManifestState backup;
    private final AutoCloseable lock;

    /** Writes the contents of a file. */
    @FunctionalInterface
    public interface Contents {
        void writeTo(StoreFile file) throws IOException;
    }

    private RestoreDirectory(Environment environment, Path path, ManifestState backup, AutoCloseable lock) {
        this.environment = environment;
        this.files = environment.files();
        this.path = path;
        this.work = path.resolve(NAME);
        this.backup = backup;
        this.lock = lock;
    }

    /** True if a directory has a store, or a restored node of a cluster with shards. Changes nothing. */
    public static boolean hasStore(FileSystem files, Path path) throws IOException {
        List<String> names = names(files, path);
        return Manifest.find(FileName.parseAll(names)).isPresent() || names.contains(RestoreMark.NAME);
    }

    /**
     * Checks that a directory does not exist, counts as empty, or has an unfinished restore. Changes nothing.
     *
     * @throws UnusableDirectoryException otherwise
     */
    public static void requireEmpty(FileSystem files, Path path) throws IOException {
        requireEmpty(files, path, Set.of());
    }

    /** @param allowed further names that an unfinished restore may have left */
    static void requireEmpty(FileSystem files, Path path, Set<String> allowed) throws IOException {
        if (hasStore(files, path)) {
            throw new UnusableDirectoryException("the directory " + path + " has a store, and a restore never replaces"
                    + " one; give an empty directory, or one that does not exist yet");
        }
        List<String> names = names(files, path);
        boolean unfinished = names.contains(NAME);
        Stream<String> inWork = names(files, path.resolve(NAME)).stream()
                .filter(name -> !isWorkFile(name))
                .map(name -> NAME + "/" + name);
        Stream<String> beside = names.stream()
                .filter(name -> !StoreDirectory.countsAsEmpty(name) && !name.equals(NAME))
                .filter(name -> !(unfinished && isStoreFile(name)) && !allowed.contains(name));
        Optional<String> other = Stream.concat(beside, inWork).findFirst();
        if (other.isPresent()) {
            throw new UnusableDirectoryException("the directory " + path + " is not empty: it has " + other.get()
                    + "; give an empty directory, or one that does not exist yet");
        }
    }

    /** Returns the free bytes for a restore into a directory, including those that an earlier attempt occupies. */
    public static long availableBytes(FileSystem files, Path path) throws IOException {
        Path existing = path.toAbsolutePath();
        for (Path parent = existing.getParent();
                parent != null && !files.exists(existing);
                parent = parent.getParent()) {
            existing = parent;
        }
        long usable = files.usableBytes(existing);
        return usable + Math.min(occupiedBytes(files, path.resolve(NAME)), Long.MAX_VALUE - usable);
    }

    static long occupiedBytes(FileSystem files, Path directory) throws IOException {
        long occupied = 0;
        for (FileName name : FileName.parseAll(names(files, directory))) {
            try (StoreFile file = files.openForRead(directory.resolve(name.toString()))) {
                occupied += file.size();
            }
        }
        return occupied;
    }

    private static List<String> names(FileSystem files, Path directory) throws IOException {
        return files.exists(directory) ? files.list(directory) : List.of();
    }

    static boolean isStoreFile(String name) {
        int suffix = name.endsWith(FileName.TEMPORARY_SUFFIX) ? FileName.TEMPORARY_SUFFIX.length() : 0;
        return FileName.parse(name.substring(0, name.length() - suffix)).isPresent();
    }

    private static boolean isWorkFile(String name) {
        return isStoreFile(name) || name.equals(FileName.LOCK) || name.startsWith(SOURCE);
    }

    /**
     * Starts a restore, or continues an earlier one. Creates the directory if needed.
     *
     * @param source identifies the backup among all backups; must be valid in a file name
     * @param backup the {@linkplain ManifestState#shipped checkpoint} of the backup
     * @throws UnusableDirectoryException if the directory is {@linkplain #requireEmpty not empty}
     * @throws FileSystem.LockedException if a server or another restore uses it
     */
    public static RestoreDirectory lock(Environment environment, Path path, String source, ManifestState backup)
            throws IOException {
        FileSystem files = environment.files();
        requireEmpty(files, path); // A refused directory does not even get a lock file.
        files.createDirectories(path);
        AutoCloseable lock = files.lock(path.resolve(FileName.LOCK));
        try {
            requireEmpty(files, path);
            RestoreDirectory directory = new RestoreDirectory(environment, path, backup, lock);
            directory.removeEarlierAttempt(SOURCE + source);
            return directory;
        } catch (IOException | RuntimeException | Error e) {
            StoreDirectory.unlock(lock);
            throw e;
        }
    }

    private void removeEarlierAttempt(String source) throws IOException {
        files.createDirectories(work);
        for (String name : files.list(path)) {
            if (isStoreFile(name)) {
                files.delete(path.resolve(name));
            }
        }
        files.syncDirectory(path);
        List<String> names = files.list(work);
        boolean sameBackup = names.contains(source);
        Set<String> kept = new HashSet<>();
        if (sameBackup) {
            kept.add(source);
            HeldFiles.names(backup).forEach(name -> kept.add(name.toString()));
        }
        for (String name : names) {
            if (!kept.contains(name)) {
                files.delete(work.resolve(name));
            }
        }
        files.syncDirectory(work);
        if (!sameBackup) {
            files.create(work.resolve(source)).close();
            files.syncDirectory(work);
        }
    }

    /** True if an earlier attempt has left an undamaged copy of a file. Reads the whole file. */
    public boolean has(FileName name) throws IOException {
        if (!files.exists(work.resolve(name.toString()))) {
            return false;
        }
        try {
            verify(name);
            return true;
        } catch (CorruptionException e) {
            logger.warn("{} is downloaded again, because its copy is damaged: {}", name, e.getMessage());
            return false;
        }
    }

    /**
     * Writes a file of the backup durably, and verifies it.
     *
     * @throws CorruptionException if it is damaged; then it is removed
     */
    public void receive(FileName name, Contents contents) throws IOException {
        Path temporary = work.resolve(name + FileName.TEMPORARY_SUFFIX);
        try (StoreFile file = files.create(temporary)) {
            contents.writeTo(file);
            file.sync();
        }
        files.rename(temporary, work.resolve(name.toString()));
        verify(name);
    }

    /** Returns the path of a temporary file. The end of the restore removes it, and so does the next attempt. */
    public Path scratch() {
        return work.resolve(SOURCE + "scratch");
    }

    /** Takes all files of the backup from a directory in which they never change. */
    void linkFrom(Path store) throws IOException {
        for (FileName name : HeldFiles.names(backup)) {
            var _ = linkOrCopy(files, store, work, name);
        }
    }

    private void verify(FileName name) throws IOException {
        try {
            ShippedState.verify(files, work, backup, name);
        } catch (CorruptionException e) {
            files.delete(work.resolve(name.toString()));
            throw e;
        }
    }

    /**
     * Makes a single server's store of the backup's files, and opens its directory. Its log starts after the
     * checkpoint, in an empty segment.
     *
     * @throws CorruptionException if a file of the backup is missing
     */
    public StoreDirectory createStore() throws IOException {
        List<FileName> needed = HeldFiles.names(backup);
        Set<String> there = Set.copyOf(files.list(work));
        for (FileName name : needed) {
            if (!there.contains(name.toString())) {
                throw new CorruptionException(name.toString(), 0, "the backup lacks this file");
            }
        }
        ManifestEdit.Identity identity = newIdentity(needed);
        long log = FileName.id(identity.origin(), 2);
        List<Long> segments = new ArrayList<>(backup.segments());
        segments.add(log);
        ReplayStart old = backup.madeCheckpoint();
        ReplayStart checkpoint = new ReplayStart(
                old.appliedIndex(),
                Math.min(old.appliedTerm(), TERM),
                old.revision(),
                old.timeMicros(),
                log,
                FileHeader.BYTES,
                old.configuration(),
                old.configurationIndex());
        LogCopy.writeEmpty(files, work, backup.storeId(), log);
        VoteFile.create(files, work, backup.storeId(), TERM, identity.nodeId()).close();
        ManifestEdit.Closed end = new ManifestEdit.Closed(log, FileHeader.BYTES);
        Manifest.create(files, work, backup.copied(identity, segments, checkpoint, end))
                .close();
        return StoreDirectory.open(environment, work, null);
    }

    /** Draws an identity whose files cannot have the names of the backup's files. */
    private ManifestEdit.Identity newIdentity(List<FileName> names) {
        Set<Integer> origins =
                names.stream().map(name -> FileName.origin(name.id())).collect(Collectors.toSet());
        var random = environment.random();
        int origin = random.nextInt();
        while (origins.contains(origin)) {
            origin = random.nextInt();
        }
        long incarnation = 0;
        while (incarnation == 0 || incarnation == backup.identity().incarnation()) {
            incarnation = random.nextLong() >>> 1;
        }
        return new ManifestEdit.Identity(
                incarnation, origin, environment.wallMicros(), String.format("n%08x", random.nextInt()));
    }

    /**
     * Moves the store, which must be closed, into the directory. It is durable when this returns.
     *
     * @param store the last state of its manifest
     */
    public void publish(ManifestState store) throws IOException {
        for (FileName name : filesOf(store)) {
            if (!linkOrCopy(files, work, path, name)) {
                files.delete(work.resolve(name.toString())); // Otherwise the store would need twice its space.
            }
        }
        files.syncDirectory(path);
        Manifest.create(files, path, store).close();
        tryRemoveWork(files, path);
    }

    /**
     * Like {@link #publish}, but as a replica in a cluster with shards.
     *
     * @param member the only member of the group, as the log names it
     */
    public void publishReplica(ManifestState store, int shard, long incarnation, String member) throws IOException {
        try (VoteFile vote = VoteFile.open(files, work, store.storeId())) {
            vote.save(TERM, member);
        }
        publish(store.asReplica(shard, incarnation, member));
    }

    /** Returns the files of a store, without its manifest. */
    static List<FileName> filesOf(ManifestState store) {
        return Stream.concat(HeldFiles.names(store).stream(), Stream.of(new FileName(FileKind.VOTE, VoteFile.ID)))
                .toList();
    }

    /** Returns false if the file had to be copied. */
    static boolean linkOrCopy(FileSystem files, Path from, Path to, FileName name) throws IOException {
        Path source = from.resolve(name.toString());
        Path target = to.resolve(name.toString());
        if (files.link(source, target)) {
            return true;
        }
        try (StoreFile in = files.openForRead(source);
                StoreFile out = files.create(target)) {
            LogCopy.copy(in, out, in.size(), name);
            out.sync();
        }
        return false;
    }

    static void tryRemoveWork(FileSystem files, Path path) {
        try {
            removeWork(files, path);
        } catch (IOException e) {
            logger.warn(
                    "cannot remove {}; the server does so when it starts: {}",
                    path.resolve(NAME),
                    IoErrors.describe(e));
        }
    }

    /** Removes the subdirectory of a restore. Files that no restore has written stay. */
    static void removeWork(FileSystem files, Path path) throws IOException {
        Path work = path.resolve(NAME);
        List<String> names = files.list(work);
        List<String> own = names.stream().filter(RestoreDirectory::isWorkFile).toList();
        for (String name : own) {
            files.delete(work.resolve(name));
        }
        if (own.size() == names.size()) {
            files.delete(work);
            files.syncDirectory(path);
        }
    }

    /** Releases the lock. The files of an unfinished restore stay, so that it can be continued. */
    @Override
    public void close() throws IOException {
        StoreDirectory.unlock(lock);
    }
}
