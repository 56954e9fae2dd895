package dev.varve.backup.source;

import dev.varve.backup.format.BackupException;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.OverlayFiles;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.manifest.Manifest;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;

/**
 * The directory of a store that nobody has open. It may be of an older version, may have been killed, and may be on a
 * read-only device. Not a byte of it is changed.
 *
 * <p>A backup is a checkpoint, and the last writes of a stopped store are only in its log. So a hold opens the store on
 * {@link OverlayFiles}, where the usual recovery and flush change only copies. A member of a cluster does not know
 * which of its last entries are committed. The backup has all of them, as {@code --force-new-cluster} would.
 */
public final class StoppedStoreSource implements BackupSource {

    private static final StoreOptions OPTIONS = StoreOptions.defaults().withCacheBytes(4 << 20);

    private static final String SHARDED = "it belongs to a cluster with shards, and has only a part of the keys. Start"
            + " the cluster, and back it up with --url";

    private final Environment environment;
    private final Path directory;
    private final Path scratch;
    private final Closeable lock;

    private StoppedStoreSource(Environment environment, Path directory, Path scratch, Closeable lock) {
        this.environment = environment;
        this.directory = directory;
        this.scratch = scratch;
        this.lock = lock;
    }

    /**
     * Locks a store until the source is closed, so that no server opens it meanwhile.
     *
     * @param scratch a directory for temporary files: the end of the log and a few tables, some 200 MiB
     * @throws BackupException if the directory has no store, has shards, or the store is open
     */
    public static StoppedStoreSource open(Environment environment, Path data, Path scratch) throws IOException {
        Path directory = data.toAbsolutePath().normalize();
        FileSystem files = environment.files();
        if (!files.isDirectory(directory)) {
            throw new BackupException("The directory " + directory + " does not exist.");
        }
        manifest(files, directory);
        if (files.exists(directory.resolve(FileName.SHARDS))) {
            throw new BackupException("The store in " + directory + " cannot be backed up: " + SHARDED + ".");
        }
        try {
            return new StoppedStoreSource(
                    environment, directory, scratch, files.lockToRead(directory.resolve(FileName.LOCK)));
        } catch (FileSystem.LockedException e) {
            throw new BackupException(
                    "A server is using the store in " + directory + ". Back it up with --url, or stop it first.", e);
        }
    }

    private static FileName manifest(FileSystem files, Path directory) throws IOException {
        return Manifest.find(FileName.parseAll(files.list(directory)))
                .orElseThrow(() ->
                        new BackupException("The directory " + directory + " contains no store: it has no manifest."));
    }

    @Override
    public String address() {
        return directory.toString();
    }

    @Override
    public Hold hold() throws IOException {
        OverlayFiles overlay = new OverlayFiles(environment, directory, scratch);
        try {
            return hold(overlay);
        } catch (IOException | StoreException e) {
            overlay.close();
            String cause = e instanceof IOException io ? IoErrors.describe(io) : e.getMessage();
            String remedy = IoErrors.isDiskFull(e) ? " Free space in " + scratch + ", which has temporary files." : "";
            throw new BackupException("The store in " + directory + " cannot be backed up: " + cause + "." + remedy, e);
        }
    }

    /** The store is closed at once, since its merges would only fill the scratch directory. */
    private Hold hold(OverlayFiles overlay) throws IOException {
        Environment above =
                new Environment(overlay, environment.ticker(), environment.wallClock(), environment.random());
        try (Store store = open(above)) {
            StateMachine state = store.state();
            applyLog(state);
            state.flush(); // The store gets no writes, so this checkpoint has all entries.
            HeldFiles checkpoint = state.hold("store", false);
            if (!checkpoint.contents().state().isWhole()) {
                throw new IOException(
                        "it has only a part of a write, since its node stopped while it caught up. Back up another node");
            }
            HeldFiles held = checkpoint.linkAgain("backup");
            return new LocalHold(held, environment.wallMicros(), ClusterTime.expectedMicros(state), overlay);
        }
    }

    private Store open(Environment above) throws IOException {
        FileName name = manifest(above.files(), directory);
        String node;
        try (StoreFile file = above.files().openForRead(directory.resolve(name.toString()))) {
            node = Manifest.scan(file, name).state().identity().nodeId();
        }
        if (node.indexOf(Founding.SEPARATOR) < 0) {
            return Store.open(directory, OPTIONS, above);
        }
        return Store.member(directory, OPTIONS, above, () -> {
            throw new IOException("its manifest has disappeared");
        });
    }

    /** Applies the entries after the checkpoint of a member. A single store has replayed its log already. */
    private static void applyLog(StateMachine state) throws IOException {
        Log log = state.log();
        requireAllKeys(state);
        for (long index = state.appliedIndex() + 1; index <= log.lastIndex(); index++) {
            LogEntry entry = log.entry(index);
            if (entry == null) {
                throw new IOException("its log lacks entry " + index);
            }
            state.apply(entry, log.position(index));
            state.publish();
            requireAllKeys(state);
        }
    }

    private static void requireAllKeys(StateMachine state) throws IOException {
        if (state.isSharded()) {
            throw new IOException(SHARDED);
        }
    }

    @Override
    public void close() throws IOException {
        lock.close();
    }
}
