package dev.varve.replication.levels;

import dev.varve.commands.sharing.Tenant;
import dev.varve.replication.members.AbsentMembers;
import dev.varve.replication.members.JoinAdmission;
import dev.varve.replication.members.KnownMembers;
import dev.varve.replication.members.PeerStatusTable.PeerStatus;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.ClusterLevel;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Raises the {@link ClusterLevel} when a request needs formats that the cluster may not write yet. The leader asks all
 * members, including learners, which levels they can read. It writes the new level to a row only if all of them can
 * read it, and no operator forbids it. Meanwhile no node can join. From then on the row decides, and no member is asked
 * again. Thread-safe.
 */
public final class LevelRaising {

    /** Asks another node for its status, without telling it an address. */
    public static final Rpc<Empty, PeerStatus> STATUS = Rpc.of(
            MessageIds.STATUS,
            Codec.ofFields((out, _) -> out.text(""), _ -> Empty.EMPTY),
            Codec.of(PeerStatus::encode, PeerStatus::decode));

    /** Pause before another attempt while a node is joining or the level is being raised. */
    private static final long PAUSE_MILLIS = 100;

    private final Peers peers;
    private final RaftTransport transport;
    private final KnownMembers known;
    private final JoinAdmission admission;
    private final LevelRequests requests;
    private final IntSupplier level;
    private final int highest;
    private final Row row;

    /** Writes the row on the leader. The callback receives null once the row is committed, or why it is not. */
    @FunctionalInterface
    public interface Row {
        void write(int level, Consumer<@Nullable StoreException> callback);
    }

    /**
     * @param level the level of the cluster, as far as this node has applied its log
     * @param highest the highest level that this node can read and allows
     * @param leader returns the name of the leader, or null if it is unknown
     */
    public LevelRaising(
            Peers peers,
            RaftTransport transport,
            KnownMembers known,
            JoinAdmission admission,
            IntSupplier level,
            int highest,
            Supplier<@Nullable String> leader,
            Row row) {
        this.peers = peers;
        this.transport = transport;
        this.known = known;
        this.admission = admission;
        this.level = level;
        this.highest = highest;
        this.row = row;
        this.requests = new LevelRequests(
                peers,
                transport,
                level,
                highest,
                leader,
                this::raise,
                (ofShard, _, callback) -> writeAdopted(ofShard, callback));
    }

    /** See {@link LevelRequests#require}. */
    public void require(int wanted, long timeoutMillis, Consumer<@Nullable StoreException> callback) {
        requests.require(wanted, timeoutMillis, callback);
    }

    /** See {@link LevelRequests#adopt}. */
    public void adopt(int ofShard) {
        requests.adopt(ofShard);
    }

    /** Finds out whether the cluster has a level or could get it, and changes nothing. Any member may call this. */
    public void check(int wanted, Consumer<@Nullable StoreException> callback) {
        if (wanted <= level.getAsInt()) {
            callback.accept(null);
        } else if (wanted > highest) {
            callback.accept(forbidden(wanted, "node '" + peers.node() + "'", highest));
        } else {
            peers.run(LevelRequests.TENANT, () -> askMembers(wanted), callback);
        }
    }

    /** Returns the error for a level that some nodes cannot read. */
    public static StoreException refusal(int wanted, String nodes) {
        return new StoreException(
                Kind.UNSUPPORTED_VERSION,
                "the request needs level " + wanted + " of the cluster, but " + nodes
                        + " cannot read it; nothing was written. Upgrade all nodes first");
    }

    private static String named(Collection<String> nodes) {
        return "node '" + String.join("', '", nodes) + "'";
    }

    /**
     * Returns the error for a level that the operator of a node forbids. Its kind tells clients that another attempt is
     * of no use.
     */
    public static StoreException forbidden(int wanted, String node, int maxLevel) {
        return new StoreException(
                Kind.INVALID_ARGUMENT,
                "the request needs level " + wanted + ", but " + node + " runs with --max-level " + maxLevel
                        + "; nothing was written. Restart it without the option when you no longer need a way back to version "
                        + ClusterLevel.oldestVersion(maxLevel));
    }

    /** Holds back joins before it returns, so that a founder has its level before the first node joins. */
    private void raise(int wanted, long timeoutMillis, Consumer<@Nullable StoreException> callback) {
        Deadline deadline = peers.in(timeoutMillis);
        if (admission.pause()) {
            writeAfter(() -> askMembers(wanted), wanted, callback);
        } else if (timeoutMillis > PAUSE_MILLIS) {
            peers.run(
                    LevelRequests.TENANT,
                    () -> deadline.sleep(PAUSE_MILLIS),
                    failure -> require(
                            wanted, failure == null && !transport.isClosed() ? deadline.leftMillis() : 0, callback));
        } else {
            callback.accept(busy());
        }
    }

    /** Asks no member. They all have agreed before the shard got the level, and the lost ones cannot answer. */
    private void writeAdopted(int ofShard, Consumer<@Nullable StoreException> callback) {
        if (ofShard <= level.getAsInt()) {
            callback.accept(null);
        } else if (admission.pause()) {
            writeAfter(() -> {}, ofShard, callback);
        } else {
            callback.accept(busy());
        }
    }

    /** Writes the row unless a check throws. Then lets nodes join again. */
    private void writeAfter(Runnable check, int wanted, Consumer<@Nullable StoreException> callback) {
        Runnable steps = () -> {
            check.run();
            peers.awaitOnWorker(done -> row.write(Math.max(wanted, level.getAsInt()), done));
        };
        peers.run(Tenant.SYSTEM, steps, failure -> {
            admission.resume();
            callback.accept(failure);
        });
    }

    private static StoreException busy() {
        return new StoreException(
                Kind.OVERLOADED, "a node is joining, or the level is being raised already; nothing was written");
    }

    /** Throws unless all members can read a level. */
    private void askMembers(int wanted) {
        Set<String> members = new TreeSet<>(known.members().voters());
        members.addAll(known.members().learners());
        Set<String> absent =
                new TreeSet<>(members.stream().map(MessageIds::node).toList());
        Set<String> old = new TreeSet<>();
        if (absent.remove(peers.node()) && highest < wanted) {
            old.add(peers.node());
        }
        peers.all(List.copyOf(absent), 0, STATUS, Empty.EMPTY, peers.in(LevelRequests.ASK_MILLIS))
                .values()
                .forEach((node, status) -> {
                    if (status.level() < wanted && status.limitsLevel()) {
                        throw forbidden(wanted, "node '" + node + "'", status.level());
                    } else if (status.level() < wanted) {
                        old.add(node);
                        absent.remove(node);
                    } else if (members.contains(status.member())) { // A node with a new disk is another member.
                        absent.remove(node);
                    }
                });
        if (!absent.isEmpty()) {
            throw new StoreException(
                    Kind.UNSUPPORTED_VERSION,
                    "the request needs level " + wanted + " of the cluster, but "
                            + (old.isEmpty() ? "" : named(old) + " cannot read it, and ") + named(absent)
                            + " did not answer as a member; nothing was written. "
                            + (old.isEmpty() ? "" : "Upgrade all nodes first. ") + AbsentMembers.remedy(absent));
        } else if (!old.isEmpty()) {
            throw refusal(wanted, named(old));
        }
    }
}
