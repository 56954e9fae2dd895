package dev.varve.replication.node;

import dev.varve.commands.OverdueKeys;
import dev.varve.commands.Sender;
import dev.varve.commands.users.Users;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.ExpiryLevel;
import dev.varve.replication.members.InitialCatchUp;
import dev.varve.replication.members.JoinAdmission;
import dev.varve.replication.members.JoinRequester;
import dev.varve.replication.members.KnownMembers;
import dev.varve.replication.members.LeaderTime;
import dev.varve.replication.members.LeaderTransfer;
import dev.varve.replication.members.LevelRaising;
import dev.varve.replication.members.LogSpace;
import dev.varve.replication.members.MemberAddresses;
import dev.varve.replication.members.MemberChange;
import dev.varve.replication.members.MemberRegister;
import dev.varve.replication.members.Membership;
import dev.varve.replication.members.PeerAddressBook;
import dev.varve.replication.members.PeerStatusTable;
import dev.varve.replication.members.SecretQuestions;
import dev.varve.replication.members.SyncLatency;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.MemberStatus;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transfer.StateFetcher;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The members of the cluster, as one of them sees them: who they are, which one leads, how each is doing, and how to
 * change that. Thread-safe.
 */
final class ClusterMembers {

    /** A founder waits at most this long until its new cluster has the highest level. */
    private static final long FOUNDING_MILLIS = 1000;

    /** Raft itself gives up each attempt after an election timeout. */
    private static final int STEP_ASIDE_ATTEMPTS = 4;

    private static final long CATCH_UP_CHECK_MILLIS = 500;

    private final ClusterOptions options;
    private final Store store;
    private final RaftTransport transport;
    private final Ticker ticker;
    private final Environment environment;
    private final ReplicaNode replica;
    private final StateFetcher fetcher;
    private final SyncLatency syncs;
    private final MemberRegister register;
    private final MemberAddresses addresses;
    private final PeerStatusTable statuses;
    private final KnownMembers known;
    private final JoinRequester joining;
    private final JoinAdmission admission;
    private final LogSpace space;
    private final LeaderTransfer leaderTransfer;
    private final Membership membership;
    private final LevelRaising levels;
    private final LeaderTime time;
    private final ExpiryLevel expiryLevel;
    private final InitialCatchUp initialCatchUp;
    private final Supplier<String> http;

    /**
     * Creates the view of one member.
     *
     * @param book the known addresses of the other nodes
     * @param blocking runs tasks that may block
     * @param fetcher brings this node up to date if it needs more than the leader's log has
     * @param users the users of the store, whose rights the leader checks
     * @param http returns the address of this node's HTTP port; empty until it is known
     */
    ClusterMembers(
            ClusterOptions options,
            Store store,
            Environment environment,
            RaftTransport transport,
            PeerAddressBook book,
            Executor blocking,
            ReplicaNode replica,
            StateFetcher fetcher,
            Users users,
            Supplier<String> http) {
        this.http = http;
        this.options = options;
        this.store = store;
        this.transport = transport;
        this.ticker = environment.ticker();
        this.environment = environment;
        this.replica = replica;
        this.fetcher = fetcher;
        this.initialCatchUp = new InitialCatchUp(ticker);
        this.syncs = new SyncLatency(ticker);
        store.addListener(syncs);
        this.register = new MemberRegister(replica, blocking);
        this.addresses = new MemberAddresses(replica, register, book, transport, blocking, options.told());
        this.statuses = new PeerStatusTable(
                transport, options.peers().keySet(), addresses::heard, options.told(), ticker, this::ownStatus);
        this.known = new KnownMembers(store.nodeId());
        this.joining =
                new JoinRequester(replica, transport, known, options.told(), book, blocking, ticker, fetcher::behind);
        this.admission = new JoinAdmission(
                replica, transport, known, options.told(), register, book, statuses, blocking, ticker);
        this.space = new LogSpace(store, bytesBehind -> {
            List<String> voters = known.members().voters();
            Map<String, Long> rooms = statuses.logRooms(voters, bytesBehind);
            return new LogSpace.Found(rooms.getOrDefault(options.node(), 0L), rooms, voters.size() / 2 + 1);
        });
        this.leaderTransfer =
                new LeaderTransfer(replica, store, statuses, known, transport, space, syncs, blocking, ticker);
        this.membership = new Membership(replica, leaderTransfer, this::leader, transport, known, register, users);
        this.time = new LeaderTime(replica, statuses, () -> known.members().voters(), transport, blocking);

        new SecretQuestions(transport, this::others, statuses).share(users.uses());
        this.levels = new LevelRaising(
                transport,
                known,
                admission,
                store.state()::clusterLevel,
                options.profile().maxLevel(),
                this::leader,
                this::raise);
        this.expiryLevel = new ExpiryLevel(replica, known, statuses, levels, options.profile(), blocking);
    }

    /** Starts to ask the other members, and to join them if this node is none. */
    void start(OverdueKeys overdue) {
        expiryLevel.start(transport, overdue);
        addresses.start();
        joining.start();
        statuses.start();
        time.start();
        leaderTransfer.start();
        // Also without a probe, so that the first probe does not take a later lag for that of the start.
        transport.repeat(
                initialCatchUp::isComplete,
                CATCH_UP_CHECK_MILLIS,
                () -> transport.scheduleOnWorker(this::checkCatchUp, 0));
    }

    /** Called when the members have changed. */
    void changed(RaftConfiguration now) {
        known.set(now);
        admission.membersChanged();
        joining.membersChanged();
        addresses.members(now);
        statuses.members(now);
    }

    /** Called when a node, perhaps this one, becomes leader. */
    void ledBy(String node) {
        joining.led();
        leaderTransfer.led();
        statuses.ask(node);
    }

    /** Returns the leader according to Raft, or to the other nodes if this one has failed or its disk is full. */
    @Nullable
    String leader() {
        return replica.failure() == null && !replica.waitsForSpace() ? replica.leader() : statuses.leading();
    }

    /** Returns the leader and its address; see {@link ServedStore#leader}. */
    @Nullable
    String leaderAddress() {
        String node = leader();
        if (node == null) {
            return null;
        }
        String address = node.equals(options.node()) ? http.get() : statuses.http(node);
        return address.isEmpty() ? null : node + "=" + address;
    }

    /** Returns the other nodes that vote. */
    List<String> otherVoters() {
        return known.members().voters().stream()
                .map(MessageIds::node)
                .filter(node -> !node.equals(options.node()))
                .toList();
    }

    /** Returns the other members, voting or not. */
    List<String> others() {
        RaftConfiguration members = known.members();
        return Stream.concat(members.voters().stream(), members.learners().stream())
                .map(MessageIds::node)
                .filter(node -> !node.equals(options.node()))
                .toList();
    }

    RaftConfiguration configuration() {
        return known.members();
    }

    PeerStatusTable statuses() {
        return statuses;
    }

    /** Returns the space for log on the disks of the members, which decides whether this node accepts a write. */
    LogSpace space() {
        return space;
    }

    /** Changes the members or the leader; see {@link ServedStore#change}. */
    void change(
            MemberChange change,
            @Nullable String node,
            Sender sender,
            long deadlineNanos,
            Consumer<@Nullable StoreException> callback) {
        membership.change(change, node, sender, left(deadlineNanos), callback);
    }

    /** Raises the level of the cluster if needed; see {@link Replica#requireLevel}. */
    void requireLevel(int level, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        levels.require(level, left(deadlineNanos).getAsLong(), callback);
    }

    private LongSupplier left(long deadlineNanos) {
        return () -> TimeUnit.NANOSECONDS.toMillis(deadlineNanos - ticker.nanos());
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
     * Called when this node leads in a term. A node that has just founded its cluster raises the level to the highest
     * one that it allows.
     *
     * @param then run when it may accept writes; not run if the term ends before
     */
    void leading(long term, Runnable then) {
        initialCatchUp.leading();
        if (store.state().log().lastIndex() == 1) { // The entry that names the founder.
            levels.require(options.profile().maxLevel(), FOUNDING_MILLIS, failure -> time.begin(term, then));
        } else {
            time.begin(term, then);
        }
    }

    /** Transfers leadership to another member; see {@link ServedStore#stepAside}. */
    void stepAside() {
        leaderTransfer.now(STEP_ASIDE_ATTEMPTS, 2L * options.electionMillis());
    }

    /** Returns how many log entries this node is behind, as far as it knows. */
    long lag() {
        return statuses.lag(store.state().appliedIndex());
    }

    /**
     * Returns why this node's store must not be given up, or null. Without it, the other members must be a majority, or
     * nobody could add a new member.
     */
    @Nullable
    String indispensable() {
        List<String> voters = known.members().voters();
        long others = statuses.view(known.members(), replica.leader(), node -> false).stream()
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

    /** Returns why requests should go to another node; null if this node is ready. */
    @Nullable
    String unready() {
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
        if (replica.leader() == null) {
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
        return full.isEmpty()
                ? checkCatchUp()
                : "puts are refused, because the disks of too many nodes are full: " + String.join(", ", full)
                        + ". Deletes go on; free some space there";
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
        String leads = leader();
        String seen = leads == null || statuses.isGone(leads) ? null : leads;
        return new ClusterView(
                transport.identity().cluster(),
                options.node(),
                seen,
                replica.status().term(),
                store.state().clusterLevel(),
                statuses.view(known.members(), seen, this::isRemoved),
                catchUp);
    }

    private boolean isRemoved(String node) {
        return register.standingNow(node) == MemberRegister.Standing.REMOVED;
    }

    private PeerStatusTable.PeerStatus ownStatus() {
        // Read first: entries that are logged meanwhile may count twice, but none is missed.
        long lastIndex = store.state().log().lastIndex();
        MemberStatus status = replica.status();
        StateFetcher.Progress progress = fetcher.progress();
        return new PeerStatusTable.PeerStatus(
                store.nodeId(),
                http.get(),
                status.role(),
                status.commitIndex(),
                status.appliedIndex(),
                store.needsSpace(),
                progress == null ? "" : progress.toString(),
                syncs.p99Micros(),
                options.profile().maxLevel(),
                store.logRoom(),
                lastIndex,
                environment.wallMicros(),
                ClusterView.BUILD,
                MessageIds.NEWEST,
                options.profile().limitsLevel(),
                options.profile().certificates().get());
    }

    /** Stops asking the other members. */
    void close() {
        joining.close();
        addresses.close();
        statuses.close();
        time.close();
        expiryLevel.close();
        leaderTransfer.close();
    }
}
