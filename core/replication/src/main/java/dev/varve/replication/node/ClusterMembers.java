package dev.varve.replication.node;

import dev.varve.replication.levels.LevelRaising;
import dev.varve.replication.levels.LevelRise;
import dev.varve.replication.levels.ValueLimitRaising;
import dev.varve.replication.members.AwaitedNodes;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.InitialCatchUp;
import dev.varve.replication.members.JoinAdmission;
import dev.varve.replication.members.JoinRequester;
import dev.varve.replication.members.KnownMembers;
import dev.varve.replication.members.LeaderTime;
import dev.varve.replication.members.LogSpace;
import dev.varve.replication.members.MemberAddresses;
import dev.varve.replication.members.MemberEvents;
import dev.varve.replication.members.MemberRegister;
import dev.varve.replication.members.PeerAddressBook;
import dev.varve.replication.members.PeerStatusTable;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.replication.reconfiguration.Membership;
import dev.varve.replication.transfer.StateFetcher;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.users.SecretQuestions;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.operations.NodeLimits;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The members of the cluster, as one of them sees them: who they are, which one leads, how each is doing, and how to
 * change that. Thread-safe.
 */
public final class ClusterMembers {

    /** The pause of a leader whose cluster could not rise to the base level. */
    private static final long RISE_AGAIN_MILLIS = 200;

    private static final long CATCH_UP_CHECK_MILLIS = 500;

    private final ClusterOptions options;
    private final Store store;
    private final RaftTransport transport;
    private final Ticker ticker;
    private final ReplicaNode replica;
    private final StateFetcher fetcher;
    private final GroupPeers peers;
    private final MemberRegister register;
    private final AwaitedNodes awaited;
    private final MemberAddresses addresses;
    private final PeerStatusTable statuses;
    private final KnownMembers known;
    private final JoinRequester joining;
    private final JoinAdmission admission;
    private final LogSpace space;
    private final Membership membership;
    private final LevelRaising levels;
    private final ValueLimitRaising valueLimit;
    private final LeaderTime time;
    private final LevelRise rise;
    private final InitialCatchUp initialCatchUp;
    private final Supplier<String> http;

    /**
     * Creates the view of one member.
     *
     * @param book the known addresses of the other nodes
     * @param fetcher brings this node up to date if it needs more than the leader's log has
     * @param users the users of the store, whose rights the leader checks
     * @param host has the shards, which may keep nodes from joining or leaving
     * @param http returns the address of this node's HTTP port; empty until it is known
     */
    ClusterMembers(
            NodeParts node,
            Store store,
            RaftTransport transport,
            PeerAddressBook book,
            ReplicaNode replica,
            StateFetcher fetcher,
            GroupPeers peers,
            Users users,
            NodeHost host,
            Supplier<String> http) {
        Executor blocking = node.blocking();
        this.http = http;
        this.options = node.options();
        this.store = store;
        this.transport = transport;
        this.ticker = node.environment().ticker();
        this.replica = replica;
        this.fetcher = fetcher;
        this.peers = peers;
        this.statuses = peers.statuses();
        this.known = peers.known();
        this.space = peers.space();
        this.initialCatchUp = new InitialCatchUp(ticker);
        this.register = new MemberRegister(replica, blocking);
        this.awaited = new AwaitedNodes(store.state(), register);
        MemberEvents events = new MemberEvents(options.profile().observer());
        this.addresses = new MemberAddresses(replica, register, book, transport, blocking, options.told());
        peers.onAsked(addresses::heard);
        this.joining = new JoinRequester(
                replica,
                transport,
                known,
                options.told(),
                book,
                blocking,
                ticker,
                NodeLimits.capacityBytes(store),
                fetcher::behind);
        this.admission = new JoinAdmission(
                replica, transport, known, options.told(), register, events, book, statuses, blocking, ticker);
        admission.holdWhile(host.groups()::holdsJoins);
        this.membership = new Membership(
                replica,
                peers.leaderTransfer(),
                host.peers(),
                transport,
                known,
                register,
                awaited,
                events,
                users,
                host.groups()::groupsOn);
        this.time = new LeaderTime(replica, statuses, () -> known.members().voters(), transport, blocking);

        new SecretQuestions(host.peers(), peers::others, statuses::isReachable).share(transport, users.uses());
        this.levels = new LevelRaising(
                host.peers(),
                transport,
                known,
                admission,
                store.state()::clusterLevel,
                options.profile().maxLevel(),
                host::allowedLevel,
                peers::leader,
                this::raise);
        this.valueLimit = new ValueLimitRaising(store, host.peers(), known, admission, replica);
        this.rise = new LevelRise(known, statuses, levels, store.state()::clusterLevel, host::allowedLevel);
    }

    /**
     * Starts to ask the other members, and to join them if this node is none.
     *
     * @param outdated see {@link JoinRequester#start}
     */
    void start(Runnable outdated) {
        rise.start(transport);
        addresses.start();
        joining.start(outdated);
        statuses.start();
        time.start();
        // Also without a probe, so that the first probe does not take a later lag for that of the start.
        transport.repeatOnWorker(initialCatchUp::isComplete, CATCH_UP_CHECK_MILLIS, this::checkCatchUp);
    }

    /** Called when the members have changed. */
    void changed(RaftConfiguration now) {
        admission.membersChanged();
        joining.membersChanged();
        addresses.members(now);
    }

    /** Called when a node, perhaps this one, becomes leader. */
    void ledBy() {
        joining.led();
    }

    /** Returns the leader and its address; see {@link ServedStore#leader}. */
    @Nullable
    String leaderAddress() {
        String node = peers.leader();
        if (node == null) {
            return null;
        }
        String address = node.equals(options.node()) ? http.get() : statuses.http(node);
        return address.isEmpty() ? null : node + "=" + address;
    }

    /** Returns whether a node is being added. */
    boolean isAdmitting() {
        return admission.isAdmitting();
    }

    /** Changes the members or the leader; see {@link ServedStore#change}. */
    void change(
            MemberChange change,
            @Nullable String node,
            Sender sender,
            long deadlineNanos,
            Consumer<@Nullable StoreException> callback) {
        membership.change(new Membership.Request(change, node == null ? "" : node, sender), deadlineNanos, callback);
    }

    /** See {@link Membership#staysLearner}. */
    boolean staysLearner(String node) {
        return membership.staysLearner(node);
    }

    /** See {@link Membership#setVote}. */
    void setVote(String node, boolean votes, Consumer<@Nullable StoreException> callback) {
        membership.setVote(node, votes, callback);
    }

    /** Raises the level of the cluster if needed; see {@link ShardReplica#requireLevel}. */
    void requireLevel(int level, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        levels.require(level, TimeUnit.NANOSECONDS.toMillis(deadlineNanos - ticker.nanos()), callback);
    }

    ValueLimitRaising valueLimit() {
        return valueLimit;
    }

    /** See {@link LevelRaising#adopt}. */
    public void adoptLevel(int ofShard) {
        levels.adopt(ofShard);
    }

    private void raise(int level, Consumer<@Nullable StoreException> callback) {
        boolean mayJump = store.state().clusterLevel() >= ClusterLevel.USERS;
        MemberRegister.write(
                replica,
                replica.leadingTerm(),
                ClusterLevel.row(level),
                "the level of the cluster was not raised: ",
                failure -> {
                    if (failure == null && !mayJump) {
                        time.allowed(() -> callback.accept(null));
                    } else {
                        callback.accept(failure);
                    }
                });
    }

    /**
     * Called when this node leads in a term. Below the base level it first raises the cluster, which may be a new one.
     * It hands over while a member prevents that.
     *
     * @param then run when it may accept writes; not run if the term ends before
     */
    void leading(long term, Runnable then) {
        initialCatchUp.leading();
        if (store.state().clusterLevel() >= ClusterLevel.BASE) {
            time.begin(term, then);
            return;
        }
        rise.request(failure -> {
            if (failure == null) {
                time.begin(term, then);
                return;
            }
            transport.scheduleOnWorker(() -> riseAgain(term, then), RISE_AGAIN_MILLIS);
        });
    }

    private void riseAgain(long term, Runnable then) {
        if (replica.leadingTerm() != term) {
            return;
        }
        String obstacle = rise.obstacle();
        if (obstacle != null) {
            peers.leaderTransfer().toUnhindered(obstacle);
        }
        leading(term, then);
    }

    /** Returns why this node should not lead, or empty. */
    String hindrance() {
        return rise.obstacle() == null ? "" : "waits for level " + ClusterLevel.BASE;
    }

    /** Returns why requests should go to another node; null if this node is ready. */
    @Nullable
    String unready(BooleanSupplier shardHasLeader) {
        Throwable failure = replica.failure();
        if (failure != null) {
            return "the node has failed and must be restarted: " + failure.getMessage();
        }
        String refusal = joining.refusal();
        if (refusal != null) {
            return refusal;
        }
        StateFetcher.Progress progress = fetcher.progress();
        if (progress != null) {
            return "the node " + progress;
        }
        if (!known.isSettled()) {
            String delay = joining.delay();
            return "the node waits to be taken into the cluster" + (delay == null ? "" : ": " + delay);
        }
        String obstacle = rise.obstacle();
        if (obstacle != null) {
            return obstacle;
        }
        if (replica.leader() == null) {
            if (shardHasLeader.getAsBoolean() && rise.unready() == null) {
                return null;
            }
            Map<String, String> gone = statuses.unreachable(known.members());
            gone.remove(options.node());
            return gone.isEmpty()
                    ? "no leader is known"
                    : "no leader is known, and some nodes are unreachable: "
                            + gone.entrySet().stream()
                                    .map(each -> each.getKey() + " (" + each.getValue() + ")")
                                    .collect(Collectors.joining(", "));
        }
        List<String> full = space.full(replica.leadingTerm() != 0);
        if (!full.isEmpty()) {
            return "puts are refused, because the disks of too many nodes are full: " + String.join(", ", full)
                    + ". Deletes go on; free some space there";
        }
        String lag = checkCatchUp();
        return lag == null ? rise.unready() : lag;
    }

    /** See {@link ServedStore#isCatchingUp}. */
    boolean isCatchingUp(BooleanSupplier shardHasLeader) {
        if (replica.failure() != null || joining.refusal() != null || replica.waitsForSpace()) {
            return false;
        } else if (fetcher.progress() != null || store.state().clusterLevel() < ClusterLevel.BASE) {
            return true;
        }
        return checkCatchUp() != null && (replica.leader() != null || !shardHasLeader.getAsBoolean());
    }

    /** Compares this node with the leader. Returns what it still lacks after its start; null once it has caught up. */
    private @Nullable String checkCatchUp() {
        if (initialCatchUp.isComplete()) {
            return null;
        }
        String leader = replica.leader();
        OptionalLong leaderIndex = leader == null ? OptionalLong.empty() : statuses.leaderIndex(leader);
        if (leaderIndex.isEmpty()) {
            String trouble = leader == null ? "" : transport.trouble(leader);
            return "the node waits for the leader to report the end of its log"
                    + (trouble.isEmpty() ? "" : ": " + trouble);
        }
        // Unlike the store's index, that of Raft includes the entries without writes.
        long applied = replica.status().appliedIndex();
        initialCatchUp.compare(applied, leaderIndex.getAsLong());
        return initialCatchUp.isComplete()
                ? null
                : "the node is catching up after its start, and has applied " + applied + " of "
                        + leaderIndex.getAsLong() + " log entries"
                        + (replica.waitsForSpace() ? ". Its disk is full; free some space there" : "");
    }

    /** Returns the members and their status. */
    ClusterView view(ClusterView.CatchUp catchUp) {
        String leads = peers.leader();
        String seen = leads == null || statuses.isGone(leads) ? null : leads;
        return new ClusterView(
                transport.identity().cluster(),
                options.node(),
                seen,
                replica.status().term(),
                store.state().clusterLevel(),
                statuses.view(
                        known.members(),
                        seen,
                        this::isRemoved,
                        store.state().environment().wallMicros()),
                awaited.beside(known.members()),
                catchUp);
    }

    /** A node may miss its own removal. It then learns of that by a refusal. */
    boolean isMember() {
        return known.isMember() && joining.refusal() == null;
    }

    boolean isRemoved(String node) {
        return register.standingNow(node) == MemberRegister.Standing.REMOVED;
    }

    /** Stops asking the other members. */
    void close() {
        joining.close();
        addresses.close();
        time.close();
        rise.close();
    }
}
