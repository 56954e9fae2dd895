package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.catalog.Moments;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.catalog.Timeline;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Description;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.format.Piece;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.ShardEnd;
import dev.varve.backup.format.ShardFolder;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.BackupStatus;
import dev.varve.storage.format.CorruptionException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reads every object of a repository, and finds out what the damaged and missing ones spoil. Needs no lock. */
public final class Verification {

    /** The object whose modification time is that of the last verification without a finding. It is empty. */
    private static final String OBJECT = "verified";

    /** The verification stops after so many findings, which bounds its memory. */
    public static final int FINDINGS_MAX = 10_000;

    /**
     * What a verification has found.
     *
     * @param objects the number of objects that were read
     * @param sizeBytes their stored size
     * @param damage the damaged and missing objects
     * @param spoiled the backups that cannot be restored
     * @param lost the times that cannot be restored because of the damage
     * @param periods the periods that can be restored
     */
    public record Result(
            long objects,
            long sizeBytes,
            List<DamagedObjectException> damage,
            List<BackupName> spoiled,
            List<BackupStatus.Span> lost,
            List<Moments> periods) {

        /** True if the repository has a backup, and nothing is damaged or missing. */
        public boolean passed() {
            return damage.isEmpty() && !periods.isEmpty();
        }
    }

    private final OpenRepository root;
    private final ProgressListener progress;

    /** The objects of the group that is being read. */
    private OpenRepository repository;

    /** The links that the splits in the archives call for, by the ids of their shards. */
    private final Map<Integer, List<Description>> links = new TreeMap<>();

    /** Likewise the ends that the merges call for. */
    private final Map<Integer, Set<ShardEnd>> ends = new TreeMap<>();

    /** By whole names. */
    private final Map<String, DamagedObjectException> damage = new TreeMap<>();

    /** Writes each lost link or end again, by its whole name. */
    private final Map<String, Job.Work> repairs = new TreeMap<>();

    private final List<Integer> groups = new ArrayList<>();

    /** What the repository could restore without the damage. */
    private final List<BackupStatus.Span> intended = new ArrayList<>();

    private long objects;
    private long sizeBytes;

    private Verification(OpenRepository repository, ProgressListener progress) {
        this.root = repository;
        this.repository = repository;
        this.progress = progress;
    }

    /** Verifies a repository. Tries to recreate lost links and ends, and to record the damage or the success. */
    public static Result verify(OpenRepository repository, ProgressListener progress) throws IOException {
        Verification verification = new Verification(repository, progress);
        Result result = verification.verify();
        repository.requireExists(); // In an emptied place, every object looks as if it had been pruned.
        verification.repair();
        // A gap in the log has a pattern for a name, and not every repository allows a '*' in the name of a mark.
        Set<String> damaged = result.damage().stream()
                .map(damage -> damage.path().replace("*", DamageRecord.ANY))
                .collect(Collectors.toSet());
        try {
            Set<Integer> groups = new TreeSet<>(verification.groups);
            groups.addAll(verification.links.keySet());
            for (int shard : groups) {
                DamageRecord.replace(repository.shard(shard).objects(), ShardFolder.objects(shard, damaged));
            }
        } catch (IOException e) {
            progress.note("Cannot update the record of damage in the repository: " + TaskContext.sentence(e)
                    + (damaged.isEmpty() ? "" : " Do not prune before the damaged objects are deleted or replaced."));
        }
        if (result.passed()) {
            try {
                repository.write(OBJECT, out -> {});
            } catch (IOException e) {
                progress.note("Cannot note the time of this check in the repository: " + TaskContext.sentence(e));
            }
        }
        return result;
    }

    /** Returns the time of the last verification without a finding, or null. */
    public static @Nullable Instant lastTime(Repository repository) throws IOException {
        return repository.list("").stream()
                .filter(object -> object.name().equals(OBJECT))
                .map(Repository.Listed::modified)
                .findAny()
                .orElse(null);
    }

    private Result verify() throws IOException {
        ClusterCatalog catalog = ClusterCatalog.read(root);
        catalog.damage().forEach(this::add);
        catalog.periods().forEach(period -> intended.add(new BackupStatus.Span(period.from(), period.to())));
        Map<Catalog, Map<BackupFile, Long>> files = new LinkedHashMap<>();
        long total = 0;
        for (Catalog group : catalog.groups()) {
            Map<BackupFile, Long> stored = group.repository().files();
            files.put(group, stored);
            total += stored.values().stream().mapToLong(Long::longValue).sum() + group.pieceBytes();
        }
        progress.begin("Verifying", total, ProgressListener.Unit.BYTES);
        Set<BackupName> spoiled = new TreeSet<>();
        for (Map.Entry<Catalog, Map<BackupFile, Long>> each : files.entrySet()) {
            Catalog group = each.getKey();
            repository = group.repository();
            int shard = repository.shard();
            groups.add(shard);
            for (Map.Entry<BackupFile, Long> file : each.getValue().entrySet()) {
                check(file.getKey(), file.getValue());
            }
            for (Timeline timeline : Timeline.list(repository.objects())) {
                check(timeline, group, !catalog.isSharded());
            }
            List<BackupName> own = spoiled(group, each.getValue().keySet());
            spoiled.addAll(
                    shard == 0
                            ? own
                            : catalog.root().backups().stream()
                                    .filter(backup ->
                                            own.contains(backup.shards().get(shard)))
                                    .map(Backup::name)
                                    .toList());
        }
        if (catalog.isSharded()) {
            checkAcrossGroups(catalog);
        }
        Set<String> without = new HashSet<>(damage.keySet());
        spoiled.forEach(name -> without.add(name.object()));
        ClusterCatalog usable = without.isEmpty() ? catalog : ClusterCatalog.read(root, without);
        if (!without.isEmpty()) {
            spoiled.addAll(usable.incomplete().keySet());
        }
        List<BackupStatus.Span> lost = damage.isEmpty() ? List.of() : lost(usable.periods());
        return new Result(
                objects, sizeBytes, List.copyOf(damage.values()), List.copyOf(spoiled), lost, usable.periods());
    }

    private void add(DamagedObjectException finding) {
        if (damage.size() < FINDINGS_MAX) {
            damage.putIfAbsent(finding.path(), finding);
        }
    }

    /** Reads an object. One that was listed and is gone now has been pruned. */
    private void read(String object, long storedBytes, Job.Work reading) throws IOException {
        Pause.checkInterrupt();
        try {
            reading.run();
        } catch (DamagedObjectException e) {
            if (!e.isMissing()) {
                add(e.in(repository.shard()));
            }
        } catch (CorruptionException e) {
            add(new DamagedObjectException(object, e.reason()).in(repository.shard()));
        }
        objects++;
        sizeBytes += storedBytes;
        progress.advance(storedBytes);
    }

    private void check(BackupFile file, long storedBytes) throws IOException {
        read(file.object(), storedBytes, () -> {
            try (InputStream in = repository.read(file.object())) {
                if (in.transferTo(OutputStream.nullOutputStream()) != file.sizeBytes()) {
                    throw new DamagedObjectException(file.object(), "its size is not the one in its name");
                }
            }
        });
    }

    /** @param alone true if no other group is needed to restore this timeline */
    private void check(Timeline timeline, Catalog catalog, boolean alone) throws IOException {
        // The archive must be complete from the first backup of the timeline. Earlier pieces may be half pruned.
        Backup first = Stream.concat(
                        catalog.backups().stream()
                                .filter(backup -> backup.name().equals(timeline.name())),
                        catalog.periods().stream()
                                .filter(period -> timeline.name().equals(period.timeline()))
                                .flatMap(period -> period.backups().stream()))
                .min(Comparator.comparingLong(backup -> backup.checkpoint().index()))
                .orElse(null);
        int known = damage.size();
        Chain chain = new Chain(first);
        Instant until = Instant.MIN;
        for (long group : timeline.groups()) {
            for (StoredPiece piece : timeline.pieces(group)) {
                chain.checkName(piece.name());
                read(piece.name().object(), piece.sizeBytes(), () -> {
                    Piece contents = repository.piece(piece.name());
                    contents.links(repository.shard())
                            .forEach((child, link) -> links.computeIfAbsent(child, _ -> new ArrayList<>())
                                    .add(link));
                    ShardEnd end = contents.end(repository.shard());
                    if (end != null) {
                        ends.computeIfAbsent(repository.shard(), _ -> new HashSet<>())
                                .add(end);
                    }
                    chain.checkContents(contents);
                });
                until = Times.later(until, piece.name().until());
            }
        }
        List<BackupName> names = repository.backupNames();
        if (first != null && names.contains(first.name())) { // Otherwise a prune has run meanwhile.
            chain.gaps.forEach(gap -> add(gap.in(repository.shard())));
        }
        Instant from = names.contains(timeline.name()) ? timeline.name().time() : first == null ? until : first.time();
        if (from.isBefore(until) && (alone || damage.size() > known)) {
            intended.add(new BackupStatus.Span(from, until));
        }
    }

    /** Checks that each piece of a timeline continues those before it. */
    private static final class Chain {

        private final List<DamagedObjectException> gaps = new ArrayList<>();

        /** The last index so far, by the names. */
        private long index;

        /** The last entry so far, by the contents. */
        private @Nullable EntryMark mark;

        Chain(@Nullable Backup first) {
            index = first == null ? Long.MAX_VALUE : first.checkpoint().index();
        }

        void checkName(PieceName piece) {
            if (piece.firstIndex() - 1 > index && gaps.size() < FINDINGS_MAX) {
                gaps.add(DamagedObjectException.missing(PieceName.folder(piece.timeline()) + "/*/" + (index + 1) + "-"
                        + (piece.firstIndex() - 1) + "-*"));
            }
            index = Math.max(index, piece.lastIndex());
        }

        void checkContents(Piece piece) throws IOException {
            PieceName name = piece.name();
            EntryMark before = mark;
            if (before != null && before.index() >= name.lastIndex()) {
                return;
            }
            mark = piece.mark(name.lastIndex());
            if (before != null
                    && before.index() >= name.firstIndex() - 1
                    && !piece.mark(before.index()).matches(before)) {
                throw new DamagedObjectException(name.object(), "it does not continue entry " + before.index());
            }
        }
    }

    /** Returns the backups that lack a file or their description, and notes the missing files. */
    private List<BackupName> spoiled(Catalog catalog, Set<BackupFile> stored) throws IOException {
        Set<BackupName> known = catalog.backups().stream().map(Backup::name).collect(Collectors.toSet());
        List<BackupName> spoiled = new ArrayList<>();
        for (BackupName name : repository.backupNames()) {
            if (known.contains(name)) { // A later backup has files that were not listed.
                read(name.object(), 0, () -> {
                    List<BackupFile> files = repository.description(name).files();
                    files.stream()
                            .filter(file -> !stored.contains(file))
                            .forEach(file -> add(DamagedObjectException.missing(file.object())
                                    .in(repository.shard())));
                    if (files.stream().anyMatch(file -> !stored.contains(file) || isDamaged(file.object()))) {
                        spoiled.add(name);
                    }
                });
            }
            if (isDamaged(name.object())) {
                spoiled.add(name);
            }
        }
        return spoiled;
    }

    private boolean isDamaged(String object) {
        return damage.containsKey(ShardFolder.path(repository.shard(), object));
    }

    /** Notes the missing descriptions, links, ends and logs of shards, unless a prune has deleted their backups. */
    private void checkAcrossGroups(ClusterCatalog catalog) throws IOException {
        Map<Integer, List<BackupName>> listed = new HashMap<>();
        for (int child : links.keySet()) {
            listed.put(child, root.shard(child).backupNames());
        }
        Map<Integer, List<ShardEnd>> listedEnds = new HashMap<>();
        for (int shard : ends.keySet()) {
            listedEnds.put(shard, Lineage.read(root.shard(shard)).ends());
        }
        List<BackupName> names = root.backupNames();
        for (Backup backup : catalog.root().backups()) {
            if (!names.contains(backup.name())) {
                continue;
            }
            Stream.ofNullable(catalog.incomplete().get(backup.name())).forEach(this::add);
            links.forEach((child, called) -> called.stream()
                    .filter(link -> link.backup().incarnation() == backup.incarnation()
                            && !backup.shards().containsKey(child)
                            && firstRevision(catalog, backup, link.backup().parent())
                                    < link.backup().revision())
                    .filter(link -> isLost(link.backup().name(), child, listed.getOrDefault(child, List.of())))
                    .forEach(link -> addRepairable(child, link.backup().name().object(), link::writeTo)));
            ends.forEach((shard, called) -> called.stream()
                    .filter(end -> end.incarnation() == backup.incarnation()
                            && firstRevision(catalog, backup, shard) != Long.MAX_VALUE)
                    .filter(end -> !listedEnds.getOrDefault(shard, List.of()).contains(end))
                    .forEach(end -> addRepairable(shard, end.object(), _ -> {})));
        }
    }

    private boolean isLost(BackupName link, int shard, List<BackupName> listed) {
        return !listed.contains(link) || damage.containsKey(ShardFolder.path(shard, link.object()));
    }

    private void addRepairable(int shard, String object, Repository.Contents contents) {
        DamagedObjectException finding = DamagedObjectException.missing(object).in(shard);
        add(finding);
        repairs.put(finding.path(), () -> root.shard(shard).write(object, contents));
    }

    /** No backup brings a link or an end back, but both follow from the archived log. */
    private void repair() throws IOException {
        for (Map.Entry<String, Job.Work> repair : repairs.entrySet()) {
            String path = repair.getKey();
            try {
                repair.getValue().run();
                progress.note("Recreated " + path + " from the log archive. It counts as damaged until the next"
                        + " 'varve backup verify'.");
            } catch (IOException e) {
                Pause.checkInterrupt();
                progress.note("Cannot recreate " + path + ": " + TaskContext.sentence(e)
                        + " Verify again with the right to write to the repository.");
            }
        }
    }

    /** Returns the revision from which a backup has the history of a group; the largest number if it has none. */
    private static long firstRevision(ClusterCatalog catalog, Backup backup, int shard) {
        BackupName named = shard == 0 ? backup.name() : backup.shards().get(shard);
        return named != null
                ? named.revision()
                : catalog.starts().stream()
                        .filter(start -> start.backup().equals(backup))
                        .flatMap(start -> Stream.ofNullable(start.track(shard)))
                        .mapToLong(track -> track.first().revision())
                        .findAny()
                        .orElse(Long.MAX_VALUE);
    }

    /** Returns the intended times that none of the periods covers, oldest first. */
    private List<BackupStatus.Span> lost(List<Moments> periods) {
        List<Moments> ordered =
                periods.stream().sorted(Comparator.comparing(Moments::from)).toList();
        intended.sort(Comparator.comparing(BackupStatus.Span::from));
        List<BackupStatus.Span> lost = new ArrayList<>();
        Instant at = Instant.MIN;
        for (BackupStatus.Span span : intended) {
            at = Times.later(at, span.from());
            for (Moments period : ordered) {
                Instant end = Times.earlier(period.from(), span.to());
                if (at.isBefore(end)) {
                    lost.add(new BackupStatus.Span(at, end));
                }
                at = Times.later(at, Times.earlier(period.to(), span.to()));
            }
            if (at.isBefore(span.to())) {
                lost.add(new BackupStatus.Span(at, span.to()));
                at = span.to();
            }
        }
        return lost;
    }
}
