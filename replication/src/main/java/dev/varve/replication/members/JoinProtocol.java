package dev.varve.replication.members;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.GrowingPause;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.format.ClusterLevel;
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
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Makes nodes members of the cluster. A node asks all others until it sees itself among the members. The leader adds
 * one node at a time. It first brings the node up to date, and then lets it vote, unless it is a learner. Meanwhile
 * JRaft changes no other members and does not transfer leadership. Therefore a node that needs more than the log has
 * fetches a checkpoint first. A node that returns with an empty directory is a new member, and replaces its old one.
 *
 * <p>Thread-safe.
 */
public final class JoinProtocol {

    private static final Logger logger = LoggerFactory.getLogger(JoinProtocol.class);
    private static final long ASK_MILLIS = 200;
    private static final long ANSWER_MILLIS = 2000;

    /** The leader's first pause after it could not add a node. Each further pause is twice as long. */
    private static final long ATTEMPT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private static final long ATTEMPT_NANOS_MAX = TimeUnit.SECONDS.toNanos(10);

    /** The first pause of a refused node before it asks again. Each further pause is twice as long. */
    private static final long REFUSED_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private static final long REFUSED_NANOS_MAX = TimeUnit.SECONDS.toNanos(5);
    private static final long WARN_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final long WARN_NANOS_MAX = TimeUnit.HOURS.toNanos(1);

    /** In this time, members ask each other for their status several times. */
    private static final long RECENT_NANOS = TimeUnit.MILLISECONDS.toNanos(1500);

    static final RaftConfiguration NONE = new RaftConfiguration(List.of(), List.of(), List.of(), List.of());

    private final ReplicaNode replica;
    private final RaftTransport transport;
    private final String member;
    private final MemberRegister register;
    private final Consumer<String> onBehind;
    private final PeerAddressBook addresses;
    private final PeerStatusTable statuses;
    private final Executor blocking;
    private final Ticker ticker;
    private final String own;
    private final GrowingPause askPause;
    private final GrowingPause refusalWarnings;
    private final GrowingPause namesakeWarnings;

    /** The last newcomer of each node, by the node's name. */
    private final Map<String, Newcomer> newcomers = new ConcurrentHashMap<>();

    private final AtomicBoolean admitting = new AtomicBoolean();
    private volatile RaftConfiguration members = NONE;
    private volatile @Nullable Refusal refusal;

    /** Why the leader failed to add this node at its last attempt, or null. */
    private volatile @Nullable String delay;

    /** A member that has this node among its {@code --peers}, or empty. */
    private volatile String expectedBy = "";

    /** True once this process has been a member under a leader. Its removal is then a normal operation. */
    private volatile boolean hasServed;

    private volatile boolean closed;

    /**
     * @param member the id of this node as a member
     * @param own the address that this node reports to others; empty if it does not know it
     * @param register tells which nodes may join
     * @param addresses the addresses of the other nodes
     * @param statuses the status reports of the other nodes
     * @param blocking runs tasks that may block
     * @param onBehind receives, repeatedly, a leader that lacks entries which this node needs in order to join
     */
    public JoinProtocol(
            ReplicaNode replica,
            RaftTransport transport,
            String member,
            String own,
            MemberRegister register,
            PeerAddressBook addresses,
            PeerStatusTable statuses,
            Executor blocking,
            Ticker ticker,
            Consumer<String> onBehind) {
        this.replica = replica;
        this.transport = transport;
        this.member = member;
        this.register = register;
        this.onBehind = onBehind;
        this.own = own;
        this.addresses = addresses;
        this.statuses = statuses;
        this.blocking = blocking;
        this.ticker = ticker;
        this.askPause = new GrowingPause(ticker, REFUSED_NANOS, REFUSED_NANOS_MAX);
        this.refusalWarnings = new GrowingPause(ticker, WARN_NANOS, WARN_NANOS_MAX);
        this.namesakeWarnings = new GrowingPause(ticker, WARN_NANOS, WARN_NANOS_MAX);
        transport.handle(MessageIds.JOIN, this::asked);
        transport.handle(MessageIds.NAMESAKE, this::toldOfNamesake);
    }

    /** Starts to ask to join whenever that is needed. */
    public void start() {
        transport.repeat(() -> closed, ASK_MILLIS, this::askIfNeeded);
    }

    /** Asks to join if needed. A member that finds no leader also asks, because it may have been removed. */
    private void askIfNeeded() {
        boolean wanted = !isMember() || replica.leader() == null || isIncompleteLearner();
        if (wanted && (refusal == null || askPause.tryBegin())) {
            for (String peer : addresses.names()) {
                if (!peer.equals(MessageIds.node(member))) {
                    ask(peer);
                }
            }
        }
    }

    /** Returns whether this node is a learner that has not applied all of its log. */
    private boolean isIncompleteLearner() {
        return members.learners().contains(member)
                && replica.state().appliedIndex() < replica.state().log().lastIndex();
    }

    public void close() {
        closed = true;
    }

    /** Called when the members have changed. */
    public void members(RaftConfiguration now) {
        members = now;
        newcomers.clear();
        if (isMember()) {
            accepted();
        }
    }

    public RaftConfiguration members() {
        return members;
    }

    public boolean isMember() {
        return isMember(member);
    }

    /** Returns whether this node stays a member even if the current change fails, as it may with its leader. */
    public boolean isSettled() {
        RaftConfiguration now = members;
        return isMember()
                && (now.oldVoters().isEmpty()
                        || now.oldVoters().contains(member)
                        || now.oldLearners().contains(member));
    }

    private boolean isMember(String id) {
        return members.voters().contains(id) || members.learners().contains(id);
    }

    /** Returns whether a node has a member, voting or not. */
    boolean hasMember(String node) {
        return member(members, node) != null;
    }

    /** Returns the member of a node, voting or not; null if it has none. */
    static @Nullable String member(RaftConfiguration members, String node) {
        String voter = member(members.voters(), node);
        return voter != null ? voter : member(members.learners(), node);
    }

    /** Returns the member of a node among the given ids, or null. */
    static @Nullable String member(List<String> ids, String node) {
        return ids.stream()
                .filter(each -> MessageIds.node(each).equals(node))
                .findFirst()
                .orElse(null);
    }

    /** Stops adding nodes until {@link #resume}. Returns false if a node is being added now. */
    boolean pause() {
        return admitting.compareAndSet(false, true);
    }

    void resume() {
        admitting.set(false);
    }

    /** Called when a node, perhaps this one, becomes leader. Forgets the refusals of earlier leaders. */
    public void led() {
        accepted();
    }

    private void accepted() {
        if (isMember() && replica.leader() != null) {
            hasServed = true;
        }
        refusal = null;
        delay = null;
        askPause.reset();
    }

    /** Returns why the leader refuses to add this node, or null. */
    @Nullable
    public String refusal() {
        Refusal last = refusal;
        return last == null ? null : last.words();
    }

    /** The answer of a node that refuses this one. */
    private record Refusal(String by, String words) {}

    private void refused(String by, String words) {
        Refusal last = refusal;
        if (!words.isEmpty()) {
            if (last == null || (!words.equals(last.words()) && refusalWarnings.tryBegin())) {
                boolean expected = hasServed && words.equals(removed(MessageIds.node(member)));
                logger.atLevel(expected ? Level.INFO : Level.WARN)
                        .log("node '{}' refuses to add this node to the cluster: {}", by, words);
            }
            refusal = new Refusal(by, words);
        } else if (last != null && last.by().equals(by)) {
            refusal = null; // It was added, or another node decides now.
        }
    }

    /** Returns why the leader failed to add this node when it tried, or null. */
    @Nullable
    public String delay() {
        return delay;
    }

    private void ask(String peer) {
        byte[] body = new BodyWriter(128)
                .text(member)
                .u8(isSettled() ? 1 : 0)
                .i64(replica.state().log().lastIndex())
                .i32(ClusterLevel.HIGHEST)
                .text(own)
                .text(expectedBy)
                .bytes();
        transport.call(peer, MessageIds.JOIN, body, ANSWER_MILLIS, new CallCallback() {
            @Override
            public void answered(byte[] answer) {
                BodyReader in = new BodyReader(answer);
                if (in.u8() != 0) {
                    onBehind.accept(peer);
                }
                refused(peer, in.text());
                PeerAddressBook.parse(in.textOr("")).forEach((node, address) -> {
                    // The address that a node reports itself takes precedence while it is reachable.
                    if (addresses.told(node) == null || !transport.trouble(node).isEmpty()) {
                        addresses.learn(node, address, blocking);
                    }
                });
                if (in.u8Or(0) != 0) {
                    expectedBy = peer;
                }
                String trouble = in.textOr("");
                if (!trouble.isEmpty()) {
                    delay = trouble;
                }
            }

            @Override
            public void failed(boolean unsent, String why) {
                // This node soon asks again.
            }
        });
    }

    /**
     * Answers whether the node must fetch a checkpoint first, and why it is refused. Both are empty if neither applies,
     * or another node decides. Any node reports the members' addresses, so that the asking node finds the leader.
     */
    private void asked(String from, byte[] body, CallHandler.Reply reply) {
        BodyReader in = new BodyReader(body);
        String joining = in.text();
        boolean wasMember = in.u8() != 0;
        long lastIndex = in.i64();
        int level = in.i32Or(0);
        String address = in.textOr("");
        String expects = in.textOr("");
        boolean behind = false;
        String words = "";
        boolean honest = MessageIds.node(joining).equals(from);
        Newcomer newcomer = !honest || wasMember || isMember(joining) ? null : newcomer(from, joining);
        if (!honest) {
            words = "a node may only ask for itself";
        } else if (replica.leadingTerm() != 0 && level < replica.state().clusterLevel()) {
            words = LevelRaising.tooOld(from, level, replica.state().clusterLevel());
        } else if (newcomer != null && newcomer.isSecond()) {
            words = "node '" + from + "' runs already, at " + addresses.words(from)
                    + "; stop it there, or start this one with another --node-id";
            tellNamesake(from, joining, address);
        } else if (replica.leadingTerm() != 0 && !isMember(joining)) {
            behind = lastIndex + 1 < replica.state().log().firstIndex();
            if (!address.isEmpty() && newcomer != null && newcomer.isCertain()) {
                addresses.learn(from, address, blocking);
            }
            words = decide(from, joining, wasMember, behind, expects, newcomer);
        } else if (replica.leadingTerm() != 0
                && members.voters().size() == 1
                && members.learners().contains(joining)
                && lastIndex >= replica.state().log().lastIndex()) {
            // The learner restarted beside the only voter. JRaft considers its log applied until more is committed.
            repeat(from, MemberRegister.Standing.LEARNER);
        }
        reply.answer(new BodyWriter(128)
                .u8(behind && words.isEmpty() ? 1 : 0)
                .text(words)
                .text(PeerAddressBook.text(addressesOfMembers()))
                .u8(addresses.isExpected(from) ? 1 : 0)
                .text(newcomer == null ? "" : newcomer.trouble)
                .bytes());
    }

    private Map<String, String> addressesOfMembers() {
        Map<String, String> known = new TreeMap<>();
        for (List<String> ids : List.of(members.voters(), members.learners())) {
            for (String id : ids) {
                String node = MessageIds.node(id);
                String address = node.equals(MessageIds.node(member)) ? own : addresses.told(node);
                if (address != null && !address.isEmpty()) {
                    known.put(node, address);
                }
            }
        }
        return known;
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
            return member(members, MessageIds.node(id));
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
        byte[] body = new BodyWriter(64).text(joining).text(address).bytes();
        transport.call(node, MessageIds.NAMESAKE, body, ANSWER_MILLIS, new CallCallback() {
            @Override
            public void answered(byte[] answer) {}

            @Override
            public void failed(boolean unsent, String why) {
                // The next request of the other process gets the answer again.
            }
        });
    }

    private void toldOfNamesake(String from, byte[] body, CallHandler.Reply reply) {
        BodyReader in = new BodyReader(body);
        String other = in.text();
        String address = in.text();
        if (!other.equals(member) && namesakeWarnings.tryBegin()) {
            logger.warn(
                    "another process, at {}, also runs as node '{}' and is not taken in: stop it, or start it with"
                            + " another --node-id",
                    address.isEmpty() ? "an unknown address" : address,
                    MessageIds.node(member));
        }
        reply.answer(new byte[0]);
    }

    private static String removed(String node) {
        return "node '" + node + "' was removed from the cluster; to add it again, run 'varve cluster add " + node
                + "' and start it with an empty data directory";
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
        // Either it was taken out in order to become a voter, and does not know that yet; or it was removed.
        boolean promoted = standing == MemberRegister.Standing.VOTER && !hasMember(node);
        if (standing == MemberRegister.Standing.REMOVED || (wasMember && !promoted)) {
            return removed(node);
        }
        if (standing == null && !addresses.isExpected(node) && !hasMember(node) && !hasMember(expects)) {
            if (newcomer != null && newcomer.isRecent()) {
                return ""; // It may not know yet which member expects it.
            }
            return "node '" + node + "' is not among the peers of a member; run 'varve cluster add " + node + "'";
        }
        boolean due = newcomer == null || newcomer.isCertain();
        if (!behind && due && isConnected(node, newcomer) && admitting.compareAndSet(false, true)) {
            if (newcomer == null || newcomer.attempts.tryBegin()) {
                admit(node, joining, standing, newcomer);
            } else {
                admitting.set(false);
            }
        }
        return "";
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
            String node, String joining, MemberRegister.@Nullable Standing standing, @Nullable Newcomer newcomer) {
        logger.info("taking in {}", joining);
        boolean votes = standing != MemberRegister.Standing.LEARNER;
        Runnable begun = () -> repeat(node, standing);
        replica.changes().admit(joining, votes, () -> transport.connect(node), begun, trouble -> {
            admitting.set(false);
            if (trouble != null) {
                logger.info("{} was not taken in, and asks again: {}", joining, trouble.getMessage());
                if (newcomer != null) {
                    newcomer.trouble = String.valueOf(trouble.getMessage());
                }
            }
        });
    }

    /** Writes the standing of a node again, also if it has none, so that the log has an entry to send to it. */
    private void repeat(String node, MemberRegister.@Nullable Standing standing) {
        register.set(node, standing, failure -> {});
    }
}
