package dev.varve.replication.group;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.ProgressCodec;
import dev.varve.replication.transport.CallHandler;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.WaitObserver;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.storage.memory.Allocator;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides the commands that other nodes forward to this one, which leads. They are never forwarded again; the other
 * node looks for the leader.
 *
 * <p>The sequencer checks secrets and rights of their senders against the users that this node knows. The other node
 * may know newer ones. Its commands then wait until this node has applied the same revision. All commands behind them
 * wait as well, which keeps the order.
 *
 * <p>The other node asks whether its commands advance, and renews their deadlines with each question. So a command
 * whose client has left, or whose node has died, does not start late. Thread-safe.
 */
public final class ForwardedCommands {

    private static final long PAUSE_MILLIS = 1;

    /** A command waits for at most so many pauses. */
    private static final int PAUSES_MAX = 1000;

    private final LeaderSequencer decisions;
    private final LongSupplier applied;
    private final ReadRounds.Delay delay;
    private final EncodedOperation.Decoder decoder;

    @GuardedBy("this")
    private final Deque<Received> waiting = new ArrayDeque<>();

    /** The pauses for which the first command has waited. */
    @GuardedBy("this")
    private int pauses;

    /** The unanswered commands that have advanced, by their names. Of two copies of a command it has the later one. */
    private final Map<String, Received> advancing = new ConcurrentHashMap<>();

    /** For each node, the deadlines in its last question, by the names of the commands. */
    private final Map<String, Map<String, Long>> renewed = new ConcurrentHashMap<>();

    private volatile Consumer<String> largeArrivals = node -> {};
    private volatile LongConsumer floors = floor -> {};
    private volatile LongSupplier largeWriteSteps = () -> 0;

    /** For each node, the {@link #largeWriteSteps} at its last question. */
    private final Map<String, Long> stepsSeen = new ConcurrentHashMap<>();

    /** A command from its arrival to its answer. */
    private final class Received implements Consumer<Outcome>, WaitObserver {

        private final String from;
        private final Command command;
        private final CallHandler.Reply reply;
        private final long firstDeadlineNanos;
        private final long floor;
        private volatile long advancedNanos;

        /** Null unless it has advanced. */
        private volatile @Nullable String name;

        private volatile boolean answered;

        Received(String from, CommandCodec.Forwarded forwarded, long deadlineNanos, CallHandler.Reply reply) {
            this.from = from;
            this.command = forwarded.command();
            this.floor = forwarded.floor();
            this.firstDeadlineNanos = deadlineNanos;
            this.reply = reply;
        }

        /** The sequencer calls this under its lock. Another thread may answer the command meanwhile. */
        @Override
        public void advanced(long nanos) {
            advancedNanos = nanos;
            RequestId id = command.request();
            if (name == null && id != null) {
                String known = ProgressCodec.name(id);
                name = known;
                advancing.put(known, this);
                if (answered) {
                    advancing.remove(known, this);
                }
            }
        }

        @Override
        public long deadlineNanos(long firstNanos) {
            RequestId id = command.request();
            return id == null || decisions.nanos() - firstNanos <= 0
                    ? firstNanos
                    : renewed.getOrDefault(from, Map.of()).getOrDefault(ProgressCodec.name(id), firstNanos);
        }

        @Override
        public boolean isOfPeer() {
            return true;
        }

        @Override
        public void accept(Outcome outcome) {
            answered = true;
            String known = name;
            if (known != null) {
                advancing.remove(known, this);
            }
            reply.answer(CommandCodec.write(outcome, command));
        }
    }

    /** @param applied returns the last revision that this node has applied */
    public ForwardedCommands(
            LeaderSequencer decisions, LongSupplier applied, ReadRounds.Delay delay, EncodedOperation.Decoder decoder) {
        this.decoder = decoder;
        this.decisions = decisions;
        this.applied = applied;
        this.delay = delay;
    }

    /**
     * Adds what only a shard needs.
     *
     * @param exceed receives the floor of each command before that is decided
     * @param steps returns a number that grows while a large write is logged, for which all commands wait. A node
     *     without a replica cannot see that itself
     */
    void ofShard(LongConsumer exceed, LongSupplier steps) {
        floors = exceed;
        largeWriteSteps = steps;
    }

    /** Reports the sender of each command that has needed a {@linkplain ForwardingTurns turn}. */
    void onLargeArrival(Consumer<String> listener) {
        largeArrivals = listener;
    }

    /** Handles the message {@link dev.varve.replication.messages.MessageIds#FORWARD}. */
    public void asked(String from, byte[] body, CallHandler.Reply reply) {
        CommandCodec.Forwarded forwarded = CommandCodec.decode(body, decoder);
        if (body.length >= Allocator.LARGE_BYTES && Overtaking.hasScript(forwarded.command())) {
            reply.holdCopy(); // Lua copies the arguments, and leaves that memory to the request.
        }
        if (body.length > ForwardingTurns.FREE_BYTES) {
            largeArrivals.accept(from);
        }
        long deadlineNanos = decisions.nanos() + TimeUnit.MILLISECONDS.toNanos(forwarded.timeoutMillis());
        Received received = new Received(from, forwarded, deadlineNanos, reply);
        synchronized (this) {
            if (!waiting.isEmpty() || isEarly(received.command)) {
                waiting.add(received);
                if (waiting.size() == 1) {
                    delay.run(this::retry, PAUSE_MILLIS);
                }
                return;
            }
        }
        decide(received);
    }

    /** Handles the message {@link dev.varve.replication.messages.MessageIds#PROGRESS}. */
    public void askedForProgress(String from, byte[] body, CallHandler.Reply reply) {
        List<ProgressCodec.Awaited> awaited = ProgressCodec.decodeQuestion(body);
        long now = decisions.nanos();
        int[] ageMillis = new int[awaited.size()];
        Map<String, Long> deadlines = new HashMap<>();
        long steps = largeWriteSteps.getAsLong();
        boolean allAdvance = steps > Objects.requireNonNullElse(stepsSeen.put(from, steps), steps);
        for (int i = 0; i < ageMillis.length; i++) {
            ProgressCodec.Awaited command = awaited.get(i);
            deadlines.put(command.name(), now + TimeUnit.MILLISECONDS.toNanos(command.timeoutMillis()));
            Received received = advancing.get(command.name());
            if (allAdvance) {
                ageMillis[i] = 0;
            } else if (received == null) {
                ageMillis[i] = ProgressCodec.NEVER;
            } else {
                long age = TimeUnit.NANOSECONDS.toMillis(now - received.advancedNanos);
                ageMillis[i] = Math.clamp(age, 0, ProgressCodec.NEVER);
            }
        }
        renewed.put(from, deadlines);
        reply.answer(ProgressCodec.encodeAnswer(ageMillis));
    }

    private boolean isEarly(Command command) {
        return command.sender().usersRevision() > applied.getAsLong();
    }

    private void retry() {
        while (true) {
            Received next;
            synchronized (this) {
                next = waiting.peek();
                if (next == null) {
                    return;
                }
                if (isEarly(next.command) && pauses < PAUSES_MAX) {
                    pauses++;
                    delay.run(this::retry, PAUSE_MILLIS);
                    return;
                }
            }
            if (isEarly(next.command)) {
                next.accept(new Outcome.Failed(LeaderSequencer.notLeading()));
            } else {
                decide(next);
            }
            synchronized (this) { // Removed only now, so that no other command overtakes it.
                waiting.remove();
                pauses = 0;
            }
        }
    }

    private void decide(Received received) {
        Command command = received.command;
        floors.accept(received.floor);
        decisions.decide(command.by(command.sender().unchecked(), received), received.firstDeadlineNanos, received);
    }
}
