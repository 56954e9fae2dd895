package dev.varve.sharding.jobs;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Brings the catalogue of a recovered root up to the merges whose rows it has lost, as a pure function of the catalogue
 * and the reports. Their shards may have been split, merged again and deleted since.
 */
final class LostMerges {

    private final Catalogue catalogue;
    private final Picture picture;
    private final KnownShards known;

    private LostMerges(Catalogue catalogue, Picture picture) {
        this.catalogue = catalogue;
        this.picture = picture;
        this.known = MergeRecovery.known(catalogue, picture);
    }

    /** Returns the next write; no changes once the catalogue has all ids and job numbers that the shards report. */
    static List<Catalogue.Change> next(Catalogue catalogue, Picture picture) {
        LostMerges lost = new LostMerges(catalogue, picture);
        if (!lost.seesMerge()) {
            return List.of();
        }
        List<Catalogue.Change> changes = lost.rows();
        changes = changes.isEmpty() ? lost.outdatedJobs() : changes;
        changes = changes.isEmpty() ? lost.orphanIntake() : changes;
        return changes.isEmpty() ? lost.unusedIds() : changes;
    }

    private boolean seesMerge() {
        return catalogue.gone().highest() > 0
                || catalogue.listed().stream().anyMatch(this::hasLostItsFirstKey)
                || known.shards().stream()
                        .anyMatch(shard -> !KnownShards.mergesIn(shard).isEmpty()
                                || picture.replicas(shard.id()).stream().anyMatch(replica -> replica.intake() != null));
    }

    /** Only a merge takes that key from a shard. A younger shard of a lower epoch may come from an undone split. */
    private boolean hasLostItsFirstKey(Catalogue.Listed row) {
        byte[] first = Descriptor.start(row.descriptor().range());
        return picture.groups().stream()
                .filter(id -> id > row.id())
                .flatMap(id -> picture.replicas(id).stream())
                .filter(replica -> replica.epoch() >= row.epoch())
                .map(NodeReport.Replica::descriptor)
                .anyMatch(other -> other != null && other.has(first));
    }

    // ---- Rows ----

    /** One write has all rows, so that the listed shards have each key once. */
    private List<Catalogue.Change> rows() {
        Map<Integer, Catalogue.Listed> rows = new LinkedHashMap<>();
        List<Catalogue.Change> changes = new ArrayList<>();
        List<Integer> gone = new ArrayList<>();
        for (Descriptor shard : known.shards()) {
            if (isLeftToJob(shard)) {
                continue;
            }
            Catalogue.Listed row = catalogue.listed(shard.id());
            NodeReport.Replica replica = reporting(shard.id());
            Merge merge = known.mergeOf(shard.id());
            if (merge == null ? known.isReplaced(shard) : isDeleted(shard.id(), merge)) {
                gone.add(shard.id());
            } else if (merge != null && row != null && !row.isRetired()) {
                Descriptor retired = KnownShards.retired(shard, merge, List.of());
                rows.put(shard.id(), new Catalogue.Listed(retired, row.voters(), row.epoch()));
            } else if (row == null && replica != null && (merge != null || !isLeftToSplit(shard))) {
                Descriptor listed = merge == null ? shard : KnownShards.retired(shard, merge, List.of());
                Catalogue.Listed added = new Catalogue.Listed(listed, replica.voters(), replica.epoch());
                rows.put(shard.id(), added);
                MergeRecovery.retiring(added, catalogue, known).stream()
                        .filter(change -> !(change instanceof Catalogue.Listed))
                        .forEach(changes::add);
            }
        }
        changes.addAll(rows.values());
        if (!gone.isEmpty()) {
            changes.addAll(catalogue.markingGone(gone));
        }
        return changes;
    }

    /** Returns the leader of a shard, or else its furthest replica with data. */
    private NodeReport.@Nullable Replica reporting(int shard) {
        NodeReport.Replica leader = picture.leader(shard);
        return leader != null
                ? leader
                : picture.replicas(shard).stream()
                        .filter(replica -> replica.descriptor() != null)
                        .max(Comparator.comparingLong(
                                replica -> replica.report().appliedIndex()))
                        .orElse(null);
    }

    /** The job of a merge lists its shards itself, unless the merged shard has changed since. */
    private boolean isLeftToJob(Descriptor shard) {
        Job job = catalogue.jobOf(shard.id());
        Descriptor merged = job == null ? null : known.descriptor(job.child());
        return job != null
                && job.kind() == Job.Kind.MERGE
                && job.step() != Job.Step.TRIM
                && merged != null
                && !known.isReplaced(merged);
    }

    /** The row of a serving parent gets the child, and then a job {@linkplain RecoverySteps#lostSplit lists} it. */
    private boolean isLeftToSplit(Descriptor shard) {
        Descriptor parent = known.descriptor(shard.parent());
        return shard.mergedFrom() == null
                && (shard.parent() == Descriptor.ROOT || (parent != null && !known.isReplaced(parent)));
    }

    /** Returns whether a partner was gone before the recovery: all of its nodes answer, and none has a replica. */
    private boolean isDeleted(int shard, Merge merge) {
        return hasNoReplica(shard) && !isAwaitedBySource(shard) && picture.leader(merge.merged()) != null;
    }

    private boolean isAwaitedBySource(int shard) {
        Merge merge = known.mergeOf(shard);
        return merge != null
                && shard == merge.target()
                && !hasNoReplica(merge.source())
                && !MergeRecovery.hasEnded(merge.source(), catalogue, picture);
    }

    /** A shard may have begun and ended unseen. A prepared row whose home it was needs the answer of a gone shard. */
    private List<Catalogue.Change> unusedIds() {
        if (!picture.nodes().stream().allMatch(picture::answers) || !servesAllKeys()) {
            return List.of();
        }
        List<Integer> unused = IntStream.range(1, catalogue.nextShardId())
                .filter(id -> !catalogue.isGone(id) && known.descriptor(id) == null && catalogue.jobOf(id) == null)
                .filter(id -> hasNoReplica(id) && !isAwaitedBySource(id))
                .boxed()
                .toList();
        return unused.isEmpty() ? List.of() : catalogue.markingGone(unused);
    }

    /** Otherwise a shard with keys may be on nodes that the root has lost too. */
    private boolean servesAllKeys() {
        List<byte[]> starts = new ArrayList<>(List.of(new byte[0]));
        for (Catalogue.Listed row : catalogue.listed()) {
            NodeReport.Replica leader = picture.leader(row.id());
            if (leader == null || !row.descriptor().equals(leader.descriptor())) {
                return false;
            }
            Stream.ofNullable(row.descriptor().range().end()).forEach(starts::add);
        }
        return starts.stream().allMatch(key -> catalogue.listedWith(key) != null);
    }

    private boolean hasNoReplica(int shard) {
        return picture.replicas(shard).isEmpty()
                && catalogue.voters(shard).stream()
                        .allMatch(node ->
                                picture.answers(node) || !picture.nodes().contains(node));
    }

    // ---- Jobs ----

    /** Ends the jobs that had ended before a later merge of their shards. */
    private List<Catalogue.Change> outdatedJobs() {
        List<Catalogue.Change> changes = new ArrayList<>();
        for (Job job : catalogue.runningJobs()) {
            boolean hasChild = hasNoKeys(job.child()) || known.descriptor(job.child()) != null;
            boolean isOver = switch (job.kind()) {
                case MOVE, REFILL -> catalogue.isGone(job.shard());
                case ENABLE -> hasNoKeys(job.child());
                case SPLIT -> hasNoKeys(job.shard()) || hasNoKeys(job.child());
                case MERGE -> hasChild ? hasNoKeys(job.child()) : hasNoKeys(job.shard()) || hasNoKeys(job.partner());
            };
            if (isOver) {
                changes.add(
                        job.child() != 0 && hasChild
                                ? job.done(picture.nowMicros())
                                : job.cancelled(picture.nowMicros(), "its shard has been merged"));
            }
        }
        return changes;
    }

    private boolean hasNoKeys(int shard) {
        return catalogue.isGone(shard) || known.mergeOf(shard) != null;
    }

    /** Gives a job to an intake that the catalogue does not know. That job cancels it, and reserves its numbers. */
    private List<Catalogue.Change> orphanIntake() {
        for (Catalogue.Listed row : catalogue.rows()) {
            NodeReport.Replica leader = picture.leader(row.id());
            Intake intake = leader == null ? null : leader.intake();
            if (leader == null || intake == null) {
                continue;
            }
            MergePlan plan = intake.plan();
            boolean isKnown =
                    catalogue.isGone(plan.merged()) || catalogue.shards().contains(plan.merged());
            if (isKnown && plan.job() < catalogue.nextJobNumber()) {
                continue;
            }
            Job job = cancelling(leader, plan);
            if (!intake.isOpen()) {
                List<Catalogue.Change> changes =
                        new ArrayList<>(isKnown ? List.of() : catalogue.markingGone(List.of(plan.merged())));
                changes.add(job.cancelled(picture.nowMicros(), job.note()));
                return changes;
            }
            List<Catalogue.Change> changes = new ArrayList<>();
            for (Job earlier : catalogue.runningJobs()) { // It had ended, since a shard has one job at a time.
                if (earlier.concerns(row.id()) || earlier.concerns(plan.source().id())) {
                    if (earlier.child() != 0) {
                        return earlier.kind() == Job.Kind.MERGE && earlier.isUnwritten()
                                ? ending(earlier)
                                : List.of(); // It ends by itself, and lists its child.
                    }
                    changes.add(earlier.cancelled(picture.nowMicros(), "the root was recovered"));
                }
            }
            changes.add(job);
            return changes;
        }
        return List.of();
    }

    /** A merge that was written would have retired the shard of the later one. */
    private List<Catalogue.Change> ending(Job merge) {
        List<Catalogue.Change> changes = new ArrayList<>(catalogue.markingGone(List.of(merge.child())));
        changes.add(merge.cancelled(picture.nowMicros(), "the root was recovered"));
        return changes;
    }

    private Job cancelling(NodeReport.Replica target, MergePlan plan) {
        byte[] one = Descriptor.start(plan.source().range());
        byte[] other =
                Descriptor.start(Objects.requireNonNull(target.descriptor()).lastRange());
        return new Job(
                Math.max(plan.job(), catalogue.nextJobNumber()),
                0,
                Job.Kind.MERGE,
                Job.Step.WRITE,
                target.report().shard(),
                plan.merged(),
                Arrays.compareUnsigned(one, other) > 0 ? one : other,
                target.members().stream().map(MessageIds::node).toList(),
                null,
                null,
                "",
                picture.nowMicros(),
                0,
                "the root has lost its job in a recovery",
                "",
                "",
                plan);
    }

    /** Returns whether a shard reports an intake whose numbers the catalogue could give again. */
    static boolean hasUnknownIntake(NodeReport.Replica leader, Catalogue catalogue) {
        Intake intake = leader.intake();
        return intake != null
                && (intake.plan().merged() >= catalogue.nextShardId()
                        || intake.plan().job() >= catalogue.nextJobNumber());
    }
}
