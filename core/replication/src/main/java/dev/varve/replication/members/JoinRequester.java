package dev.varve.replication.members;

import dev.varve.replication.messages.GrowingPause;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Ticker;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * The asking side of the {@code JoinProtocol}. This node asks all others until it sees itself among the members, and
 * remembers why the leader refuses or delays it. Thread-safe.
 */
public final class JoinRequester {

    private static final Logger logger = LoggerFactory.getLogger(JoinRequester.class);
    private static final long ASK_MILLIS = 200;

    /** The first pause of a refused node before it asks again. Each further pause is twice as long. */
    private static final long REFUSED_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private static final long REFUSED_NANOS_MAX = TimeUnit.SECONDS.toNanos(5);
    private static final long WARN_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final long WARN_NANOS_MAX = TimeUnit.HOURS.toNanos(1);

    private final ReplicaNode replica;
    private final RaftTransport transport;
    private final KnownMembers known;
    private final String member;
    private final String own;

    /** The largest value that this node can replicate. */
    private final int valueBytes;

    private final PeerAddressBook addresses;
    private final Executor blocking;
    private final Consumer<String> onBehind;
    private final GrowingPause askPause;
    private final GrowingPause refusalWarnings;
    private final GrowingPause namesakeWarnings;
    private volatile @Nullable Refusal refusal;

    /** Why the leader failed to add this node at its last attempt, or null. */
    private volatile @Nullable String delay;

    /** A member that has this node among its {@code --peers}, or empty. */
    private volatile String expectedBy = "";

    /** True once this process has been a member under a leader. Its removal is then a normal operation. */
    private volatile boolean hasServed;

    private volatile Runnable onOutdated = () -> {};
    private volatile boolean closed;

    /**
     * @param own the address that this node reports to others; empty if it does not know it
     * @param addresses the addresses of the other nodes
     * @param blocking runs tasks that may block
     * @param onBehind receives, repeatedly, a leader that lacks entries which this node needs in order to join
     */
    public JoinRequester(
            ReplicaNode replica,
            RaftTransport transport,
            KnownMembers known,
            String own,
            PeerAddressBook addresses,
            Executor blocking,
            Ticker ticker,
            int valueBytes,
            Consumer<String> onBehind) {
        this.replica = replica;
        this.transport = transport;
        this.known = known;
        this.member = known.self();
        this.own = own;
        this.valueBytes = valueBytes;
        this.addresses = addresses;
        this.blocking = blocking;
        this.onBehind = onBehind;
        this.askPause = new GrowingPause(ticker, REFUSED_NANOS, REFUSED_NANOS_MAX);
        this.refusalWarnings = new GrowingPause(ticker, WARN_NANOS, WARN_NANOS_MAX);
        this.namesakeWarnings = new GrowingPause(ticker, WARN_NANOS, WARN_NANOS_MAX);
        transport.handle(MessageIds.NAMESAKE, this::toldOfNamesake);
    }

    /**
     * Starts to ask to join whenever that is needed.
     *
     * @param outdated runs, repeatedly, if the root was recovered without this member; must not block
     */
    public void start(Runnable outdated) {
        onOutdated = outdated;
        transport.repeat(() -> closed, ASK_MILLIS, this::askIfNeeded);
    }

    /** Asks to join if needed. A member that finds no leader also asks, because it may have been removed. */
    private void askIfNeeded() {
        boolean wanted = !known.isMember() || replica.leader() == null || isIncompleteLearner();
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
        return known.members().learners().contains(member)
                && replica.state().appliedIndex() < replica.state().log().lastIndex();
    }

    public void close() {
        closed = true;
    }

    /** Called when the members have changed. */
    public void membersChanged() {
        if (known.isMember()) {
            accepted();
        }
    }

    /** Called when a node, perhaps this one, becomes leader. Forgets the refusals of earlier leaders. */
    public void led() {
        accepted();
    }

    private void accepted() {
        if (known.isMember() && replica.leader() != null) {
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
                boolean expected = hasServed && words.equals(JoinProtocol.removed(MessageIds.node(member)));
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
        long lastIndex = replica.state().log().lastIndex();
        // One entry adds a learner. Until it is applied, it can be lost with its leader, which is no removal.
        boolean wasMember = known.isSettled() && !isIncompleteLearner();
        // The node names the highest level that it can read, since --max-level only prevents a raise.
        byte[] body = new JoinProtocol.Request(
                        member,
                        wasMember,
                        lastIndex,
                        ClusterLevel.HIGHEST,
                        own,
                        expectedBy,
                        replica.epoch(),
                        valueBytes)
                .encode();
        transport.call(peer, MessageIds.JOIN, body, JoinProtocol.ANSWER_MILLIS, new CallCallback() {
            @Override
            public void answered(byte[] bytes) {
                JoinProtocol.Answer answer = JoinProtocol.Answer.decode(bytes);
                if (replica.isOutdatedBy(answer.epoch())) {
                    onOutdated.run();
                } else if (answer.behind()) {
                    onBehind.accept(peer);
                }
                refused(peer, answer.refusal());
                answer.addresses().forEach((node, address) -> {
                    // The address that a node reports itself takes precedence while it is reachable.
                    if (addresses.told(node) == null || !transport.trouble(node).isEmpty()) {
                        addresses.learn(node, address, blocking);
                    }
                });
                if (answer.expected()) {
                    expectedBy = peer;
                }
                if (!answer.trouble().isEmpty()) {
                    delay = answer.trouble();
                }
            }

            @Override
            public void failed(boolean unsent, String why) {
                // This node soon asks again.
            }
        });
    }

    private void toldOfNamesake(String from, byte[] body, CallHandler.Reply reply) {
        JoinProtocol.Namesake other = JoinProtocol.Namesake.decode(body);
        if (!other.member().equals(member) && namesakeWarnings.tryBegin()) {
            logger.warn(
                    "another process, at {}, also runs as node '{}' and is not taken in: stop it, or start it with"
                            + " another --node-id",
                    other.address().isEmpty() ? "an unknown address" : other.address(),
                    MessageIds.node(member));
        }
        reply.answer(new byte[0]);
    }
}
