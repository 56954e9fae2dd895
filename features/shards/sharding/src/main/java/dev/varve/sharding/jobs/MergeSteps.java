package dev.varve.sharding.jobs;

import dev.varve.replication.messages.BodyReader;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.Job.Step;
import dev.varve.sharding.jobs.Order.Merge.Verb;
import dev.varve.sharding.protocol.MergeStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Decides the next action of a merge, as a pure function like {@link JobSteps}. The target copies and decides by
 * itself. So the job only repeats one order, until the answer lets it take the next step.
 *
 * <p>Any order may have been carried out, also one of an earlier leader. So a job ends as cancelled only when the
 * target has committed that it never merges.
 */
final class MergeSteps {

    /** A merge is cancelled when its copy has restarted so often. */
    static final int RESTARTS_MAX = 3;

    private MergeSteps() {}

    /**
     * Returns the next action.
     *
     * @param incomplete for how long some voter of the two partners has not run
     * @param stalled for how long neither the step nor the copied bytes have changed
     */
    static Action next(Job job, Catalogue catalogue, Picture picture, Duration incomplete, Duration stalled) {
        return switch (job.step()) {
            case COPY, FLUSH, WRITE -> beforeDecision(job, catalogue, picture, incomplete, stalled);
            case LINK -> list(job, catalogue, picture);
            default -> JobSteps.next(job, catalogue, picture, JobSteps.Target.LIVELY);
        };
    }

    private static MergePlan plan(Job job) {
        return Objects.requireNonNull(job.merge());
    }

    // ---- Until the decision ----

    private static Action beforeDecision(
            Job job, Catalogue catalogue, Picture picture, Duration incomplete, Duration stalled) {
        NodeReport.Replica leader = picture.leader(job.shard());
        if (retired(job.shard(), job, picture) != null
                || retired(job.partner(), job, picture) != null
                || picture.replicas(job.child()).stream().anyMatch(replica -> replica.descriptor() != null)) {
            return new Action.Write(job.linking());
        } else if (leader == null) {
            return JobSteps.leaderless(job.shard());
        }
        String obstacle = job.isCancelling() ? null : obstacle(job, catalogue, picture, incomplete, stalled);
        if (obstacle != null) {
            return new Action.Write(job.cancelling(obstacle));
        } else if (job.step() == Step.FLUSH && !job.isCancelling()) {
            return JobSteps.flush(job, picture);
        }
        Verb verb = job.isCancelling() ? Verb.CANCEL : job.step() == Step.COPY ? Verb.OPEN : Verb.COMMIT;
        return new Action.Ask(
                new Order.Merge(leader.node(), job.shard(), verb, plan(job)),
                answer -> answered(job, MergeStatus.decode(answer), catalogue, picture));
    }

    /** Returns why the job must be cancelled, or null. */
    private static @Nullable String obstacle(
            Job job, Catalogue catalogue, Picture picture, Duration incomplete, Duration stalled) {
        for (int shard : List.of(job.shard(), job.partner())) {
            String why = SplitCancellation.repair(picture.leader(shard), catalogue, picture, incomplete);
            if (why != null) {
                return "in shard " + shard + ", " + why;
            }
        }
        return stalled.compareTo(JobSteps.FETCH_PATIENCE) < 0 ? null : "it has made no progress for ten minutes";
    }

    private static Action answered(Job job, MergeStatus status, Catalogue catalogue, Picture picture) {
        if (status.state() == MergeStatus.State.MERGED) {
            return new Action.Write(job.linking());
        } else if (status.state() == MergeStatus.State.CANCELLED) {
            String why = job.isCancelling() ? job.note() : "shard " + job.shard() + " has closed its copy";
            List<Catalogue.Change> changes = new ArrayList<>(catalogue.markingGone(List.of(job.child())));
            changes.add(job.cancelled(picture.nowMicros(), why));
            return new Action.Write(changes);
        } else if (job.isCancelling()) {
            return new Action.Wait("shard " + job.shard() + " deletes its copy");
        } else if (status.state() == MergeStatus.State.CHANGED) {
            return new Action.Write(job.cancelling("one of its shards has been changed or recovered"));
        } else if (status.restarts() >= RESTARTS_MAX) {
            return new Action.Write(job.cancelling("the copy has restarted " + status.restarts() + " times: shard "
                    + job.partner() + " drops its log faster than it is copied. Try again with fewer writes, or with a"
                    + " higher --catch-up-bytes-per-second"));
        } else if (status.state() == MergeStatus.State.READY && job.step() == Step.COPY) {
            return new Action.Write(job.at(Step.FLUSH));
        }
        return new Action.Wait(status.trouble());
    }

    // ---- After it ----

    /** Returns the descriptor of a partner from any replica that has applied its part of the merge, or null. */
    private static @Nullable Descriptor retired(int shard, Job job, Picture picture) {
        for (NodeReport.Replica replica : picture.replicas(shard)) {
            Descriptor descriptor = replica.descriptor();
            Merge merge = descriptor == null ? null : descriptor.mergedInto();
            if (merge != null && merge.merged() == job.child()) {
                return descriptor;
            }
        }
        return null;
    }

    /** Waits for neither partner. A lost one would keep the merged shard from being repaired. */
    private static Action list(Job job, Catalogue catalogue, Picture picture) {
        NodeReport.Replica leader = picture.leader(job.child());
        if (leader == null) {
            return JobSteps.leaderless(job.child());
        }
        Catalogue.Listed merged = JobSteps.listed(leader);
        Merge merge = Objects.requireNonNull(merged.descriptor().mergedFrom());
        Descriptor newest = MergeRecovery.known(catalogue, picture).descriptor(job.shard());
        Descriptor target = newest == null ? null : KnownShards.retired(newest, merge, merged.voters());
        Descriptor source = retired(job.partner(), job, picture);
        if (source != null) {
            return listing(job, merged, target, source, catalogue);
        }
        return new Action.Ask(new Order.MergeRevision(leader.node(), job.child()), answer -> {
            Descriptor finished = plan(job).source().retiredAsSource(merge.at(new BodyReader(answer).i64()));
            return listing(job, merged, target, finished, catalogue);
        });
    }

    private static Action listing(
            Job job, Catalogue.Listed merged, @Nullable Descriptor target, Descriptor source, Catalogue catalogue) {
        List<Catalogue.Change> changes = new ArrayList<>(List.of(merged));
        for (Descriptor partner : target == null ? List.of(source) : List.of(target, source)) {
            Catalogue.Listed row = catalogue.listed(partner.id());
            if (row != null) { // Otherwise it was lost, and is gone.
                changes.add(new Catalogue.Listed(partner, row.voters(), row.epoch()));
            }
        }
        byte[] boundary = job.key();
        if (boundary != null && catalogue.isPinned(boundary)) {
            changes.add(new Catalogue.Pinned(boundary, false));
        }
        changes.add(job.at(Step.TRIM));
        return new Action.Write(changes);
    }
}
