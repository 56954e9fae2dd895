package dev.varve.sharding.replicas;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.group.QuickCallback;
import dev.varve.replication.levels.LevelRequests;
import dev.varve.replication.members.PeerStatusTable;
import dev.varve.replication.node.NodeParts;
import dev.varve.replication.node.ReplicaLoop;
import dev.varve.replication.node.ReplicatedStore;
import dev.varve.replication.node.RootReplica;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.leader.ShardLeader;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.RevisionGap;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replica of a shard. It takes the time, the users and the level from its node's root. Only orders change its
 * members. Thread-safe.
 */
final class HostedReplica extends ReplicatedStore implements ShardStatuses.Group {

    private static final Logger logger = LoggerFactory.getLogger(HostedReplica.class);
    private static final long LOOK_MILLIS = 500;
    private static final long START_MILLIS = 50;

    private final RootView root;
    private final ShardPlaces places;
    private final Ticker ticker;
    private final ShardUsers users;
    private final ShardTime time;
    private final LevelRequests levels;
    private final VoterChange voters;
    private final MergePages pages;
    private final int parent;
    private final AtomicBoolean looking = new AtomicBoolean();
    private final AtomicBoolean following = new AtomicBoolean();

    /** The highest level that this replica has proposed, so that the row never falls. */
    @GuardedBy("levels")
    private int proposedLevel;

    private volatile PeerStatusTable.@Nullable PeerStatus recentStatus;
    private volatile boolean hadLeader;

    /** The replica as it was before it was closed because of its epoch, or null. */
    private volatile @Nullable Survivor remains;

    /** Whether {@link #remains} is set. The order of a recovery may close the replica before that. */
    private volatile boolean leftEpoch;

    /**
     * Creates the replica; see {@link ReplicatedStore}.
     *
     * @param users the users of the store
     */
    HostedReplica(
            NodeParts node,
            ShardHost host,
            ReplicaLoop<?> loop,
            Store store,
            RaftTransport transport,
            RootView root,
            ShardUsers users)
            throws IOException {
        super(
                node,
                host.nodeHost(),
                loop,
                store,
                transport,
                new Role(root::known, root::revision, () -> "", () -> lack(root, users)));
        this.root = root;
        this.places = host.places();
        this.ticker = node.environment().ticker();
        this.users = users;
        this.time = new ShardTime(raft(), transport, root::micros, this::mayDecide);
        raft().skipAtStart(this::gapOfStart);
        // The root obeys --max-level. A shard copies any level that the root has.
        this.levels = new LevelRequests(
                host.peers(),
                transport,
                this::level,
                ClusterLevel.HIGHEST,
                this::leader,
                this::copyLevel,
                this::copyLevel);
        this.voters = new VoterChange(raft(), transport, peers().statuses(), store.nodeId());
        this.pages = new MergePages(this, host.peers(), host.nodeHost().timers(), catchUpRate());
        transport.handle(MergePages.PAGE.number(), MergePages.PAGE.handledBy(pages::answer));
        this.parent = parentOf(store.state());
        users.answer(transport, requests(), () -> leadingTerm() != 0, this::lacksChild);
    }

    private static int parentOf(StateMachine state) {
        try {
            Descriptor own = Descriptor.storedIn(state, state.shard());
            return own == null ? Descriptor.NO_PARENT : own.parent();
        } catch (IOException | StoreException e) {
            logger.warn("cannot read the descriptor of shard {}", state.shard(), e);
            return Descriptor.NO_PARENT;
        }
    }

    /** Returns whether this replica is certain that it has applied no split with some child. */
    private boolean lacksChild(int child) {
        try {
            Descriptor own = ShardParts.view(this).descriptor();
            return own.id() == shard() && own.children().stream().noneMatch(each -> each.id() == child);
        } catch (StoreException e) { // The view has logged it, and the other replicas are asked too.
            return false;
        }
    }

    /** Returns what the node lacks in order to decide commands of the shard, or empty. */
    private static String lack(RootView root, ShardUsers users) {
        if (!root.hasTime()) {
            return "waits for the time of the root";
        }
        if (root.replica().level() < ClusterLevel.BASE) {
            return "waits for the level of the root";
        }
        return users.areKnown() ? "" : "waits for the users of the root";
    }

    private boolean mayDecide() {
        // In this order: a node that has the root's time also has its catalogue.
        return lack(root, users).isEmpty() && !isOutdated();
    }

    private boolean isOutdated() {
        return raft().isOutdatedBy(places.epoch(shard()));
    }

    /** Has the replica closed. Its files stay until an order deletes them, or recovers the shard from them. */
    private void leaveEpoch() {
        if (retirement() != null) {
            return;
        }
        try {
            remains = raft().failure() == null && !isEmpty() ? Survivor.of(this, false) : null;
        } catch (IOException | StoreException e) {
            logger.warn("cannot read the log of shard {}", shard(), e);
        }
        if (retirement() != null) { // It was closed meanwhile, so it may have seemed unreadable.
            return;
        }
        leftEpoch = true;
        logger.warn("closing the replica of shard {}, which is from before the recovery of the shard", shard());
        loop().end(this, ReplicaLoop.Sequel.NONE, ReplicaReport.OUTDATED);
    }

    /** Returns whether the replica was closed because its group has a higher epoch. */
    boolean hasLeftEpoch() {
        return leftEpoch && retirement() != null;
    }

    /** Returns the replica as it was before that, or null if it had no data. */
    @Nullable
    Survivor remains() {
        return remains;
    }

    @Override
    protected void startRole() {
        ShardLeader leader = ShardParts.leader(this);
        if (leader != null) {
            leader.mergeThrough(pages);
        }
        transport().repeat(this::isClosed, LOOK_MILLIS, () -> node().blocking().execute(this::look));
        passStart();
    }

    /** Asks the leader for an entry until this replica has one from after its node's start. An idle shard logs none. */
    private void passStart() {
        if (isClosed() || isRetired() || (root.hasTime() && store().state().visibleRevision() >= root.start())) {
            return;
        }
        if (root.hasTime() && !isEmpty() && leader() != null) {
            awaitTime(ticker.nanos() + RootView.ROUND_NANOS, _ -> transport().schedule(this::passStart, START_MILLIS));
        } else {
            transport().schedule(this::passStart, START_MILLIS);
        }
    }

    private void look() {
        if (isClosed() || !looking.compareAndSet(false, true)) {
            return;
        }
        try {
            if (isOutdated()) {
                leaveEpoch();
                return;
            }
            recentStatus = peers().ownStatus();
            users.look();
            time.look();
            returnLevel();
            if (requests().decides()) {
                followLevel();
                logGap();
            }
            if (leadingTerm() != 0 && !mayDecide()) {
                peers().leaderTransfer().toUnhindered("this node " + lack(root, users));
            }
        } finally {
            looking.set(false);
        }
    }

    @Override
    protected void ledBy(String node) {
        hadLeader = true;
    }

    @Override
    protected void leading(long term, Runnable then) {
        hadLeader = true;
        others().forEach(statuses()::ask); // The leader soon needs to know the space on their disks.
        time.begin(term, then);
    }

    @Override
    protected void beforeCommands() {
        following.set(false); // The row of an earlier term may still wait for its outcome.
        followLevel();
        logGap();
    }

    /**
     * Any entry records a gap that is due, but no client may be writing. An idle shard also logs an entry now and then,
     * since its next gap begins at its last entry.
     */
    private void logGap() {
        StateMachine state = store().state();
        boolean isDue = raft().awaitsGap() || precedesStart() || (!isRetired() && ClusterTime.isDueInShard(state));
        if (isDue && !state.isWithinWrite()) {
            raft().logTime(leadingTerm());
        }
    }

    /** Returns whether this replica has applied no entry since its node's start, and so may be an old copy. */
    private boolean precedesStart() {
        return store().state().visibleRevision() < root.start() && level() >= ClusterLevel.VERSION_0_7 && !isRetired();
    }

    /** The lost finish of a prepared row can have any commit revision above the settled one. */
    private @Nullable RevisionGap gapOfStart() {
        if (!precedesStart()) {
            return null;
        }
        StateMachine state = store().state();
        long visible = state.visibleRevision();
        boolean isPrepared = ShardParts.view(this).prepared().mayHave(KeyRange.all(), visible);
        return state.gaps().ofStart(isPrepared ? state.settledRevision() : visible, root.start());
    }

    /** Copies the level of the root if that is higher. Called on the leader, and repeated after a failure. */
    private void followLevel() {
        RootReplica source = root.replica();
        int level = source.level();
        if (level > level() && !isRetired() && following.compareAndSet(false, true)) {
            writeLevel(level, source, _ -> following.set(false));
        }
    }

    /**
     * Returns whether this replica is a child of a shard, and has not seen a leader. A majority of the parent may then
     * have yet to apply the split.
     */
    boolean awaitsLinksOf(int shard) {
        return parent == shard
                && !hadLeader
                && leader() == null
                && peers().known().isMember();
    }

    /** Lets this replica stand for election without waiting for a timeout. */
    void stand() {
        raft().standForElection();
    }

    /** Starts to fetch a checkpoint from a node, unless this replica has data. Never blocks. */
    void fill(String from) {
        if (isEmpty()) {
            fetcher().behind(from);
        }
    }

    /** Replicas that return after a recovery of their shard may have a majority, and must not answer for it. */
    @Override
    public boolean isServing() {
        return super.isServing() && !isOutdated();
    }

    @Override
    public boolean knowsGaps() {
        return super.knowsGaps() && root.hasTime() && !precedesStart();
    }

    @Override
    public boolean isCurrent(Consistency consistency) {
        return super.isCurrent(consistency) && !isEmpty() && users.areKnown();
    }

    @Override
    public void awaitCurrent(Consistency consistency, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        if (isEmpty()) {
            callback.accept(new StoreException(
                    StoreException.Kind.NO_LEADER, "this node has not fetched the data of shard " + shard() + " yet"));
        } else {
            super.awaitCurrent(consistency, deadlineNanos, thenUsers(deadlineNanos, callback));
        }
    }

    @Override
    public void awaitRevision(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        super.awaitRevision(revision, deadlineNanos, thenUsers(deadlineNanos, callback));
    }

    private Consumer<@Nullable StoreException> thenUsers(
            long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        QuickCallback next = failure -> {
            if (failure == null) {
                users.await(deadlineNanos, callback);
            } else {
                callback.accept(failure);
            }
        };
        return callback instanceof QuickCallback ? next : failure -> next.accept(failure); // Without the mark.
    }

    @Override
    public void requireLevel(int level, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        if (!refuses(callback)) {
            levels.require(level, TimeUnit.NANOSECONDS.toMillis(deadlineNanos - ticker.nanos()), callback);
        }
    }

    /** Copies a level that another shard has, although this node's root may lag. Called on the leader of the shard. */
    private void copyLevel(int level, long timeoutMillis, Consumer<@Nullable StoreException> callback) {
        RootReplica source = root.replica();
        long deadlineNanos = ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
        source.requireLevel(level, deadlineNanos, failure -> {
            if (failure != null) {
                callback.accept(failure);
            } else if (source.level() >= level) {
                writeLevel(level, source, callback);
            } else {
                source.awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, late -> {
                    if (late == null) {
                        writeLevel(level, source, callback);
                    } else {
                        callback.accept(late);
                    }
                });
            }
        });
    }

    /**
     * Writes the row with a higher revision than the root's row, so that no restore has a shard above its root. The
     * sequencer takes it for a change of users, and so repeats the runs that have begun at the lower level.
     *
     * @param source its log has the root's row, although it may not have applied that yet
     */
    private void writeLevel(int level, RootReplica source, Consumer<@Nullable StoreException> callback) {
        requests().exceed(source.store().state().log().state().nextRevision() - 1);
        synchronized (levels) {
            int row = Math.max(proposedLevel, Math.max(level, level()));
            proposedLevel = row;
            Command write = Command.changeUsers(frames -> ClusterLevel.add(frames, row), Sender.SYSTEM);
            Consumer<Outcome> ended = end -> callback.accept(end instanceof Outcome.Failed no ? no.failure() : null);
            requests().decide(write, ended);
        }
    }

    /** A recovered root may have lost its level. One that merely lags on this node gets an answer without a write. */
    private void returnLevel() {
        if (level() >= ClusterLevel.BASE
                && root.hasTime()
                && level() > root.replica().level()) {
            root.replica().members().adoptLevel(level());
        }
    }

    @Override
    public long usersRevision() {
        return users.revision();
    }

    @Override
    public boolean hasUsers() {
        return users.areKnown();
    }

    @Override
    public void changeMembers(List<String> expected, List<String> wanted, Consumer<@Nullable StoreException> callback) {
        if (!refuses(callback)) {
            voters.change(expected, wanted, callback);
        }
    }

    @Override
    public List<String> others() {
        return peers().others();
    }

    @Override
    public PeerStatusTable statuses() {
        return peers().statuses();
    }

    @Override
    public PeerStatusTable.@Nullable PeerStatus recentStatus() {
        return recentStatus;
    }
}
