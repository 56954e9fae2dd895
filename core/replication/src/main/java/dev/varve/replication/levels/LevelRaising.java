package dev.varve.replication.levels;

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
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.ClusterLevel;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Raises the {@link ClusterLevel} on the leader of the root. The leader asks all members, including learners, which
 * levels they can read, and writes the row only if none of them objects. Meanwhile no node can join. From then on the
 * row decides, and no member is asked again.
 *
 * <p>A silent member does not prevent the {@linkplain ClusterLevel#BASE base level}, since a majority must be able to
 * open its stores. If that member is too old, it stops at the row. For a higher level, every member must answer.
 * Thread-safe.
 */
public final class LevelRaising {

    /** Asks another node for its status, without telling it an address. */
    public static final Rpc<Empty, PeerStatus> STATUS = Rpc.of(
            MessageIds.STATUS,
            Codec.ofFields((out, _) -> out.text(""), _ -> Empty.EMPTY),
            Codec.of(PeerStatus::encode, PeerStatus::decode));

    /** Pause before another attempt while a node is joining or the level is being raised. */
    private static final long PAUSE_MILLIS = 100;

    /** A member that takes longer to answer counts as silent. */
    private static final long MEMBERS_MILLIS = 3000;

    private final Peers peers;
    private final RaftTransport transport;
    private final KnownMembers known;
    private final JoinAdmission admission;
    private final LevelRequests requests;
    private final IntSupplier level;
    private final IntSupplier allowed;
    private final Row row;

    /** Writes the row on the leader. The callback receives null once the row is committed, or why it is not. */
    @FunctionalInterface
    public interface Row {
        void write(int level, Consumer<@Nullable StoreException> callback);
    }

    /**
     * @param level the level of the cluster, as far as this node has applied its log
     * @param highest the highest level that this node can read and allows
     * @param allowed returns that level, or a lower one while something else holds the cluster back
     * @param leader returns the name of the leader, or null if it is unknown
     */
    public LevelRaising(
            Peers peers,
            RaftTransport transport,
            KnownMembers known,
            JoinAdmission admission,
            IntSupplier level,
            int highest,
            IntSupplier allowed,
            Supplier<@Nullable String> leader,
            Row row) {
        this.peers = peers;
        this.transport = transport;
        this.known = known;
        this.admission = admission;
        this.level = level;
        this.allowed = allowed;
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

    /** Returns the error for a level that a node cannot read. */
    static StoreException tooOld(int wanted, String node) {
        return new StoreException(
                Kind.UNSUPPORTED_VERSION, "node '" + node + "' cannot read level " + wanted + ". Upgrade it");
    }

    /** Returns the error for a level that the operator of a node forbids. */
    static StoreException forbidden(String node, int maxLevel) {
        return new StoreException(
                Kind.INVALID_ARGUMENT,
                "node '" + node + "' runs with --max-level " + maxLevel + ". Restart it without the option");
    }

    /** Returns why a member prevents a level, or null. */
    static @Nullable StoreException objection(int wanted, String node, PeerStatus status) {
        if (status.level() >= wanted) {
            return null;
        }
        return status.limitsLevel() ? forbidden(node, status.level()) : tooOld(wanted, node);
    }

    /** Holds back joins before it returns, so that a founder has its level before the first node joins. */
    private void raise(int asked, long timeoutMillis, Consumer<@Nullable StoreException> callback) {
        int wanted = Math.max(asked, ClusterLevel.BASE); // A node of 0.6.0 may ask for less.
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

    /** Throws unless the members agree to a level. */
    private void askMembers(int wanted) {
        Set<String> members = new TreeSet<>(known.members().voters());
        members.addAll(known.members().learners());
        Set<String> absent =
                new TreeSet<>(members.stream().map(MessageIds::node).toList());
        if (absent.remove(peers.node()) && allowed.getAsInt() < wanted) {
            throw tooOld(wanted, peers.node());
        }
        peers.all(List.copyOf(absent), 0, STATUS, Empty.EMPTY, peers.in(MEMBERS_MILLIS))
                .values()
                .forEach((node, status) -> {
                    StoreException objection = objection(wanted, node, status);
                    if (objection != null) {
                        throw objection;
                    } else if (members.contains(status.member())) { // A node with a new disk is another member.
                        absent.remove(node);
                    }
                });
        if (!absent.isEmpty() && wanted > ClusterLevel.BASE) {
            throw new StoreException(
                    Kind.UNSUPPORTED_VERSION,
                    "node '" + String.join("', '", absent) + "' must agree to level " + wanted
                            + ", but did not answer as a member. " + AbsentMembers.remedy(absent));
        }
    }
}
