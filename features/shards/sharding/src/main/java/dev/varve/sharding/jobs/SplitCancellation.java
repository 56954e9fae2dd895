package dev.varve.sharding.jobs;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.Job.Step;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Cancels a split before its write, because an operator has asked for that, or because its shard needs a repair. A
 * pure function, like {@link JobSteps}.
 *
 * <p>An order to write the split may be under way. A node carries it out only while the job is at the step
 * {@code WRITE}. So the job first returns to {@code FLUSH}, and the shard's leader then confirms that it has no split.
 */
final class SplitCancellation {

    private SplitCancellation() {}

    /**
     * Returns null if the job goes on.
     *
     * @param incomplete for how long some voter of the shard has not run
     * @param mayBeWritten true if an order to write the split may have arrived, or may arrive late
     */
    static @Nullable Action next(
            Job job, Catalogue catalogue, Picture picture, Duration incomplete, boolean mayBeWritten) {
        if (!job.isUnwrittenSplit()) {
            return null;
        }
        NodeReport.Replica leader = picture.leader(job.shard());
        Descriptor shard = leader == null ? null : leader.descriptor();
        if (shard != null && shard.children().stream().anyMatch(child -> child.id() == job.child())) {
            return job.isCancelling() ? new Action.Write(job.linking()) : null;
        }
        String why = job.isCancelling() ? job.note() : repair(leader, catalogue, picture, incomplete);
        if (why == null) {
            return null;
        }
        Action cancelled = new Action.Write(job.cancelled(picture.nowMicros(), why));
        if (!mayBeWritten) {
            return cancelled;
        } else if (job.step() == Step.WRITE) {
            return new Action.Write(job.cancelling(why).at(Step.FLUSH));
        } else if (leader == null || shard == null) {
            return JobSteps.leaderless(job.shard());
        }
        return new Action.Send(new Order.ConfirmUnsplit(leader.node(), job.shard(), shard.version()), cancelled);
    }

    /** Returns why the shard must be free for another job, or null. Without a leader no repair could begin. */
    static @Nullable String repair(
            NodeReport.@Nullable Replica leader, Catalogue catalogue, Picture picture, Duration incomplete) {
        if (leader == null) {
            return null;
        }
        Descriptor shard = JobSteps.listed(leader).descriptor();
        for (String voter : leader.voters()) {
            String replica = "the replica on node '" + MessageIds.node(voter) + "'";
            if (Upkeep.isMissing(voter, shard, catalogue, picture)) {
                return replica + " is missing, and must be refilled first";
            } else if (!picture.runs(shard.id(), voter) && incomplete.compareTo(JobSteps.PATIENCE) >= 0) {
                return replica + " does not run, and may have to be replaced first";
            }
        }
        return null;
    }
}
