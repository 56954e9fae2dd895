package dev.varve.backup.restore;

import dev.varve.backup.catalog.ArchivedEntry;
import dev.varve.backup.catalog.EntryStream;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Description;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.files.RestoreDirectory;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.LogState;
import dev.varve.storage.manifest.ManifestState;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Locale;
import java.util.Set;

/** An open, unfinished store with exactly the state of a moment: a downloaded backup, and the entries after it. */
final class ReplayedStore implements Closeable {

    private static final int MIB = 1 << 20;

    /** A server's defaults, but a smaller cache, no log for watches, and snapshots that last as long as any restore. */
    private static final StateOptions SIZES = sizes(StoreOptions.defaults());

    /** Space for the first log segments and tables of the new store. */
    private static final long SPARE_BYTES = 16L * MIB;

    /** A longer replay may overwrite data, whose space is freed again. So it may need no more than this. */
    private static final long REPLAY_BYTES_CERTAIN = 64L * MIB;

    private static final int COPY_BYTES = MIB;

    private final Environment environment;
    private final RestoreDirectory directory;
    private final StoreRestore store;

    /** The wall-clock time of the last entry, or of the backup. */
    private Instant time;

    /** The old cluster's wall clock less its cluster time. */
    private long offsetMicros;

    private final RestoredMoment moment;
    private final long momentMicros;

    private ReplayedStore(
            Environment environment,
            RestoreDirectory directory,
            StoreRestore store,
            RestorePlan plan,
            RestorePlan.Pieces pieces,
            ProgressListener progress)
            throws IOException {
        this.environment = environment;
        this.directory = directory;
        this.store = store;
        this.time = plan.backup().time();
        this.offsetMicros = Times.micros(time) - plan.backup().clusterMicros();
        replay(plan, pieces, progress);
        LogState end = store.end();
        this.moment = new RestoredMoment(plan.backup().name(), time, end.lastIndex(), end.nextRevision() - 1);
        Instant lastTime = plan.lastTime();
        Instant asked =
                lastTime == null ? time : Times.earlier(lastTime, plan.period().to());
        this.momentMicros = Math.max(end.timeMicros(), Times.micros(asked) - offsetMicros);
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
     * Checks the directory, the moment, the objects and the free space. Only then does it download and replay. If a
     * file of the backup is missing or damaged, an older backup and a longer replay may still give the same state.
     *
     * @param path an empty directory, or that of an unfinished restore
     */
    static ReplayedStore open(
            OpenRepository repository, Environment environment, Path path, Moment moment, ProgressListener progress)
            throws IOException {
        RestoreDirectory.requireEmpty(environment.files(), path);
        RestorePlan plan = RestorePlan.find(repository, moment, progress);
        Set<BackupFile> usable = new HashSet<>(repository.files().keySet());
        while (true) {
            try {
                return open(repository, environment, path, plan, usable, progress);
            } catch (DamagedObjectException e) {
                BackupFile file = BackupFile.parse(e.object());
                if (file == null || moment instanceof Moment.OfBackup) {
                    throw e;
                }
                usable.remove(file);
                plan = plan.fromOlderBackup(usable).orElseThrow(() -> e);
                progress.note("Warning: " + e.getMessage() + " The restore starts from the older backup "
                        + plan.backup().name() + ", and reaches the same state.");
            }
        }
    }

    private static ReplayedStore open(
            OpenRepository repository,
            Environment environment,
            Path path,
            RestorePlan plan,
            Set<BackupFile> usable,
            ProgressListener progress)
            throws IOException {
        Description description = repository.description(plan.backup().name());
        ManifestState manifest = description.state();
        requireFiles(description, usable);
        RestorePlan.Pieces pieces = plan.pieces();
        requireSpace(environment, path, plan.backup().sizeBytes(), pieces.sizeBytes(), progress);

        String source = repository.id() + "-" + plan.backup().name();
        RestoreDirectory directory = RestoreDirectory.lock(environment, path, source, manifest);
        StoreRestore store = null;
        try {
            download(repository, description, directory, progress);
            store = StoreRestore.open(directory, SIZES);
            return new ReplayedStore(environment, directory, store, plan, pieces, progress);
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

    private static void requireSpace(
            Environment environment, Path path, long backupBytes, long archiveBytes, ProgressListener progress)
            throws IOException {
        long available = RestoreDirectory.availableBytes(environment.files(), path);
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

    private void replay(RestorePlan plan, RestorePlan.Pieces pieces, ProgressListener progress) throws IOException {
        if (store.end().lastIndex() >= pieces.lastIndex()) {
            return;
        }
        progress.begin("Replaying the log", pieces.sizeBytes(), ProgressListener.Unit.BYTES);
        // The store of an empty backup has written its own first entry, which has no client write either.
        EntryStream entries = plan.catalog().entries(plan.period(), store.end().lastIndex(), progress);
        Instant lastTime = plan.lastTime();
        while (store.end().lastIndex() < pieces.lastIndex()
                && (lastTime != null || store.end().nextRevision() <= plan.lastRevision())) {
            ArchivedEntry archived = entries.next();
            if (archived == null || (lastTime != null && archived.time().isAfter(lastTime))) {
                return;
            }
            store.replay(archived.entry(), plan.lastRevision());
            time = archived.time();
            offsetMicros = archived.offsetMicros();
        }
    }

    StoreRestore store() {
        return store;
    }

    RestoredMoment moment() {
        return moment;
    }

    /** Returns the cluster time of the moment. */
    long momentMicros() {
        return momentMicros;
    }

    /**
     * Returns the cluster time that the old cluster would have now. A cluster time that was ahead of the wall clock
     * stays ahead. One that was behind jumps to the wall clock.
     */
    long nowMicros() {
        return Math.max(momentMicros, environment.wallMicros() - Math.min(0, offsetMicros));
    }

    @Override
    public void close() throws IOException {
        try (directory) {
            store.close();
        }
    }
}
