package dev.varve.backup.catalog;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.ShardEnd;
import dev.varve.backup.format.ShardFolder;
import dev.varve.backup.format.Times;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The catalogs of all groups of a repository, and the revisions that they can restore together. Immutable.
 *
 * <p>A link is stored before the parent's piece with the split, and a shard's backup before the root's that names it.
 * So the root is read first, and each parent before its children, whose ids are higher. A track that has reached the
 * {@link ShardEnd} of its shard is continued by that of the merged shard.
 */
public final class ClusterCatalog {

    private final NavigableMap<Integer, Catalog> groups;
    private final boolean sharded;

    /** For each shard, the names of its backups, links and timelines. They prove that it had begun by then. */
    private final Map<Integer, List<BackupName>> traces;

    private final Map<BackupName, DamagedObjectException> incomplete = new TreeMap<>();
    private final List<ClusterStart> starts = new ArrayList<>();
    private final List<ClusterPeriod> periods = new ArrayList<>();

    private ClusterCatalog(
            NavigableMap<Integer, Catalog> groups, Map<Integer, List<BackupName>> traces, boolean sharded)
            throws IOException {
        this.groups = groups;
        this.traces = traces;
        this.sharded = sharded;
        for (Backup backup : root().backups()) {
            ClusterStart start = start(backup);
            if (start != null) {
                starts.add(start);
            }
        }
        starts.sort(Comparator.comparingInt((ClusterStart start) ->
                        root().lineage().rank(start.backup().incarnation()))
                .thenComparingLong(start -> start.backup().clusterRevision()));
        List<ClusterStart> joined = new ArrayList<>();
        for (ClusterStart start : starts) {
            Backup backup = start.backup();
            if (joined.stream().noneMatch(earlier -> earlier.has(backup.incarnation(), backup.clusterRevision()))) {
                endPeriod(joined);
            }
            joined.add(start);
        }
        endPeriod(joined);
    }

    /** True if the repository has the folder of a shard. Needs one listing. */
    public static boolean hasShards(OpenRepository repository) throws IOException {
        return !repository.shards().isEmpty();
    }

    public static ClusterCatalog read(OpenRepository repository) throws IOException {
        return read(repository, Set.of());
    }

    /** Reads the catalog that the repository would have without some objects, given by their whole names. */
    public static ClusterCatalog read(OpenRepository repository, Set<String> without) throws IOException {
        return read(repository, Lineage.read(repository), without);
    }

    /** Reads the catalog of the backups that a listing of the root has shown. */
    public static ClusterCatalog read(OpenRepository repository, Lineage lineage, Set<String> without)
            throws IOException {
        Catalog root = Catalog.read(repository, lineage, ShardFolder.objects(0, without));
        NavigableMap<Integer, Catalog> groups = new TreeMap<>();
        Map<Integer, List<BackupName>> traces = new HashMap<>();
        Set<Integer> unread = new TreeSet<>(repository.shards());
        root.backups().forEach(backup -> unread.addAll(backup.shards().keySet()));
        boolean sharded = !unread.isEmpty();
        groups.put(0, sharded ? root.overlapping() : root);
        while (!unread.isEmpty()) {
            for (int shard : unread) {
                OpenRepository objects = repository.shard(shard);
                Catalog catalog = Catalog.read(objects, ShardFolder.objects(shard, without));
                groups.put(shard, catalog.overlapping());
                List<BackupName> names = new ArrayList<>(catalog.lineage().names());
                Timeline.list(objects.objects()).forEach(timeline -> names.add(timeline.name()));
                for (String object : ShardFolder.objects(shard, without)) {
                    Stream.ofNullable(BackupName.parse(object.replaceFirst(BackupName.FOLDER + "/", "")))
                            .forEach(names::add);
                }
                traces.put(shard, names);
            }
            unread.addAll(repository.shards()); // One of these logs may have passed a split meanwhile.
            unread.removeAll(groups.keySet());
        }
        return new ClusterCatalog(groups, traces, sharded);
    }

    /** Returns null if the backup cannot be restored, since a shard's backup or the log up to its revision is lost. */
    private @Nullable ClusterStart start(Backup backup) {
        Map<Integer, Track> tracks = new TreeMap<>();
        tracks.put(0, Track.of(root(), backup, null));
        long last = Long.MAX_VALUE;
        for (Catalog catalog : groups.tailMap(0, false).values()) {
            int shard = catalog.repository().shard();
            BackupName named = backup.shards().get(shard);
            Backup first = catalog.backups().stream()
                    .filter(each ->
                            named == null ? isLinked(each, tracks) : each.name().equals(named))
                    .findFirst()
                    .orElse(null);
            if (first != null) {
                tracks.put(shard, Track.of(catalog, first, tracks.get(first.parent())));
            } else if (named != null) {
                incomplete.put(
                        backup.name(),
                        DamagedObjectException.missing(named.object()).in(shard));
                return null;
            } else {
                last = Math.min(last, beforeBeginOf(catalog, backup));
            }
        }
        for (Track track : tracks.values()) {
            ShardEnd end = track.end();
            if (end != null && tracks.containsKey(end.merged())) {
                continue; // The merged shard continues it.
            }
            if (end != null && end.revision() <= backup.clusterRevision()) {
                String lost = BackupName.FOLDER + "/*-" + BackupName.revisionText(end.incarnation(), end.revision());
                incomplete.put(
                        backup.name(), DamagedObjectException.missing(lost).in(end.merged()));
                return null;
            }
            if (track.settledRevision() < backup.clusterRevision()) {
                long next = track.period().lastIndex() + 1;
                String gap = PieceName.folder(track.first().name()) + "/*/" + next + "-" + next + "-*";
                incomplete.put(
                        backup.name(), DamagedObjectException.missing(gap).in(track.shard()));
                return null;
            }
            last = Math.min(last, end == null ? track.settledRevision() : end.revision() - 1);
        }
        return last < backup.clusterRevision() ? null : new ClusterStart(backup, last, List.copyOf(tracks.values()));
    }

    /** A recovery can lose a split. Its link then stays, but follows no later backup of the parent. */
    private static boolean isLinked(Backup link, Map<Integer, Track> tracks) {
        Track parent = tracks.get(link.parent());
        return parent != null
                && link.incarnation() == parent.first().incarnation()
                && link.checkpoint().epoch() == parent.first().checkpoint().epoch()
                && link.checkpoint().index() > parent.first().checkpoint().index()
                && link.revision() > parent.first().revision();
    }

    /** Returns the last revision that needs no track of a shard whose link is lost, or was never stored. */
    private long beforeBeginOf(Catalog shard, Backup backup) {
        if (wasMergedBefore(shard, backup)) {
            return Long.MAX_VALUE;
        }
        // A backup stores all links up to its time. One that does not follow it is of a split that a recovery has lost.
        boolean lost = backup.cut() != null
                && shard.backups().stream()
                        .anyMatch(each -> each.isLink()
                                && each.incarnation() == backup.incarnation()
                                && each.revision() <= backup.clusterMicros());
        long since = lost ? backup.clusterMicros() : backup.revision();
        return traces.getOrDefault(shard.repository().shard(), List.of()).stream()
                .filter(name -> name.incarnation() == backup.incarnation() && name.revision() > since)
                .mapToLong(name -> name.revision() - 1)
                .min()
                .orElse(Long.MAX_VALUE);
    }

    /** True if a shard without a track was retired before a backup. One that is gone may have no end. */
    private boolean wasMergedBefore(Catalog shard, Backup backup) {
        return shard.lineage().ends().stream()
                        .anyMatch(end ->
                                end.incarnation() == backup.incarnation() && end.revision() <= backup.clusterRevision())
                || (backup.level() >= ClusterLevel.VERSION_0_5
                        && begunBy(shard.repository().shard(), backup.incarnation()) <= earliestCheckpoint(backup));
    }

    /** Returns a revision by which a shard had begun; the largest number if the repository shows none. */
    private long begunBy(int shard, long incarnation) {
        Catalog catalog = groups.get(shard);
        return LongStream.concat(
                        traces.getOrDefault(shard, List.of()).stream()
                                .filter(name -> name.incarnation() == incarnation)
                                .mapToLong(BackupName::revision),
                        Stream.ofNullable(catalog)
                                .flatMap(each -> each.lineage().ends().stream())
                                .filter(end -> end.incarnation() == incarnation)
                                .mapToLong(ShardEnd::revision))
                .min()
                .orElse(Long.MAX_VALUE);
    }

    /** No shard that had begun by this revision is linked to a backup. */
    private static long earliestCheckpoint(Backup backup) {
        return backup.shards().values().stream()
                .mapToLong(BackupName::revision)
                .min()
                .orElse(backup.revision());
    }

    /**
     * Returns false if no track of a backup can lead through a shard, since a merge has retired it before. Unlike
     * {@link #starts}, it does not take a link that is damaged or not listed for one that does not exist.
     */
    public boolean mayLeadThrough(Backup backup, int shard) {
        return backup.level() < ClusterLevel.VERSION_0_5
                || backup.shards().containsKey(shard)
                || mayBeLinked(backup, shard, Long.MAX_VALUE);
    }

    /** @param begun a revision by which the shard is known to have begun */
    private boolean mayBeLinked(Backup backup, int shard, long begun) {
        List<Backup> links = Stream.ofNullable(groups.get(shard))
                .flatMap(catalog -> catalog.backups().stream())
                .filter(each -> each.isLink() && each.incarnation() == backup.incarnation())
                .toList();
        if (links.isEmpty()) {
            return Math.min(begun, begunBy(shard, backup.incarnation())) > earliestCheckpoint(backup);
        }
        return links.stream().anyMatch(link -> {
            BackupName parent =
                    link.parent() == 0 ? backup.name() : backup.shards().get(link.parent());
            return parent == null
                    ? mayBeLinked(backup, link.parent(), link.revision())
                    : link.revision() > parent.revision();
        });
    }

    private void endPeriod(List<ClusterStart> joined) throws IOException {
        if (sharded && !joined.isEmpty()) {
            Instant to = end(Collections.max(joined, Comparator.comparingLong(ClusterStart::lastRevision)));
            periods.add(new ClusterPeriod(
                    joined, joined.stream().map(start -> start.backup().time()).reduce(to, Times::later)));
        }
        joined.clear();
    }

    /** With shards, a revision is a cluster time. The root's archive has its difference to the wall clock. */
    private Instant end(ClusterStart start) throws IOException {
        Period root = start.tracks().getFirst().period();
        if (start.at(start.lastRevision()).size() == 1) {
            return start.lastRevision() < root.lastRevision() ? endBeforeLostLink(start, root) : root.to();
        }
        long offsetMicros = start.backup().offsetMicros();
        try {
            if (!root.groups().isEmpty()) {
                offsetMicros = root().repository()
                        .piece(root.groups().getLast().last())
                        .offsetMicros();
            }
        } catch (DamagedObjectException e) {
            // A restore or a verification reports the piece.
        }
        Backup enabled = start.enabled();
        return Times.ofMicros(
                Math.max(start.lastRevision(), enabled == null ? 0 : enabled.clusterMicros()) + offsetMicros);
    }

    /** The root's archive goes on after shards were enabled, but no longer has the keys. */
    private Instant endBeforeLostLink(ClusterStart start, Period root) throws IOException {
        Instant end = start.backup().time();
        PieceStream pieces = root().pieces(root, start.backup().checkpoint().index());
        for (StoredPiece piece;
                (piece = pieces.next()) != null && piece.name().lastRevision() <= start.lastRevision(); ) {
            end = piece.name().until();
        }
        return end;
    }

    /** True if any backup or archive is of a cluster with shards. */
    public boolean isSharded() {
        return sharded;
    }

    /** The catalog of the root. Its backups are those of the whole cluster. With shards, its periods overlap. */
    public Catalog root() {
        return Objects.requireNonNull(groups.get(0));
    }

    /** The catalogs of the root and of all shards, by ascending ids. */
    public List<Catalog> groups() {
        return List.copyOf(groups.values());
    }

    /** The backups that lack the description of a shard or a part of a log, each with the first such object. */
    public Map<BackupName, DamagedObjectException> incomplete() {
        return Collections.unmodifiableMap(incomplete);
    }

    /** The backups that can be restored, oldest first. */
    public List<ClusterStart> starts() {
        return List.copyOf(starts);
    }

    /** The backups from which a revision can be restored, newest first. */
    public List<ClusterStart> starts(long incarnation, long revision) {
        return starts.reversed().stream()
                .filter(start -> start.has(incarnation, revision))
                .toList();
    }

    /** The periods, ordered by their end. The last has the latest write. */
    public List<Moments> periods() {
        return List.copyOf(sharded ? periods : root().periods());
    }

    /** The damaged descriptions and pieces that reading the catalog has met. */
    public List<DamagedObjectException> damage() {
        return groups.values().stream()
                .flatMap(group -> group.damage().stream())
                .toList();
    }
}
