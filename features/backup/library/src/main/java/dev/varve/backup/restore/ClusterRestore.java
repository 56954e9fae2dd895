package dev.varve.backup.restore;

import static java.util.Objects.requireNonNull;

import dev.varve.backup.catalog.Track;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.GoneShards;
import dev.varve.sequencer.shards.PinRow;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.sequencer.shards.Trim;
import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.files.ClockFile;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.NodeRestore;
import dev.varve.storage.files.RestoreMark;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.UserRows;
import dev.varve.storage.io.Environment;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Restores one node of a cluster with shards: a single replica of each of its shards, and perhaps the root. */
final class ClusterRestore {

    private final ClusterPlan plan;
    private final NewCluster cluster;
    private final RestoreOptions options;
    private final Environment environment;
    private final ProgressListener progress;

    /** The node of each shard. */
    private final SortedMap<Integer, String> places;

    private RestoredMoment moment;
    private long deletedKeys;
    private long expiringKeys;
    private int users;
    private LaterUsers laterUsers = LaterUsers.UNREAD;

    /** @param cluster null for one machine, which takes the name of the node whose root was backed up */
    ClusterRestore(
            ClusterPlan plan,
            @Nullable NewCluster cluster,
            RestoreOptions options,
            Environment environment,
            ProgressListener progress) {
        this.plan = plan;
        this.cluster = cluster != null
                ? cluster
                : NewCluster.alone(nameOf(plan.backup().node()));
        this.options = options;
        this.environment = environment;
        this.progress = progress;
        this.moment = plan.moment();
        SortedMap<Integer, Long> sizes = new TreeMap<>();
        plan.shards().forEach(shard -> sizes.put(shard, sizeBytes(shard)));
        this.places = this.cluster.deal(sizes);
    }

    /** Refuses if the servers could not hold the shards. */
    void requireRoom() throws BackupException {
        cluster.requireRoom(places.size());
    }

    private static String nameOf(String member) {
        int end = member.indexOf(Founding.SEPARATOR);
        return end < 0 ? member : member.substring(0, end);
    }

    private long sizeBytes(int shard) {
        return plan.tracks(shard).getFirst().base().sizeBytes();
    }

    RestoreResult run(Path path) throws IOException {
        List<Integer> shards = places.keySet().stream()
                .filter(shard -> cluster.node().equals(places.get(shard)))
                .toList();
        List<Integer> groups = new ArrayList<>(shards);
        if (cluster.isFirst()) {
            groups.addFirst(Descriptor.ROOT);
        }
        warnOfHeap(shards.size());
        long backupBytes = 0;
        long archiveBytes = 0;
        for (int group : groups) {
            backupBytes += sizeBytes(group);
            archiveBytes += plan.archiveBytes(plan.tracks(group).getFirst());
        }
        long available = NodeRestore.availableBytes(environment.files(), path);
        ReplayedStore.requireSpace(available, path, backupBytes, archiveBytes, progress);

        try (NodeRestore node = NodeRestore.lock(environment, path)) {
            long incarnation = incarnation(node);
            // The root is small, and is built again, since the summary needs its users.
            Set<Integer> finished = node.keep(Set.copyOf(groups), incarnation);
            for (int group : groups) {
                if (finished.contains(group)) {
                    progress.note(
                            "An earlier attempt has restored shard " + group + ". The summary leaves out its keys.");
                } else {
                    restore(node, group, incarnation);
                }
            }
            ClockFile.write(environment.files(), path, ClockFile.lagMicros(plan.offsetMicros()));
            node.finish(new RestoreMark(incarnation, cluster.node(), cluster.nodes()));
            return new RestoreResult(
                    moment,
                    incarnation,
                    deletedKeys,
                    expiringKeys,
                    users,
                    laterUsers,
                    new RestoreResult.Share(cluster, shards, places.size()));
        }
    }

    /** The heap of this command stands for that of the server, which is unknown. */
    private void warnOfHeap(int replicas) {
        long heapBytes = replicas * NodeResources.HEAP_BYTES_OF_A_REPLICA;
        if (heapBytes > environment.heapBytes()) {
            progress.note("Warning: the " + replicas + " shards of this machine need a server with a heap of "
                    + (heapBytes >> 20) + " MiB. Give it enough --memory, or name more --nodes.");
        }
    }

    private long incarnation(NodeRestore node) throws IOException {
        String id = cluster.restoreId() != null ? cluster.restoreId() : node.drawnId();
        long incarnation = cluster.incarnation(List.of(
                id,
                moment.revisionText(),
                places.toString(),
                options.deadlines().name(),
                options.users().name()));
        if (plan.groups().getFirst().catalog().lineage().names().stream()
                .anyMatch(name -> name.incarnation() == incarnation)) {
            progress.note("Warning: a cluster has already run with this restore, and this node will join it without"
                    + " its restored data. To begin again, restore all machines with a new --restore-id.");
        }
        return incarnation;
    }

    private void restore(NodeRestore node, int shard, long incarnation) throws IOException {
        try (ReplayedStore replayed = ReplayedStore.open(plan, shard, environment, node.store(shard), progress)) {
            StoreRestore store = replayed.store();
            long index = store.end().lastIndex();
            FrameEncoder frames = Trim.addTo(new FrameEncoder(0), ShardRanges.own(plan, shard, store.state()));
            if (shard == Descriptor.ROOT) {
                moment = plan.moment(index);
                store.jumpTo(replayed.nowMicros()); // The shards set their deadlines by this time, and follow the root.
                if (options.users() == UserPolicy.APPLY_REMOVALS) {
                    Track root = plan.groups().getFirst();
                    laterUsers = LaterUsers.apply(replayed, root.catalog(), root.period(), moment, progress);
                }
                users = Restore.countUsers(store.state());
                replaceCluster(store, node, frames);
            } else {
                SystemTable.ATTEMPTS.delete(frames);
                SystemTable.INTAKE.delete(frames); // The new root numbers its jobs from the start.
                // It may name a revision that the restored root has not reached. The new root writes it again.
                frames.add(FrameKind.DELETE, false, Frames.SYSTEM, new byte[] {UserRows.KIND}, new byte[0]);
                store.write(frames);
            }
            DeadlineChanges deadlines =
                    DeadlineChanges.apply(replayed, options.deadlines(), shard != Descriptor.ROOT, progress);
            deletedKeys += deadlines.deletedKeys();
            expiringKeys += deadlines.expiringKeys();
            store.finishReplica(shard, incarnation, cluster.node());
        }
    }

    /** Lets the root forget its nodes, its jobs and a pause of the balancer, and await the shards at their places. */
    private void replaceCluster(StoreRestore root, NodeRestore node, FrameEncoder frames) throws IOException {
        List<Descriptor> shards = ShardRanges.of(plan, root.state(), environment, node, progress);
        Stream.of(SystemTable.NODES, SystemTable.ADDRESSES, SystemTable.BALANCER, SystemTable.SHARDS, SystemTable.JOBS)
                .forEach(table -> table.delete(frames));
        if (options.users() == UserPolicy.DROP) {
            SystemTable.USERS.delete(frames);
        }
        deleteStalePins(root.state(), shards, frames);
        if (root.state().clusterLevel() >= ClusterLevel.VERSION_0_5) {
            gone(root.state()).addTo(frames);
        }
        root.write(frames);
        for (Descriptor shard : shards) {
            root.write(RestoredRow.addTo(new FrameEncoder(0), shard, requireNonNull(places.get(shard.id()))));
        }
    }

    /** The root can be a merge behind the shards, or a split ahead. Its pin would protect a later boundary. */
    private static void deleteStalePins(StateMachine root, List<Descriptor> shards, FrameEncoder frames)
            throws IOException {
        Set<byte[]> wanted = new TreeSet<>(Arrays::compareUnsigned);
        shards.forEach(shard -> wanted.add(PinRow.key(Descriptor.start(shard.range()))));
        try (RangeReader pins = SystemTable.PINS.rows(root)) {
            for (RangeItem pin = pins.next(); pin != null; pin = pins.next()) {
                if (!wanted.contains(pin.key())) {
                    frames.add(FrameKind.DELETE, false, Frames.SYSTEM, pin.key(), new byte[0]);
                }
            }
        }
    }

    /** Returns the known ids that are not restored. Descriptors name them, and no node may wait for their shards. */
    private GoneShards gone(StateMachine root) throws IOException {
        StateMachine.Found row = root.get(Frames.SYSTEM, GoneShards.key(), Long.MAX_VALUE, false);
        int highest = Math.max(
                places.lastKey(),
                row == null ? 0 : GoneShards.decode(row.value()).highest());
        for (byte[] listed : SystemTable.SHARDS.values(root)) {
            highest = Math.max(highest, RestoredRow.descriptorIn(listed).id());
        }
        return GoneShards.NONE.with(IntStream.rangeClosed(1, highest)
                .filter(id -> !places.containsKey(id))
                .boxed()
                .toList());
    }
}
