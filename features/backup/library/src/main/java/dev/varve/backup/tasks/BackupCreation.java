package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Description;
import dev.varve.backup.format.ShardFolder;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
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
 * stores their logs up to a common revision.
 *
 * <p>If holds end early, a further <em>pass</em> takes new holds of these groups and of the root. The other shards keep
 * their copies, and their logs bring them to the new common revision. Not thread-safe.
 */
public final class BackupCreation {

    private static final int ACCEPT_ATTEMPTS = 4;

    /**
     * A finished backup.
     *
     * @param repository where it is
     * @param copiedFiles how many files the repository lacked
     * @param copiedBytes their size in the store
     */
    public record Result(OpenRepository repository, Backup backup, int copiedFiles, long copiedBytes) {}

    /** Receives the checkpoints of all groups before each pass, once the repository exists. */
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
    private final Headway headway = new Headway();

    /** The shards that need no further hold. */
    private final Map<Integer, ClusterHold.Part> copied = new HashMap<>();

    /** The groups that the last pass has left to the next one. */
    private final NavigableMap<Integer, Headway.Setback> setbacks = new TreeMap<>();

    /** Taken by the first pass, and kept to the end: a prune would delete what earlier passes have stored. */
    private @Nullable RepositoryLock lock;

    /** Null without shards, and before the first pass. */
    private @Nullable BackupLogs logs;

    private int copiedFiles;
    private long copiedBytes;

    /** The bytes of the current holds that the repository still lacks. */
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
        HoldChoice first = new HoldChoice(nodes, 0, newest, context);
        choices.put(0, first);
        try (Downloads downloads = new Downloads(context, workDirectory)) {
            while (true) {
                ClusterHold.Part root = logs == null ? hold(0, first) : take(0, newest);
                try (ClusterHold holds = new ClusterHold(root, copied, context)) {
                    check(lineage, newest, root.describe().backup());
                    OpenRepository found = existing;
                    holds.takeShards(setbacks.keySet(), shard -> take(shard, partOf(found, newest, shard)));
                    if (holds.hasStartedOver()) {
                        copied.clear();
                        logs = null;
                    }
                    existing = existing == null ? destination.findOrCreate(context) : existing;
                    Backup backup = pass(existing, holds, newest, downloads);
                    if (backup != null) {
                        return new Result(existing, backup, copiedFiles, copiedBytes);
                    }
                } finally {
                    context.progress().end();
                }
                prepareNextPass();
            }
        } finally {
            if (lock != null) {
                lock.close();
            }
        }
    }

    /** Throws if a further pass is of no use. */
    private void prepareNextPass() throws IOException {
        copied.keySet().removeAll(setbacks.keySet());
        headway.passEnded(setbacks, lackingBytes);
        for (Map.Entry<Integer, Headway.Setback> each : setbacks.entrySet()) {
            int shard = each.getKey();
            if (each.getValue().failure() instanceof UnavailableException failure) {
                giveUpNode(shard, failure);
            } else {
                context.progress().note(each.getValue().sentence(shard) + " The backup continues with a new hold.");
            }
        }
    }

    private void giveUpNode(int shard, UnavailableException failure) throws UnavailableException {
        try {
            Objects.requireNonNull(choices.get(shard)).giveUp(failure);
        } catch (UnavailableException e) {
            if (logs == null) {
                throw e;
            }
            choices.remove(shard); // A node that had no replica may have one now.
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

    private static ClusterHold.Part hold(int shard, HoldChoice choice) throws IOException {
        Hold hold = choice.take();
        return new ClusterHold.Part(shard, hold, choice.address());
    }

    /** Takes the hold of a group of a cluster with shards. One that has just been split off may need a moment. */
    private ClusterHold.Part take(int shard, @Nullable Backup newest) throws IOException {
        nodes.expectShards();
        HoldChoice earlier = choices.get(shard);
        try {
            if (earlier != null) {
                return hold(shard, earlier);
            }
        } catch (UnavailableException e) {
            Pause.checkInterrupt(); // Otherwise all nodes are asked again, since the replicas may have moved.
        }
        Duration since = context.elapsed();
        while (true) {
            var _ = nodes.discover();
            HoldChoice choice = new HoldChoice(nodes, shard, newest, context);
            choices.put(shard, choice);
            try {
                return hold(shard, choice);
            } catch (UnavailableException e) {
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

    /**
     * Copies the files of the holds. Returns the finished backup, or null if there are {@link #setbacks}.
     *
     * @param newest the backup that was the newest one when this one began
     */
    private @Nullable Backup pass(
            OpenRepository repository, ClusterHold holds, @Nullable Backup newest, Downloads downloads)
            throws IOException {
        NavigableMap<Integer, Description> descriptions = holds.describe();
        Map<Integer, Backup> backups = new TreeMap<>();
        descriptions.forEach((shard, description) -> backups.put(shard, description.backup()));
        Backup backup = descriptions.firstEntry().getValue().backup();
        onHold.held(backups);
        RepositoryLock locked = lock == null ? RepositoryLock.forBackup(repository.objects(), context) : lock;
        lock = locked;
        locked.keep();
        headway.passBegins(holds.taken(), setbacks);
        setbacks.clear();
        if (backups.size() > 1) {
            logs = logs == null ? new BackupLogs(repository, destination, nodes, context) : logs;
            Map<Integer, Backup> taken = new TreeMap<>(backups);
            taken.keySet().removeAll(copied.keySet());
            logs.store(taken, backup.clusterMicros());
            addLostLogs();
        }
        Map<Integer, Lacking> lacking = new TreeMap<>();
        for (ClusterHold.Part part : holds.taken()) {
            int shard = part.shard();
            OpenRepository group = repository.shard(shard);
            Set<String> damaged = DamageRecord.read(group.objects());
            damaged.removeAll(ShardFolder.objects(shard, repaired));
            lacking.put(
                    shard,
                    new Lacking(missing(group, part.hold(), partOf(repository, newest, shard), damaged), damaged));
        }
        lackingBytes = lacking.values().stream()
                .flatMap(each -> each.files().stream())
                .mapToLong(BackupFile::sizeBytes)
                .sum();
        context.progress().begin("Copying", lackingBytes, ProgressListener.Unit.BYTES);
        for (Map.Entry<Integer, Lacking> each : lacking.entrySet()) {
            int shard = each.getKey();
            if (!setbacks.containsKey(shard)) {
                copy(repository.shard(shard), holds.part(shard), each.getValue(), downloads, locked);
            }
            if (logs != null) {
                holds.release(shard);
            }
        }
        if (!setbacks.isEmpty()) {
            addLostLogs();
            return null;
        }
        // The description of the root comes last, and completes the backup.
        for (Map.Entry<Integer, Description> each :
                descriptions.tailMap(0, false).descendingMap().entrySet()) {
            describe(repository.shard(each.getKey()), each.getValue(), locked);
        }
        if (logs != null) {
            requireLogs(repository, logs, backups, locked);
        }
        describe(repository.shard(0), descriptions.firstEntry().getValue(), locked);
        repository.requireExists();
        return backup;
    }

    /** Without its log, a checkpoint cannot reach a later revision. */
    private void addLostLogs() {
        if (logs != null) {
            logs.lost().forEach(shard -> setbacks.putIfAbsent(shard, Headway.Setback.ofLog()));
            logs.mergedAway().forEach(shard -> setbacks.putIfAbsent(shard, Headway.Setback.ofMerge()));
        }
    }

    /** Copies the files of one group, or records why that must wait for the next pass. */
    private void copy(
            OpenRepository group, ClusterHold.Part part, Lacking lacking, Downloads downloads, RepositoryLock locked)
            throws IOException {
        int before = copiedFiles;
        for (BackupFile file : lacking.files()) {
            followLogs();
            try {
                downloads.fetch(part.hold(), file, part.address(), patienceWith(part.address()), locked);
            } catch (HoldEndedException | UnavailableException e) {
                setbacks.put(part.shard(), new Headway.Setback(e, part.address(), copiedFiles > before));
                return;
            }
            group.write(file.object(), out -> downloads.writeTo(file, out));
            copiedFiles++;
            copiedBytes += file.sizeBytes();
            lackingBytes -= file.sizeBytes();
            if (lacking.damaged().contains(file.object())) {
                noteRepair(group, file.object());
            }
        }
        headway.copied(part.shard());
        if (part.shard() != 0) {
            copied.put(part.shard(), part);
        }
    }

    /** A pass waits only once for a node that stays away, which may have the holds of hundreds of shards. */
    private Duration patienceWith(String address) {
        boolean awaited = setbacks.values().stream()
                .anyMatch(each -> each.failure() instanceof UnavailableException && address.equals(each.address()));
        return awaited ? Duration.ZERO : Downloads.PATIENCE;
    }

    /** A backup whose holds all last needs no further entries, so the logs are followed only after a setback. */
    private void followLogs() throws IOException {
        if (logs != null && (!setbacks.isEmpty() || headway.hadSetback())) {
            logs.follow();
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
            OpenRepository repository, Hold hold, @Nullable Backup newest, Set<String> damaged) throws IOException {
        Set<BackupFile> listed = repository.files().keySet();
        Set<BackupFile> needed = newest == null ? Set.of() : filesOf(repository, newest);
        List<BackupFile> missing = new ArrayList<>();
        for (BackupFile file : hold.files()) {
            if (!listed.contains(file)
                    || damaged.contains(file.object())
                    || !(needed.contains(file) || canOpen(repository, file.object()))) {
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

    private static boolean canOpen(OpenRepository repository, String object) throws IOException {
        try (InputStream in = repository.read(object)) {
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
            if (!listed.contains(file)) {
                require(repository, file.object(), lock);
            }
        }
    }

    /** Checks the objects that a backup with shards needs besides files: the logs, and the shards' descriptions. */
    private static void requireLogs(
            OpenRepository repository, BackupLogs logs, Map<Integer, Backup> backups, RepositoryLock lock)
            throws IOException {
        for (Map.Entry<Integer, Backup> each : backups.entrySet()) {
            OpenRepository group = repository.shard(each.getKey());
            for (String object : logs.objects(group.shard())) {
                require(group, object, lock);
            }
            if (group.shard() != 0) {
                require(group, each.getValue().name().object(), lock);
            }
        }
    }

    private static void require(OpenRepository repository, String object, RepositoryLock lock) throws IOException {
        boolean exists = canOpen(repository, object);
        lock.keep(); // If the lock is lost, a prune may have deleted the object, and that is the cause to name.
        if (!exists) {
            repository.requireExists();
            throw new IOException("The object " + ShardFolder.path(repository.shard(), object)
                    + " was deleted during the backup. Check that no lifecycle rule or cleanup job deletes objects"
                    + " of the repository, and repeat the backup.");
        }
    }
}
