package dev.varve.replication.node;

import static java.util.Objects.requireNonNull;

import dev.varve.replication.group.BaseLevel;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.NodeObserver;
import dev.varve.replication.members.PeerAddressBook;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.users.ClusterUsers;
import dev.varve.replication.users.ServedUsers;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.RaftConfiguration;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The replica of the root, which is the only group of an unsharded cluster. It has the {@link ClusterMembers}, the
 * users, the level and the time of the cluster. Thread-safe.
 */
public final class RootReplica extends ReplicatedStore {

    /** Interval of the checks whether a read may go on, while the level is too low. */
    private static final long LEVEL_MILLIS = 20;

    private final ClusterMembers members;
    private final ClusterUsers users;

    /**
     * Creates the replica; see {@link ReplicatedStore}.
     *
     * @param known the users of the store
     * @param book the known addresses of the other nodes
     * @param http returns the node's address for clients; empty until it is known
     */
    RootReplica(
            NodeParts node,
            NodeHost host,
            ReplicaLoop<?> loop,
            Store store,
            RaftTransport transport,
            Users known,
            PeerAddressBook book,
            Supplier<String> http)
            throws IOException {
        AtomicReference<Supplier<String>> hindrance = new AtomicReference<>(() -> ""); // Peers may ask at once.
        super(
                node,
                host,
                loop,
                store,
                transport,
                new Role(
                        () -> known,
                        store::revision,
                        http,
                        () -> requireNonNull(hindrance.get()).get()));
        this.members = new ClusterMembers(node, store, transport, book, raft(), fetcher(), peers(), known, host, http);
        hindrance.set(members::hindrance);
        this.users = new ClusterUsers(
                raft(), known, requests(), transport, host.peers(), peers()::others, host.groups()::awaitUsers);
    }

    @Override
    protected void startRole() {
        members.start(this::giveUp);
    }

    /** Lets the node fetch the root again, as a new member. It keeps its replicas of shards. Never blocks. */
    public void giveUp() {
        loop().end(this, ReplicaLoop.Sequel.RENEW, "the root was recovered without this node");
    }

    @Override
    protected void changed(RaftConfiguration now) {
        members.changed(now);
    }

    @Override
    protected void ledBy(String node) {
        members.ledBy();
    }

    @Override
    protected void elected(long term, @Nullable String previous) {
        NodeObserver.Predecessor fate = NodeObserver.Predecessor.UNHEARD;
        if (raft().wasHandedOver(term)) {
            fate = NodeObserver.Predecessor.HANDED_OVER;
        } else if (previous != null && peers().statuses().isGone(previous)) {
            fate = NodeObserver.Predecessor.GONE;
        }
        node().options().profile().observer().elected(term, previous, fate);
    }

    @Override
    protected void leading(long term, Runnable then) {
        members.leading(term, then);
    }

    @Override
    protected void closeRole() {
        members.close();
    }

    @Override
    public boolean isCurrent(Consistency consistency) {
        return level() >= ClusterLevel.BASE && super.isCurrent(consistency);
    }

    /** Reads wait for the base level, as writes do. A new member has it as soon as it has applied the log. */
    @Override
    public void awaitCurrent(Consistency consistency, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        long leftNanos = deadlineNanos - node().environment().ticker().nanos();
        if (level() >= ClusterLevel.BASE) {
            super.awaitCurrent(consistency, deadlineNanos, callback);
        } else if (isClosed() || leftNanos < TimeUnit.MILLISECONDS.toNanos(2 * LEVEL_MILLIS)) {
            callback.accept(BaseLevel.refusal());
        } else {
            transport().scheduleOnWorker(() -> awaitCurrent(consistency, deadlineNanos, callback), LEVEL_MILLIS);
        }
    }

    @Override
    public void requireLevel(int level, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        if (!refuses(callback)) {
            members.requireLevel(level, deadlineNanos, callback);
        }
    }

    @Override
    public long usersRevision() {
        return 0;
    }

    @Override
    public boolean hasUsers() {
        return true;
    }

    @Override
    public void changeMembers(List<String> expected, List<String> wanted, Consumer<@Nullable StoreException> callback) {
        callback.accept(new StoreException(
                StoreException.Kind.INVALID_ARGUMENT, "the members of the root are changed by 'varve cluster'"));
    }

    public ClusterMembers members() {
        return members;
    }

    public ServedUsers users() {
        return users;
    }

    /** See {@link ServedStore#unready}. */
    public @Nullable String unready(BooleanSupplier shardHasLeader) {
        String retirement = retirement();
        return retirement == null ? members.unready(shardHasLeader) : retirement;
    }

    ClusterView view() {
        return members.view(catchUp());
    }
}
