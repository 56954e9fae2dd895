package dev.varve.backup.tasks;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Description;
import dev.varve.backup.source.Hold;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The holds of one pass of a backup, which it takes at once: of the root, and of each shard that no earlier pass has
 * copied. Each hold names the shards that were split off before it, so none is missed. A thread keeps the holds that
 * wait for their turn from ending.
 */
final class ClusterHold implements AutoCloseable {

    private static final Duration RENEW = Duration.ofMinutes(1);

    /** The hold of one group, and where it is. */
    record Part(int shard, Hold hold, String address) {

        Description describe() {
            return Description.of(hold.state(), hold.files(), address, hold.wallMicros(), hold.clusterMicros());
        }
    }

    @FunctionalInterface
    interface Taker {
        Part take(int shard) throws IOException;
    }

    private final TaskContext context;
    private final NavigableMap<Integer, Part> parts = new TreeMap<>();

    /** The shards that earlier passes have copied. Their holds are released. */
    private final Map<Integer, Part> copied;

    private final Set<Part> open = ConcurrentHashMap.newKeySet();
    private final OwnedThread renewer = new OwnedThread("varve-backup-holds", this::renewUntilClosed);
    private boolean renews;

    /**
     * Takes over the hold of the root.
     *
     * @param copied the shards that need no new hold
     */
    ClusterHold(Part root, Map<Integer, Part> copied, TaskContext context) {
        this.context = context;
        this.copied = Map.copyOf(copied);
        parts.putAll(copied);
        add(root);
    }

    private void add(Part part) {
        parts.put(part.shard(), part);
        open.add(part);
    }

    /**
     * Takes the holds of the shards that are not copied, if the cluster has any.
     *
     * @param known shards that the root's node may not know yet
     */
    void takeShards(Set<Integer> known, Taker taker) throws IOException {
        Part root = part(0);
        if (root.hold().shards().isEmpty() && root.hold().state().isSharded()) {
            throw new BackupException(
                    "The store of " + root.address()
                            + " belongs to a cluster with shards, and has only a part of the keys. Back up the cluster with --url.");
        }
        for (Part part : copied.values()) {
            requireSameCluster(part);
        }
        NavigableSet<Integer> lacking = new TreeSet<>(root.hold().shards());
        lacking.addAll(known);
        lacking.removeAll(parts.keySet());
        if (!lacking.isEmpty()) {
            renewer.start();
            renews = true;
        }
        while (!lacking.isEmpty()) {
            Part part = taker.take(lacking.first());
            add(part);
            requireSameCluster(part);
            lacking.addAll(part.hold().shards());
            lacking.removeAll(parts.keySet());
        }
    }

    private void requireSameCluster(Part part) throws BackupException {
        Part root = part(0);
        if (part.hold().state().identity().incarnation()
                != root.hold().state().identity().incarnation()) {
            throw new BackupException(
                    part.address() + " and " + root.address() + " belong to different clusters. Check --url.");
        }
    }

    /** The holds of this pass, by ascending ids. */
    List<Part> taken() {
        return parts.values().stream()
                .filter(part -> !copied.containsKey(part.shard()))
                .toList();
    }

    Part part(int shard) {
        return Objects.requireNonNull(parts.get(shard));
    }

    /** Describes the backup of each group. That of the root names the others, and is not earlier than their writes. */
    NavigableMap<Integer, Description> describe() {
        NavigableMap<Integer, Description> all = new TreeMap<>();
        parts.forEach((shard, part) -> all.put(shard, part.describe()));
        if (all.size() > 1) {
            Map<Integer, BackupName> names = new HashMap<>();
            all.tailMap(1)
                    .forEach((shard, each) -> names.put(shard, each.backup().name()));
            List<Backup> shards =
                    all.tailMap(1).values().stream().map(Description::backup).toList();
            Hold root = part(0).hold();
            // A shard of an earlier pass has its latest writes only in its log.
            long least = copied.isEmpty() ? 0 : root.clusterMicros();
            Backup.Cut cut = new Backup.Cut(
                    all.values().stream()
                            .mapToLong(each -> each.backup().revision())
                            .reduce(least, Math::max),
                    names,
                    shards.stream().mapToInt(Backup::fileCount).sum(),
                    shards.stream().mapToLong(Backup::sizeBytes).sum());
            long later = Math.max(0, cut.revision() - root.clusterMicros());
            all.put(
                    0,
                    Description.of(
                            root.state(),
                            root.files(),
                            part(0).address(),
                            root.wallMicros() + later,
                            root.clusterMicros() + later,
                            cut));
        }
        return all;
    }

    private void renewUntilClosed() {
        while (renewer.pause(RENEW.toNanos())) {
            renew();
        }
    }

    /** A hold that has ended fails when it is read. */
    private void renew() {
        for (Part part : open) {
            try {
                if (!renewer.isStopping()) {
                    part.hold().renew();
                }
            } catch (IOException e) {
                // The next minute has another attempt.
            }
        }
    }

    /** Releases the hold of a group whose turn is over. */
    void release(int shard) {
        Part part = part(shard);
        if (open.remove(part)) {
            context.release("the hold on " + part.address(), part.hold());
        }
    }

    @Override
    public void close() {
        if (renews) {
            renewer.stop();
            renewer.join();
        }
        parts.keySet().forEach(this::release);
    }
}
