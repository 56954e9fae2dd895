package dev.varve.service.admin;

import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.DamageReport;
import dev.varve.protocol.ReplicaComparison;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import dev.varve.storage.Health;
import dev.varve.storage.LogStats;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Tells how a node and its cluster are, and changes the cluster. No call blocks. A callback is called once, on any
 * thread, with null or the failure; it must not block. The other methods throw a {@link ServiceException} if the node
 * has no store now. Thread-safe.
 */
public final class ClusterAdmin {

    private final ServedStore served;
    private final AuditLog audit;
    private final Questions questions;
    private volatile FurtherComparisons comparisons = new FurtherComparisons() {};

    /** Compares the replicas of the groups beside the root. The defaults describe a cluster without such groups. */
    public interface FurtherComparisons {

        /**
         * Starts to compare each group. One that cannot be compared counts as not equal. Fails only at the deadline.
         */
        default CompletableFuture<Empty> compareAll(Tenant tenant, long deadlineNanos) {
            return CompletableFuture.completedFuture(Empty.EMPTY);
        }

        /** Returns the last comparison of each group that this node has made or asked for, in the order of the keys. */
        default List<ReplicaComparison.Shard> last() {
            return List.of();
        }
    }

    public ClusterAdmin(ServedStore served, AuditLog audit) {
        this.served = served;
        this.audit = audit;
        this.questions = new Questions(served);
    }

    // ---- Status ----

    /** The cluster as this node sees it. */
    public ClusterStatus status() {
        return Statuses.of(served.view(), served.isSharded());
    }

    /** Like {@link #status}, but returns null while another store replaces this one. */
    public @Nullable ClusterStatus statusIfOpen() {
        try {
            return status();
        } catch (StoreException e) {
            return null;
        }
    }

    /**
     * The leader as clients see it, {@code NAME=HOST:PORT} with its HTTP address; null if this node knows none.
     */
    public @Nullable String leader() {
        return served.leader();
    }

    /** Returns false if this node knows that it is no member of its cluster, as after its removal. */
    public boolean isMember() {
        return served.isMember();
    }

    /** Returns whether this node knows the leader of some shard. It then serves clients while the root has none. */
    public boolean knowsShardLeader() {
        NodeHost host = served.host();
        return host != null && host.groups().knowsLeader();
    }

    /** Tells the other nodes the HTTP address of this one. To be called once, before clients are served. */
    public void advertise(String httpAddress) {
        served.advertise(httpAddress);
    }

    /** Asks all nodes about their clients. */
    public Questions questions() {
        return questions;
    }

    /** See {@link ServedStore#isCatchingUp}. */
    public boolean isCatchingUp() {
        try {
            return served.isCatchingUp();
        } catch (StoreException e) { // Another store replaces this one.
            return true;
        }
    }

    /** Why clients should use another node now; null if this node takes reads and writes. */
    public @Nullable ServiceException unready() {
        String reason = served.unready();
        if (reason != null) {
            return new ServiceException(ServiceException.Kind.NOT_READY, reason);
        }
        Health health = store().health();
        ServiceException.Kind kind = switch (health.state()) {
            case OK -> null;
            case DISK_FULL -> ServiceException.Kind.DISK_FULL;
            case BLOCKED -> ServiceException.Kind.BLOCKED;
            case LOG_FAILED -> ServiceException.Kind.LOG_FAILED;
            case CLOSED -> ServiceException.Kind.STOPPING;
        };
        return kind == null ? null : new ServiceException(kind, health.detail());
    }

    /** The cluster time of the last write in the last checkpoint of this node, in microseconds since 1970. */
    public long checkpointMicros() {
        try {
            long created = 1000 * served.replica().store().createdMillis();
            return served.replicas().stream()
                    .mapToLong(Replica::checkpointMicros)
                    .reduce(created, Math::max);
        } catch (StoreException e) { // Such as a store that another one replaces.
            throw ServiceException.of(e);
        }
    }

    /**
     * The state of this node's log, or of all its logs if it has shards.
     *
     * @param writes the writes that were committed since the stores were opened
     * @param pendingBytes the size of the writes that wait for their commit
     * @param checkpointMicros see {@link ClusterAdmin#checkpointMicros}
     */
    public record LogStatus(boolean takesWrites, long bytes, long writes, long pendingBytes, long checkpointMicros) {}

    /** Returns the state of the log, or null while another store replaces this one. */
    public @Nullable LogStatus logStatus() {
        try {
            List<Store> stores = stores();
            List<LogStats> stats = stores.stream().map(Store::logStats).toList();
            return new LogStatus(
                    stores.stream().allMatch(store -> store.health().state() == Health.State.OK),
                    stats.stream().mapToLong(LogStats::logBytes).sum(),
                    stats.stream().mapToLong(LogStats::writes).sum(),
                    stats.stream().mapToLong(LogStats::pendingBytes).sum(),
                    checkpointMicros());
        } catch (StoreException | ServiceException e) {
            return null;
        }
    }

    // ---- Members ----

    /**
     * Lets a node join the cluster. After success, {@link #status} has the node as awaited, or as a member.
     *
     * @param votes false for a learner
     */
    public void addMember(
            Caller caller,
            String node,
            boolean votes,
            long deadlineNanos,
            Consumer<@Nullable ServiceException> callback) {
        change(caller, votes ? MemberChange.ADD : MemberChange.ADD_LEARNER, node, deadlineNanos, failure -> {
            if (failure != null) {
                callback.accept(failure);
                return;
            }
            served.replica()
                    .awaitCurrent(
                            Consistency.LINEARIZABLE,
                            deadlineNanos,
                            behind -> callback.accept(
                                    behind == null
                                            ? null
                                            : new ServiceException(
                                                    ServiceException.Kind.OUTCOME_UNKNOWN,
                                                    "'" + node
                                                            + "' may join, but this node cannot tell whether it has: "
                                                            + behind.getMessage())));
        });
    }

    /** Removes a member. */
    public void removeMember(
            Caller caller, String node, long deadlineNanos, Consumer<@Nullable ServiceException> callback) {
        change(caller, MemberChange.REMOVE, node, deadlineNanos, callback);
    }

    /** Lets a learner vote. */
    public void promote(Caller caller, String node, long deadlineNanos, Consumer<@Nullable ServiceException> callback) {
        change(caller, MemberChange.PROMOTE, node, deadlineNanos, callback);
    }

    /**
     * Transfers the leadership.
     *
     * @param node the new leader; null for the most up-to-date member
     */
    public void transferLeadership(
            Caller caller, @Nullable String node, long deadlineNanos, Consumer<@Nullable ServiceException> callback) {
        change(caller, MemberChange.TRANSFER, node, deadlineNanos, callback);
    }

    private void change(
            Caller caller,
            MemberChange change,
            @Nullable String node,
            long deadlineNanos,
            Consumer<@Nullable ServiceException> callback) {
        caller.require(Permission.ADMIN);
        served.change(change, node, caller.sender(), deadlineNanos, failure -> {
            ServiceException known = of(failure);
            String action = "cluster-" + change.name().toLowerCase(Locale.ROOT).replace('_', '-');
            audit.done(caller, action, node == null ? "" : node, known);
            callback.accept(known);
        });
    }

    // ---- Damage ----

    /** The known damage to the files of this node. */
    public DamageReport damage() {
        return Statuses.damage(stores());
    }

    /** Starts to read all files of this node and to verify their checksums, unless that is running. */
    public void startScrub(Caller caller) {
        caller.require(Permission.ADMIN);
        audit.done(caller, "scrub", "", null);
        stores().forEach(Store::beginScrub);
    }

    /** Lets {@link #compare} include further groups. To be called before clients are served. */
    public void compareAlso(FurtherComparisons further) {
        comparisons = further;
    }

    /** Compares the replicas of the root and of each shard; afterwards {@link #lastComparison} has the result. */
    public void compare(Caller caller, long deadlineNanos, Consumer<@Nullable ServiceException> callback) {
        caller.require(Permission.ADMIN);
        served.replica().compare((digests, failure) -> {
            if (failure != null) {
                callback.accept(of(failure));
                return;
            }
            var _ = comparisons
                    .compareAll(caller.tenant(), deadlineNanos)
                    .whenComplete((_, trouble) ->
                            callback.accept(trouble == null ? null : ServiceException.ofRead(Tasks.unwrap(trouble))));
        });
    }

    /** The result of the last comparison by this node; {@link ReplicaComparison#NONE} if there was none. */
    public ReplicaComparison lastComparison() {
        var digests = served.replica().lastCompared();
        return (digests == null ? ReplicaComparison.NONE : Statuses.of(digests)).with(comparisons.last());
    }

    private Store store() {
        try {
            return served.replica().store();
        } catch (StoreException e) { // Such as a store that another one replaces.
            throw ServiceException.of(e);
        }
    }

    private List<Store> stores() {
        try {
            return served.replicas().stream().map(Replica::store).toList();
        } catch (StoreException e) { // Such as a store that another one replaces.
            throw ServiceException.of(e);
        }
    }

    private static @Nullable ServiceException of(@Nullable StoreException failure) {
        return failure == null ? null : ServiceException.of(failure);
    }
}
