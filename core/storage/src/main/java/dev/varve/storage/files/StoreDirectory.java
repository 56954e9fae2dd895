package dev.varve.storage.files;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.OwnedFiles;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogConfig;
import dev.varve.storage.log.LogListener;
import dev.varve.storage.log.LogStart;
import dev.varve.storage.log.LogState;
import dev.varve.storage.log.Segment;
import dev.varve.storage.log.SegmentRegistry;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.log.SharedDisk;
import dev.varve.storage.log.ValueSegmentInfo;
import dev.varve.storage.log.VoteFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directory of a store. Locks it, creates a store in an empty one, opens manifest and log, and removes leftovers of
 * earlier processes. Used by one thread while the store is opened.
 */
public final class StoreDirectory implements Closeable {

    private static final Logger logger = LoggerFactory.getLogger(StoreDirectory.class);

    /** The Raft group of a store that has only one. */
    private static final int GROUP = 0;

    private final Environment environment;
    private final OwnedFiles files;
    private final Path path;
    private final AutoCloseable lock;
    private final Manifest manifest;
    private final List<String> names;

    /** Those of {@link #names} that are files of a store. */
    private final List<FileName> there;

    private StoreDirectory(
            Environment environment, OwnedFiles files, Path path, AutoCloseable lock, @Nullable Founder founder)
            throws IOException {
        this.environment = environment.with(files);
        this.files = files;
        this.path = path;
        this.lock = lock;
        this.names = withoutTemporaries();
        this.there = FileName.parseAll(names);
        files().syncDirectory(path); // An earlier process may have changed names without this.
        Optional<FileName> current = Manifest.find(there);
        if (current.isPresent()) { // Otherwise the entries may be somebody else's.
            files().restrictEntries(path);
        }
        this.manifest = current.isPresent() ? Manifest.open(files(), path, current.get(), there) : create(founder);
    }

    /**
     * Locks and opens a directory. Creates it if needed.
     *
     * @param founder decides how a missing store is created; null to create it as a Raft group of one node
     * @throws FileSystem.LockedException if the store is already open
     */
    public static StoreDirectory open(Environment environment, Path path, @Nullable Founder founder)
            throws IOException {
        OwnedFiles files = OwnedFiles.of(environment.files(), path);
        files.createDirectories(path);
        AutoCloseable lock = files.lock(path.resolve(FileName.LOCK));
        try {
            return new StoreDirectory(environment, files, path, lock, founder);
        } catch (IOException | RuntimeException | Error e) {
            unlock(lock);
            throw e;
        }
    }

    /** Returns the file system of {@link #environment}, which fails once the directory is not the store's own. */
    public OwnedFiles files() {
        return files;
    }

    /** Removes temporary files, and returns the names of all other files. */
    private List<String> withoutTemporaries() throws IOException {
        List<String> others = new ArrayList<>();
        for (String name : files().list(path)) {
            if (name.endsWith(FileName.TEMPORARY_SUFFIX)
                    && FileName.parse(name.substring(0, name.length() - FileName.TEMPORARY_SUFFIX.length()))
                            .isPresent()) {
                files().delete(path.resolve(name));
            } else {
                others.add(name);
            }
        }
        return others;
    }

    /** True for the names that a directory without a store may have. */
    static boolean countsAsEmpty(String name) {
        // The vote file is created first. So it may be left from a creation that did not complete.
        return FileName.parse(name).map(file -> file.kind() == FileKind.VOTE).orElse(false)
                || name.equals(FileName.LOCK)
                || name.startsWith(FileName.ADMIN_SECRET)
                || name.equals(FileName.JOURNAL)
                || name.equals(FileName.JOURNAL + FileName.TEMPORARY_SUFFIX)
                || name.equals(FileName.CLOCK)
                || name.equals(FileName.CLOCK + FileName.TEMPORARY_SUFFIX)
                || name.equals("lost+found")
                || name.startsWith(".");
    }

    private Manifest create(@Nullable Founder founder) throws IOException {
        if (names.contains(RestoreMark.NAME)) {
            throw new UnusableDirectoryException("it has a restored node of a cluster with shards, and cannot be opened"
                    + " alone. Start the server with --node-id "
                    + RestoreMark.read(files(), path).node() + ", --raft and --peers");
        }
        if (names.contains(RestoreDirectory.NAME)) {
            throw new UnusableDirectoryException("the restore into " + path + " is not finished; repeat the command"
                    + " 'varve restore', which continues it, or empty the directory to start without data");
        }
        for (FileName name : there) {
            if (!countsAsEmpty(name.toString())) {
                throw new CorruptionException(
                        name.toString(), 0, "it belongs to a store whose manifest is missing from the directory");
            }
        }
        for (String name : names) {
            if (!countsAsEmpty(name)) {
                throw new UnusableDirectoryException("the directory " + path + " holds no store, but " + name
                        + "; give an empty directory, or one that does not exist yet");
            }
        }
        var random = environment.random();
        StoreId storeId = StoreId.random(random);
        String node = String.format("n%08x", random.nextInt());
        long incarnation = random.nextLong() >>> 1;
        int origin = random.nextInt();
        String vote = new FileName(FileKind.VOTE, VoteFile.ID).toString();
        Founding founding = founder == null ? null : founder.decide();
        if (names.contains(vote)) {
            files().delete(path.resolve(vote));
        }
        if (founding == null) {
            VoteFile.create(files(), path, storeId, 1, node).close();
        } else {
            node = founding.memberId(origin);
            incarnation = founding.incarnation() == 0 ? incarnation : founding.incarnation();
            VoteFile.create(files(), path, storeId, 0, founding.votesForItself() ? node : null)
                    .close();
        }
        long now = environment.wallMicros();
        return Manifest.create(files(), path, storeId, new ManifestEdit.Identity(incarnation, origin, now, node));
    }

    /**
     * Creates the store of a new member in a directory whose old store, damaged or not, is abandoned. The old member's
     * vote is deleted first, so that it can never vote again.
     *
     * @throws FileSystem.LockedException if the store is open
     * @throws IOException if the creation failed: then the directory may hold a store that cannot be opened, and this
     *     method must be called again
     */
    public static void renew(Environment environment, Path path, Founder founder) throws IOException {
        FileSystem files = environment.files();
        AutoCloseable lock = files.lock(path.resolve(FileName.LOCK));
        try {
            createMember(environment, path, founder.decide());
            removeLog(files, path, Set.of());
        } finally {
            unlock(lock);
        }
    }

    /** Gives a locked directory the vote and the manifest of a new member that waits to be added. */
    static void createMember(Environment environment, Path path, Founding founding) throws IOException {
        FileSystem files = environment.files();
        StoreId storeId = StoreId.random(environment.random());
        int origin = environment.random().nextInt();
        Path vote = path.resolve(new FileName(FileKind.VOTE, VoteFile.ID).toString());
        if (files.exists(vote)) {
            files.delete(vote);
            files.syncDirectory(path);
        }
        VoteFile.create(files, path, storeId, 0, null).close();
        long now = environment.wallMicros();
        Manifest.foundAnew(
                files,
                path,
                storeId,
                new ManifestEdit.Identity(founding.incarnation(), origin, now, founding.memberId(origin)));
    }

    /**
     * Removes the log segments of a store that has been replaced. Otherwise the new store would open them before it
     * removes leftovers, and would take them for damaged.
     *
     * @param kept ids of the new store's segments
     */
    static void removeLog(FileSystem files, Path path, Set<Long> kept) throws IOException {
        for (String file : files.list(path)) {
            FileName name = FileName.parse(file).orElse(null);
            if (name != null && name.kind() == FileKind.LOG && !kept.contains(name.id())) {
                files.delete(path.resolve(file));
            }
        }
    }

    public Environment environment() {
        return environment;
    }

    public Path path() {
        return path;
    }

    /** Returns the names that the directory had when it was opened. */
    public List<String> namesAtOpening() {
        return List.copyOf(names);
    }

    public Manifest manifest() {
        return manifest;
    }

    /** Opens and replays the log. A new log gets its first checkpoint. */
    public Log openLog(
            SegmentSet segments,
            SharedDisk.Seat disk,
            StateOptions options,
            LogOwner owner,
            Log.Replay replay,
            LogListener listener)
            throws IOException {
        ManifestState state = manifest.state();
        LogConfig config = new LogConfig(
                files(),
                environment.ticker(),
                path,
                state.storeId(),
                GROUP,
                options.segmentBytes(),
                options.segmentBytesMax(),
                new Registry(),
                listener,
                owner == LogOwner.STORE ? options.changeBytes() : 0,
                disk,
                files::checkLock);
        Log log = Log.open(config, segments, start(state, owner), replay);
        try {
            if (state.replayStart() == null) {
                manifest.append(List.of(new ManifestEdit.Checkpointed(new ReplayStart(
                        0,
                        0,
                        0,
                        state.identity().createdMicros(),
                        log.activeSegment().id(),
                        FileHeader.BYTES,
                        new byte[0],
                        0))));
            }
            return log;
        } catch (IOException | RuntimeException | Error e) {
            log.close();
            throw e;
        }
    }

    private LogStart start(ManifestState state, LogOwner owner) {
        ReplayStart checkpoint = state.replayStart();
        List<Long> ids = segmentIds(state);
        if (checkpoint == null) {
            return new LogStart(
                    ids, 0, 0, new LogState(0, 0, 1, state.identity().createdMicros()), 0, 0);
        }
        ManifestEdit.Closed closed = state.closed();
        long durableSegment = closed == null ? checkpoint.segmentId() : closed.segmentId();
        int durableOffset = closed == null ? checkpoint.offset() : closed.offset();
        LogState before = new LogState(
                checkpoint.appliedIndex(),
                checkpoint.appliedTerm(),
                checkpoint.revision() + 1,
                checkpoint.timeMicros());
        ManifestEdit.LogBegins begins = owner == LogOwner.GROUP ? state.logBegins() : null;
        if (begins == null) {
            return new LogStart(
                    ids, checkpoint.segmentId(), checkpoint.offset(), before, durableSegment, durableOffset);
        }
        LogState first = new LogState(begins.index() - 1, 0, begins.revision(), checkpoint.timeMicros());
        if (begins.index() > checkpoint.appliedIndex()) {
            return new LogStart(ids, begins.segmentId(), begins.offset(), first, durableSegment, durableOffset);
        }
        return new LogStart(
                ids,
                checkpoint.segmentId(),
                checkpoint.offset(),
                before,
                durableSegment,
                durableOffset,
                new LogStart.Earlier(begins.segmentId(), begins.offset(), first));
    }

    /** Returns the segments in the manifest or the directory, in the order of their creation. */
    private List<Long> segmentIds(ManifestState state) {
        Set<Long> ids = new LinkedHashSet<>(state.segments());
        there.stream()
                .filter(name -> name.kind() == FileKind.LOG)
                .map(FileName::id)
                .sorted(Long::compareUnsigned)
                .forEach(ids::add);
        return List.copyOf(ids);
    }

    /**
     * Makes manifest and directory consistent after the log has been read: removes segments that the log never reached,
     * and files that the manifest does not name.
     */
    public void removeLeftovers(Log log) throws IOException {
        ManifestState state = manifest.state();
        Set<Long> known = new HashSet<>(state.segments());
        List<ManifestEdit> edits = new ArrayList<>();
        List<Segment> unneeded = new ArrayList<>(log.recovered().unused());
        for (Segment segment : log.segments().ofLog()) {
            if (!known.contains(segment.id()) && !unneeded.contains(segment)) {
                if (log.recovered().wasRead(segment)) {
                    edits.add(new ManifestEdit.SegmentCreated(segment.id()));
                } else {
                    unneeded.add(segment);
                }
            }
        }
        unneeded.stream()
                .filter(segment -> known.contains(segment.id()))
                .forEach(segment -> edits.add(new ManifestEdit.SegmentRemoved(segment.id())));
        if (!edits.isEmpty()) {
            manifest.append(edits);
        }
        for (Segment segment : unneeded) {
            log.forget(segment);
            segment.close();
            remove(segment.name());
        }
        if (names.contains(FileName.OUTGOING)) {
            removeAll(files(), path.resolve(FileName.OUTGOING));
        }
        if (names.contains(FileName.HELD)) {
            removeAll(files(), path.resolve(FileName.HELD));
        }
        if (names.contains(RestoreDirectory.NAME)) {
            RestoreDirectory.removeWork(files(), path);
        }
        Set<Long> tables = new HashSet<>();
        state.tables().stream().map(TableInfo::id).forEach(tables::add);
        Set<Long> values = new HashSet<>();
        state.values().stream().map(ValueSegmentInfo::id).forEach(values::add);
        for (FileName name : there) {
            if ((name.kind() == FileKind.TABLE && !tables.contains(name.id()))
                    || (name.kind() == FileKind.VALUES && !values.contains(name.id()))
                    || (name.kind() == FileKind.MANIFEST
                            && name.id() != manifest.name().id())) {
                remove(name);
            }
        }
    }

    /** Returns the names of all files that belong to the store now. */
    public Set<String> storeFiles() {
        ManifestState now = manifest.state();
        Set<String> files = new HashSet<>();
        files.add(new FileName(FileKind.VOTE, VoteFile.ID).toString());
        files.add(manifest.name().toString());
        now.tables().forEach(table -> files.add(new FileName(FileKind.TABLE, table.id()).toString()));
        now.segments().forEach(id -> files.add(new FileName(FileKind.LOG, id).toString()));
        now.values().forEach(info -> files.add(new FileName(FileKind.VALUES, info.id()).toString()));
        return files;
    }

    /** Removes a file, or a directory with its contents. */
    static void removeAll(FileSystem files, Path tree) throws IOException {
        try {
            files.delete(tree);
        } catch (DirectoryNotEmptyException e) {
            for (String name : files.list(tree)) {
                removeAll(files, tree.resolve(name));
            }
            files.delete(tree);
        }
    }

    private void remove(FileName name) throws IOException {
        Path file = path.resolve(name.toString());
        if (files().exists(file)) {
            logger.info("removing {}, which is no longer needed", name);
            files().delete(file);
        }
    }

    @Override
    public void close() throws IOException {
        try {
            manifest.close();
        } finally {
            unlock(lock);
        }
    }

    static void unlock(AutoCloseable lock) throws IOException {
        try {
            lock.close();
        } catch (IOException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IOException(e);
        }
    }

    /** Records segments in the manifest. */
    private final class Registry implements SegmentRegistry {
        @Override
        public long nextFileId() {
            return manifest.nextFileId();
        }

        @Override
        public void segmentCreated(long id) throws IOException {
            manifest.append(List.of(new ManifestEdit.SegmentCreated(id)));
        }

        @Override
        public void segmentRemoved(long id) throws IOException {
            manifest.append(List.of(new ManifestEdit.SegmentRemoved(id)));
        }
    }
}
