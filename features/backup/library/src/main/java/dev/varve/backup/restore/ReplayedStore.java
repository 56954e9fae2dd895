package dev.varve.backup.restore;

import dev.varve.backup.catalog.ArchivedEntry;
import dev.varve.backup.catalog.EntryStream;
import dev.varve.backup.catalog.Track;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Description;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.files.CheckpointRows;
import dev.varve.storage.files.ClockFile;
import dev.varve.storage.files.RestoreDirectory;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.LogState;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SortedMap;

/** An open, unfinished store with exactly the state of a moment: a downloaded backup, and the entries after it. */
final class ReplayedStore implements PastState {

    private static final int MIB = 1 << 20;

    /** A server's defaults, but a smaller cache, no log for watches, and snapshots that last as long as any restore. */
    static final StateOptions SIZES = sizes(StoreOptions.defaults());

    /** Space for the first log segments and tables of the new store. */
    private static final long SPARE_BYTES = 16L * MIB;

    /** A longer replay may overwrite data, whose space is freed again. So it may need no more than this. */
    private static final long REPLAY_BYTES_CERTAIN = 64L * MIB;

    private static final int COPY_BYTES = MIB;

    private final Environment environment;
    private final RestoreDirectory directory;
    private final StoreRestore store;

    private final Reached reached;
    private final boolean followsClocks;

    /**
     * The end of a replay.
     *
     * @param micros the cluster time of the moment
     * @param offsetMicros the old cluster's wall clock less its cluster time
     */
    private record Reached(RestoredMoment moment, long micros, long offsetMicros) {}

    @FunctionalInterface
    private interface Replay {
        Reached into(StoreRestore store) throws IOException;
    }

    private ReplayedStore(Environment environment, RestoreDirectory directory, StoreRestore store, Reached reached)
            throws IOException {
        this.environment = environment;
        this.directory = directory;
        this.store = store;
        this.reached = reached;
        this.followsClocks = store.state().clusterLevel() >= ClusterLevel.USERS;
    }

    private static StateOptions sizes(StoreOptions defaults) {
        return new StateOptions(
                defaults.segmentBytes(),
                defaults.memtableBytes(),
                defaults.checkpointBytes(),
                defaults.checkpointRecords(),
                defaults.inlineValueBytes(),
                Codec.LZ4,
                defaults.cacheBytes() / 2,
                Duration.ofDays(365).toNanos(),
                0);
    }

    /**
     * Checks the directory, the objects and the free space. Only then does it download and replay. If a file of the
     * backup is missing or damaged, an older backup and a longer replay may still give the same state.
     *
     * @param path an empty directory, or that of an unfinished restore
     */
    static ReplayedStore open(
            RestorePlan newest, Moment moment, Environment environment, Path path, ProgressListener progress)
            throws IOException {
        RestoreDirectory.requireEmpty(environment.files(), path);
        OpenRepository repository = newest.catalog().repository();
        Set<BackupFile> usable = new HashSet<>(repository.files().keySet());
        for (RestorePlan next = newest; ; ) {
            RestorePlan plan = next;
            try {
                Description description = repository.description(plan.backup().name());
                requireFiles(description, usable);
                RestorePlan.Pieces pieces = plan.pieces();
                Replay replay = store -> replay(plan, pieces, store, progress);
                return open(repository, description, pieces.sizeBytes(), replay, environment, path, progress);
            } catch (DamagedObjectException e) {
                BackupFile file = BackupFile.parse(e.object());
                if (file == null || moment instanceof Moment.OfBackup) {
                    throw e;
                }
                usable.remove(file);
                next = plan.fromOlderBackup(usable).orElseThrow(() -> e);
                progress.note(fallback(e, next.backup()));
            }
        }
    }

    /** Like the other method, for one group of a cluster with shards. Its foreign keys are still there. */
    static ReplayedStore open(
            ClusterPlan plan, int shard, Environment environment, Path path, ProgressListener listener)
            throws IOException {
        return open(plan, plan.tracks(shard), plan::replay, environment, path, listener);
    }

    /** Replays the entries of one group. */
    @FunctionalInterface
    interface TrackReplay {
        void into(Track track, StoreRestore store, ProgressListener progress) throws IOException;
    }

    /** @param tracks histories of one group that lead to the same state, the shortest first */
    static ReplayedStore open(
            ClusterPlan plan,
            List<Track> tracks,
            TrackReplay entries,
            Environment environment,
            Path path,
            ProgressListener listener)
            throws IOException {
        ProgressListener progress =
                listener.about(ClusterPlan.name(tracks.getFirst().shard()));
        for (int i = 0; ; i++) {
            Track track = tracks.get(i);
            OpenRepository repository = track.baseRepository();
            long archiveBytes = plan.archiveBytes(track);
            Replay replay = store -> {
                progress.begin("Replaying the log", archiveBytes, ProgressListener.Unit.BYTES);
                entries.into(track, store, progress);
                return new Reached(plan.moment(), plan.micros(), plan.offsetMicros());
            };
            try {
                Description description = repository.description(track.base().name());
                requireFiles(description, repository.files().keySet());
                return open(repository, description, archiveBytes, replay, environment, path, progress);
            } catch (DamagedObjectException e) {
                if (BackupFile.parse(e.object()) == null) {
                    throw e;
                } else if (i + 1 == tracks.size()) {
                    throw e.in(repository.shard());
                }
                progress.note(
                        fallback(e.in(repository.shard()), tracks.get(i + 1).base()));
            }
        }
    }

    private static String fallback(DamagedObjectException damage, Backup older) {
        return "Warning: " + damage.getMessage() + " The restore starts from the older backup " + older.name()
                + ", and reaches the same state.";
    }

    private static ReplayedStore open(
            OpenRepository repository,
            Description description,
            long archiveBytes,
            Replay replay,
            Environment environment,
            Path path,
            ProgressListener progress)
            throws IOException {
        Backup backup = description.backup();
        ManifestState manifest = description.state();
        long available = RestoreDirectory.availableBytes(environment.files(), path);
        requireSpace(available, path, backup.sizeBytes(), archiveBytes, progress);

        String source =
                repository.id() + "-" + backup.name() + (repository.shard() == 0 ? "" : "-" + repository.shard());
        RestoreDirectory directory = RestoreDirectory.lock(environment, path, source, manifest);
        StoreRestore store = null;
        try {
            download(repository, description, directory, progress);
            store = StoreRestore.open(directory, SIZES);
            return new ReplayedStore(environment, directory, store, replay.into(store));
        } catch (IOException | RuntimeException | Error e) {
            try (directory;
                    var _ = store) {
                throw e;
            }
        }
    }

    private static void requireFiles(Description description, Set<BackupFile> usable) throws IOException {
        for (BackupFile file : description.files()) {
            if (!usable.contains(file)) {
                throw DamagedObjectException.missing(file.object());
            }
        }
    }

    static void requireSpace(long available, Path path, long backupBytes, long archiveBytes, ProgressListener progress)
            throws IOException {
        long needed = backupBytes + Math.min(archiveBytes, REPLAY_BYTES_CERTAIN) + SPARE_BYTES;
        String has = String.format(Locale.ROOT, "disk of %s has %,d MiB free", path, available / MIB);
        if (available < needed) {
            throw new BackupException(String.format(
                    Locale.ROOT,
                    "The %s, but the restore needs at least %,d MiB. Free some space, or choose another directory.",
                    has,
                    Math.ceilDiv(needed, MIB)));
        }
        if (available < backupBytes + archiveBytes) {
            progress.note("Warning: the " + has + ". That is enough only if most archived writes replace older data.");
        }
    }

    private static void download(
            OpenRepository repository, Description description, RestoreDirectory directory, ProgressListener progress)
            throws IOException {
        progress.begin("Downloading files", description.backup().sizeBytes(), ProgressListener.Unit.BYTES);
        byte[] buffer = new byte[COPY_BYTES];
        for (BackupFile file : description.files()) {
            Pause.checkInterrupt();
            if (directory.has(file.name())) {
                progress.advance(file.sizeBytes());
                continue;
            }
            try (InputStream in = repository.read(file.object())) {
                directory.receive(file.name(), target -> copy(in, target, buffer, progress));
            } catch (CorruptionException e) {
                throw new DamagedObjectException(file.object(), e.reason());
            }
        }
    }

    private static void copy(InputStream in, StoreFile target, byte[] buffer, ProgressListener progress)
            throws IOException {
        long position = 0;
        for (int read; (read = in.readNBytes(buffer, 0, buffer.length)) > 0; position += read) {
            Pause.checkInterrupt();
            target.write(ByteBuffer.wrap(buffer, 0, read), position);
            progress.advance(read);
        }
    }

    private static Reached replay(
            RestorePlan plan, RestorePlan.Pieces pieces, StoreRestore store, ProgressListener progress)
            throws IOException {
        Instant time = plan.backup().time();
        long offsetMicros = plan.backup().offsetMicros();
        Instant lastTime = plan.lastTime();
        if (store.end().lastIndex() < pieces.lastIndex()) {
            progress.begin("Replaying the log", pieces.sizeBytes(), ProgressListener.Unit.BYTES);
        }
        // The store of an empty backup has written its own first entry, which has no client write either.
        EntryStream entries = plan.catalog().entries(plan.period(), store.end().lastIndex(), progress);
        while (store.end().lastIndex() < pieces.lastIndex()
                && (lastTime != null || store.end().nextRevision() <= plan.lastRevision())) {
            ArchivedEntry archived = entries.next();
            if (archived == null
                    || (lastTime != null && archived.time().isAfter(lastTime))
                    || (store.end().nextRevision() > plan.lastRevision()
                            && archived.entry().lastRevision() > plan.lastRevision())) {
                break;
            }
            store.replay(archived.entry(), plan.lastRevision());
            time = archived.time();
            offsetMicros = archived.offsetMicros();
        }
        LogState end = store.end();
        Instant asked =
                lastTime == null ? time : Times.earlier(lastTime, plan.period().to());
        return new Reached(
                new RestoredMoment(plan.backup().name(), time, end.lastIndex(), end.nextRevision() - 1),
                Math.max(end.timeMicros(), Times.micros(asked) - offsetMicros),
                offsetMicros);
    }

    /** Returns the rows that another backup has in a table. Downloads only the files that they need. */
    SortedMap<byte[], byte[]> rowsOf(
            OpenRepository repository, Description backup, SystemTable table, ProgressListener progress)
            throws IOException {
        byte[] buffer = new byte[COPY_BYTES];
        CheckpointRows.Source source = (name, target) -> {
            BackupFile file = backup.files().stream()
                    .filter(each -> each.name().equals(name))
                    .findAny()
                    .orElseThrow(() -> DamagedObjectException.missing(name.toString()));
            try (InputStream in = repository.read(file.object())) {
                copy(in, target, buffer, progress);
            }
        };
        try {
            return CheckpointRows.read(
                    environment.files(), directory.scratch(), backup.state(), source, table.start(), table.end());
        } catch (CorruptionException e) {
            throw e.isUnreadable()
                    ? e
                    : new DamagedObjectException(backup.backup().name().object(), e.reason());
        }
    }

    StoreRestore store() {
        return store;
    }

    @Override
    public StateMachine state() throws IOException {
        return store.state();
    }

    @Override
    public RestoredMoment moment() {
        return reached.moment;
    }

    @Override
    public long momentMicros() {
        return reached.micros;
    }

    /**
     * Returns the cluster time that the old cluster would have now. It stays as far ahead of the wall clock, or behind
     * it, as it was.
     */
    @Override
    public long nowMicros() {
        return Math.max(reached.micros, environment.wallMicros() - Math.min(0, reached.offsetMicros) - lagMicros());
    }

    /** Returns how far cluster time was behind the wall clock. At level 0 it stops with the server, which is no lag. */
    long lagMicros() {
        return followsClocks ? ClockFile.lagMicros(reached.offsetMicros) : 0;
    }

    @Override
    public void close() throws IOException {
        try (directory) {
            store.close();
        }
    }
}
