package dev.varve.sharding.jobs;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The decisions of the root's leader when a shard of a merge is recovered or lost, as pure functions.
 *
 * <p>A frozen source thaws when its target answers "aborted", and a gone or recovered target may answer so. So a merge
 * that any node knows must end in the source first. Any other merge is cancelled.
 */
final class MergeRecovery {

    private MergeRecovery() {}

    /** Returns what the catalogue and the running replicas know. */
    static KnownShards known(Catalogue catalogue, Picture picture) {
        return new KnownShards(
                catalogue,
                picture.reports().values().stream()
                        .flatMap(report -> report.replicas().values().stream())
                        .map(NodeReport.Replica::descriptor)
                        .filter(Objects::nonNull)
                        .toList());
    }

    /**
     * Checks that no merge can take the keys of a shard that is to be recovered with them.
     *
     * @return null, or the job that the target must cancel first
     */
    static @Nullable Job toCancelFirst(Descriptor shard, Catalogue catalogue, Picture picture) {
        int id = shard.id();
        Merge merge = known(catalogue, picture).mergeOf(id);
        Job job = catalogue.jobOf(id);
        if (shard.isRetired()) {
            return null;
        } else if (merge != null && merge.source() == id) {
            throw RecoveryCheck.isMerged(id, merge, "and its replica lacks that");
        } else if (job != null && job.partner() == id) {
            requireTarget(id, job.shard(), picture);
            if (!job.isUnwritten()) {
                throw RecoveryCheck.later("no node reports the merge of job " + job.number() + " yet");
            }
            return job.isCancelling() ? job : job.cancelling("shard " + id + " is to be recovered");
        }
        for (int target : catalogue.shards()) {
            for (NodeReport.Replica replica : picture.replicas(target)) {
                Intake intake = replica.intake();
                if (intake != null
                        && intake.isOpen()
                        && intake.plan().source().id() == id
                        && !catalogue.isGone(intake.plan().merged())) {
                    requireTarget(id, target, picture);
                    throw RecoveryCheck.later("shard " + target + " has yet to cancel its merge with shard " + id);
                }
            }
        }
        return null;
    }

    private static void requireTarget(int source, int target, Picture picture) {
        if (picture.leader(target) == null) {
            throw RecoveryCheck.afterOther(
                    "shard " + source + " is being merged with shard " + target
                            + ", which decides that and has no leader",
                    "Start or recover shard " + target + " first");
        }
    }

    /** Returns the rows that retire the partners of a merged shard, which is listed by the same write. */
    static List<Catalogue.Change> retiring(Catalogue.Listed merged, Catalogue catalogue, KnownShards known) {
        Merge merge = merged.descriptor().mergedFrom();
        List<Catalogue.Change> changes = new ArrayList<>();
        if (merge == null || catalogue.listed(merged.id()) != null) {
            return changes;
        }
        for (int partner : List.of(merge.target(), merge.source())) {
            Catalogue.Listed row = catalogue.listed(partner);
            Descriptor newest = known.descriptor(partner);
            if (row != null && newest != null && !row.isRetired()) {
                Descriptor retired = KnownShards.retired(newest, merge, merged.voters());
                changes.add(new Catalogue.Listed(retired, row.voters(), row.epoch()));
            }
        }
        byte[] one = Descriptor.start(merge.targetRange());
        byte[] other = Descriptor.start(merge.sourceRange());
        byte[] boundary = Arrays.compareUnsigned(one, other) > 0 ? one : other;
        if (catalogue.isPinned(boundary)) {
            changes.add(new Catalogue.Pinned(boundary, false));
        }
        Job job = catalogue.jobOf(merged.id());
        if (job != null && job.kind() == Job.Kind.MERGE && job.child() == merged.id()) {
            changes.add(job.linking().at(Job.Step.TRIM));
        }
        return changes;
    }

    /** Returns the rows by which a leaderless partner of a merge becomes gone. */
    static List<Catalogue.Change> givingUp(Descriptor partner, Catalogue catalogue, Picture picture) {
        int id = partner.id();
        Merge merge = Objects.requireNonNull(partner.mergedInto());
        if (catalogue.isGone(id)) {
            return catalogue.markingGone(List.of(id)); // A repetition.
        } else if (!catalogue.isGone(merge.merged())
                && !catalogue.isRetired(merge.merged())
                && picture.leader(merge.merged()) == null) {
            throw RecoveryCheck.afterOther(
                    "shard " + id + " has been merged into shard " + merge.merged() + ", which has no leader",
                    "Start or recover shard " + merge.merged() + " first");
        } else if (!catalogue.isRetired(id)) {
            throw RecoveryCheck.later("the catalogue does not list shard " + merge.merged() + " yet");
        } else if (id == merge.target() && !hasEnded(merge.source(), catalogue, picture)) {
            throw picture.leader(merge.source()) != null
                    ? RecoveryCheck.later("shard " + merge.source() + " has not finished the merge yet")
                    : RecoveryCheck.afterOther(
                            "shard " + merge.source() + " has no leader, and may still wait for the outcome of its"
                                    + " merge with shard " + id,
                            "Start its nodes, or run 'varve shards recover " + merge.source() + " --empty' first");
        }
        List<Catalogue.Change> changes = new ArrayList<>();
        Job job = catalogue.moveOf(id);
        if (job != null) {
            changes.add(job.cancelled(picture.nowMicros(), "the shard is gone"));
        }
        changes.addAll(catalogue.markingGone(List.of(id)));
        return changes;
    }

    /** Returns whether a source has finished its merge, or is gone. */
    static boolean hasEnded(int source, Catalogue catalogue, Picture picture) {
        return catalogue.isGone(source)
                || (catalogue.listed(source) == null && picture.replicas(source).isEmpty())
                || picture.replicas(source).stream()
                        .map(NodeReport.Replica::descriptor)
                        .anyMatch(shard -> shard != null && shard.isRetired());
    }

    /**
     * Returns the orders that close the intakes of cancelled merges. A target that was recovered from a lagging replica
     * may have lost the cancellation. It would copy its neighbour for ever, and refuse each split.
     */
    static List<Order> cancellations(Catalogue catalogue, Picture picture) {
        List<Order> orders = new ArrayList<>();
        for (Catalogue.Listed row : catalogue.listed()) {
            NodeReport.Replica leader = picture.leader(row.id());
            Intake intake = leader == null ? null : leader.intake();
            if (leader != null
                    && intake != null
                    && intake.isOpen()
                    && catalogue.isGone(intake.plan().merged())) {
                orders.add(new Order.Merge(leader.node(), row.id(), Order.Merge.Verb.CANCEL, intake.plan()));
            }
        }
        return orders;
    }

    /**
     * Returns the orders for the frozen sources whose targets cannot send them the outcome. An order with the revision
     * 0 needs that of the merged shard, if this has a leader.
     */
    static List<Order.FinishMerge> finishes(Catalogue catalogue, Picture picture) {
        List<Order.FinishMerge> orders = new ArrayList<>();
        for (Catalogue.Listed row : catalogue.retired()) {
            Merge merge = Objects.requireNonNull(row.descriptor().mergedInto());
            NodeReport.Replica leader = picture.leader(row.id());
            if (row.id() == merge.source()
                    && leader != null
                    && picture.leader(merge.target()) == null
                    && !hasEnded(row.id(), catalogue, picture)
                    && (merge.revision() != 0
                            || picture.leader(merge.merged()) != null
                            || catalogue.isGone(merge.merged()))) {
                orders.add(new Order.FinishMerge(leader.node(), row.id(), merge.merged(), merge.revision()));
            }
        }
        return orders;
    }
}
