package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.ClusterStart;
import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.catalog.PieceGroup;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.catalog.Timeline;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.ShardEnd;
import dev.varve.backup.format.ShardFolder;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Deletes what no moment of the recent past needs. It deletes descriptions first, so an interrupted prune leaves only
 * objects that nothing names. The next prune deletes them.
 *
 * <p>With shards, the backups of the root decide. A shard keeps the backups that these name, its link while one of
 * them precedes it, and its log from there on. So a shard that was merged before all of them loses everything, and its
 * end last.
 */
public final class Prune {

    /** A temporary file that was not written for so long belongs to a killed command. */
    private static final Duration ABANDONED = Duration.ofHours(1);

    /** The clock of a node may be so far ahead without being wrong. */
    private static final Duration CLOCK_TOLERANCE = Duration.ofMinutes(1);

    private static final int BATCH = 1_000;

    /**
     * What a prune deletes.
     *
     * @param backups the backups, oldest first
     * @param files the number of files
     * @param pieces the number of pieces
     * @param sizeBytes the stored size of these files and pieces
     * @param kept the backups that stay, oldest first
     * @param skippedShards the shards of which nothing is deleted, because a description cannot be read
     */
    public record Result(
            List<BackupName> backups,
            long files,
            long pieces,
            long sizeBytes,
            List<Backup> kept,
            List<Integer> skippedShards) {

        public boolean isEmpty() {
            return backups.isEmpty() && files == 0 && pieces == 0;
        }
    }

    private final OpenRepository repository;
    private final TaskContext context;

    /** Runs before each deletion, and throws if a backup may be running. Null if the prune only counts. */
    private final Job.@Nullable Work guard;

    /** The whole names of the objects that a verification has found damaged or missing. */
    private final Set<String> damaged;

    private final List<Integer> skippedShards = new ArrayList<>();
    private long pieces;
    private long sizeBytes;

    private Prune(OpenRepository repository, TaskContext context, Job.@Nullable Work guard) throws IOException {
        this.repository = repository;
        this.context = context;
        this.guard = guard;
        this.damaged = DamageRecord.readAll(repository);
    }

    /** Returns what {@link #delete} would delete. Writes nothing. */
    public static Result preview(OpenRepository repository, Duration keep, TaskContext context) throws IOException {
        Instant now = context.environment().wallClock().instant();
        return new Prune(repository, context, null).prune(Lineage.read(repository), now.minus(keep), now);
    }

    /**
     * Prunes a repository.
     *
     * @param keep every moment of this time before now stays restorable, if it is now. The newest backup always stays
     */
    public static Result delete(OpenRepository repository, Duration keep, TaskContext context) throws IOException {
        try (RepositoryLock lock = RepositoryLock.forPrune(repository.objects(), context)) {
            // One clock that is far ahead must not delete everything.
            Instant cutoff = Times.earlier(context.environment().wallClock().instant(), lock.acquired())
                    .minus(keep);
            // A stale listing would hide a backup, whose files then look needless.
            Lineage lineage = new Lineage(lock.listCurrent(BackupName.FOLDER));
            Instant now = Times.later(context.environment().wallClock().instant(), lock.acquired());
            Result result = new Prune(repository, context, lock::keep).prune(lineage, cutoff, now);
            repository.objects().removeLeftovers(lock.acquired().minus(ABANDONED));
            return result;
        } finally {
            context.progress().end();
        }
    }

    /**
     * Like {@link #delete}, for a repository that is too full for a lock. Nothing keeps a backup from starting, so the
     * operator must. The prune stops if it sees one.
     */
    public static Result deleteWithoutLock(OpenRepository repository, Duration keep, TaskContext context)
            throws IOException {
        InstantSource clock = context.environment().wallClock();
        Job.Work guard = () -> RepositoryLock.requireNoBackup(repository.objects(), clock.instant());
        try {
            guard.run();
            Lineage lineage = Lineage.read(repository);
            Instant now = clock.instant();
            return new Prune(repository, context, () -> {
                        guard.run();
                        if (!lineage.names().containsAll(repository.backupNames())) {
                            throw new IOException("A backup was made during the prune, so the prune has stopped. Run"
                                    + " 'varve backup verify', and prune again.");
                        }
                    })
                    .prune(lineage, now.minus(keep), now);
        } finally {
            context.progress().end();
        }
    }

    /** @param now the latest time that a right clock may show */
    private Result prune(Lineage lineage, Instant cutoff, Instant now) throws IOException {
        if (guard != null) {
            repository.objects().sync(BackupName.FOLDER);
        }
        try {
            return prune(ClusterCatalog.read(repository, lineage, Set.of()), cutoff, now);
        } catch (DamagedObjectException e) {
            if (!e.isMissing()) {
                throw e;
            }
            // Prunes do not exclude each other.
            throw new BackupException(
                    e.getMessage() + " Another prune may be running, so this one has deleted nothing. Repeat it.", e);
        }
    }

    private Result prune(ClusterCatalog cluster, Instant cutoff, Instant now) throws IOException {
        Map<Integer, Group> groups = new TreeMap<>();
        for (Catalog catalog : cluster.groups()) {
            groups.put(catalog.repository().shard(), new Group(catalog));
        }
        Group root = Objects.requireNonNull(groups.get(0));
        Set<Backup> complete = complete(cluster);
        Retention.Check whole = backup -> complete.contains(backup) && isWhole(backup, groups);
        List<Backup> kept = kept(new Retention(root.catalog, cutoff, now.plus(CLOCK_TOLERANCE), whole));
        root.backups = needless(root.catalog, kept, cutoff);
        root.keepFilesOf(kept);
        root.timelines =
                cluster.isSharded() ? root.piecesBefore(kept, kept, cutoff) : oldPieces(root.catalog, kept, cutoff);
        for (Group group : groups.values()) {
            if (group.shard() != 0) {
                group.follow(cluster, kept, cutoff);
            }
        }
        if (guard != null) {
            context.progress()
                    .begin(
                            "Deleting",
                            groups.values().stream().mapToLong(Group::estimate).sum(),
                            ProgressListener.Unit.ITEMS);
        }
        for (Group group : groups.values()) {
            delete(group);
        }
        return new Result(
                root.backups,
                groups.values().stream().mapToLong(group -> group.files.size()).sum(),
                pieces,
                sizeBytes,
                kept,
                List.copyOf(skippedShards));
    }

    /** Returns the backups that have the descriptions of their shards, and the logs up to their revision. */
    private Set<Backup> complete(ClusterCatalog cluster) throws IOException {
        if (!cluster.isSharded()) {
            return Set.copyOf(cluster.root().backups());
        }
        ClusterCatalog usable = damaged.isEmpty()
                ? cluster
                : ClusterCatalog.read(repository, cluster.root().lineage(), damaged);
        return usable.starts().stream().map(ClusterStart::backup).collect(Collectors.toSet());
    }

    private static boolean isWhole(Backup backup, Map<Integer, Group> groups) throws IOException {
        for (Group group : groups.values()) {
            BackupName name =
                    group.shard() == 0 ? backup.name() : backup.shards().get(group.shard());
            if (name != null
                    && !group.whole.containsAll(
                            group.catalog.repository().description(name).files())) {
                return false;
            }
        }
        return true;
    }

    /** What is to be deleted of the root or a shard. */
    private final class Group {

        final Catalog catalog;
        final Set<String> damaged;

        /** The stored files that are not known to be damaged. */
        final Set<BackupFile> whole;

        /** The stored and the marked files that no kept backup needs. */
        final Map<BackupFile, Long> files;

        final Set<BackupFile> marked;
        List<BackupName> backups = List.of();
        List<OldPieces> timelines = List.of();

        /** The ends that are needless once their incarnation has no pieces. */
        List<ShardEnd> ends = List.of();

        Group(Catalog catalog) throws IOException {
            this.catalog = catalog;
            this.damaged = ShardFolder.objects(catalog.repository().shard(), Prune.this.damaged);
            this.files = catalog.repository().files();
            this.marked = damaged.stream()
                    .map(BackupFile::parse)
                    .filter(Objects::nonNull)
                    .collect(Collectors.toCollection(HashSet::new));
            this.whole = new HashSet<>(files.keySet());
            whole.removeAll(marked);
        }

        int shard() {
            return catalog.repository().shard();
        }

        Repository objects() {
            return catalog.repository().objects();
        }

        void keepFilesOf(List<Backup> kept) throws IOException {
            for (Backup backup : kept) {
                for (BackupFile file :
                        catalog.repository().description(backup.name()).files()) {
                    files.remove(file);
                    marked.remove(file);
                }
            }
        }

        /** Keeps what a shard needs for the kept backups of the root. */
        void follow(ClusterCatalog cluster, List<Backup> ofRoot, Instant cutoff) throws IOException {
            Set<BackupName> named = ofRoot.stream()
                    .flatMap(backup -> Stream.ofNullable(backup.shards().get(shard())))
                    .collect(Collectors.toSet());
            Set<Long> linked = ofRoot.stream()
                    .filter(backup -> !backup.shards().containsKey(shard()) && cluster.mayLeadThrough(backup, shard()))
                    .map(Backup::incarnation)
                    .collect(Collectors.toCollection(HashSet::new));
            List<Backup> kept = catalog.backups().stream()
                    .filter(backup -> backup.isLink()
                            ? keepsLink(backup.name(), linked, ofRoot, cutoff)
                            : named.contains(backup.name()))
                    .toList();
            Set<BackupName> read = catalog.backups().stream().map(Backup::name).collect(Collectors.toSet());
            if (!read.containsAll(named)) {
                context.progress()
                        .note("A description of shard " + shard()
                                + " cannot be read, so nothing of that shard is pruned. Run 'varve backup verify'.");
                skippedShards.add(shard());
                files.clear();
                marked.clear();
                return;
            }
            Set<BackupName> stay = kept.stream().map(Backup::name).collect(Collectors.toSet());
            backups = catalog.lineage().names().stream() // A damaged description may be the link.
                    .filter(name -> read.contains(name) ? !stay.contains(name) : !linked.contains(name.incarnation()))
                    .toList();
            keepFilesOf(kept);
            ends = catalog.lineage().ends().stream()
                    .filter(end -> !linked.contains(end.incarnation()) && !hasBackup(kept, end.incarnation()))
                    .toList();
            // A stale listing may hide the link, and the pieces that follow it must stay then.
            kept.stream().filter(Backup::isLink).forEach(link -> linked.remove(link.incarnation()));
            timelines = piecesBefore(kept, ofRoot, cutoff).stream()
                    .filter(old -> !linked.contains(old.timeline().name().incarnation()))
                    .toList();
        }

        /** A run archives splits also while it has yet to complete the first backup of an incarnation. */
        private boolean keepsLink(BackupName link, Set<Long> linked, List<Backup> ofRoot, Instant cutoff) {
            return linked.contains(link.incarnation())
                    || (!hasBackup(ofRoot, link.incarnation()) && !link.time().isBefore(horizon(ofRoot, cutoff)));
        }

        /** With shards a backup lies on several timelines, so all keep their entries after the oldest one. */
        List<OldPieces> piecesBefore(List<Backup> kept, List<Backup> ofRoot, Instant cutoff) throws IOException {
            List<OldPieces> old = new ArrayList<>();
            for (Timeline timeline : Timeline.list(objects())) {
                long incarnation = timeline.name().incarnation();
                OptionalLong first = kept.stream()
                        .filter(backup -> backup.incarnation() == incarnation)
                        .mapToLong(backup -> backup.checkpoint().index())
                        .min();
                if (first.isPresent()) {
                    old.add(new OldPieces(timeline, first.getAsLong(), Instant.MAX));
                } else {
                    old.add(new OldPieces(timeline, Long.MAX_VALUE, horizon(ofRoot, cutoff)));
                }
            }
            return old;
        }

        long estimate() {
            return backups.size()
                    + files.size()
                    + timelines.stream().mapToLong(old -> old.estimate(catalog)).sum();
        }
    }

    private static boolean hasBackup(List<Backup> backups, long incarnation) {
        return backups.stream().anyMatch(backup -> backup.incarnation() == incarnation);
    }

    private void delete(Group group) throws IOException {
        sizeBytes += group.files.values().stream().mapToLong(Long::longValue).sum();
        if (guard != null && group.shard() != 0) {
            group.objects().sync(BackupName.FOLDER);
        }
        delete(group, group.backups.stream().map(BackupName::object).toList());
        delete(
                group,
                group.files.keySet().stream().map(BackupFile::object).sorted().toList());
        for (OldPieces old : group.timelines) {
            delete(group, old);
        }
        for (ShardEnd end : group.ends) {
            if (guard != null && !hasPieces(group, end.incarnation())) {
                delete(group, List.of(end.object()));
            }
        }
        if (guard != null) { // A missing file that no backup needs any more has left only its mark.
            DamageRecord.remove(
                    group.objects(),
                    group.marked.stream().map(BackupFile::object).toList());
            for (OldPieces old :
                    group.timelines) { // The same holds for a gap before the oldest backup of its timeline.
                DamageRecord.remove(
                        group.objects(),
                        DamageRecord.gaps(group.damaged, old.timeline().name(), old.lastIndex()));
            }
        }
    }

    private static boolean hasPieces(Group group, long incarnation) throws IOException {
        for (Timeline timeline : Timeline.list(group.objects())) {
            for (long first : timeline.name().incarnation() == incarnation ? timeline.groups() : List.<Long>of()) {
                if (!timeline.pieces(first).isEmpty()) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Also keeps each backup that a piece may continue which could not be read, until a verification has marked it. */
    private List<Backup> kept(Retention retention) throws IOException {
        Catalog catalog = retention.catalog();
        Set<Backup> kept = new HashSet<>(retention.kept());
        if (catalog.damage().isEmpty()
                || !catalog.damage().stream().allMatch(damage -> damaged.contains(damage.path()))) {
            kept.addAll(catalog.unplaced());
        }
        return catalog.backups().stream().filter(kept::contains).toList();
    }

    /** Returns the other backups. A damaged description is one of them only if it is older than all that stay. */
    private static List<BackupName> needless(Catalog catalog, List<Backup> kept, Instant cutoff)
            throws BackupException {
        Set<BackupName> stay = kept.stream().map(Backup::name).collect(Collectors.toSet());
        Set<BackupName> read = catalog.backups().stream().map(Backup::name).collect(Collectors.toSet());
        List<BackupName> needless = catalog.lineage().names().stream()
                .filter(name -> !stay.contains(name))
                .toList();
        for (BackupName name : needless) {
            if (read.contains(name)) {
                continue;
            }
            DamagedObjectException damage = catalog.damage().stream()
                    .filter(each -> each.object().equals(name.object()))
                    .findAny()
                    .orElseThrow(() -> DamagedObjectException.missing(name.object()));
            if (!name.time().isBefore(horizon(kept, cutoff))
                    || kept.stream().anyMatch(backup -> follows(catalog.lineage(), name, backup.name()))) {
                throw new BackupException(damage.getMessage() + " Nothing was deleted, since it is unknown which files"
                        + " that backup needs. Copy the object back, or use 'varve backup delete', and prune again.");
            }
        }
        return needless;
    }

    private static boolean follows(Lineage lineage, BackupName name, BackupName other) {
        return name.incarnation() == other.incarnation()
                ? name.revision() > other.revision()
                : lineage.rank(name.incarnation()) > lineage.rank(other.incarnation());
    }

    /** Returns the time before which nothing is needed that no kept backup precedes. */
    private static Instant horizon(List<Backup> kept, Instant cutoff) {
        return kept.isEmpty() ? Instant.MIN : kept.stream().map(Backup::time).reduce(cutoff, Times::earlier);
    }

    /**
     * The pieces of a timeline that can be deleted: those that end at or before an index and before a time.
     */
    private record OldPieces(Timeline timeline, long lastIndex, Instant before) {

        boolean includes(PieceName piece) {
            return piece.lastIndex() <= lastIndex && piece.until().isBefore(before);
        }

        /** Estimates their number from whole groups. */
        long estimate(Catalog catalog) {
            return catalog.periods().stream()
                    .filter(period -> timeline.name().equals(period.timeline()))
                    .flatMap(period -> period.groups().stream())
                    .filter(group -> includes(group.last()))
                    .mapToLong(PieceGroup::count)
                    .sum();
        }
    }

    /**
     * A timeline keeps its entries after each kept backup that lies on it. That includes backups that it has not
     * reached yet, since the archiver takes no lock.
     */
    private List<OldPieces> oldPieces(Catalog catalog, List<Backup> kept, Instant cutoff) throws IOException {
        List<OldPieces> old = new ArrayList<>();
        Map<Long, BackupName> successors = new HashMap<>();
        for (Timeline timeline : Timeline.list(repository.objects()).reversed()) {
            BackupName name = timeline.name();
            BackupName successor = successors.put(name.incarnation(), name);
            Set<Backup> joined = catalog.periods().stream()
                    .filter(period -> name.equals(period.timeline()))
                    .flatMap(period -> period.backups().stream())
                    .collect(Collectors.toSet());
            OptionalLong first = kept.stream()
                    .filter(backup -> joined.contains(backup)
                            || (backup.incarnation() == name.incarnation()
                                    && backup.name().compareTo(name) >= 0
                                    && (successor == null || backup.name().compareTo(successor) < 0)))
                    .mapToLong(backup -> backup.checkpoint().index())
                    .min();
            old.add(
                    first.isPresent()
                            ? new OldPieces(timeline, first.getAsLong(), Instant.MAX)
                            : new OldPieces(timeline, Long.MAX_VALUE, horizon(kept, cutoff)));
        }
        return old;
    }

    private void delete(Group of, OldPieces old) throws IOException {
        for (long group : old.timeline().groups()) {
            if (group > old.lastIndex()) {
                return;
            }
            List<StoredPiece> needless = old.timeline().pieces(group).stream()
                    .filter(piece -> old.includes(piece.name()))
                    .toList();
            pieces += needless.size();
            sizeBytes += needless.stream().mapToLong(StoredPiece::sizeBytes).sum();
            delete(of, needless.stream().map(piece -> piece.name().object()).toList());
        }
    }

    private void delete(Group group, List<String> objects) throws IOException {
        for (int from = 0; guard != null && from < objects.size(); from += BATCH) {
            List<String> batch = objects.subList(from, Math.min(objects.size(), from + BATCH));
            repository.requireExists(); // A new repository in its place may need objects of the same names.
            guard.run();
            group.objects().deleteAll(batch);
            DamageRecord.remove(
                    group.objects(),
                    batch.stream().filter(group.damaged::contains).toList());
            context.progress().advance(batch.size());
        }
    }
}
