package dev.varve.sharding.jobs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Makes the report of this node, and collects those of all nodes into a {@link Picture}. Thread-safe. */
public final class Survey {

    /** The answer has a {@link NodeReport}. */
    static final Rpc<Empty, byte[]> REPORT = Rpc.of(MessageIds.SHARD_REPORT, Codec.EMPTY, Codec.BYTES.orFailure());

    private static final long ANSWER_MILLIS = 2000;

    /** A node that missed the last question gets only so long, since it would delay every step of every job. */
    private static final long SILENT_MILLIS = 100;

    /** The log of a new replica needs so many segments. */
    private static final int LOG_SEGMENTS = 2;

    private final ShardHost host;
    private final Peers peers;
    private final MapKeeper keeper;
    private final FileSystem files;
    private final String zone;
    private final OwnSizes sizes;
    private final Supplier<@Nullable ShardJobs> jobs;
    private final Set<String> silent = ConcurrentHashMap.newKeySet();

    /** All callers of {@link #list} share a picture while it is being taken. */
    @GuardedBy("this")
    private @Nullable CompletableFuture<Picture> listing;

    /** @param jobs returns those of the root's present replica, which have something to report while it leads */
    Survey(ShardHost host, MapKeeper keeper, Environment environment, String zone, Supplier<@Nullable ShardJobs> jobs) {
        this.host = host;
        this.peers = host.peers();
        this.keeper = keeper;
        this.files = environment.files();
        this.zone = zone;
        this.sizes = new OwnSizes(host, environment.ticker());
        this.jobs = jobs;
        host.nodeHost().serve(REPORT, _ -> peers.tasks().startOnDisk(() -> own().encode()));
    }

    /** Returns the nodes of the cluster. May wait for the disk. */
    public List<String> members() {
        return members(peers.tasks().onDisk(this::own));
    }

    private static List<String> members(NodeReport own) {
        return Objects.requireNonNull(own.replicas().get(Descriptor.ROOT)).memberNodes();
    }

    /** Throws what the root's leader would answer to the recovery of a shard beside a merge. May ask all nodes. */
    public void checkRecovery(Catalogue.Listed wanted) {
        Picture picture = take(List.of());
        var _ = RecoveryCheck.changes(wanted, keeper.catalogue(), picture);
    }

    /**
     * Returns the shards, also gone ones, whose replicas may have keys of a range. Without a leader, only
     * the logs can tell. Asks all nodes, and waits for them.
     */
    public List<Integer> shardsNear(KeyRange keys) {
        Picture picture = take(List.of(), host.nodeHost().members().reachable());
        return picture.groups().stream()
                .filter(shard -> shard != Descriptor.ROOT)
                .filter(shard -> mayHave(picture.leader(shard), keys))
                .toList();
    }

    private static boolean mayHave(NodeReport.@Nullable Replica leader, KeyRange keys) {
        Descriptor own = leader == null ? null : leader.descriptor();
        return own == null
                || own.storedRange().overlaps(keys)
                || own.children().stream().anyMatch(child -> child.range().overlaps(keys));
    }

    /** Asks all nodes, and waits for them. */
    public ShardList list() {
        Picture picture = Tasks.join(sharedPicture());
        return ShardList.of(keeper.catalogue(), picture);
    }

    private synchronized CompletableFuture<Picture> sharedPicture() {
        if (listing == null || listing.isDone()) {
            listing = peers.tasks().start(() -> {
                // A node that has just restarted answers slowly, and must not be listed as silent for that.
                return take(List.of(), host.nodeHost().members().reachable());
            });
        }
        return listing;
    }

    /**
     * Asks all nodes, and waits for them.
     *
     * @param further nodes of the cluster that the root may lack for a moment
     */
    Picture take(List<String> further) {
        return take(further, List.of());
    }

    /** @param awaited the nodes that get the full time, even if they have missed the last question */
    private Picture take(List<String> further, List<String> awaited) {
        long nowMicros = root(host).timeMicros();
        NodeReport own = peers.tasks().onDisk(this::own);
        List<String> nodes = Stream.concat(members(own).stream(), further.stream())
                .distinct()
                .toList();
        silent.retainAll(nodes);
        Map<String, NodeReport> reports = new ConcurrentHashMap<>(Map.of(host.node(), own));
        List<Map.Entry<Deadline, CompletableFuture<?>>> calls = new ArrayList<>();
        for (String node : nodes) {
            if (!node.equals(host.node())) {
                Deadline patience =
                        peers.in(silent.contains(node) && !awaited.contains(node) ? SILENT_MILLIS : ANSWER_MILLIS);
                calls.add(Map.entry(patience, ask(node, reports)));
            }
        }
        calls.forEach(call -> call.getKey().await(call.getValue()));
        Picture picture = new Picture(nodes, Map.copyOf(reports), nowMicros);
        return peers.tasks().onDisk(() -> inLatestEpochs(picture));
    }

    /** No decision may rest on a replica from before a recovery, or be made by such a root. */
    private Picture inLatestEpochs(Picture picture) {
        picture.groups().forEach(shard -> {
            int epoch = RecoverySteps.markOutdated(picture, shard, host.epoch(shard));
            if (shard == Descriptor.ROOT && host.givesUpRootFor(epoch)) {
                throw starting(host);
            }
        });
        RecoverySteps.markUndone(picture, keeper.catalogue());
        return picture;
    }

    /** A late answer still ends the silence. */
    private CompletableFuture<Boolean> ask(String node, Map<String, NodeReport> reports) {
        return peers.send(node, NodeHost.NODE, REPORT, Empty.EMPTY, Tenant.SYSTEM, peers.in(ANSWER_MILLIS))
                .thenAccept(body -> reports.put(node, NodeReport.decode(node, body)))
                .handle((_, failure) -> failure == null ? silent.remove(node) : silent.add(node));
    }

    /** Returns the replica of the root, or throws. */
    public static ShardReplica root(ShardHost host) {
        ShardReplica root = host.replica(Descriptor.ROOT);
        if (root == null) {
            throw starting(host);
        }
        return root;
    }

    private static StoreException starting(ShardHost host) {
        return new StoreException(StoreException.Kind.NO_LEADER, "node '" + host.node() + "' is starting or stopping");
    }

    /** Reads the parents before it lists the children. So the child of a split that is passed is in the report. */
    private NodeReport own() {
        ShardReplica root = root(host);
        List<ShardReplica> open = new ArrayList<>(host.replicas());
        open.add(root);
        Map<Integer, Descriptor> descriptors = new HashMap<>();
        Set<Integer> halted = new HashSet<>();
        for (ShardReplica replica : open) {
            if (ShardParts.view(replica).trouble() == null) {
                Descriptor descriptor = ShardParts.view(replica).descriptor();
                if (descriptor.id() == replica.shard()) { // An empty replica has none of its own.
                    descriptors.put(replica.shard(), descriptor);
                }
            }
            if (replica.store().state().pendingSplit() != null) {
                halted.add(replica.shard());
            }
        }
        List<ReplicaReport> reports = new ArrayList<>(host.reports());
        ReplicaReport ofRoot = host.report(Descriptor.ROOT);
        if (ofRoot == null || ofRoot.state() == ReplicaReport.State.OPENING) {
            throw starting(host);
        }
        reports.add(ofRoot);
        Map<Integer, NodeReport.Replica> replicas = new TreeMap<>();
        for (ReplicaReport report : reports) {
            int shard = report.shard();
            ShardReplica replica = host.replica(shard);
            boolean leads = replica != null && report.term() != 0 && replica.leadingTerm() == report.term();
            replicas.put(
                    shard,
                    new NodeReport.Replica(
                            host.node(),
                            report,
                            descriptors.get(shard),
                            leads,
                            halted.contains(shard),
                            replica == null ? null : ShardParts.view(replica).intake()));
        }
        Store store = root.store();
        NodeResources resources = store.state().resources();
        long roomBytes =
                ofRoot.usableBytes() - (long) LOG_SEGMENTS * store.state().segmentBytes();
        ShardJobs present = jobs.get();
        return new NodeReport(
                resources.replicaLimit(),
                resources.splitLimit(),
                Math.max(0, roomBytes),
                replicas,
                present == null ? Map.of() : present.waits(),
                machine(store.directory()),
                sizes.of(replicas.values(), keeper.catalogue().balancing()),
                present == null ? BalancerReport.NONE : present.balancerReport());
    }

    /** A disk that cannot be measured has no room either, so it gets no replica. */
    private NodeReport.Machine machine(Path data) {
        try {
            long diskBytes = files.totalBytes(data);
            return new NodeReport.Machine(zone, diskBytes, diskBytes == 0 ? 0 : files.usableBytes(data));
        } catch (IOException e) {
            return new NodeReport.Machine(zone, 0, 0);
        }
    }
}
