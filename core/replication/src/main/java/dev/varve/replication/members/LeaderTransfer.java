package dev.varve.replication.members;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.raft.Transfers;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves leadership away from this node when it stops, when its disk fills up or is slow, or when the other nodes cannot
 * connect to it. They could then forward no write to it.
 *
 * <p>Unless it stops, it does so only if the other nodes are a majority without it. Elections and writes both need a
 * majority, so nothing would be gained if this node had to be part of it.
 *
 * <p>If a successor does not take over, the cluster has no leader for an election timeout. Therefore the next attempt
 * comes after a pause.
 *
 * <p>Thread-safe.
 */
public final class LeaderTransfer {

    private static final Logger logger = LoggerFactory.getLogger(LeaderTransfer.class);
    private static final long LOOK_MILLIS = 500;

    /** The pause after an attempt, in election timeouts. */
    private static final long PAUSE_TIMEOUTS = 20;

    /** Pause before the next attempt if members are being changed, which usually takes a moment. */
    private static final long BUSY_MILLIS = 20;

    /** With less space for log than this, the leader hands over, before it has to refuse puts. */
    private static final long LEAST_ROOM_BYTES = 64 << 20;

    /**
     * The successor's disk must have this many times as much space. Otherwise leadership would wander while all disks
     * fill up.
     */
    private static final int ROOM_FACTOR = 4;

    private final ReplicaNode replica;
    private final Store store;
    private final PeerStatusTable statuses;
    private final KnownMembers known;
    private final RaftTransport transport;
    private final Executor blocking;
    private final Ticker ticker;
    private final SyncLatency syncs;
    private final LogSpace space;
    private final SlowDisk slowDisk = new SlowDisk();

    /** True while a thread checks the disks. That thread owns {@link #absences} and {@link #notBeforeNanos}. */
    private final AtomicBoolean checking = new AtomicBoolean();

    private final Absences absences;

    /** The beginning of each line in the log: the shard, or nothing for the root. */
    private final String group;

    private long notBeforeNanos;
    private volatile boolean closed;

    /**
     * @param space updated at each check
     * @param syncs the fsync times of this node's log
     * @param blocking runs tasks that may block
     */
    public LeaderTransfer(
            ReplicaNode replica,
            Store store,
            PeerStatusTable statuses,
            KnownMembers known,
            RaftTransport transport,
            LogSpace space,
            SyncLatency syncs,
            Executor blocking,
            Ticker ticker) {
        this.replica = replica;
        this.store = store;
        this.statuses = statuses;
        this.known = known;
        this.transport = transport;
        this.syncs = syncs;
        this.blocking = blocking;
        this.ticker = ticker;
        this.space = space;
        String prefix = transport.logPrefix();
        this.group = prefix;
        this.absences =
                new Absences(words -> logger.warn("{}{}", prefix, words), words -> logger.info("{}{}", prefix, words));
        this.notBeforeNanos = ticker.nanos();
    }

    /** Starts the regular checks. */
    public void start() {
        transport.repeat(() -> closed, LOOK_MILLIS, () -> blocking.execute(this::check));
    }

    private void check() {
        if (!checking.compareAndSet(false, true)) {
            return;
        }
        try {
            space.look();
            RaftConfiguration members = known.members();
            boolean leads = replica.leadingTerm() != 0 && !replica.waitsForSpace();
            if (leads) {
                absences.look(statuses.unreachable(members), ticker.nanos());
            } else {
                absences.forget();
            }
            moveIfOthersDoBetter(leads, members.voters());
        } finally {
            checking.set(false);
        }
    }

    private void moveIfOthersDoBetter(boolean leads, List<String> voters) {
        boolean may = leads && statuses.canDoWithoutThis(voters);
        long now = ticker.nanos();
        long own = syncs.p99Micros();
        long others = statuses.othersSyncMicros(voters);
        boolean slow = slowDisk.look(may, own, others, now);
        if (!may || now - notBeforeNanos < 0) {
            return;
        }
        long room = store.needsSpace() ? 0 : LogSpace.reportedRoom(store);
        // The part of one shard among many is small long before the disk is full.
        if (room == 0 || (room < LEAST_ROOM_BYTES && store.state().log().space().isFillingUp())) {
            move(statuses.successor(voters, ROOM_FACTOR * room), "the disk of this node is nearly full");
        } else if (statuses.isReachedByNone(voters)) {
            move(statuses.successor(voters), "the other nodes cannot connect to this one. Check its --raft port");
        } else if (slow) {
            slowDisk.goes(now);
            move(
                    statuses.fastest(voters),
                    "the disk is slow: the slowest of a hundred fsyncs takes " + own / 1000 + " ms, on other nodes "
                            + others / 1000 + " ms");
        }
    }

    /**
     * Transfers leadership if this node has it, and waits until another node leads. A transfer may fail because members
     * are being changed, or because the successor does not take over. It is then tried again, unless all other voters
     * have gone. A node that has lost its connections to all of them makes no attempt.
     *
     * @param attempts the maximum number of successors that do not take over
     * @param attemptMillis the time limit for each of them
     */
    public void now(int attempts, long attemptMillis) {
        if (replica.leadingTerm() == 0
                || otherVoters().noneMatch(node -> transport.trouble(node).isEmpty())) {
            return;
        }
        long end = ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(attempts * attemptMillis);
        StoreException trouble;
        boolean alone;
        do {
            alone = othersAreGone();
            // This node may have lost leadership before another node has won: an election can outlast an attempt.
            trouble = replica.leadingTerm() == 0 ? null : toAny(Transfers.SHUTDOWN);
            awaitOther(trouble == null ? attemptMillis : BUSY_MILLIS);
            if (anotherLeads()) {
                return;
            }
        } while (end - ticker.nanos() > 0 && !(alone && othersAreGone()));
        logger.info(
                "{}no other node has taken over leadership{}",
                group,
                trouble == null ? "" : ": " + trouble.getMessage());
    }

    private boolean anotherLeads() {
        String leader = replica.leader();
        return leader != null && !leader.equals(transport.identity().node());
    }

    private boolean othersAreGone() {
        return otherVoters().allMatch(statuses::isGone);
    }

    private Stream<String> otherVoters() {
        return known.members().voters().stream()
                .map(MessageIds::node)
                .filter(node -> !node.equals(transport.identity().node()));
    }

    /**
     * Transfers leadership to another node that can lead. Returns why that was not attempted, or null. JRaft's own
     * choice may be a dead node, so it is used only if no suitable successor is known.
     */
    public @Nullable StoreException toAny(String reason) {
        return replica.changes().transfer(statuses.successor(known.members().voters()), reason);
    }

    /**
     * Transfers leadership to a voter that reports no hindrance, if there is one. For a leader that decides nothing, so
     * it does not pause between attempts.
     */
    public void toUnhindered(String reason) {
        String successor = statuses.unhinderedSuccessor(known.members().voters());
        if (successor != null && replica.changes().transfer(successor, reason) == null) {
            logger.info("{}transferring leadership to '{}': {}", group, successor, reason);
        }
    }

    private synchronized void awaitOther(long timeoutMillis) {
        long end = ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
        try {
            for (long left = end - ticker.nanos(); left > 0 && !anotherLeads(); left = end - ticker.nanos()) {
                wait(TimeUnit.NANOSECONDS.toMillis(left) + 1);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Called when a node becomes leader. */
    public synchronized void led() {
        notifyAll();
    }

    private void move(@Nullable String successor, String reason) {
        if (successor == null) {
            return;
        }
        notBeforeNanos = ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(PAUSE_TIMEOUTS * replica.electionMillis());
        logger.warn("{}transferring leadership to '{}': {}", group, successor, reason);
        StoreException trouble = replica.changes().transfer(successor, reason);
        if (trouble != null) {
            logger.warn("{}cannot transfer leadership to '{}': {}", group, successor, trouble.getMessage());
        }
    }

    public void close() {
        closed = true;
    }
}
