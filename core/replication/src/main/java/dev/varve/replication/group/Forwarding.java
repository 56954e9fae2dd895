package dev.varve.replication.group;

import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.messages.ProgressCodec;
import dev.varve.replication.rpc.Tasks;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import java.util.List;
import java.util.function.Consumer;

/** The routes of a {@link CommandRouter} that lead to other nodes. A subclass knows the leader. Thread-safe. */
public abstract class Forwarding implements CommandRouter.Ways {

    /** A forwarded command may have so many bytes more than twice the largest write. Every node takes that. */
    private static final int FORWARD_MARGIN_BYTES = 4 << 20;

    /**
     * A forwarded command is awaited so long, even if its client has given up. It takes memory until the leader
     * has it, so further commands must not take its place: they would only pile up in the link.
     */
    private static final int FORWARD_MILLIS_MIN = 10_000;

    /** An answer about progress is awaited so long. Only then is the leader, or the next one, asked again. */
    private static final int PROGRESS_MILLIS_MAX = 1000;

    private final RaftTransport transport;
    private final ForwardingTurns turns;
    private final long bytesMax;

    /**
     * @param transport calls the group
     * @param writeBytesMax the size of the largest write
     */
    protected Forwarding(RaftTransport transport, ForwardingTurns turns, int writeBytesMax) {
        this.turns = turns;
        this.transport = transport;
        this.bytesMax = 2L * writeBytesMax + FORWARD_MARGIN_BYTES;
    }

    /** Returns the revision that a command must exceed, or 0. */
    protected long floor() {
        return 0;
    }

    /** Called when a node has not taken a command, or has not answered. It may no longer lead. */
    protected void refused() {}

    @Override
    public final void forward(String to, Command command, int timeoutMillis, CommandRouter.Arrival arrival) {
        long bytes = command.sizeBytes();
        if (bytes <= ForwardingTurns.FREE_BYTES) {
            send(to, command, timeoutMillis, bytesMax, arrival, () -> {});
            return;
        }
        ForwardingTurns.Turn turn = turns.new Turn(to, timeoutMillis);
        var _ = turn.begin(command.sender().tenant(), bytes, false).whenComplete((_, thrown) -> {
            Command awaited = arrival.command();
            if (awaited == null) {
                turn.end();
                return;
            }
            StoreException refusal = thrown == null ? null : Tasks.reason(thrown);
            if (refusal == null) {
                try {
                    long limit = 2L * StoreOptions.VALUE_BYTES_BOUND + FORWARD_MARGIN_BYTES;
                    send(to, awaited, (int) Math.max(1, turn.deadline.leftMillis()), limit, arrival, turn::end);
                    turn.sent(); // The transport has charged the message.
                    return;
                } catch (RuntimeException | Error e) { // The router would keep the command's places for ever.
                    refusal = Tasks.reason(e);
                }
            }
            turn.end();
            if (refusal.kind() == StoreException.Kind.TOO_LARGE) {
                arrival.answered(new Outcome.Failed(refusal));
            } else {
                refused();
                arrival.lost(true, "it has got no turn: " + refusal.getMessage());
            }
        });
    }

    /** @param ended runs when the call has ended */
    private void send(
            String to, Command command, int timeoutMillis, long limit, CommandRouter.Arrival arrival, Runnable ended) {
        BodyWriter body = CommandCodec.write(new CommandCodec.Forwarded(timeoutMillis, command, floor()));
        if (body.sizeBytes() > limit) { // Sending it again would not help.
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the write has " + body.sizeBytes() + " bytes as a message to the leader, the limit is " + limit
                            + "; raise --max-batch-bytes");
        }
        transport.call(to, MessageIds.FORWARD, body, Math.max(timeoutMillis, FORWARD_MILLIS_MIN), new CallCallback() {
            @Override
            public void answered(byte[] answer) {
                ended.run();
                Command awaited = arrival.command();
                if (awaited == null) {
                    return;
                }
                Outcome decoded;
                try {
                    decoded = CommandCodec.decodeAnswer(answer, awaited);
                } catch (IllegalArgumentException e) {
                    arrival.lost(false, "its answer is malformed: " + e.getMessage());
                    return;
                }
                if (decoded instanceof Outcome.Failed failed
                        && failed.failure().kind() == StoreException.Kind.NO_LEADER) {
                    refused();
                }
                arrival.answered(decoded);
            }

            @Override
            public void failed(boolean unsent, String why) {
                ended.run();
                refused();
                arrival.lost(unsent, why);
            }

            @Override
            public void busy(String why) {
                ended.run();
                arrival.busy(why);
            }

            @Override
            public boolean isStillAwaited() {
                return arrival.advances();
            }
        });
    }

    @Override
    public final void askForProgress(String to, List<ProgressCodec.Awaited> commands, Consumer<int[]> answer) {
        byte[] question = ProgressCodec.encodeQuestion(commands);
        transport.call(to, MessageIds.PROGRESS, question, PROGRESS_MILLIS_MAX, new CallCallback() {
            @Override
            public void answered(byte[] body) {
                answer.accept(ProgressCodec.decodeAnswer(body, commands.size()));
            }

            @Override
            public void failed(boolean unsent, String why) {
                answered(new byte[0]);
            }
        });
    }

    @Override
    public final void later(Runnable task, long millis) {
        transport.schedule(task, millis);
    }
}
