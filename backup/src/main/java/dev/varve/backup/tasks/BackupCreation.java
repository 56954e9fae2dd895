package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Description;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.HoldEndedException;
import dev.varve.backup.source.UnavailableException;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Makes one backup: takes a hold, copies the files that the repository lacks, and writes the description. An
 * interrupted backup leaves its files, so that the next one continues. Not thread-safe.
 */
public final class BackupCreation {

    /** How many holds in a row may end without progress. It is less than the four that a node grants. */
    private static final int HOLDS_MAX = 3;

    private static final int ACCEPT_ATTEMPTS = 4;

    /**
     * A finished backup.
     *
     * @param repository where it is
     * @param copiedFiles how many files the repository lacked
     * @param copiedBytes their size in the store
     */
    public record Result(OpenRepository repository, Backup backup, int copiedFiles, long copiedBytes) {}

    /** Receives each checkpoint that is about to be copied, once the repository exists. */
    @FunctionalInterface
    interface HoldListener {
        void held(Backup backup) throws IOException;
    }

    private final Destination destination;
    private final List<BackupSource> sources;
    private final Path workDirectory;
    private final TaskContext context;
    private final HoldListener onHold;

    /** The damaged objects that this backup has copied again. */
    private final Set<String> repaired = new HashSet<>();

    private int copiedFiles;
    private long copiedBytes;

    /** The bytes of the current hold that the repository still lacks. */
    private long lackingBytes;

    private BackupCreation(
            Destination destination,
            List<? extends BackupSource> sources,
            Path workDirectory,
            TaskContext context,
            HoldListener onHold) {
        this.destination = destination;
        this.sources = List.copyOf(sources);
        this.workDirectory = workDirectory;
        this.context = context;
        this.onHold = onHold;
    }

    /**
     * Makes a backup. It writes nothing to the repository before a node has granted a hold.
     *
     * @param sources the nodes of one cluster, or one store. The node of the newest backup is preferred, since each
     *     member has its own files
     * @param workDirectory has room for the largest file of the store
     */
    public static Result create(
            Destination destination, List<? extends BackupSource> sources, Path workDirectory, TaskContext context)
            throws IOException {
        return create(destination, sources, workDirectory, context, backup -> {});
    }

    /** Also tells a listener of each hold, so that a timeline can begin at once. */
    static Result create(
            Destination destination,
            List<? extends BackupSource> sources,
            Path workDirectory,
            TaskContext context,
            HoldListener onHold)
            throws IOException {
        return new BackupCreation(destination, sources, workDirectory, context, onHold).create();
    }

    private Result create() throws IOException {
        OpenRepository existing = destination.find();
        Lineage lineage = existing == null ? new Lineage(List.of()) : Lineage.read(existing);
        Backup newest = existing == null ? null : lineage.newestBackup(existing);
        HoldChoice choice = new HoldChoice(sources, newest, context);
        try (Downloads downloads = new Downloads(context, workDirectory)) {
            long leastLackingBytes = Long.MAX_VALUE;
            for (int fruitless = 1; ; fruitless++) {
                Hold hold = choice.take();
                String address = choice.address();
                int copiedBefore = copiedFiles;
                try {
                    Description description = Description.of(
                            hold.state(), hold.files(), address, hold.wallMicros(), hold.clusterMicros());
                    check(lineage, newest, description.backup());
                    existing = existing == null ? destination.findOrCreate(context) : existing;
                    return copy(existing, hold, description, newest, downloads);
                } catch (UnavailableException e) {
                    choice.giveUp(e);
                } catch (HoldEndedException e) {
                    // Copied files are no progress if the store replaces them before the next hold.
                    boolean copied = copiedFiles > copiedBefore;
                    if (copied && lackingBytes < leastLackingBytes) {
                        leastLackingBytes = lackingBytes;
                        fruitless = 0;
                    }
                    if (fruitless >= HOLDS_MAX) {
                        throw new HoldEndedException(TaskContext.sentence(e) + " That happened to " + HOLDS_MAX
                                + " holds in a row. " + address
                                + (copied
                                        ? " replaces its files faster than they are copied. Free some space on its"
                                                + " disk, or raise --bytes-per-second."
                                        : " may reach several nodes, as a load balancer does. Name each node in"
                                                + " --url. A hold that is left ends after five minutes."));
                    }
                    context.progress().note(TaskContext.sentence(e) + " The backup continues with a new hold.");
                } finally {
                    context.progress().end();
                    context.release("the hold on " + address, hold);
                }
            }
        }
    }

    private void check(Lineage lineage, @Nullable Backup newest, Backup next) throws IOException {
        destination.checkIncarnation(lineage, next.incarnation(), next.address());
        ClusterLevel.check(next.level(), next.address());
        if (newest != null && next.time().plus(Duration.ofMinutes(1)).isBefore(newest.time())) {
            context.progress()
                    .note("The clock of " + next.address() + " shows " + Times.show(next.time()) + ", but the backup "
                            + newest.name() + " has a later time. Check the clocks. 'varve backup delete' deletes a"
                            + " backup with a wrong time.");
        }
    }

    /** @param newest the backup that was the newest one when this one began */
    private Result copy(
            OpenRepository repository, Hold hold, Description description, @Nullable Backup newest, Downloads downloads)
            throws IOException {
        Backup backup = description.backup();
        onHold.held(backup);
        try (RepositoryLock lock = RepositoryLock.forBackup(repository.objects(), context)) {
            Set<String> damaged = DamageRecord.read(repository.objects());
            damaged.removeAll(repaired);
            List<BackupFile> missing = missing(repository, description, newest, damaged);
            lackingBytes = missing.stream().mapToLong(BackupFile::sizeBytes).sum();
            context.progress().begin("Copying", lackingBytes, ProgressListener.Unit.BYTES);
            for (BackupFile file : missing) {
                downloads.fetch(hold, file, backup.address(), lock);
                repository.write(file.object(), out -> downloads.writeTo(file, out));
                copiedFiles++;
                copiedBytes += file.sizeBytes();
                lackingBytes -= file.sizeBytes();
                if (damaged.contains(file.object())) {
                    noteRepair(repository, file.object());
                }
            }
            requireFiles(repository, description, lock);
            repository.objects().sync(BackupFile.FOLDER);
            accept(repository, backup);
            lock.keep();
            repository.write(backup.name().object(), out -> {
                lock.keep(); // Again, because the write has first read the marker, which may have taken long.
                description.writeTo(out);
            });
            repository.requireExists();
        }
        return new Result(repository, backup, copiedFiles, copiedBytes);
    }

    /** A mark that stays only makes prunes keep more, so it does not fail the backup. */
    private void noteRepair(OpenRepository repository, String object) {
        repaired.add(object);
        context.progress().note("Copied the damaged or missing object " + object + " again.");
        try {
            DamageRecord.remove(repository.objects(), List.of(object));
        } catch (IOException e) {
            context.progress()
                    .note("It counts as damaged until the next 'varve backup verify': " + TaskContext.sentence(e));
        }
    }

    /** Checks the incarnation again, since another one may have been accepted meanwhile. Records a new one. */
    private void accept(OpenRepository repository, Backup backup) throws IOException {
        long incarnation = backup.incarnation();
        for (int attempt = 0; attempt < ACCEPT_ATTEMPTS; attempt++) {
            Lineage lineage = Lineage.read(repository);
            destination.checkIncarnation(lineage, incarnation, backup.address());
            List<String> records = lineage.acceptance(incarnation);
            if (lineage.followed().orElse(incarnation) == incarnation || records.isEmpty()) {
                return;
            }
            for (String object : records) {
                repository.objects().put(object, out -> {});
            }
        }
        throw new IOException("Another incarnation is being accepted at the same time. Repeat the backup.");
    }

    /**
     * Returns the files to copy. A stale listing may show a file that a prune has deleted. So a listed file counts only
     * if a backup that still exists needs it, or if it can be opened.
     */
    private static List<BackupFile> missing(
            OpenRepository repository, Description description, @Nullable Backup newest, Set<String> damaged)
            throws IOException {
        Set<BackupFile> listed = repository.files().keySet();
        Set<BackupFile> needed = newest == null ? Set.of() : filesOf(repository, newest);
        List<BackupFile> missing = new ArrayList<>();
        for (BackupFile file : description.files()) {
            if (!listed.contains(file)
                    || damaged.contains(file.object())
                    || !(needed.contains(file) || canOpen(repository, file))) {
                missing.add(file);
            }
        }
        return missing;
    }

    private static Set<BackupFile> filesOf(OpenRepository repository, Backup backup) throws IOException {
        try {
            return Set.copyOf(repository.description(backup.name()).files());
        } catch (DamagedObjectException e) {
            return Set.of();
        }
    }

    private static boolean canOpen(OpenRepository repository, BackupFile file) throws IOException {
        try (InputStream in = repository.read(file.object())) {
            var _ = in.read();
            return true;
        } catch (DamagedObjectException e) {
            return false;
        }
    }

    private static void requireFiles(OpenRepository repository, Description description, RepositoryLock lock)
            throws IOException {
        Set<BackupFile> listed = repository.files().keySet();
        for (BackupFile file : description.files()) {
            if (!listed.contains(file) && !canOpen(repository, file)) {
                lock.keep(); // If the lock is lost, a prune has deleted the object, and that is the cause to name.
                repository.requireExists();
                throw new IOException("The object " + file.object()
                        + " was deleted during the backup. Check that no lifecycle rule or cleanup job deletes objects"
                        + " of the repository, and repeat the backup.");
            }
        }
    }
}
