package dev.varve.replication.node;

import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.KnownMembers;
import dev.varve.replication.members.LeaderTransfer;
import dev.varve.replication.members.LogSpace;
import dev.varve.replication.members.PeerStatusTable;
import dev.varve.replication.members.SyncLatency;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.MemberStatus;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transfer.StateFetcher;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.Store;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The members of one Raft group, as one member sees them: their names, their statuses, the leader, and the best
 * successor. The root and the shards have that in common. Thread-safe.
 */
public final class GroupPeers {

    /** A long election timeout does not delay a stop: the others elect a leader once the connections have closed. */
    private static final int STEP_ASIDE_ATTEMPTS = 4;

    private final ClusterOptions options;
    private final Store store;
    private final ReplicaNode replica;
    private final StateFetcher fetcher;
    private final ReplicatedStore.Role role;
    private final IntSupplier allowedLevel;
    private final boolean isRoot;
    private final SyncLatency syncs;
    private final KnownMembers known;
    private final PeerStatusTable statuses;
    private final LogSpace space;
    private final LeaderTransfer leaderTransfer;
    private volatile PeerStatusTable.Told onAsked = (node, member, address) -> {};

    GroupPeers(
            NodeParts node,
            Store store,
            RaftTransport transport,
            ReplicaNode replica,
            StateFetcher fetcher,
            ReplicatedStore.Role role,
            IntSupplier allowedLevel) {
        this.options = node.options();
        this.store = store;
        this.replica = replica;
        this.fetcher = fetcher;
        this.role = role;
        this.allowedLevel = allowedLevel;
        this.isRoot = transport.shard() == 0;
        Ticker ticker = node.environment().ticker();
        this.syncs = new SyncLatency(ticker);
        store.addListener(syncs);
        this.known = new KnownMembers(store.nodeId());
        this.statuses = new PeerStatusTable(
                transport,
                isRoot ? options.peers().keySet() : Set.of(),
                (from, member, address) -> onAsked.told(from, member, address),
                options.told(),
                ticker,
                this::ownStatus);
        statuses.onTime((from, clusterMicros, askedNanos) -> {
            if (from.equals(replica.leader())) { // A deposed leader may have been paused with its clock.
                store.state().clockLag().observe(clusterMicros, askedNanos);
            }
        });
        statuses.onProgress(replica.progress()::applied);
        this.space = new LogSpace(store, bytesBehind -> {
            List<String> voters = known.members().voters();
            Map<String, Long> rooms = statuses.logRooms(voters, bytesBehind);
            return new LogSpace.Found(rooms.getOrDefault(options.node(), 0L), rooms, voters.size() / 2 + 1);
        });
        this.leaderTransfer =
                new LeaderTransfer(replica, store, statuses, known, transport, space, syncs, node.blocking(), ticker);
    }

    /** Sets the listener for the address of each node that asks for the status. */
    void onAsked(PeerStatusTable.Told listener) {
        onAsked = listener;
    }

    /** Starts to watch the disks. */
    void start() {
        leaderTransfer.start();
    }

    /** Called when the members have changed. */
    void changed(RaftConfiguration now) {
        known.set(now);
        statuses.members(now);
    }

    /** Called when a node, perhaps this one, becomes leader. */
    void ledBy(String node) {
        leaderTransfer.led();
        statuses.ask(node);
    }

    /** Returns the leader according to Raft, or to the other nodes if this one has failed or its disk is full. */
    @Nullable
    String leader() {
        return replica.failure() == null && !replica.waitsForSpace() ? replica.leader() : statuses.leading();
    }

    /** Returns the other nodes that vote. */
    List<String> otherVoters() {
        return known.members().voters().stream()
                .map(MessageIds::node)
                .filter(node -> !node.equals(options.node()))
                .toList();
    }

    /** Returns the other members, voting or not. */
    public List<String> others() {
        RaftConfiguration members = known.members();
        return Stream.concat(members.voters().stream(), members.learners().stream())
                .map(MessageIds::node)
                .filter(node -> !node.equals(options.node()))
                .toList();
    }

    public RaftConfiguration configuration() {
        return known.members();
    }

    public PeerStatusTable statuses() {
        return statuses;
    }

    /** Returns the space for log on the disks of the members, which decides whether this node accepts a write. */
    LogSpace space() {
        return space;
    }

    public KnownMembers known() {
        return known;
    }

    public LeaderTransfer leaderTransfer() {
        return leaderTransfer;
    }

    /** Transfers leadership to another member; see {@link ServedStore#stepAside}. */
    public void stepAside() {
        leaderTransfer.now(STEP_ASIDE_ATTEMPTS, 2L * options.roundMillis());
    }

    /** Returns how many log entries this node is behind, as far as it knows. */
    long lag() {
        return statuses.lag(replica.appliedIndex());
    }

    /**
     * Returns why this node's store must not be given up, or null. Without it, the other members must be a majority, or
     * nobody could add a new member.
     */
    @Nullable
    String indispensable() {
        List<String> voters = known.members().voters();
        long wallMicros = store.state().environment().wallMicros();
        long others = statuses.view(known.members(), replica.leader(), node -> false, wallMicros).stream()
                .filter(each -> each.voter()
                        && each.reachable()
                        && !each.role().equals("failed")
                        && !each.name().equals(options.node()))
                .count();
        return !known.isMember() || others > voters.size() / 2
                ? null
                : "without this node only " + others + " of the " + voters.size()
                        + " members can be reached and have not failed, which is no majority";
    }

    /** Returns the status of this replica. May wait for the disk, and for the lock of the Raft node. */
    public PeerStatusTable.PeerStatus ownStatus() {
        // Read first: entries that are logged meanwhile may count twice, but none is missed.
        long lastIndex = store.state().log().lastIndex();
        MemberStatus status = replica.status();
        StateFetcher.Progress progress = fetcher.progress();
        return new PeerStatusTable.PeerStatus(
                store.nodeId(),
                role.http().get(),
                status.role(),
                status.commitIndex(),
                status.appliedIndex(),
                store.needsSpace(),
                progress == null ? role.hindrance().get() : progress.toString(),
                syncs.p99Micros(),
                allowedLevel.getAsInt(),
                LogSpace.reportedRoom(store),
                lastIndex,
                store.state().clockLag().targetMicros(),
                ClusterView.BUILD,
                MessageIds.NEWEST,
                options.profile().limitsLevel(),
                isRoot ? options.profile().certificates().get() : List.of(),
                isRoot ? store.state().log().clock().ledMicros() : PeerStatusTable.PeerStatus.UNKNOWN,
                store.state().appliedIndex());
    }

    /** Stops asking the other members. */
    void close() {
        statuses.close();
        leaderTransfer.close();
    }
}
