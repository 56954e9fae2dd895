package dev.varve.replication.group;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.ProgressCodec;
import dev.varve.replication.node.Replica;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Allocator;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Sends each command to the leader: to the sequencer of this node, or in one hop to that of another node.
 *
 * <p>A command that was certainly not accepted, because the leader is changing, waits here and goes to the next leader.
 * Its client does not notice. A command with an unknown outcome is also sent again if it has a name, because the leader
 * recognises a repetition by its name. A forwarded command without a name gets one of this node's
 * {@link ForwardingSlots}. So does a command on the leader's own node that
 * {@linkplain EncodedOperation#needsName needs a name}. Otherwise, or at its deadline, the outcome is reported as
 * unknown.
 *
 * <p>The commands of a tenant keep their order. Tenants share the places for forwarding, so one that has many commands
 * does not hold up the others. While long work holds up the forwarded commands, commands on other keys may
 * {@linkplain Overtaking overtake}, as they do on the leader.
 *
 * <p>The routers of a node's shards share one {@link WaitingRoom}. Forwarded commands then keep their room until the
 * answer, since each router has its own places. A command whose home has moved to another shard leaves as a
 * {@link MovedCommand}.
 *
 * <p>A {@link RoutedCommand} handles the outcomes of one command, and {@link ProgressQuestions} asks the leader about
 * long commands. Both use the lock of this router.
 *
 * <p>Thread-safe.
 */
public final class CommandRouter {

    /**
     * Maximum number of commands that one tenant has forwarded without an answer, besides those in spare places. Other
     * tenants may add a quarter. A link carries more, so Raft's own calls always find room.
     */
    static final int FORWARDED_MAX = 512;

    private static final int RESERVED_PLACES = FORWARDED_MAX / 4;

    /** More slots than forwarded commands, because a command with an unknown outcome keeps its slot while it waits. */
    private static final int SLOTS = 4 * FORWARDED_MAX;

    private static final long RETRY_MILLIS = 20;

    /** The message of a smaller command needs no memory that the leader could refuse. */
    private static final int REFUSABLE_BYTES_MIN = Allocator.LARGE_BYTES / 2;

    /**
     * A command that waits for a leader is failed this long before its deadline, so that the answer arrives in time.
     */
    private static final long MARGIN_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    final Ways ways;
    final Ticker ticker;
    private final ForwardingSlots slots;

    /** A forwarded command takes one place for each so many bytes. */
    final long placeBytes;

    final ReentrantLock lock = new ReentrantLock();

    @GuardedBy("lock")
    private final NavigableMap<Long, RoutedCommand> waiting = new TreeMap<>();

    @GuardedBy("lock")
    private long arrivals;

    /** The room for {@link #waiting}. */
    @GuardedBy("lock")
    private final WaitingRoom.Part room;

    private final ProgressQuestions questions;

    /** The places for forwarding. Its callbacks run under the lock. */
    @GuardedBy("lock")
    private final FairBudget places = new FairBudget(FORWARDED_MAX, RESERVED_PLACES);

    /** The waiting commands that have their places. */
    @GuardedBy("lock")
    private final NavigableMap<Long, RoutedCommand> placed = new TreeMap<>();

    @GuardedBy("lock")
    private final List<RoutedCommand> forwarded = new ArrayList<>();

    @GuardedBy("lock")
    private long forwardedPlaces;

    /** The forwarded commands that have overtaken others. They do not count among {@link #forwarded}. */
    @GuardedBy("lock")
    private final List<RoutedCommand> inSparePlaces = new ArrayList<>();

    /** The large forwarded commands on whose keys their tenants have sent nothing since. */
    @GuardedBy("lock")
    private final List<RoutedCommand> unpassed = new ArrayList<>();

    /** Null unless long work holds up the forwarded commands. */
    @GuardedBy("lock")
    private @Nullable Overtaking overtaking;

    @GuardedBy("lock")
    private boolean retryDue;

    /** True while a thread routes. Only one thread does so at a time, which keeps the order. */
    @GuardedBy("lock")
    private boolean routing;

    /**
     * True after the current leader has refused a command, until the leader changes or a short time has passed. That
     * node may have lost leadership before anybody noticed, and would refuse every command again.
     */
    @GuardedBy("lock")
    private boolean refusing;

    /**
     * The number of commands that wait, or have waited and are not handed over yet. No other command may overtake them.
     */
    private final AtomicInteger parked = new AtomicInteger();

    @GuardedBy("lock")
    private boolean closed;

    /** Counts the commands that have a home. */
    final AtomicLong submitted = new AtomicLong();

    /** Counts those of them that were answered, or have moved on. */
    final AtomicLong settled = new AtomicLong();

    private volatile MovedCommand.@Nullable Successor successor;

    /** The routes that a command can take. */
    public interface Ways {

        /** Returns the node that leads, or null. */
        @Nullable
        String leader();

        /** Returns whether this node leads and its sequencer decides commands. */
        boolean leadsHere();

        /** Decides the command on this node. */
        void decide(Command command, long deadlineNanos, Consumer<Outcome> callback);

        /** Forwards the command to the leader. If this throws, nothing was sent. */
        void forward(String leader, Command command, int timeoutMillis, Arrival arrival);

        /**
         * Asks the leader about forwarded commands.
         *
         * @param answer is called once, also without an answer; see {@link ProgressCodec#decodeAnswer}
         */
        void askForProgress(String leader, List<ProgressCodec.Awaited> commands, Consumer<int[]> answer);

        /** Returns the failure for the sender of a command that has waited for a leader until its deadline. */
        default StoreException explain(StoreException failure) {
            return failure;
        }

        /** Runs a task after a delay. */
        void later(Runnable task, long millis);
    }

    /** Receives the outcome of a forwarded command, once. */
    public interface Arrival {

        /** Returns the command, or null once it has ended. Whatever waits for the leader must not keep it. */
        @Nullable
        Command command();

        void answered(Outcome answer);

        /**
         * There is no answer.
         *
         * @param unsent true if the leader certainly did not accept the command
         */
        void lost(boolean unsent, String why);

        /** Returns whether the command has advanced lately, so that its call must not time out. */
        boolean advances();

        /** The leader has not accepted the command for lack of room. It may have accepted a later one. */
        void busy(String why);
    }

    /**
     * Creates a router.
     *
     * @param session see {@link ForwardingSlots}
     * @param heapBytes the memory budget of the node
     */
    public CommandRouter(Ways ways, Ticker ticker, long session, long heapBytes, WaitingRoom room) {
        this.room = room.newPart();
        this.placeBytes = Math.min(16 << 20, heapBytes / 16) / FORWARDED_MAX;
        this.ways = ways;
        this.ticker = ticker;
        this.slots = new ForwardingSlots(session, SLOTS);
        this.questions = new ProgressQuestions(this, ways, ticker);
    }

    /** Submits a command; see {@link Replica#submit}. */
    public void submit(Command command, long deadlineNanos, Consumer<Outcome> callback) {
        submit(new RoutedCommand(this, command, deadlineNanos, callback));
    }

    /** Submits a command that another router has given up. This callback gets its outcome. */
    public void resume(MovedCommand moved, Consumer<Outcome> callback) {
        RoutedCommand routed = new RoutedCommand(this, moved.command, moved.deadlineNanos, callback);
        routed.slot = moved.slot;
        routed.ambiguity = moved.ambiguity;
        submit(routed);
    }

    /**
     * Sets the receiver of the commands whose homes have moved. Without a receiver, they fail with {@link WrongShard}.
     */
    public void handOverTo(MovedCommand.Successor next) {
        successor = next;
    }

    MovedCommand.@Nullable Successor successor() {
        return successor;
    }

    /** Returns whether a command that has a home is neither answered, nor handed over. */
    public boolean hasUnanswered() {
        return settled.get() != submitted.get();
    }

    private void submit(RoutedCommand routed) {
        if (parked.get() == 0 && ways.leadsHere() && hasName(routed, true)) {
            try {
                ways.decide(routed.command, routed.deadlineNanos, routed);
            } catch (RuntimeException | Error e) { // Enabling shards would wait for this command for ever.
                routed.settle();
                throw e;
            }
            return;
        }
        StoreException refusal = null;
        lock.lock();
        try {
            if (closed) {
                refusal = new StoreException(Kind.CLOSED, "the node stops, or replaces its store");
            } else if (!room.tryTake(routed)) {
                refusal = WaitingRoom.overloaded();
            } else {
                enqueue(routed);
                if (places.tryTake(routed.tenant(), routed.places())) {
                    place(routed);
                } else {
                    routed.waiter = places.await(routed.tenant(), routed.places(), () -> place(routed));
                }
            }
        } finally {
            lock.unlock();
        }
        if (refusal != null) {
            routed.end(refusal);
            return;
        }
        route();
    }

    @GuardedBy("lock")
    private void enqueue(RoutedCommand routed) {
        parked.incrementAndGet();
        if (routed.arrival == 0) {
            routed.arrival = ++arrivals;
        }
        waiting.put(routed.arrival, routed);
    }

    @SuppressWarnings("GuardedBy") // Also called by the budget of places, which is used only under the lock.
    private void place(RoutedCommand routed) {
        placed.put(routed.arrival, routed);
    }

    /** Takes a command out of the queue. It keeps its places only if it is about to be forwarded in them. */
    @GuardedBy("lock")
    private void dequeue(RoutedCommand routed, boolean keepsPlaces) {
        waiting.remove(routed.arrival);
        room.release(routed);
        if (placed.remove(routed.arrival) == null) {
            var _ = places.cancel(Objects.requireNonNull(routed.waiter));
        } else if (!keepsPlaces) {
            places.release(routed.tenant(), routed.places());
        }
    }

    /** Routes the waiting commands. Called when another node leads, or when the leader starts to decide commands. */
    public void leaderChanged() {
        lock.lock();
        try {
            refusing = false;
        } finally {
            lock.unlock();
        }
        String leader = ways.leader();
        long now = ticker.nanos();
        giveUp(routed -> routed.isLong(now) && !Objects.equals(leader, routed.target)); // Their work starts again.
        route();
    }

    /** Gives up commands that were forwarded to a former leader. Their answers would come too late, if at all. */
    public void giveUpForwardedTo(String leaderBefore) {
        giveUp(routed -> leaderBefore.equals(routed.target));
    }

    private void giveUp(Predicate<RoutedCommand> which) {
        List<RoutedCommand> lost;
        lock.lock();
        try {
            lost = unanswered().filter(which).toList();
        } finally {
            lock.unlock();
        }
        lost.forEach(routed -> routed.lost(false, "node '" + routed.target + "' is no longer the leader"));
    }

    /** Returns the commands that other nodes have. */
    @GuardedBy("lock")
    Stream<RoutedCommand> unanswered() {
        return Stream.concat(forwarded.stream(), inSparePlaces.stream());
    }

    /** Returns whether other nodes have any command. */
    @GuardedBy("lock")
    boolean hasForwarded() {
        return !forwarded.isEmpty() || !inSparePlaces.isEmpty();
    }

    @GuardedBy("lock")
    Collection<RoutedCommand> waitingCommands() {
        return waiting.values();
    }

    /** Fails all waiting commands and every later one. */
    public void close() {
        List<RoutedCommand> left;
        lock.lock();
        try {
            closed = true;
            left = List.copyOf(waiting.values());
            for (RoutedCommand routed : left) {
                dequeue(routed, false);
            }
            parked.addAndGet(-left.size());
            for (RoutedCommand routed : unanswered().toList()) {
                room.releaseKept(routed);
            }
        } finally {
            lock.unlock();
        }
        StoreException reason = new StoreException(Kind.CLOSED, "the node stops, or replaces its store");
        left.forEach(routed -> routed.end(reason));
    }

    /** Queues a command again that no leader has accepted, or whose outcome is unknown. */
    void await(RoutedCommand routed) {
        boolean stopping;
        lock.lock();
        try {
            stopping = closed;
            if (!stopping) {
                places.charge(routed.tenant(), routed.places());
                enqueueAgain(routed);
            }
        } finally {
            lock.unlock();
        }
        if (stopping) {
            routed.end(new StoreException(Kind.CLOSED, "the node stops, or replaces its store"));
        }
    }

    /** The command must stay ahead of the later ones of its tenant, so it cannot wait for room. It has its places. */
    @GuardedBy("lock")
    private void enqueueAgain(RoutedCommand routed) {
        enqueue(routed);
        room.charge(routed);
        place(routed);
        overtaking = null; // It has not seen this command.
        refusing |= isRefusal(routed);
        retryLater();
    }

    /**
     * Queues a forwarded command again without freeing its places, which a later command of its tenant would take.
     *
     * @param doubt why the command may have been applied; null if it certainly was not
     * @return false if nothing was changed. The command may then be elsewhere, or the router may be closed
     */
    boolean takeBack(RoutedCommand routed, @Nullable StoreException doubt) {
        lock.lock();
        try {
            if (closed) {
                return false;
            } else if (forwarded.remove(routed)) {
                forwardedPlaces -= routed.places();
            } else if (inSparePlaces.remove(routed)) {
                places.charge(routed.tenant(), routed.places());
            } else {
                return false;
            }
            routed.doubt(doubt);
            unpassed.remove(routed);
            room.releaseKept(routed);
            enqueueAgain(routed);
            return true;
        } finally {
            lock.unlock();
        }
    }

    /** Like {@link #takeBack}, for a large command that was not accepted, unless a later one shares a key with it. */
    boolean takeBackUnlessPassed(RoutedCommand routed) {
        lock.lock();
        try {
            return unpassed.contains(routed) && takeBack(routed, null);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Returns whether a command came back from the node to which it would go again. An expired command does not count:
     * it says nothing about the leader.
     */
    private boolean isRefusal(RoutedCommand routed) {
        return routed.leftNanos(ticker.nanos()) > 0
                && (ways.leadsHere() ? routed.target == null : Objects.equals(routed.target, ways.leader()));
    }

    @GuardedBy("lock")
    private void retryLater() {
        if (!retryDue) {
            retryDue = true;
            ways.later(this::retry, RETRY_MILLIS);
        }
    }

    private void retry() {
        lock.lock();
        try {
            retryDue = false;
            if (routing) {
                retryLater(); // The routing thread may be receiving a refusal right now.
            } else {
                refusing = false;
            }
            overtaking = newOvertaking();
        } finally {
            lock.unlock();
        }
        failExpired();
        handOverMoved();
        route();
    }

    /** Begins a pass if commands wait for a place, and a forwarded command is large, long or a slow script. */
    @GuardedBy("lock")
    private @Nullable Overtaking newOvertaking() {
        long now = ticker.nanos();
        long slowSince = now - TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS);
        Predicate<RoutedCommand> isSlow = routed -> routed.needsTurn()
                || routed.isLong(now)
                || (slowSince - routed.forwardedNanos >= 0 && Overtaking.hasScript(routed.command));
        if (waiting.isEmpty() || forwarded.stream().noneMatch(isSlow)) {
            return null;
        }
        Overtaking pass = new Overtaking();
        forwarded.forEach(routed -> pass.holdKeysOf(routed.command));
        // Commands behind these would keep their spare places just as long.
        inSparePlaces.stream().filter(isSlow).forEach(routed -> pass.holdKeysOf(routed.command));
        return pass;
    }

    /** Sends the waiting commands to the leader, as long as there is one and it accepts more. */
    private void route() {
        lock.lock();
        try {
            if (routing) {
                return; // The routing thread checks the queue once more before it ends.
            }
            routing = true;
        } finally {
            lock.unlock();
        }
        for (RoutedCommand next = nextForHere(); next != null; next = nextForHere()) {
            try {
                ways.decide(next.command, next.deadlineNanos, next);
            } catch (RuntimeException | Error e) { // Routing must go on, or every later command would wait for ever.
                next.end(new StoreException(Kind.OUTCOME_UNKNOWN, "the write failed unexpectedly: " + e, e));
            }
            parked.decrementAndGet();
        }
    }

    /**
     * Forwards commands if another node leads. Returns the next command to decide on this node. Returns null if there
     * is nothing more to do, which ends routing.
     */
    private @Nullable RoutedCommand nextForHere() {
        lock.lock();
        try {
            while (true) {
                String leader = ways.leader();
                boolean here = ways.leadsHere();
                Map.Entry<Long, RoutedCommand> first = (here ? waiting : placed).firstEntry();
                RoutedCommand next = first == null ? null : first.getValue();
                if (next == null || refusing || (!here && (leader == null || isFull(next))) || !hasName(next, here)) {
                    if (!waiting.isEmpty()) {
                        if (!here && !refusing && leader != null) {
                            overtake(leader);
                        }
                        retryLater();
                    }
                    routing = false;
                    return null;
                }
                dequeue(next, !here);
                if (here) {
                    next.target = null;
                    return next;
                }
                forwarded.add(next);
                forwardedPlaces += next.places();
                send(leader, next);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Forwards the waiting commands that may take a spare place. */
    @GuardedBy("lock")
    private void overtake(String leader) {
        while (overtaking != null && !overtaking.isOver() && inSparePlaces.size() < Overtaking.PLACES) {
            Overtaking pass = overtaking;
            Map.Entry<Long, RoutedCommand> entry = waiting.higherEntry(pass.position);
            if (entry == null) {
                return;
            }
            RoutedCommand next = entry.getValue();
            pass.position = next.arrival;
            if (fitsSparePlace(next) && pass.allows(next.command, inSparePlaces.size()) && hasName(next, false)) {
                dequeue(next, false);
                inSparePlaces.add(next);
                send(leader, next);
            } else {
                pass.holdKeysOf(next.command);
            }
        }
    }

    @GuardedBy("lock")
    private boolean fitsSparePlace(RoutedCommand next) {
        return next.sizeBytes <= Overtaking.SMALL_BYTES_MAX
                || (!next.needsTurn()
                        && inSparePlaces.stream().allMatch(routed -> routed.sizeBytes <= Overtaking.SMALL_BYTES_MAX));
    }

    /** Commands that have come back may have more places than there are. */
    @GuardedBy("lock")
    private boolean isFull(RoutedCommand next) {
        return forwardedPlaces + next.places() > FORWARDED_MAX + RESERVED_PLACES;
    }

    /**
     * Gives the command a name if it needs one. Returns false if no slot is free.
     *
     * @param here whether this node decides it
     */
    private boolean hasName(RoutedCommand next, boolean here) {
        RequestId name = next.command.request();
        if (name != null && name.isLocal() && !here) {
            next.command = next.command.named(name.local(false));
        }
        if (name != null || (here && !next.command.has(EncodedOperation::needsName))) {
            return true;
        }
        ForwardingSlots.Slot slot = slots.take();
        if (slot == null) {
            return false;
        }
        next.slot = slot;
        next.command = next.command.named(slot.id().local(here));
        return true;
    }

    @GuardedBy("lock")
    private void send(@Nullable String leader, RoutedCommand next) {
        next.target = leader;
        if (!unpassed.isEmpty()) {
            unpassed.removeIf(earlier -> earlier.tenant().equals(next.tenant()) && earlier.mayShareKeyWith(next));
        }
        if (next.sizeBytes >= REFUSABLE_BYTES_MIN) {
            unpassed.add(next);
        }
        room.keepIfShared(next);
        next.forwardedNanos = ticker.nanos();
        next.longUntilNanos = next.forwardedNanos;
        try {
            ways.forward(String.valueOf(leader), next.command, next.timeoutMillis(next.forwardedNanos), next.link());
        } catch (RuntimeException | Error e) { // As in route(). Its callback must not run under the lock.
            StoreException failure = e instanceof StoreException known
                    ? known
                    : new StoreException(
                            Kind.INVALID_ARGUMENT,
                            "the write cannot be sent to the leader: " + e + "; nothing was written",
                            e);
            ways.later(() -> next.answered(new Outcome.Failed(failure)), 0);
        }
        parked.decrementAndGet();
        questions.askLater();
    }

    private void failExpired() {
        long now = ticker.nanos();
        List<RoutedCommand> expired = takeWaiting(routed -> routed.leftNanos(now) <= MARGIN_NANOS);
        expired.forEach(RoutedCommand::expire);
    }

    /** Returns the failure of a command that has waited for a leader until its deadline. */
    public static StoreException late() {
        return new StoreException(
                Kind.NO_LEADER, "no leader accepted the write before its deadline; nothing was written");
    }

    /** Commands of another shard must not wait for a leader of this one. */
    private void handOverMoved() {
        MovedCommand.Successor next = successor;
        if (next != null) {
            takeWaiting(routed -> next.hasMoved(routed.command)).forEach(routed -> routed.moveOn(next, null));
        }
    }

    private List<RoutedCommand> takeWaiting(Predicate<RoutedCommand> which) {
        lock.lock();
        try {
            List<RoutedCommand> taken = waiting.values().stream().filter(which).toList();
            for (RoutedCommand routed : taken) {
                dequeue(routed, false);
                parked.decrementAndGet();
            }
            return taken;
        } finally {
            lock.unlock();
        }
    }

    /** Records the end of a forwarded command. Returns false if it had already ended. */
    boolean arrived(RoutedCommand routed) {
        boolean known;
        boolean more;
        lock.lock();
        try {
            known = forwarded.remove(routed);
            if (known) {
                forwardedPlaces -= routed.places();
                places.release(routed.tenant(), routed.places());
            } else {
                known = inSparePlaces.remove(routed);
            }
            if (routed.sizeBytes >= REFUSABLE_BYTES_MIN) {
                unpassed.remove(routed);
            }
            room.releaseKept(routed);
            more = !waiting.isEmpty();
        } finally {
            lock.unlock();
        }
        if (more) {
            route();
        }
        return known;
    }
}
