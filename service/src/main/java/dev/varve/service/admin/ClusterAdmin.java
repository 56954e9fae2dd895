package dev.varve.service.admin;

import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.DamageReport;
import dev.varve.protocol.ReplicaComparison;
import dev.varve.replication.members.MemberChange;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import dev.varve.storage.Health;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreStats;
import java.util.Locale;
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

    public ClusterAdmin(ServedStore served, AuditLog audit) {
        this.served = served;
        this.audit = audit;
        this.questions = new Questions(served);
    }

    // ---- Status ----

    /** The cluster as this node sees it. */
    public ClusterStatus status() {
        return Statuses.of(served.view());
    }

    /**
     * The leader as clients see it, {@code NAME=HOST:PORT} with its HTTP address; null if this node knows none.
     */
    public @Nullable String leader() {
        return served.leader();
    }

    /** Tells the other nodes the HTTP address of this one. To be called once, before clients are served. */
    public void advertise(String httpAddress) {
        served.advertise(httpAddress);
    }

    /** Asks all nodes about their clients. */
    public Questions questions() {
        return questions;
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
            Replica replica = served.replica();
            return Math.max(replica.checkpointMicros(), 1000 * replica.store().createdMillis());
        } catch (StoreException e) { // Such as a store that another one replaces.
            throw ServiceException.of(e);
        }
    }

    /**
     * The state of this node's log.
     *
     * @param pendingBytes the size of the writes that wait for their commit
     * @param checkpointMicros see {@link ClusterAdmin#checkpointMicros}
     */
    public record LogStatus(boolean takesWrites, long bytes, long pendingBytes, long checkpointMicros) {}

    /** Returns the state of the log, or null while another store replaces this one. */
    public @Nullable LogStatus logStatus() {
        try {
            Store store = served.replica().store();
            StoreStats stats = store.stats();
            boolean takesWrites = store.health().state() == Health.State.OK;
            return new LogStatus(takesWrites, stats.logBytes(), stats.pendingBytes(), checkpointMicros());
        } catch (StoreException | ServiceException e) {
            return null;
        }
    }

    // ---- Members ----

    /**
     * Lets a node join the cluster.
     *
     * @param votes false for a learner
     */
    public void addMember(
            Caller caller,
            String node,
            boolean votes,
            long deadlineNanos,
            Consumer<@Nullable ServiceException> callback) {
        change(caller, votes ? MemberChange.ADD : MemberChange.ADD_LEARNER, node, deadlineNanos, callback);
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
        return Statuses.of(store().scrubStatus());
    }

    /** Starts to read all files of this node and to verify their checksums, unless that is running. */
    public void startScrub(Caller caller) {
        caller.require(Permission.ADMIN);
        audit.done(caller, "scrub", "", null);
        store().beginScrub();
    }

    /** Compares what the replicas hold; afterwards {@link #lastComparison} has the result. */
    public void compare(Caller caller, Consumer<@Nullable ServiceException> callback) {
        caller.require(Permission.ADMIN);
        served.replica().compare((digests, failure) -> callback.accept(of(failure)));
    }

    /** The result of the last comparison by this node; {@link ReplicaComparison#NONE} if there was none. */
    public ReplicaComparison lastComparison() {
        var digests = served.replica().lastCompared();
        return digests == null ? ReplicaComparison.NONE : Statuses.of(digests);
    }

    private Store store() {
        try {
            return served.replica().store();
        } catch (StoreException e) { // Such as a store that another one replaces.
            throw ServiceException.of(e);
        }
    }

    private static @Nullable ServiceException of(@Nullable StoreException failure) {
        return failure == null ? null : ServiceException.of(failure);
    }
}
