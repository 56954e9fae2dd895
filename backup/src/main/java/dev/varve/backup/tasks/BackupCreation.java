package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Description;
import dev.varve.backup.format.ShardFolder;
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
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Makes one backup: takes a hold, copies the files that the repository lacks, and writes the description. An
 * interrupted backup leaves its files, so that the next one continues. With shards it does that for all groups, and
 * stores their logs up to a common revision. Not thread-safe.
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

    /** Receives the checkpoints that are about to be copied by their groups, once the repository exists. */
    @FunctionalInterface
    interface HoldListener {
        void held(Map<Integer, Backup> backups) throws IOException;
    }

    private final Destination destination;
    private final Nodes nodes;
    private final Path workDirectory;
    private final TaskContext context;
    private final HoldListener onHold;

    /** The damaged objects that this backup has copied again. */
    private final Set<String> repaired = new HashSet<>();

    private final Map<Integer, HoldChoice> choices = new HashMap<>();

    /** The group whose files were requested last. */
    private int copying;

    /** True if the last holds have failed because of the logs. */
    private boolean logWasGone;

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
        this.nodes = new Nodes(sources, context);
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
        return create(destination, sources, workDirectory, context, backups -> {});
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
        if (newest != null && newest.cut() != null) {
            nodes.expectShards();
            var _ = nodes.discover();
        }
        HoldChoice choice = new HoldChoice(nodes, 0, newest, context);
        choices.put(0, choice);
        try (Downloads downloads = new Downloads(context, workDirectory)) {
            long leastLackingBytes = Long.MAX_VALUE;
            for (int fruitless = 1; ; fruitless++) {
                Hold hold = choice.take();
                ClusterHold holds = new ClusterHold(new ClusterHold.Part(0, hold, choice.address()), context);
                int copiedBefore = copiedFiles;
                copying = 0;
                try {
                    check(lineage, newest, holds.part(0).describe().backup());
                    OpenRepository found = existing;
                    holds.takeShards(shard -> take(shard, partOf(found, newest, shard)));
                    existing = existing == null ? destination.findOrCreate(context) : existing;
                    return copy(existing, holds, newest, downloads);
                } catch (UnavailableException e) {
                    Objects.requireNonNull(choices.get(copying)).giveUp(e);
                } catch (HoldEndedException e) {
                    // Copied files are no progress if the store replaces them before the next hold.
                    boolean copied = copiedFiles > copiedBefore;
                    if (copied && lackingBytes < leastLackingBytes) {
                        leastLackingBytes = lackingBytes;
                        fruitless = 0;
                    }
                    if (fruitless >= HOLDS_MAX) {
                        throw new HoldEndedException(TaskContext.sentence(e) + " That happened to " + HOLDS_MAX
                                + " holds in a row. " + remedy(holds, copied));
                    }
                    context.progress().note(TaskContext.sentence(e) + " The backup continues with a new hold.");
                } finally {
                    context.progress().end();
                    holds.close();
                }
            }
        }
    }

    private String remedy(ClusterHold holds, boolean copied) {
        if (logWasGone) {
            return "Raise --log-retention-bytes on the nodes, or repeat the backup when clients write less.";
        }
        return holds.part(copying).address()
                + (copied
                        ? " replaces its files faster than they are copied. Free some space on its disk, or raise"
                                + " --bytes-per-second."
                        : " may reach several nodes, as a load balancer does. Name each node in --url. A hold that is"
                                + " left ends after five minutes.");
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

    /** Takes the hold of a shard. One that has just been split off may need a moment. */
    private ClusterHold.Part take(int shard, @Nullable Backup newest) throws IOException {
        Duration since = context.elapsed();
        nodes.expectShards();
        while (true) {
            HoldChoice choice = choices.get(shard);
            if (choice == null) {
                var _ = nodes.discover();
                choice = new HoldChoice(nodes, shard, newest, context);
                choices.put(shard, choice);
            }
            try {
                Hold hold = choice.take();
                return new ClusterHold.Part(shard, hold, choice.address());
            } catch (UnavailableException e) {
                choices.remove(shard);
                if (context.hasPassed(Downloads.PATIENCE, since)) {
                    throw new IOException(
                            TaskContext.sentence(e) + " No backup was made. 'varve shards list' shows its replicas.",
                            e);
                }
                context.pause().sleep(Downloads.RETRY);
            }
        }
    }

    /** Returns the backup of a group that belongs to one of the root; null if there is none. */
    private static @Nullable Backup partOf(@Nullable OpenRepository repository, @Nullable Backup root, int shard)
            throws IOException {
        BackupName name = root == null ? null : root.shards().get(shard);
        if (shard == 0 || repository == null || name == null) {
            return shard == 0 ? root : null;
        }
        try {
            return repository.shard(shard).description(name).backup();
        } catch (DamagedObjectException e) {
            return null;
        }
    }

    /** The files of a group that the repository lacks, and the objects of that group that are known to be damaged. */
    private record Lacking(List<BackupFile> files, Set<String> damaged) {}

    /** @param newest the backup that was the newest one when this one began */
    private Result copy(OpenRepository repository, ClusterHold holds, @Nullable Backup newest, Downloads downloads)
            throws IOException {
        NavigableMap<Integer, Description> descriptions = holds.describe();
        Map<Integer, Backup> backups = new TreeMap<>();
        descriptions.forEach((shard, description) -> backups.put(shard, description.backup()));
        Backup backup = descriptions.firstEntry().getValue().backup();
        onHold.held(backups);
        try (RepositoryLock lock = RepositoryLock.forBackup(repository.objects(), context)) {
            if (backups.size() > 1) {
                storeLogs(repository, backups, backup.clusterMicros());
            }
            Map<Integer, Lacking> lacking = new TreeMap<>();
            for (Map.Entry<Integer, Description> each : descriptions.entrySet()) {
                int shard = each.getKey();
                OpenRepository group = repository.shard(shard);
                Set<String> damaged = DamageRecord.read(group.objects());
                damaged.removeAll(ShardFolder.objects(shard, repaired));
                lacking.put(
                        shard,
                        new Lacking(
                                missing(group, each.getValue(), partOf(repository, newest, shard), damaged), damaged));
            }
            lackingBytes = lacking.values().stream()
                    .flatMap(each -> each.files().stream())
                    .mapToLong(BackupFile::sizeBytes)
                    .sum();
            context.progress().begin("Copying", lackingBytes, ProgressListener.Unit.BYTES);
            for (Map.Entry<Integer, Lacking> each : lacking.entrySet()) {
                copying = each.getKey();
                copy(repository.shard(copying), holds.part(copying), each.getValue(), downloads, lock);
                if (backups.size() > 1) {
                    holds.release(copying);
                }
            }
            // The description of the root comes last, and completes the backup.
            for (Map.Entry<Integer, Description> each :
                    descriptions.descendingMap().entrySet()) {
                describe(repository.shard(each.getKey()), each.getValue(), lock);
            }
            repository.requireExists();
        }
        return new Result(repository, backup, copiedFiles, copiedBytes);
    }

    /**
     * The checkpoints of the groups are of different moments. So the backup also needs each log up to a common one.
     *
     * @param revision no checkpoint is later
     */
    private void storeLogs(OpenRepository repository, Map<Integer, Backup> backups, long revision) throws IOException {
        context.progress().begin("Storing the logs of the shards", -1, ProgressListener.Unit.ITEMS);
        ClusterArchiver logs = new ClusterArchiver(
                repository,
                destination,
                nodes,
                new TaskContext(context.environment(), context.pause(), ProgressListener.NONE));
        logs.begin(backups, false);
        logWasGone = !logs.settle(revision);
        if (logWasGone) {
            copying = 0;
            throw new HoldEndedException("No replica has the entries that follow the files of a shard.");
        }
        context.progress().end();
    }

    private void copy(
            OpenRepository group, ClusterHold.Part part, Lacking lacking, Downloads downloads, RepositoryLock lock)
            throws IOException {
        for (BackupFile file : lacking.files()) {
            downloads.fetch(part.hold(), file, part.address(), lock);
            group.write(file.object(), out -> downloads.writeTo(file, out));
            copiedFiles++;
            copiedBytes += file.sizeBytes();
            lackingBytes -= file.sizeBytes();
            if (lacking.damaged().contains(file.object())) {
                noteRepair(group, file.object());
            }
        }
    }

    private void describe(OpenRepository group, Description description, RepositoryLock lock) throws IOException {
        requireFiles(group, description, lock);
        group.objects().sync(BackupFile.FOLDER);
        if (group.shard() == 0) {
            accept(group, description.backup());
        }
        lock.keep();
        group.write(description.backup().name().object(), out -> {
            lock.keep(); // Again, because the write has first read the marker, which may have taken long.
            description.writeTo(out);
        });
    }

    /** A mark that stays only makes prunes keep more, so it does not fail the backup. */
    private void noteRepair(OpenRepository repository, String object) {
        String path = ShardFolder.path(repository.shard(), object);
        repaired.add(path);
        context.progress().note("Copied the damaged or missing object " + path + " again.");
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
                throw new IOException("The object " + ShardFolder.path(repository.shard(), file.object())
                        + " was deleted during the backup. Check that no lifecycle rule or cleanup job deletes objects"
                        + " of the repository, and repeat the backup.");
            }
        }
    }
}
