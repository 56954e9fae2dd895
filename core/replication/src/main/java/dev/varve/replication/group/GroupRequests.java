package dev.varve.replication.group;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.Replica;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.KeyExpiry;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.OverdueKeys;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.SequencerLimits;
import dev.varve.sequencer.SequencerMemory;
import dev.varve.sequencer.SequencerStats;
import dev.varve.sequencer.StoredState;
import dev.varve.sequencer.SystemRows;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.collections.StoredCounts;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.DoubleSupplier;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The data that all members share: any node takes writes and linearizable reads, whichever node leads. Thread-safe.
 *
 * <p>The {@link CommandRouter} sends a write to the leader. There it passes the {@link WriteThrottle}, the
 * {@link WriteSequencer} decides it, and the {@link RaftProposer} of the leader's term puts it into the log. A read
 * waits for a round of {@link ReadRounds}, and is then answered from this node's own store.
 */
public final class GroupRequests {

    private static final Logger logger = LoggerFactory.getLogger(GroupRequests.class);

    private final Store store;
    private final ReplicaNode replica;
    private final RaftTransport transport;
    private final Environment environment;
    private final long readMillis;
    private final Supplier<@Nullable String> leader;
    private final RaftProposer.Admission admission;
    private final RaftProposer.Watch watch;
    private final WriteThrottle throttle;
    private final WriteSequencer sequencer;
    private final SequencerMemory memory;
    private final ReadRounds rounds;
    private final ReadRounds leaseRounds;
    private final ReadRounds timeRounds;
    private final OverdueKeys overdue;
    private final StoredCounts counts;
    private final LeaderSequencer decisions;
    private final WaitingRoom room;
    private final CommandRouter router;
    private final ForwardedCommands forwarded;

    /** The leader before the current one. Used by one event of Raft after the other. */
    private @Nullable String lastLeader;

    /**
     * Creates the writes and reads of a member. Nothing is written before {@link #leading} or {@link #ledBy}.
     *
     * @param readMillis the time after which a round of reads is repeated, and the deadlines of its reads are checked
     * @param leader returns the leader's name, or null if it is unknown
     * @param admission decides whether there is space for a write
     * @param watch observes how long entries take
     * @param replicaDebt returns how far the other replicas are behind; see {@link WriteThrottle}
     * @param users returns the users of the root, whose rights the leader checks
     * @param usersRevision returns the revision of the root up to which this node has the users
     * @param coldReads runs reads of the sequencer that may wait for the disk
     */
    public GroupRequests(
            Store store,
            ReplicaNode replica,
            RaftTransport transport,
            Peers peers,
            ForwardingTurns turns,
            Environment environment,
            long readMillis,
            Supplier<@Nullable String> leader,
            RaftProposer.Admission admission,
            RaftProposer.Watch watch,
            DoubleSupplier replicaDebt,
            Supplier<Users> users,
            LongSupplier usersRevision,
            EncodedOperation.Decoder decoder,
            Executor coldReads) {
        this.store = store;
        this.replica = replica;
        this.transport = transport;
        this.environment = environment;
        this.readMillis = readMillis;
        this.leader = leader;
        this.admission = admission;
        this.watch = watch;
        this.throttle = new WriteThrottle(
                store.state().pacer(), replicaDebt, environment.ticker(), transport::scheduleOnWorker);
        this.overdue = OverdueKeys.ofMember(store);
        StoredState state = new StoredState(store, users);
        this.counts = state.counts();
        NodeResources resources = store.state().resources();
        this.memory =
                resources.shared(SequencerMemory.class, () -> new SequencerMemory(state, SequencerLimits.defaults()));
        this.sequencer = new WriteSequencer(state, GroupRequests::refuse, coldReads, memory);
        this.rounds = rounds(false);
        this.leaseRounds = rounds(true);
        this.decisions = new LeaderSequencer(
                sequencer, rounds, replica::leadingTerm, this::proposer, throttle, environment.ticker());
        this.room = resources.shared(WaitingRoom.class, () -> new WaitingRoom(resources::isShared));
        this.router = router(
                new Ways(transport, turns, ValueLimits.of(store.options()).writeBytesMax()));
        TimeRounds time = new TimeRounds(
                overdue, decisions, peers, transport.shard(), leader, answer -> replica.readIndex(false, answer));
        this.timeRounds = new ReadRounds(time, readMillis, environment.ticker(), transport::schedule);
        sequencer.expiry().start();
        sequencer.sweeper().start();
        transport.handle(MessageIds.TIME, TimeRounds.CALL.handledBy(_ -> time.log()));
        this.forwarded = new ForwardedCommands(decisions, usersRevision, transport::schedule, decoder);
        forwarded.onLargeArrival(turns::arrived);
        transport.limitApart(MessageIds.FORWARD);
        transport.handle(MessageIds.FORWARD, forwarded::asked);
        transport.handle(MessageIds.PROGRESS, forwarded::askedForProgress);
    }

    private CommandRouter router(CommandRouter.Ways ways) {
        return new CommandRouter(
                ways, environment.ticker(), environment.random().nextLong(), environment.heapBytes(), room);
    }

    /** Returns the router of this group. */
    public CommandRouter router() {
        return router;
    }

    /** Creates a router for a shard. It shares the memory of this node's routers, and outlives this group. */
    public CommandRouter routerOfShard(CommandRouter.Ways ways) {
        room.share();
        return router(ways);
    }

    /** Returns how long a former leader may still take to answer. */
    public long answerMillis() {
        return Math.max(readMillis, replica.electionMillis());
    }

    /** Returns whether this node leads, and its sequencer decides commands. */
    public boolean decides() {
        return decisions.isBegun();
    }

    /** Returns whether the commands of this node should go to its own sequencer. */
    public boolean leadsHere() {
        return decides() && !replica.waitsForSpace();
    }

    private static PreparedWrite refuse(
            WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback) {
        return () -> callback.completed(-1, LeaderSequencer.notLeading());
    }

    private ReadRounds rounds(boolean lease) {
        return new ReadRounds(
                answer -> replica.readIndex(lease, answer), readMillis, environment.ticker(), transport::schedule);
    }

    /** Creates the proposer for a term in which this node leads. */
    private RaftProposer proposer(long term) {
        return new RaftProposer(
                store.writer()::encode,
                admission,
                (writes, callback) -> replica.propose(term, writes, callback),
                environment.ticker(),
                watch,
                throttle::charge);
    }

    /** Returns what holds back writes while this node leads. */
    public WriteThrottle throttle() {
        return throttle;
    }

    /** The routes of commands from this node. */
    private final class Ways extends Forwarding {

        Ways(RaftTransport transport, ForwardingTurns turns, int writeBytesMax) {
            super(transport, turns, writeBytesMax);
        }

        /** A leader of 0.6.0 would accept new formats at any level, so commands wait here until the root has risen. */
        @Override
        public @Nullable String leader() {
            String node = leader.get();
            return transport.identity().node().equals(node) || isBelowBase() ? null : node;
        }

        @Override
        public StoreException explain(StoreException failure) {
            return isBelowBase() && leader.get() != null ? BaseLevel.refusal() : failure;
        }

        private boolean isBelowBase() {
            return transport.shard() == 0 && store.state().clusterLevel() < ClusterLevel.BASE;
        }

        @Override
        public boolean leadsHere() {
            return GroupRequests.this.leadsHere();
        }

        @Override
        public void decide(Command command, long deadlineNanos, Consumer<Outcome> callback) {
            decisions.decide(command, deadlineNanos, callback);
        }
    }

    /**
     * Called when this node leads in a term; see {@link ReplicaNode.Listener#leading}.
     *
     * @param first see {@link LeaderSequencer#begin}
     */
    public void leading(long term, Runnable first) {
        decisions.begin(term, first, () -> {
            logger.info(
                    "{}node '{}' leads in term {}",
                    transport.logPrefix(),
                    transport.identity().node(),
                    term);
            router.leaderChanged();
        });
    }

    /** Called when this node no longer leads. */
    public void following() {
        decisions.end();
    }

    /** Called when a node, perhaps this one, becomes leader. */
    public void ledBy(String node) {
        String before = lastLeader;
        lastLeader = node;
        if (before != null && !before.equals(node)) {
            transport.schedule(() -> giveUpForwardedTo(before), answerMillis());
        }
        router.leaderChanged();
    }

    /** A frozen leader would answer late, and then only that the outcome is unknown. */
    private void giveUpForwardedTo(String before) {
        if (!before.equals(replica.leader())) {
            router.giveUpForwardedTo(before);
        }
    }

    /** Submits a command; see {@link Replica#submit}. */
    public void submit(Command command, long deadlineNanos, Consumer<Outcome> callback) {
        router.submit(command, deadlineNanos, callback);
    }

    /** Decides a command on this node. The command fails if this node does not lead. */
    public void decide(Command command, Consumer<Outcome> callback) {
        decisions.decide(command, callback);
    }

    /** Decides a command of a client on this node, whose revision must exceed a floor. */
    public void decide(Command command, long floor, long deadlineNanos, Consumer<Outcome> callback) {
        exceed(floor);
        decisions.decide(command, deadlineNanos, callback);
    }

    /** Lets every later write of a shard exceed a revision. */
    public void exceed(long floor) {
        if (floor > 0) {
            sequencer.exceed(floor);
        }
    }

    /** See {@link ReplicaNode#stampBy}. */
    public void stampBy(LongSupplier clock) {
        replica.stampBy(clock);
    }

    /** Returns whether this node's store is new enough now; see {@link Replica#isCurrent}. */
    public boolean isCurrent(Consistency consistency) {
        return consistency == Consistency.STALE || (consistency == Consistency.LEASE && replica.isCurrentByLease());
    }

    /** Waits until this node's store is new enough; see {@link Replica#awaitCurrent}. */
    public void awaitCurrent(Consistency consistency, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        switch (consistency) {
            case STALE -> callback.accept(null);
            case LEASE -> leaseRounds.await(deadlineNanos, offLoop(callback));
            case LINEARIZABLE -> rounds.await(deadlineNanos, offLoop(callback));
        }
    }

    private Consumer<@Nullable StoreException> offLoop(Consumer<@Nullable StoreException> callback) {
        return callback instanceof QuickCallback
                ? callback
                : failure -> transport.offLoop(() -> callback.accept(failure));
    }

    /**
     * Returns the sequencer for {@link WriteSequencer#shard}. Called once, before this node first leads. Forwarded
     * commands of a shard then carry their floors.
     */
    public WriteSequencer sequencerForShard() {
        if (store.state().shard() != 0) {
            forwarded.ofShard(this::exceed, store.state()::partSteps);
        }
        return sequencer;
    }

    /** Makes one ReadIndex round, and reports whether it has succeeded. */
    public void readIndex(Consumer<Boolean> succeeded) {
        rounds.await(environment.ticker().nanos(), failure -> succeeded.accept(failure == null));
    }

    /** See {@link WriteSequencer#onRangeDelete}. */
    public void onRangeDelete(BiConsumer<Sender, List<KeyRange>> listener) {
        sequencer.onRangeDelete(listener);
    }

    /** See {@link WriteSequencer#allowValuesBy}. */
    public void allowValuesBy(IntConsumer way) {
        sequencer.allowValuesBy(way);
    }

    /** Returns the counts for ranks, which readers share with the writes. */
    public StoredCounts counts() {
        return counts;
    }

    /** Returns what hides overdue keys from readers. */
    public OverdueKeys overdue() {
        return overdue;
    }

    /** Waits until this node has applied the present time of the leader; see {@link Replica#awaitTime}. */
    public void awaitTime(long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        timeRounds.await(deadlineNanos, offLoop(callback));
    }

    /** See {@link Replica#roundNanos}. */
    public long roundNanos() {
        return rounds.readNanos();
    }

    /** See {@link Replica#groupWaits}. */
    public GroupWaits waits(long fromNanos, long toNanos) {
        return new GroupWaits(
                decisions.following().during(fromNanos, toNanos),
                decisions.entriesInFlight(fromNanos, toNanos),
                rounds.waits(fromNanos, toNanos)
                        .or(leaseRounds.waits(fromNanos, toNanos))
                        .or(timeRounds.waits(fromNanos, toNanos)));
    }

    /** Returns the statistics of this node's sequencer. */
    public SequencerStats sequencerStats() {
        return sequencer.stats();
    }

    /** Returns what deletes the expired keys of this replica. */
    public KeyExpiry expiry() {
        return sequencer.expiry();
    }

    /** Fails all waiting writes and reads, and every later one. */
    public void close() {
        expiry().close();
        sequencer.sweeper().close();
        router.close();
        rounds.close();
        leaseRounds.close();
        timeRounds.close();
        decisions.end();
        sequencer.leave();
        counts.clear();
    }

    /** See {@link SequencerMemory#usedBytes}. */
    public long nodeBytesInFlight() {
        return memory.usedBytes();
    }
}
