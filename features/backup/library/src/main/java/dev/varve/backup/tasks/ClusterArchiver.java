package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.ShardEnd;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.UnavailableException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Archives the logs of all groups: of the root, and of each shard. A revision can be restored once all of them have
 * settled it. So idle groups are raised while others get writes. A split adds the archiver of its child. A merge
 * does so too, and retires the archivers of both partners.
 *
 * <p>Thread safety: one thread takes the steps. Any thread may call the other methods.
 */
final class ClusterArchiver {

    private static final Duration SETTLE_RETRY = Duration.ofMillis(100);

    /** How long the last round waits for a group that has no leader. With many shards, one is often electing. */
    private static final Duration ELECTION = Duration.ofSeconds(10);

    private final OpenRepository repository;
    private final Destination destination;
    private final Nodes nodes;
    private final TaskContext context;
    private final NavigableMap<Integer, LogArchiver> groups = new ConcurrentSkipListMap<>();

    /** The timelines that this archiver has begun at splits. */
    private final Map<Integer, BackupName> linked = new ConcurrentHashMap<>();

    /** The failure of each group at its last step. */
    private final NavigableMap<Integer, IOException> failures = new ConcurrentSkipListMap<>();

    /** The groups whose next step should follow at once. */
    private final Set<Integer> behind = ConcurrentHashMap.newKeySet();

    private Duration roundBegan = Duration.ZERO;

    /** True if the last round has found writes. */
    private boolean busy;

    /** Makes an archiver without timelines. */
    ClusterArchiver(OpenRepository repository, Destination destination, Nodes nodes, TaskContext context) {
        this.repository = repository;
        this.destination = destination;
        this.nodes = nodes;
        this.context = context;
        var _ = add(0);
    }

    /** Returns an archiver that continues the newest timeline of each group. */
    static ClusterArchiver resume(OpenRepository repository, Destination destination, Nodes nodes, TaskContext context)
            throws IOException {
        ClusterArchiver archiver = new ClusterArchiver(repository, destination, nodes, context);
        Lineage ofRoot = Lineage.read(repository);
        Backup newest = ofRoot.newestBackup(repository);
        if (newest != null) {
            List<Integer> shards = repository.shards();
            archiver.root().continueAfter(newest, ofRoot, !shards.isEmpty());
            for (int shard : shards) {
                OpenRepository objects = repository.shard(shard);
                Lineage lineage = Lineage.read(objects);
                Backup own = lineage.newestBackup(objects, OptionalLong.of(newest.incarnation()));
                if (own != null) {
                    LogArchiver group = archiver.add(shard);
                    group.continueAfter(own, lineage, true);
                    if (isLost(group, newest)) {
                        archiver.groups.remove(shard);
                    }
                }
            }
        }
        return archiver;
    }

    /** A backup stores the log of each shard up to its own time. So it shows if a shard has ceased to exist. */
    private static boolean isLost(LogArchiver shard, Backup root) {
        return root.cut() != null && !root.shards().containsKey(shard.shard()) && lacks(shard, root.clusterMicros());
    }

    private LogArchiver add(int shard) {
        if (shard != 0) {
            nodes.expectShards();
        }
        LogArchiver archiver = new LogArchiver(repository.shard(shard), destination, nodes, this::linked, context);
        groups.put(shard, archiver);
        return archiver;
    }

    private synchronized void linked(int child, Backup link) {
        LogArchiver known = groups.get(child);
        if (known == null || !Objects.equals(known.incarnation(), link.incarnation())) {
            linked.put(child, link.name());
            add(child).begin(link);
            behind.add(child);
        }
    }

    /**
     * Begins a timeline at a backup that is being made, in each group that has none.
     *
     * @param whole true if the present timelines are known to restore the cluster. A shard without one is then left to
     *     the split that its parent has yet to archive
     * @return true if a group was given up whose timeline had not reached a merge. Earlier periods then cannot grow
     */
    synchronized boolean begin(Map<Integer, Backup> backups, boolean whole) {
        long incarnation = Objects.requireNonNull(backups.get(0)).incarnation();
        boolean givenUp = false;
        for (LogArchiver group : List.copyOf(groups.tailMap(1).values())) {
            int shard = group.shard();
            Backup backup = backups.get(shard);
            boolean lost = !Objects.equals(group.incarnation(), incarnation) || hasLeftHistory(group, backup);
            ShardEnd end = group.retirement();
            // Until the merged shard is archived, only the retired one tells how far the others must be raised.
            if (lost || (end != null && backup == null && (givenUp || !whole || groups.containsKey(end.merged())))) {
                groups.remove(shard);
                failures.remove(shard);
                linked.remove(shard);
            }
            givenUp |= lost;
        }
        boolean continues = whole && !givenUp && Objects.equals(root().incarnation(), incarnation);
        backups.forEach((shard, backup) -> {
            LogArchiver group = groups.get(shard);
            if (group != null || !continues) {
                (group == null ? add(shard) : group).begin(backup);
            }
        });
        return givenUp;
    }

    /**
     * A recovery can lose a split or a merge, and a retired shard can be deleted before its end is archived.
     *
     * @param backup the group's part of a new backup; null if that does not name the group
     */
    private boolean hasLeftHistory(LogArchiver group, @Nullable Backup backup) {
        ShardEnd end = group.retirement();
        if (backup == null) {
            return end == null && (failures.containsKey(group.shard()) || group.position() == null);
        }
        return end != null && !end.follows(backup.incarnation(), backup.checkpoint());
    }

    /** Leaves the timeline of a group, and begins one at a backup. No step may run meanwhile. */
    LogArchiver restart(int shard, Backup backup) {
        LogArchiver group = add(shard);
        group.begin(backup);
        return group;
    }

    LogArchiver root() {
        return Objects.requireNonNull(groups.get(0));
    }

    /** Returns the groups that have no timeline. */
    List<Integer> ended() {
        return groups.values().stream()
                .filter(group -> group.position() == null)
                .map(LogArchiver::shard)
                .toList();
    }

    /** Returns the shards that were retired up to a revision, but whose merged shard is not archived. */
    List<Integer> withoutSuccessor(long revision) {
        return groups.values().stream()
                .filter(group -> {
                    ShardEnd end = group.retirement();
                    return end != null && end.revision() <= revision && !groups.containsKey(end.merged());
                })
                .map(LogArchiver::shard)
                .toList();
    }

    /** Returns the end of the timeline of each group that is not retired; nothing if one of them has none. */
    synchronized Map<Integer, TimelineEnd> positions() {
        Map<Integer, TimelineEnd> positions = new TreeMap<>();
        for (LogArchiver group : groups.values()) { // Parents first: they pass a split only after adding the child.
            if (group.isRetired()) {
                continue;
            }
            TimelineEnd position = group.position();
            if (position == null) {
                return Map.of();
            }
            positions.put(group.shard(), position);
        }
        return positions;
    }

    /** True if each group still has one of these timelines, has been split off since, or was retired before. */
    synchronized boolean continues(Map<Integer, BackupName> timelines) {
        return groups.values().stream().allMatch(group -> {
            TimelineEnd position = group.position();
            BackupName expected = timelines.getOrDefault(group.shard(), linked.get(group.shard()));
            return expected == null
                    ? group.isRetired()
                    : position != null && position.timeline().equals(expected);
        });
    }

    /** True if any group has a timeline. */
    boolean hasTimeline() {
        return groups.values().stream().anyMatch(group -> group.position() != null);
    }

    /** Returns the time before which all writes can be restored; null if a group has no timeline. */
    @Nullable
    Instant until() {
        Map<Integer, TimelineEnd> positions = positions();
        TimelineEnd ofRoot = positions.get(0);
        if (ofRoot == null || groups.size() == 1) {
            return ofRoot == null ? null : ofRoot.until();
        }
        Instant until = positions.values().stream().map(TimelineEnd::until).reduce(ofRoot.until(), Times::earlier);
        long settled = positions.values().stream()
                .mapToLong(TimelineEnd::settledRevision)
                .min()
                .orElseThrow();
        if (settled >= writtenRevision()) {
            return until;
        }
        // The split that enables shards may have a revision that is no time yet.
        return Times.earlier(
                until,
                Times.later(
                        Times.ofMicros(settled + ofRoot.offsetMicros()),
                        ofRoot.timeline().time()));
    }

    /** Returns the revision that all timelines have settled, except the retired ones; null if there is none. */
    synchronized @Nullable Long settledRevision() {
        return groups.values().stream()
                .filter(group -> !group.isRetired())
                .flatMap(group -> Stream.ofNullable(group.position()))
                .map(TimelineEnd::settledRevision)
                .min(Comparator.naturalOrder())
                .orElse(null);
    }

    private long writtenRevision() {
        return groups.values().stream()
                .mapToLong(LogArchiver::writtenRevision)
                .max()
                .orElseThrow();
    }

    private static boolean lacks(LogArchiver group, long revision) {
        TimelineEnd position = group.position();
        return position != null && position.settledRevision() < revision && !group.isRetired();
    }

    /**
     * Archives one answer of each group. A group that fails does not keep the others from it.
     *
     * @param interval for so long after such a round, only the groups that {@link #isBehind are behind} are asked
     * @throws IOException the failure of the first group whose last step has failed
     */
    void step(Duration interval) throws IOException {
        boolean all = behind.isEmpty() || context.hasPassed(interval, roundBegan);
        boolean sharded = groups.size() > 1;
        long written = writtenRevision();
        if (all) {
            roundBegan = context.elapsed();
        }
        Map<BackupSource, UnavailableException> silent = new HashMap<>();
        for (LogArchiver group : groups.values()) {
            if (all || behind.contains(group.shard())) {
                step(group, sharded && ((all && busy) || lacks(group, written)), silent);
            }
        }
        if (all) {
            boolean wasBusy = busy;
            long latest = writtenRevision();
            busy = latest > written;
            if (sharded && busy && !wasBusy) { // The first writes after a pause need not wait for the next round.
                groups.values().stream()
                        .filter(group -> lacks(group, latest) && !failures.containsKey(group.shard()))
                        .forEach(group -> behind.add(group.shard()));
            }
        }
        behind.retainAll(groups.keySet());
        failures.keySet().retainAll(groups.keySet());
        Map.Entry<Integer, IOException> failure = failures.firstEntry();
        if (failure != null) {
            throw failure.getValue();
        }
    }

    private void step(LogArchiver group, boolean raise, Map<BackupSource, UnavailableException> silent)
            throws IOException {
        behind.remove(group.shard());
        try {
            if (group.step(raise, silent)) {
                behind.add(group.shard());
            }
            failures.remove(group.shard());
        } catch (IOException e) {
            Pause.checkInterrupt();
            failures.put(group.shard(), e);
        }
    }

    /** True if the next step should follow at once. */
    boolean isBehind() {
        return !behind.isEmpty();
    }

    /** Archives every write that was acknowledged before this call. Returns {@link #until}. */
    @Nullable
    Instant catchUp() throws IOException {
        for (Map.Entry<Integer, LogArchiver> at = groups.firstEntry();
                at != null;
                at = groups.higherEntry(at.getKey())) {
            catchUp(at.getValue());
        }
        Instant caughtUp = positions().values().stream()
                .map(TimelineEnd::until)
                .min(Comparator.naturalOrder())
                .orElse(null);
        return caughtUp != null && (groups.size() == 1 || settle(writtenRevision())) ? caughtUp : null;
    }

    private void catchUp(LogArchiver group) throws IOException {
        Duration since = context.elapsed();
        do {
            try {
                var _ = group.step(false, new HashMap<>());
                since = context.elapsed();
            } catch (UnavailableException e) {
                if (groups.size() == 1 || context.hasPassed(ELECTION, since)) {
                    throw e;
                }
                context.pause().sleep(SETTLE_RETRY);
            }
        } while (!group.isCurrent() && group.position() != null);
    }

    /**
     * Archives each group until it has settled a revision. Waits for elections, and for writes across shards.
     *
     * @return false if a timeline has ended
     */
    boolean settle(long revision) throws IOException {
        for (Map.Entry<Integer, LogArchiver> at = groups.firstEntry();
                at != null;
                at = groups.higherEntry(at.getKey())) {
            LogArchiver group = at.getValue();
            Duration since = context.elapsed();
            while (lacks(group, revision)) {
                String trouble =
                        "A write across shards is not finished, or the disks are full. 'varve doctor' names the cause.";
                try {
                    if (group.step(true, new HashMap<>())) {
                        since = context.elapsed();
                        continue;
                    }
                } catch (UnavailableException e) {
                    trouble = TaskContext.sentence(e);
                }
                if (lacks(group, revision)) {
                    if (context.hasPassed(Downloads.PATIENCE, since)) {
                        throw new IOException("The log of " + TaskContext.group(group.shard())
                                + " has not reached the other logs within a minute. " + trouble);
                    }
                    context.pause().sleep(SETTLE_RETRY);
                }
            }
        }
        return !positions().isEmpty();
    }
}
