package dev.varve.replication.raft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.error.RaftError;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A proposal that JRaft is processing. */
final class ClientProposal implements ReplicaStateMachine.Proposal {

    private final ReplicaNode.EntryCallback callback;
    private final Supplier<@Nullable String> leader;
    private volatile long applied;
    private volatile Runnable whenApplied = () -> {};
    private volatile Runnable whenFailed = () -> {};

    /** @param leader returns the leading node, for the exception of a refused proposal */
    ClientProposal(ReplicaNode.EntryCallback callback, Supplier<@Nullable String> leader) {
        this.callback = callback;
        this.leader = leader;
    }

    /** Lets a task run once the entry is applied. Called before it is proposed. */
    void whenApplied(Runnable task) {
        whenApplied = task;
    }

    /** Lets a task run if JRaft reports a failure. Called before the entry is proposed. */
    void whenFailed(Runnable task) {
        whenFailed = task;
    }

    @Override
    public void applied(long index, long firstRevision) {
        applied = firstRevision;
    }

    @Override
    public void run(Status status) {
        if (status.isOk()) {
            whenApplied.run();
            callback.applied(applied);
        } else {
            whenFailed.run();
            refuse(outcome(status), String.valueOf(status.getErrorMsg()));
        }
    }

    void refuse(ProposalException.Outcome outcome, String message) {
        callback.failed(new ProposalException(outcome, leader.get(), message));
    }

    /**
     * Returns the outcome of a failed proposal. JRaft uses EPERM both for a proposal that it did not accept and for one
     * that it accepted before the leader stepped down, which may still be committed. Only the messages differ. Any
     * other message counts as unknown.
     */
    private static ProposalException.Outcome outcome(Status status) {
        String words = String.valueOf(status.getErrorMsg());
        RaftError error = status.getRaftError();
        if (error == RaftError.EBUSY) {
            return ProposalException.Outcome.OVERLOADED;
        }
        boolean notTaken = error == RaftError.ENODESHUTDOWN
                || (error == RaftError.EPERM && (words.equals("Is not leader.") || words.startsWith("expected_term=")));
        return notTaken ? ProposalException.Outcome.NOT_LEADER : ProposalException.Outcome.UNKNOWN;
    }
}
