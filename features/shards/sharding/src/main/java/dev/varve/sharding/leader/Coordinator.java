package dev.varve.sharding.leader;

import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.Role;
import dev.varve.sequencer.ShardSteps;
import dev.varve.sequencer.SystemRows;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.Entry;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The home's side of the protocol between shards. It starts a {@link SpanningWrite} for each command with foreign keys,
 * and knows the outcome of every attempt. After a decision it asks the participants to finish, and then forgets the
 * decision: {@code docs/design/shards.md}. Guarded by the sequencer's lock.
 */
final class Coordinator {

    /** A participant that has not confirmed its finish gets the outcome again after this time. */
    private static final long REPEAT_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** One write forgets so many decisions. */
    private static final int FORGOTTEN_MAX = 1000;

    private static final byte[] NOTHING = {};

    /** A decision row that is committed. */
    static final class Decision {
        private final AttemptId attempt;
        private final long revision;
        private final Set<Integer> unconfirmed;
        private long toldNanos;
        private boolean isBeingForgotten;

        private Decision(AttemptId attempt, List<Integer> participants, long revision) {
            this.attempt = attempt;
            this.revision = revision;
            this.unconfirmed = new LinkedHashSet<>(participants);
        }

        /** @throws StoreException if the row cannot be decoded */
        static Decision of(Entry entry) {
            DecisionRow row = DecisionRow.decode(entry.key(), entry.value());
            return new Decision(row.attempt(), row.participants(), entry.revision());
        }
    }

    private final ShardLeader leader;
    private final ShardSteps steps;

    /** The commands that have no outcome yet. */
    private final Set<SpanningWrite> writes = new LinkedHashSet<>();

    /** The attempts of this epoch that run, and those whose decision is in flight or has had an unknown outcome. */
    private final Set<AttemptId> undecided = new HashSet<>();

    /** Invariant: while the sequencer is not suspended, it has each decision row of this home. */
    private final Map<AttemptId, Decision> decisions = new LinkedHashMap<>();

    /** It never starts again, since a term may have several epochs. */
    private long lastNumber;

    /** The attempts up to this number belong to epochs that have ended. */
    private long endedNumber;

    Coordinator(ShardLeader leader) {
        this.leader = leader;
        this.steps = leader.steps;
    }

    /** Makes a command a spanning write. */
    Role adopt(PendingCommand command) {
        SpanningWrite write = new SpanningWrite(leader, this, command);
        writes.add(write);
        command.take(write);
        return write;
    }

    /** Returns how many spanning writes are not answered yet. */
    int running() {
        return writes.size();
    }

    /** Returns whether this home has a decision row. */
    boolean hasDecisions() {
        return !decisions.isEmpty();
    }

    // ---- For spanning writes ----

    /** Returns the id of a new attempt. */
    AttemptId begin() {
        AttemptId attempt = new AttemptId(leader.id, leader.term(), ++lastNumber);
        undecided.add(attempt);
        return attempt;
    }

    void aborted(AttemptId attempt) {
        assert !decisions.containsKey(attempt) : leader.broken("a committed attempt is aborted", attempt);
        undecided.remove(attempt);
    }

    /** Called when a decision is committed. After the end of its epoch, the next leader finds the row instead. */
    void committed(AttemptId attempt, List<Integer> participants, long revision) {
        assert undecided.contains(attempt) || attempt.number() <= endedNumber
                : leader.broken("an aborted attempt is committed", attempt);
        if (undecided.remove(attempt) && !participants.isEmpty()) {
            Decision decision = new Decision(attempt, participants, revision);
            decisions.put(attempt, decision);
            tell(decision, false);
            leader.tickLater();
        }
    }

    void ended(SpanningWrite write) {
        writes.remove(write);
    }

    // ---- Outcomes ----

    /** Answers a participant. The sequencer is not suspended, so the applied state had all earlier terms. */
    ShardReply outcome(AttemptId attempt) {
        if (attempt.home() != leader.id || attempt.term() > leader.term() || undecided.contains(attempt)) {
            return new ShardReply.Unavailable("the outcome is not known yet");
        }
        Decision decision = decisions.get(attempt);
        return new ShardReply.Done(decision == null ? ShardRequest.Finish.ABORTED : decision.revision);
    }

    /** @param isLate true if a recovery may have copied a prepared row since the decision */
    private void tell(Decision decision, boolean isLate) {
        decision.toldNanos = steps.state().nanos();
        for (int shard : decision.unconfirmed) {
            leader.call(shard, new ShardRequest.Finish(decision.attempt, decision.revision), reply -> {
                if (reply instanceof ShardReply.Done && decision.unconfirmed.remove(shard) && isLate) {
                    decision.unconfirmed.addAll(leader.calls.heirsOf(shard, leader.id));
                }
            });
        }
    }

    /** Repeats outcomes, and forgets the decisions that no participant needs. Returns whether any are left. */
    boolean tick(long nowNanos, boolean mayWrite) {
        List<Decision> finished = new ArrayList<>();
        for (Decision decision : decisions.values()) {
            if (decision.unconfirmed.isEmpty() && !decision.isBeingForgotten) {
                finished.add(decision);
            } else if (nowNanos - decision.toldNanos >= REPEAT_NANOS) {
                tell(decision, true);
            }
        }
        for (int from = 0; mayWrite && from < finished.size(); from += FORGOTTEN_MAX) {
            forget(finished.subList(from, Math.min(finished.size(), from + FORGOTTEN_MAX)));
        }
        return !decisions.isEmpty();
    }

    private void forget(List<Decision> finished) {
        finished.forEach(decision -> decision.isBeingForgotten = true);
        SystemRows deletes = frames -> {
            for (Decision each : finished) {
                frames.add(
                        FrameKind.DELETE, frames.frames() == 0, Frames.SYSTEM, DecisionRow.key(each.attempt), NOTHING);
            }
            return frames;
        };
        steps.write(deletes, Long.MAX_VALUE, write -> {
            for (Decision each : finished) {
                each.isBeingForgotten = false;
                if (write.failure() == null) {
                    decisions.remove(each.attempt, each);
                }
            }
        });
    }

    // ---- Epochs ----

    /** Continues with the decision rows of the applied state. */
    void resume(List<Decision> found) {
        for (Decision decision : found) {
            decisions.put(decision.attempt, decision);
            decision.toldNanos = steps.state().nanos() - REPEAT_NANOS;
        }
    }

    void suspend(StoreException reason) {
        List.copyOf(writes).forEach(write -> write.suspend(reason));
        writes.clear();
        endedNumber = lastNumber;
        undecided.clear();
        decisions.clear();
    }
}
