package dev.varve.replication.members;

import dev.varve.replication.members.NodeObserver.MemberEvent;
import dev.varve.replication.messages.GrowingPause;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.operations.ValueLimitRow;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The answering side of the {@code JoinProtocol}. Every node answers, and the leader decides.
 *
 * <p>The leader adds one node at a time. It first brings the node up to date, and then lets it vote, unless it is a
 * learner. Meanwhile JRaft changes no other members and does not transfer leadership. Therefore a node that needs more
 * than the log has fetches a checkpoint first. A node that returns with an empty directory is a new member, and
 * replaces its old one.
 *
 * <p>Thread-safe.
 */
public final class JoinAdmission {

    private static final Logger logger = LoggerFactory.getLogger(JoinAdmission.class);

    /** The leader's first pause after it could not add a node. Each further pause is twice as long. */
    private static final long ATTEMPT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private static final long ATTEMPT_NANOS_MAX = TimeUnit.SECONDS.toNanos(10);

    /** In this time, members ask each other for their status several times. */
    private static final long RECENT_NANOS = TimeUnit.MILLISECONDS.toNanos(1500);

    /** Further voters would slow down a sharded root, and add little safety. So further nodes join as learners. */
    public static final int SHARDED_VOTERS_MAX = 5;

    private final ReplicaNode replica;
    private final RaftTransport transport;
    private final KnownMembers known;
    private final String own;
    private final MemberRegister register;
    private final MemberEvents events;
    private final PeerAddressBook addresses;
    private final PeerStatusTable statuses;
    private final Executor blocking;
    private final Ticker ticker;

    /** The last newcomer of each node, by the node's name. */
    private final Map<String, Newcomer> newcomers = new ConcurrentHashMap<>();

    private final AtomicBoolean admitting = new AtomicBoolean();
    private volatile BooleanSupplier held = () -> false;

    /**
     * @param own the address that this node reports to others; empty if it does not know it
     * @param register tells which nodes may join
     * @param addresses the addresses of the other nodes
     * @param statuses the status reports of the other nodes
     * @param blocking runs tasks that may block
     */
    public JoinAdmission(
            ReplicaNode replica,
            RaftTransport transport,
            KnownMembers known,
            String own,
            MemberRegister register,
            MemberEvents events,
            PeerAddressBook addresses,
            PeerStatusTable statuses,
            Executor blocking,
            Ticker ticker) {
        this.replica = replica;
        this.transport = transport;
        this.known = known;
        this.own = own;
        this.register = register;
        this.events = events;
        this.addresses = addresses;
        this.statuses = statuses;
        this.blocking = blocking;
        this.ticker = ticker;
        transport.handle(MessageIds.JOIN, this::asked);
    }

    /** Called when the members have changed. */
    public void membersChanged() {
        newcomers.clear();
    }

    /** Adds no node while a condition holds. The condition must not block. */
    public void holdWhile(BooleanSupplier condition) {
        held = condition;
    }

    /** Returns whether a node is being added, or the level is being raised. */
    public boolean isAdmitting() {
        return admitting.get();
    }

    /** Stops adding nodes until {@link #resume}. Returns false if a node is being added now. */
    public boolean pause() {
        return admitting.compareAndSet(false, true);
    }

    public void resume() {
        admitting.set(false);
    }

    /** Returns why the leader refuses a node that cannot read the level of the cluster. */
    public static String tooOld(String node, int reads, int has) {
        return "node '" + node + "' needs a newer Varve: it can read clusters up to level " + reads
                + ", and this one has level " + has + "; run version " + ClusterView.BUILD
                + " on it, as the leader does, or a later one";
    }

    /**
     * Answers whether the node must fetch a checkpoint first, and why it is refused. Both are empty if neither applies,
     * or another node decides. Any node reports the members' addresses, so that the asking node finds the leader.
     */
    private void asked(String from, byte[] body, CallHandler.Reply reply) {
        JoinProtocol.Request request = JoinProtocol.Request.decode(body);
        String joining = request.member();
        String address = request.address();
        boolean behind = false;
        String words = "";
        boolean honest = MessageIds.node(joining).equals(from);
        int epoch = replica.epoch();
        boolean outdated = request.lastIndex() > 0 && request.epoch() < epoch;
        Newcomer newcomer =
                !honest || outdated || request.wasMember() || known.isMember(joining) ? null : newcomer(from, joining);
        if (!honest) {
            words = "a node may only ask for itself";
        } else if (outdated) {
            words = "the root was recovered without node '" + from + "', which must fetch it again";
        } else if (replica.leadingTerm() != 0
                && request.level() < replica.state().clusterLevel()) {
            words = tooOld(from, request.level(), replica.state().clusterLevel());
        } else if (replica.leadingTerm() != 0 && newcomer != null && request.valueBytes() < valueBytes()) {
            words = "node '" + from + "' has memory for values of " + request.valueBytes()
                    + " bytes, but those of the cluster may have " + valueBytes()
                    + "; start it with a larger --memory, or with --max-value-bytes " + valueBytes();
        } else if (newcomer != null && newcomer.isSecond()) {
            words = "node '" + from + "' runs already, at " + addresses.words(from)
                    + "; stop it there, or start this one with another --node-id";
            tellNamesake(from, joining, address);
        } else if (replica.leadingTerm() != 0 && !known.isMember(joining)) {
            behind = request.lastIndex() + 1 < replica.state().log().firstIndex();
            if (!address.isEmpty() && newcomer != null && newcomer.isCertain()) {
                addresses.learn(from, address, blocking);
            }
            words = decide(from, joining, request.wasMember(), behind, request.expectedBy(), newcomer);
        } else if (replica.leadingTerm() != 0
                && known.members().voters().size() == 1
                && known.members().learners().contains(joining)
                && request.lastIndex() >= replica.state().log().lastIndex()
                && register.isLoaded(from)) {
            // The learner restarted beside the only voter. JRaft considers its log applied until more is committed.
            repeat(from, register.asLearner(register.standingNow(from)));
        }
        String trouble = newcomer == null ? "" : newcomer.trouble;
        reply.answer(new JoinProtocol.Answer(
                        behind && words.isEmpty(),
                        words,
                        addressesOfMembers(),
                        addresses.isExpected(from),
                        trouble,
                        epoch)
                .encode());
    }

    private int valueBytes() {
        return ValueLimitRow.read(replica.state());
    }

    private Map<String, String> addressesOfMembers() {
        RaftConfiguration members = known.members();
        Map<String, String> found = new TreeMap<>();
        for (List<String> ids : List.of(members.voters(), members.learners())) {
            for (String id : ids) {
                String node = MessageIds.node(id);
                String address = node.equals(MessageIds.node(known.self())) ? own : addresses.told(node);
                if (address != null && !address.isEmpty()) {
                    found.put(node, address);
                }
            }
        }
        return found;
    }

    /** A process that is no member and asks to become one. */
    private final class Newcomer {

        private final String id;
        private final long sinceNanos = ticker.nanos();
        private final GrowingPause attempts = new GrowingPause(ticker, ATTEMPT_NANOS, ATTEMPT_NANOS_MAX);

        /** Why the last attempt to add it failed, or empty. */
        private volatile String trouble = "";

        Newcomer(String id) {
            this.id = id;
        }

        /** Returns the current member of its node, which it would replace; null if there is none. */
        private @Nullable String predecessor() {
            return KnownMembers.member(known.members(), MessageIds.node(id));
        }

        /** Returns whether the member of its node still runs: then this is a second process, no successor. */
        boolean isSecond() {
            String before = predecessor();
            return before != null && statuses.heardSince(before, sinceNanos);
        }

        /** Returns whether it started to ask so recently that some members may not have answered a question since. */
        boolean isRecent() {
            return ticker.nanos() - sinceNanos < RECENT_NANOS;
        }

        /** Returns whether it would be known by now if this were a second process. */
        boolean isCertain() {
            return predecessor() == null || !isRecent();
        }
    }

    /** Returns the newcomer with this id. Remembers only the last one for each name. */
    private Newcomer newcomer(String node, String joining) {
        return newcomers.compute(
                node, (name, last) -> last != null && last.id.equals(joining) ? last : new Newcomer(joining));
    }

    private void tellNamesake(String node, String joining, String address) {
        byte[] body = new JoinProtocol.Namesake(joining, address).encode();
        transport.call(node, MessageIds.NAMESAKE, body, JoinProtocol.ANSWER_MILLIS, new CallCallback() {
            @Override
            public void answered(byte[] answer) {}

            @Override
            public void failed(boolean unsent, String why) {
                // The next request of the other process gets the answer again.
            }
        });
    }

    /**
     * Decides on the leader whether a node may join. Returns why not, or empty.
     *
     * @param expects a member that has the node among its {@code --peers}, according to the node; or empty
     */
    private String decide(
            String node,
            String joining,
            boolean wasMember,
            boolean behind,
            String expects,
            @Nullable Newcomer newcomer) {
        MemberRegister.Standing standing;
        try {
            standing = register.standing(node);
        } catch (IOException e) {
            return "the leader cannot read whether node '" + node + "' may join: " + e.getMessage();
        }
        // Either it was taken out in order to get or lose its vote, and does not know that yet; or it was removed.
        boolean changesVote = standing == MemberRegister.Standing.VOTER
                || standing == MemberRegister.Standing.SPARE
                || (standing == MemberRegister.Standing.LEARNER
                        && replica.state().isSharded());
        boolean returns = changesVote && !known.hasMember(node);
        if (standing == MemberRegister.Standing.REMOVED || (wasMember && !returns)) {
            return JoinProtocol.removed(node);
        }
        if (standing == null && !addresses.isExpected(node) && !known.hasMember(node) && !known.hasMember(expects)) {
            if (newcomer != null && newcomer.isRecent()) {
                return ""; // It may not know yet which member expects it.
            }
            return "node '" + node + "' is not among the peers of a member; run 'varve cluster add " + node + "'";
        }
        boolean due = newcomer == null || newcomer.isCertain();
        if (!behind && due && isConnected(node, newcomer) && admitting.compareAndSet(false, true)) {
            if (held.getAsBoolean()) { // Checked only now, so that the holder sees every admission that it has missed.
                admitting.set(false);
                if (newcomer != null) {
                    newcomer.trouble = "shards are being enabled";
                }
            } else if (newcomer == null || newcomer.attempts.tryBegin()) {
                boolean surplus = replica.state().isSharded() && isSurplusVoter(known.members(), node);
                admit(node, joining, surplus ? register.asLearner(standing) : standing, wasMember, newcomer);
            } else {
                admitting.set(false);
            }
        }
        return "";
    }

    /** Returns whether a sharded root has enough voters without a node. A voter that lost its disk stays one. */
    public static boolean isSurplusVoter(RaftConfiguration members, String node) {
        return members.voters().size() >= SHARDED_VOTERS_MAX && KnownMembers.member(members.voters(), node) == null;
    }

    /** Connects first, because JRaft gives up an unconnected node, and holds the lock of its own node meanwhile. */
    private boolean isConnected(String node, @Nullable Newcomer newcomer) {
        boolean connected = transport.connect(node);
        if (!connected && newcomer != null) {
            String trouble = transport.trouble(node);
            newcomer.trouble = addresses.resolve(node) == null
                    ? "the leader does not know its address"
                    : trouble.isEmpty()
                            ? ""
                            : "the leader cannot reach it at " + addresses.words(node) + ": " + trouble;
        }
        return connected;
    }

    private void admit(
            String node,
            String joining,
            MemberRegister.@Nullable Standing standing,
            boolean wasMember,
            @Nullable Newcomer newcomer) {
        logger.info("taking in {}", joining);
        boolean votes = standing != MemberRegister.Standing.LEARNER && standing != MemberRegister.Standing.SPARE;
        Runnable begun = () -> repeat(node, standing);
        replica.changes().admit(joining, votes, () -> transport.connect(node), begun, trouble -> {
            admitting.set(false);
            if (trouble != null) {
                logger.info("{} was not taken in, and asks again: {}", joining, trouble.getMessage());
                if (newcomer != null) {
                    newcomer.trouble = String.valueOf(trouble.getMessage());
                }
            } else if (!wasMember) {
                events.made(votes ? MemberEvent.JOINED_AS_VOTER : MemberEvent.JOINED_AS_LEARNER, node);
            } else if (votes) { // It was taken out in order to get its vote.
                events.made(MemberEvent.PROMOTED, node);
            }
        });
    }

    /** Writes the standing of a node again, also if it has none, so that the log has an entry to send to it. */
    private void repeat(String node, MemberRegister.@Nullable Standing standing) {
        register.set(node, standing, failure -> {});
    }
}
