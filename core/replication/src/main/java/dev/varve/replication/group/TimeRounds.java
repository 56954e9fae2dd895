package dev.varve.replication.group;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.OverdueKeys;
import dev.varve.sequencer.sharing.Tenant;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets the leader log its time, for reads that meet a key which may have expired; see {@link OverdueKeys}. A round ends
 * when this node has applied that write. {@link ReadRounds} lets reads share a round, and repeats one that fails.
 * Thread-safe.
 */
final class TimeRounds implements ReadRounds.Round {

    static final Rpc<Empty, Empty> CALL = Rpc.of(MessageIds.TIME, Codec.EMPTY, Codec.OUTCOME);

    /** A round includes a write, which takes long on slow disks. {@link ReadRounds} asks again much earlier. */
    private static final long ANSWER_MILLIS = 30_000;

    private final OverdueKeys overdue;
    private final LeaderSequencer decisions;
    private final Peers peers;
    private final int shard;
    private final Supplier<@Nullable String> leader;
    private final ReadRounds.Round applied;

    /**
     * @param leader returns the name of the leader, or null if it is unknown
     * @param applied waits until this node has applied all that is committed
     */
    TimeRounds(
            OverdueKeys overdue,
            LeaderSequencer decisions,
            Peers peers,
            int shard,
            Supplier<@Nullable String> leader,
            ReadRounds.Round applied) {
        this.overdue = overdue;
        this.decisions = decisions;
        this.peers = peers;
        this.shard = shard;
        this.leader = leader;
        this.applied = applied;
    }

    /** Answers {@link #CALL}. */
    CompletableFuture<Empty> log() {
        return Tasks.future(done -> decisions.decide(
                Command.logTime(Long.MAX_VALUE),
                outcome -> done.accept(outcome instanceof Outcome.Failed failed ? failed.failure() : null)));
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
            return;
        }
        var _ = peers.send(leads, shard, CALL, Empty.EMPTY, Tenant.SYSTEM, peers.in(ANSWER_MILLIS))
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        ended.accept("it cannot log its time: "
                                + Tasks.reason(failure).getMessage());
                    } else if (leads.equals(peers.node())) {
                        ended.accept(null);
                    } else {
                        applied.ask(ended);
                    }
                });
    }
}
