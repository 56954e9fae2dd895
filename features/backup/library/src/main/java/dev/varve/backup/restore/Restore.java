package dev.varve.backup.restore;

import static java.util.Objects.requireNonNull;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserRow;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.files.ClockFile;
import dev.varve.storage.files.NodeRestore;
import dev.varve.storage.files.RestoreDirectory;
import dev.varve.storage.files.UnusableDirectoryException;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Makes a new incarnation from a repository: the store of a single server, or a node of a cluster with shards if the
 * moment had shards. A failed restore leaves a directory that servers refuse, and that the same call continues.
 */
public final class Restore {

    private Restore() {}

    /** Restores a moment with the {@linkplain RestoreOptions#to default options}. */
    public static RestoreResult run(OpenRepository repository, Environment environment, Path directory, Moment moment)
            throws IOException {
        return run(repository, environment, directory, RestoreOptions.to(moment), ProgressListener.NONE);
    }

    /**
     * Restores a moment. The store is durable when this returns.
     *
     * @param directory must not exist, count as empty, or have an unfinished restore
     * @throws BackupException if the repository cannot restore the moment, or the directory cannot take it
     * @throws java.io.InterruptedIOException if the thread is interrupted
     */
    public static RestoreResult run(
            OpenRepository repository,
            Environment environment,
            Path directory,
            RestoreOptions options,
            ProgressListener progress)
            throws IOException {
        return requireNonNull(run(repository, environment, directory, options, null, progress));
    }

    /**
     * Restores the part of one machine.
     *
     * @param cluster null if this is the only machine, and its node may have any name
     * @return null if the moment had no shards, so that the first node restores everything, and this is another one
     */
    public static @Nullable RestoreResult run(
            OpenRepository repository,
            Environment environment,
            Path directory,
            RestoreOptions options,
            @Nullable NewCluster cluster,
            ProgressListener progress)
            throws IOException {
        return run(repository, environment, directory, options, cluster, true, progress);
    }

    /** Restores the latest moment with any number of shards, for a caller that opens one at a time and serves none. */
    public static RestoreResult forDrill(
            OpenRepository repository, Environment environment, Path directory, ProgressListener progress)
            throws IOException {
        RestoreOptions options = new RestoreOptions(Moment.LATEST, DeadlinePolicy.KEEP, UserPolicy.OLD);
        return requireNonNull(run(repository, environment, directory, options, null, false, progress));
    }

    private static @Nullable RestoreResult run(
            OpenRepository repository,
            Environment environment,
            Path directory,
            RestoreOptions options,
            @Nullable NewCluster cluster,
            boolean forServer,
            ProgressListener progress)
            throws IOException {
        try {
            NodeRestore.requireEmpty(environment.files(), directory);
            return switch (Plan.find(repository, options.moment(), progress)) {
                case ClusterPlan plan -> {
                    ClusterRestore restore = new ClusterRestore(plan, cluster, options, environment, progress);
                    if (forServer) {
                        restore.requireRoom();
                    }
                    yield restore.run(directory);
                }
                case RestorePlan plan ->
                    cluster == null || cluster.isFirst()
                            ? restore(plan, environment, directory, options, progress)
                            : null;
            };
        } catch (IOException e) {
            throw explained(e, directory);
        }
    }

    private static RestoreResult restore(
            RestorePlan plan,
            Environment environment,
            Path directory,
            RestoreOptions options,
            ProgressListener progress)
            throws IOException {
        try (ReplayedStore replayed = ReplayedStore.open(plan, options.moment(), environment, directory, progress)) {
            StoreRestore store = replayed.store();
            LaterUsers later = options.users() == UserPolicy.APPLY_REMOVALS
                    ? LaterUsers.apply(replayed, plan.catalog(), plan.period(), replayed.moment(), progress)
                    : LaterUsers.UNREAD;
            int users = countUsers(store.state());
            deleteRows(store, options.users() == UserPolicy.DROP);
            DeadlineChanges deadlines = DeadlineChanges.apply(replayed, options.deadlines(), false, progress);
            long incarnation = store.state().manifestState().identity().incarnation();
            ClockFile.write(environment.files(), directory, replayed.lagMicros());
            store.finish();
            return new RestoreResult(
                    replayed.moment(),
                    incarnation,
                    deadlines.deletedKeys(),
                    deadlines.expiringKeys(),
                    users,
                    later,
                    null);
        }
    }

    /** True if a directory has a store, finished or in use. Changes nothing. */
    public static boolean hasStore(Environment environment, Path directory) throws IOException {
        return RestoreDirectory.hasStore(environment.files(), directory);
    }

    static int countUsers(StateMachine state) throws IOException {
        byte[] anonymous = UserRow.key(User.ANONYMOUS);
        int users = 0;
        try (RangeReader rows = SystemTable.USERS.rows(state)) {
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                users += Arrays.equals(row.key(), anonymous) ? 0 : 1;
            }
        }
        return users;
    }

    /** Deletes the old cluster's nodes, addresses and jobs, so that the new node never calls or continues them. */
    private static void deleteRows(StoreRestore store, boolean dropUsers) throws IOException {
        FrameEncoder frames = new FrameEncoder(0);
        for (SystemTable table :
                List.of(SystemTable.NODES, SystemTable.ADDRESSES, SystemTable.CATALOGUE, SystemTable.USERS)) {
            if ((table != SystemTable.USERS || dropUsers) && !table.isEmpty(store.state())) {
                table.delete(frames);
            }
        }
        if (frames.frames() > 0) {
            store.write(frames);
        }
    }

    /** Adds the remedy to the failures that an operator can cure. */
    static IOException explained(IOException failure, Path directory) {
        if (IoErrors.isDiskFull(failure)) {
            return new BackupException(
                    "The disk of " + directory + " is full. Free some space, and repeat the command.", failure);
        }
        return switch (failure) {
            case FileSystem.LockedException _ ->
                new BackupException("A server or another restore is using " + directory + ". Stop it first.", failure);
            case UnusableDirectoryException _ ->
                new BackupException("Cannot restore: " + failure.getMessage() + ".", failure);
            case DamagedObjectException _ ->
                new BackupException(
                        failure.getMessage() + " 'varve backup verify' shows which moments can still be restored.",
                        failure);
            default -> failure;
        };
    }
}
