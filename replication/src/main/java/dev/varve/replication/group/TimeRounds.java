package dev.varve.replication.group;

import dev.varve.commands.Command;
import dev.varve.commands.Outcome;
import dev.varve.commands.OverdueKeys;
import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets the leader log its time, for reads that meet a key which may have expired; see {@link OverdueKeys}. A round ends
 * when this node has applied that write. {@link ReadRounds} lets reads share a round, and repeats one that fails.
 * Thread-safe.
 */
final class TimeRounds implements ReadRounds.Round {

    /** A round includes a write, which takes long on slow disks. {@link ReadRounds} asks again much earlier. */
    private static final long ANSWER_MILLIS = 30_000;

    private final OverdueKeys overdue;
    private final LeaderSequencer decisions;
    private final RaftTransport transport;
    private final Supplier<@Nullable String> leader;
    private final ReadRounds.Round applied;

    /**
     * @param leader returns the name of the leader, or null if it is unknown
     * @param applied waits until this node has applied all that is committed
     */
    TimeRounds(
            OverdueKeys overdue,
            LeaderSequencer decisions,
            RaftTransport transport,
            Supplier<@Nullable String> leader,
            ReadRounds.Round applied) {
        this.overdue = overdue;
        this.decisions = decisions;
        this.transport = transport;
        this.leader = leader;
        this.applied = applied;
    }

    /** Handles the message {@link MessageIds#TIME}. */
    void asked(String from, byte[] body, CallHandler.Reply reply) {
        log(outcome -> reply.answer(CommandCodec.encode(outcome)));
    }

    private void log(Consumer<Outcome> callback) {
        if (overdue.areHidden()) {
            decisions.decide(
                    Command.logTime(Long.MAX_VALUE),
                    outcome ->
                            callback.accept(outcome instanceof Outcome.Committed ? new Outcome.Committed(0) : outcome));
        } else { // The other node has applied the level, so this one does not lead any more.
            callback.accept(new Outcome.Failed(LeaderSequencer.notLeading()));
        }
    }

    @Override
    public void ask(Consumer<@Nullable String> answer) {
        Consumer<@Nullable String> ended = failure -> {
            if (failure == null) {
                overdue.clockIsSet();
            }
            answer.accept(failure);
        };
        String leads = leader.get();
        if (leads == null) {
            ended.accept("no leader is known");
        } else if (leads.equals(transport.identity().node())) {
            log(outcome -> ended.accept(failure(outcome)));
        } else {
            transport.call(leads, MessageIds.TIME, new byte[0], ANSWER_MILLIS, new CallCallback() {
                @Override
                public void answered(byte[] body) {
                    String failure = failure(CommandCodec.decodeAnswer(body));
                    if (failure == null) {
                        applied.ask(ended);
                    } else {
                        ended.accept(failure);
                    }
                }

                @Override
                public void failed(boolean unsent, String why) {
                    ended.accept(why);
                }
            });
        }
    }

    private static @Nullable String failure(Outcome outcome) {
        return outcome instanceof Outcome.Failed failed
                ? "it cannot log its time: " + failed.failure().getMessage()
                : null;
    }
}
