package dev.varve.replication.group;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.Command;
import dev.varve.commands.Outcome;
import dev.varve.commands.operations.EncodedOperation;
import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.transport.CallHandler;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.LongSupplier;

/**
 * Decides the commands that other nodes forward to this one, which leads. They are never forwarded again; the other
 * node looks for the leader.
 *
 * <p>The sequencer checks secrets and rights of their senders against the users that this node knows. The other node
 * may know newer ones. Its commands then wait until this node has applied the same revision. All commands behind them
 * wait as well, which keeps the order. Thread-safe.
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
    private final Deque<Early> waiting = new ArrayDeque<>();

    /** The pauses for which the first command has waited. */
    @GuardedBy("this")
    private int pauses;

    private record Early(Command command, long deadlineNanos, CallHandler.Reply reply) {}

    /** @param applied returns the last revision that this node has applied */
    public ForwardedCommands(
            LeaderSequencer decisions, LongSupplier applied, ReadRounds.Delay delay, EncodedOperation.Decoder decoder) {
        this.decoder = decoder;
        this.decisions = decisions;
        this.applied = applied;
        this.delay = delay;
    }

    /** Handles the message {@link dev.varve.replication.messages.MessageIds#FORWARD}. */
    public void asked(String from, byte[] body, CallHandler.Reply reply) {
        CommandCodec.Forwarded forwarded = CommandCodec.decode(body, decoder);
        Command command = forwarded.command();
        long deadlineNanos = decisions.deadlineIn(forwarded.timeoutMillis());
        synchronized (this) {
            if (!waiting.isEmpty() || isEarly(command)) {
                waiting.add(new Early(command, deadlineNanos, reply));
                if (waiting.size() == 1) {
                    delay.run(this::retry, PAUSE_MILLIS);
                }
                return;
            }
        }
        decide(command, deadlineNanos, reply);
    }

    private boolean isEarly(Command command) {
        return command.sender().usersRevision() > applied.getAsLong();
    }

    private void retry() {
        while (true) {
            Early next;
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
                next.reply.answer(CommandCodec.encode(new Outcome.Failed(LeaderSequencer.notLeading())));
            } else {
                decide(next.command, next.deadlineNanos, next.reply);
            }
            synchronized (this) { // Removed only now, so that no other command overtakes it.
                waiting.remove();
                pauses = 0;
            }
        }
    }

    private void decide(Command command, long deadlineNanos, CallHandler.Reply reply) {
        decisions.decide(
                command.by(command.sender().unchecked()),
                deadlineNanos,
                outcome -> reply.answer(CommandCodec.encode(outcome, command)));
    }
}
