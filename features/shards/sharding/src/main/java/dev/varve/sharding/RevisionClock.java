package dev.varve.sharding;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.io.Ticker;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the revisions of all shards agree with real time: a write that begins after another one was answered gets a
 * higher revision. That is the commit wait of Spanner [1], without a reference clock. Two rules suffice:
 *
 * <ol>
 *   <li>A write exceeds the {@link #floor} of the node that has taken it, which is at least that node's <em>own
 *       clock</em>. Each leader heeds such a floor, so elections, splits and merges do not matter here.
 *   <li>That node {@linkplain #beforeAnswer holds the answer} until all other nodes have passed the revision.
 * </ol>
 *
 * <p>The nodes exchange {@link ClockReport}s at each tick. An own clock never goes back, and has a least speed. So each
 * report gives a lower bound for all later times, however long it has travelled. The bounds usually pass a revision
 * while its write is replicated. Otherwise an exchange brings the revision to the nodes that lack it.
 *
 * <p>The <em>shared clock</em> jumps to the highest one that a node has heard of, and to the cluster
 * time. It runs slightly slow, so that it follows cluster time and not the fastest machine. The own clock is ahead
 * of it by the round trip to a majority, which a write takes anyway. So nobody waits for a distant node.
 *
 * <p>Nobody waits long for a node that has failed, either. The answer to an exchange is a <em>lease</em>, during which
 * the second rule covers the asking node. A node that lacks any lease {@linkplain #beforeWrite holds each write} until
 * a majority has reported again. One of these nodes has passed each answered revision. A node without a majority can
 * only trust its clock, and adds a {@linkplain #MARGIN_MILLIS margin} to both rules.
 *
 * <p>Thread-safe, and never blocks. Before {@link #start} it holds nothing, sends nothing, and sets no timer.
 *
 * <p>[1] Corbett and others: Spanner: Google's Globally-Distributed Database. OSDI 2012.
 */
final class RevisionClock {

    private static final Logger logger = LoggerFactory.getLogger(RevisionClock.class);

    static final long TICK_MILLIS = 250;

    /** The tickers of two nodes may differ by so many microseconds in a second. */
    static final int DRIFT_PPM = 500;

    /** The clocks of nodes that have lost contact may differ by this much. */
    static final long MARGIN_MILLIS = 5;

    /** The pause between two checks whether the bounds have passed an answer. */
    private static final long CHECK_MILLIS = 1;

    /** The node around a clock. No method may block. */
    interface Host {

        String node();

        /** Returns the other members of the cluster. */
        List<String> others();

        /** Returns the cluster time, or 0 if it is unknown. An empty replica would only have its node's wall clock. */
        long clusterMicros();

        /** Returns the highest revision in the logs of this node's replicas. */
        long loggedRevision();

        /** Lets another node answer by {@link RevisionClock#asked}. Fails within {@link PeerClock#SILENT_TICKS}. */
        CompletableFuture<ClockReport> exchange(String node, ClockReport report);

        void later(Runnable task, long millis);
    }

    /** @param number the ticket of a write, or the revision of an answer */
    private record Held(long number, Runnable then) {}

    private final Host host;
    private final Ticker ticker;
    private final long run;

    private volatile boolean started;

    /** Written under the monitor. */
    private volatile SlowClock shared;

    @GuardedBy("this")
    private SlowClock own;

    @GuardedBy("this")
    private long leadMicros;

    /** Invariant: at least each revision that this node has answered, or holds. */
    @GuardedBy("this")
    private long floor;

    /** The members, and other nodes that have lately asked. */
    @GuardedBy("this")
    private final List<PeerClock> peers = new ArrayList<>();

    @GuardedBy("this")
    private long lastTicket;

    @GuardedBy("this")
    private final Queue<Held> writes = new ArrayDeque<>();

    /** True while a thread sends writes that were held. Later ones must not overtake them. */
    @GuardedBy("this")
    private boolean releasing;

    @GuardedBy("this")
    private final Queue<Held> answers = new PriorityQueue<>(Comparator.comparingLong(Held::number));

    @GuardedBy("this")
    private boolean checkIsDue;

    /** @param run see {@link ClockReport} */
    RevisionClock(Host host, Ticker ticker, long run) {
        this.host = host;
        this.ticker = ticker;
        this.run = run;
        this.shared = new SlowClock(0, ticker.elapsedNanos(), DRIFT_PPM);
        this.own = shared;
    }

    /** Starts the exchanges, unless they run. */
    void start() {
        if (started) {
            return;
        }
        look();
        synchronized (this) {
            if (started) {
                return;
            }
            started = true;
        }
        host.later(this::tick, TICK_MILLIS);
        advance();
    }

    // ---- Writes ----

    /** Runs a task once the {@link #floor} covers all earlier answers of any node. The tasks keep their order. */
    void beforeWrite(Runnable send) {
        if (started && holdsWrite(send)) {
            advance();
        } else {
            send.run();
        }
    }

    private synchronized boolean holdsWrite(Runnable send) {
        lastTicket++;
        return (releasing || !writes.isEmpty() || !maySend(lastTicket)) && writes.add(new Held(lastTicket, send));
    }

    @GuardedBy("this")
    private boolean maySend(long ticket) {
        long now = ticker.elapsedNanos();
        boolean hasLeases = true;
        boolean hasAll = true;
        int confirmed = 0;
        for (int i = 0; i < peers.size(); i++) {
            PeerClock peer = peers.get(i);
            hasLeases &= peer.hasLease(now);
            hasAll &= peer.hasConfirmed(ticket) || peer.isSilent();
            confirmed += peer.hasConfirmed(ticket) ? 1 : 0;
        }
        return hasLeases || hasAll || confirmed >= majorityOthers();
    }

    /** Returns the revision that a write of this node must exceed. */
    long floor() {
        if (!started) {
            return 0;
        }
        synchronized (this) {
            long marginMicros = hasMajority() ? 0 : TimeUnit.MILLISECONDS.toMicros(MARGIN_MILLIS);
            return Math.max(floor, own.microsAt(ticker.elapsedNanos()) + marginMicros);
        }
    }

    /** Returns the shared clock, or 0 before the start. Takes no lock. */
    long micros() {
        return started ? shared.microsAt(ticker.elapsedNanos()) : 0;
    }

    // ---- Answers ----

    /** Runs a task once each write that begins later, on any node, gets a higher revision than the given one. */
    void beforeAnswer(long revision, Runnable answer) {
        if (!started || revision <= 0) {
            answer.run();
        } else if (raisesFloorWithMajority(revision)) {
            awaitPeers(revision, answer);
        } else { // The revision may be a margin ahead of this node's clock, and another clock a margin behind.
            host.later(() -> awaitPeers(revision, answer), 2 * MARGIN_MILLIS);
        }
    }

    private synchronized boolean raisesFloorWithMajority(long revision) {
        floor = Math.max(floor, revision);
        return hasMajority();
    }

    private void awaitPeers(long revision, Runnable answer) {
        if (holdsAnswer(revision, answer)) {
            advance();
        } else {
            answer.run();
        }
    }

    private synchronized boolean holdsAnswer(long revision, Runnable answer) {
        return !mayAnswer(revision) && answers.add(new Held(revision, answer));
    }

    @GuardedBy("this")
    private boolean mayAnswer(long revision) {
        long now = ticker.elapsedNanos();
        boolean hasAll = true;
        int passed = 0;
        for (int i = 0; i < peers.size(); i++) {
            PeerClock peer = peers.get(i);
            if (!peer.isAwaited()) {
                hasAll &= peer.isSilent();
            } else if (peer.hasPassed(revision, now)) {
                passed++;
            } else {
                return false;
            }
        }
        return hasAll || passed >= majorityOthers();
    }

    /** Returns how many other nodes make a majority with this one. */
    @GuardedBy("this")
    private int majorityOthers() {
        return (peers.size() + 1) / 2;
    }

    @GuardedBy("this")
    private boolean hasMajority() {
        int answering = 0;
        for (int i = 0; i < peers.size(); i++) {
            answering += peers.get(i).isSilent() ? 0 : 1;
        }
        return answering >= majorityOthers();
    }

    // ---- Exchanges ----

    /** Answers the request of another node. Its cluster has the level for that, so this node starts too. */
    ClockReport asked(ClockReport report) {
        start();
        ClockReport answer;
        synchronized (this) {
            long now = ticker.elapsedNanos();
            PeerClock peer = peer(report.node());
            peer.heard(report, now);
            follow(report.sharedMicros(), report.floor(), now);
            answer = report(!peer.isSilent(), now);
        }
        advance();
        return answer;
    }

    private void tick() {
        host.later(this::tick, TICK_MILLIS);
        look();
        advance();
    }

    /** Counts a tick, and follows the members and the replicas. */
    private void look() {
        List<String> members = host.others();
        long clusterMicros = host.clusterMicros();
        long loggedRevision = host.loggedRevision(); // It covers the answers from before a restart of all nodes.
        synchronized (this) {
            long now = ticker.elapsedNanos();
            peers.removeIf(peer -> !peer.isAwaited() && !members.contains(peer.node));
            members.forEach(this::peer);
            leadMicros = majorityRoundTripMicros();
            peers.forEach(PeerClock::tick);
            // Without a majority, no cluster time may be there to make up for the loss.
            shared = shared.losing(hasMajority() ? DRIFT_PPM : 0, now);
            follow(clusterMicros, loggedRevision, now);
            own = own.losing(shared.lossPpm(), now);
        }
    }

    @GuardedBy("this")
    private long majorityRoundTripMicros() {
        return peers.stream()
                .filter(peer -> !peer.isSilent())
                .mapToLong(PeerClock::roundTripMicros)
                .sorted()
                .skip(Math.max(0, majorityOthers() - 1))
                .findFirst()
                .orElse(0);
    }

    private synchronized PeerClock peer(String node) {
        for (PeerClock peer : peers) {
            if (peer.node.equals(node)) {
                return peer;
            }
        }
        peers.add(new PeerClock(node));
        return peers.getLast();
    }

    @GuardedBy("this")
    private void follow(long micros, long revision, long nowNanos) {
        shared = shared.atLeast(micros, nowNanos);
        own = own.atLeast(shared.microsAt(nowNanos) + leadMicros, nowNanos);
        floor = Math.max(floor, revision);
    }

    @GuardedBy("this")
    private ClockReport report(boolean grantsLease, long nowNanos) {
        return new ClockReport(host.node(), run, shared.microsAt(nowNanos), own.microsAt(nowNanos), floor, grantsLease);
    }

    /** Lets the writes and answers go that may, and sends the requests that are due or needed. */
    private void advance() {
        List<Runnable> steps = new ArrayList<>();
        synchronized (this) {
            long now = ticker.elapsedNanos();
            while (!answers.isEmpty() && mayAnswer(answers.element().number)) {
                steps.add(answers.remove().then);
            }
            for (PeerClock peer : peers) {
                if (peer.beginsRequest(isNeeded(peer, now))) {
                    ClockReport report = report(false, now);
                    long ticket = lastTicket;
                    steps.add(() -> ask(peer, report, ticket, now));
                }
            }
            if (!answers.isEmpty() && !checkIsDue) {
                checkIsDue = true;
                steps.add(() -> host.later(this::check, CHECK_MILLIS));
            }
            if (!writes.isEmpty() && !releasing && maySend(writes.element().number)) {
                releasing = true;
                steps.add(this::releaseWrites);
            }
        }
        steps.forEach(RevisionClock::run);
    }

    private static void run(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException | Error e) { // The steps behind it would wait for ever.
            logger.error("unexpected error in a write or an answer that was held", e);
        }
    }

    @GuardedBy("this")
    private boolean isNeeded(PeerClock peer, long nowNanos) {
        return !peer.isSilent()
                && ((!writes.isEmpty() && !peer.hasConfirmed(lastTicket))
                        || (!answers.isEmpty() && !peer.hasPassed(answers.element().number, nowNanos)));
    }

    private void check() {
        synchronized (this) {
            checkIsDue = false;
        }
        advance();
    }

    private void releaseWrites() {
        for (Held write = nextWrite(); write != null; write = nextWrite()) {
            run(write.then);
        }
    }

    private synchronized @Nullable Held nextWrite() {
        releasing = !writes.isEmpty() && maySend(writes.element().number);
        return releasing ? writes.remove() : null;
    }

    private void ask(PeerClock peer, ClockReport request, long ticket, long askedNanos) {
        var _ = host.exchange(peer.node, request).whenComplete((report, failure) -> {
            synchronized (this) {
                long now = ticker.elapsedNanos();
                if (failure != null) {
                    peer.failed();
                } else {
                    peer.answered(report, ticket, askedNanos, now);
                    // A held write must also exceed the revisions that the other node has passed only by its clock.
                    long passed = Math.max(report.floor(), writes.isEmpty() ? 0 : report.ownMicros());
                    follow(report.sharedMicros(), passed, now);
                }
            }
            advance();
        });
    }
}
