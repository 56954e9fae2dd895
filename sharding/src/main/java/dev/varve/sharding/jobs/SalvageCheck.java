package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.RequestCheck.invalid;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.Merge;
import dev.varve.commands.shards.MergePlan;
import dev.varve.commands.shards.RestoredRow;
import dev.varve.replication.node.Survivor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the recovery of a shard must be a {@link Salvage}, as a pure function like {@link RecoveryCheck}. The
 * groups of a node lag independently, so its replicas may lack a split or merge that its other logs know.
 */
public final class SalvageCheck {

    private final int shard;
    private final String preferred;
    private final Catalogue catalogue;
    private final IntFunction<Map<String, Survivor>> replicas;
    private final KnownShards known;

    /**
     * @param preferred the node that is chosen if several have equal logs
     * @param replicas returns the usable replicas of any shard, by their nodes
     */
    public SalvageCheck(
            int shard,
            String preferred,
            KnownShards seen,
            Catalogue catalogue,
            IntFunction<Map<String, Survivor>> replicas) {
        this.shard = shard;
        this.preferred = preferred;
        this.catalogue = catalogue;
        this.replicas = replicas;
        List<Descriptor> all = new ArrayList<>(seen.shards());
        for (Job job : catalogue.runningJobs()) {
            Descriptor before = seen.descriptor(job.shard());
            if (job.step() == Job.Step.LINK && before != null && !LossCheck.hasChild(before, job.child())) {
                all.add(writtenBy(job, before));
            }
        }
        for (Survivor replica : replicas.apply(shard).values()) {
            all.add(finishOf(replica) == null ? replica.descriptor() : replica.last());
        }
        this.known = new KnownShards(catalogue, all);
    }

    private static Descriptor writtenBy(Job job, Descriptor before) {
        MergePlan plan = job.merge();
        return plan == null
                ? before.split(job.key(), job.child(), List.of())
                : before.mergeWith(plan.source(), plan.merged()).first();
    }

    /** Returns the merge that a source has finished. That proves its decision, even if the finish is not committed. */
    private static @Nullable Merge finishOf(Survivor replica) {
        Merge merge = replica.last().mergedInto();
        return merge != null && merge.source() == replica.last().id() ? merge : null;
    }

    /** Returns the descriptors that the nodes know, with those that jobs and finished sources prove. */
    public KnownShards known() {
        return known;
    }

    private @Nullable Survivor best(int id) {
        Map<String, Survivor> all = replicas.apply(id);
        return all.get(RecoveryCheck.best(all, preferred));
    }

    /** Returns null if {@link RecoveryCheck} decides. Refuses if another shard must be recovered first. */
    public @Nullable Salvage plan() {
        Survivor own = best(shard);
        Descriptor newest = known.descriptor(shard);
        Merge merge = own == null || finishOf(own) == null ? known.mergeOf(shard) : finishOf(own);
        if (newest == null) {
            return null;
        } else if (own == null) {
            return merge == null ? fromAncestor(newest) : null;
        } else if (merge != null) {
            return hasLostItsHeir(merge) ? successor(own, merge) : null;
        }
        int epoch = RecoveryCheck.requireNoMajority(shard, replicas.apply(shard), catalogue);
        if (canGoOn(own)) {
            requireNoDecisionBeside(newest);
            return null;
        }
        requireChildren(own, newest);
        return salvage(newest, known.descriptor(newest.parent()), own, epoch);
    }

    private Salvage salvage(Descriptor heir, @Nullable Descriptor parent, Survivor donor, int leastEpoch) {
        int id = donor.descriptor().id();
        int epoch = Math.max(leastEpoch, Math.max(donor.epoch(), catalogue.epoch(id)));
        return new Salvage(
                new Catalogue.Listed(heir, RestoredRow.awaiting(donor.node()), epoch + 1),
                parent,
                donor,
                RecoveryCheck.lostNodes(donor, replicas.apply(id), donor.epoch()));
    }

    /** Returns whether a log has each known split of its shard, and none that the cluster has given up. */
    private boolean canGoOn(Survivor replica) {
        Descriptor newest = known.descriptor(replica.descriptor().id());
        return newest != null
                && newest.children().stream().allMatch(child -> replica.hasSplitOff(child.id()))
                && replica.unappliedChildren().stream()
                        .allMatch(child -> LossCheck.hasChild(newest, child) || !isAbandoned(child, replica));
    }

    // ---- Splits that a replica lacks ----

    /** A replica from before a split has the keys of the child too. */
    private @Nullable Salvage fromAncestor(Descriptor lost) {
        List<Integer> line = known.line(shard);
        for (int id : line) {
            Survivor ancestor = best(id);
            if (ancestor != null
                    && ancestor.unappliedChildren().stream().anyMatch(line::contains)
                    && canGoOn(ancestor)) {
                throw invalid(
                        "shard " + shard + " gets its replica when shard " + id + " applies its log",
                        "Start or recover shard " + id + " first");
            }
        }
        Merge merge = lost.mergedFrom();
        if (merge != null && isIntact(merge) && hasBothPartners(merge)) {
            throw invalid(
                    "shard " + shard + " has no replica, but the shards that were merged into it have their keys",
                    "Recover the shards " + merge.target() + " and " + merge.source() + " first. Or "
                            + RecoveryCheck.restore(shard));
        }
        for (int id : line) {
            Map<String, Survivor> donors = new HashMap<>(replicas.apply(id));
            donors.values().removeIf(replica -> !replica.descriptor().had(lost.range()));
            Survivor donor = donors.get(RecoveryCheck.best(donors, preferred));
            if (donor != null) {
                return salvage(lost, known.descriptor(lost.parent()), donor, catalogue.epoch(shard));
            }
        }
        Catalogue.Listed row = catalogue.listed(shard);
        if (row != null && row.epoch() > 0 && RestoredRow.isAwaited(row.voters())) { // Its store may be staged.
            throw invalid(
                    "no node that answers has a usable replica of shard " + shard
                            + ", whose last recovery was interrupted",
                    "Run 'varve shards recover " + shard + " --from "
                            + catalogue.voters(shard).getFirst() + " --restored'. If that is refused, "
                            + RecoveryCheck.restore(shard));
        }
        return null;
    }

    /** The new store replaces the donor, and drops the keys that the shard has given away. */
    private void requireChildren(Survivor donor, Descriptor newest) {
        for (Descriptor other : known.shards()) {
            if (other.id() > newest.id()
                    && known.mergeOf(other.id()) == null
                    && other.range().overlaps(donor.descriptor().range())
                    && replicas.apply(other.id()).values().stream().noneMatch(Survivor::leads)) {
                throw invalid(
                        "the replica on node '" + donor.node() + "' also has keys of shard " + other.id()
                                + ", which has no leader",
                        "Start or recover shard " + other.id() + " first");
            }
        }
    }

    // ---- Merges whose shard is lost ----

    /** The target is asked before the merged shard, so that a link in between is not missed. */
    private boolean hasLostItsHeir(Merge merge) {
        KeyRange range = merge.formerRange(shard);
        if (known.shards().stream()
                .noneMatch(other -> other.id() > shard && other.lastRange().overlaps(range))) {
            return true;
        }
        Survivor target = best(merge.target());
        return isIntact(merge)
                && hasBothPartners(merge)
                && !(target != null && target.unappliedChildren().contains(merge.merged()))
                && best(merge.merged()) == null;
    }

    /** Returns whether the merged shard has been neither split nor merged again. */
    private boolean isIntact(Merge merge) {
        return merge.first().equals(known.descriptor(merge.merged())) && known.mergeOf(merge.merged()) == null;
    }

    /** With only one of them, the merged shard keeps its id, so that it can be restored from a backup. */
    private boolean hasBothPartners(Merge merge) {
        return Stream.of(merge.target(), merge.source()).allMatch(id -> !catalogue.isGone(id) && best(id) != null);
    }

    private Salvage successor(Survivor donor, Merge merge) {
        return salvage(
                Successors.of(shard, merge.formerRange(shard), catalogue),
                null,
                donor,
                catalogue.epoch(merge.merged()));
    }

    // ---- Splits and merges that were never committed ----

    /** A recovery commits the whole log. But a later leader may have given a write of that log up. */
    private boolean isAbandoned(int child, Survivor replica) {
        Job job = catalogue.jobs().stream()
                .filter(each -> each.child() == child)
                .findFirst()
                .orElse(null);
        Merge merge = replica.last().mergedInto();
        int source = merge != null && merge.merged() == child ? merge.source() : job == null ? 0 : job.partner();
        if (catalogue.isGone(child) || (job != null && job.step() == Job.Step.CANCELLED)) {
            return true;
        }
        Survivor partner = source == 0 ? null : best(source);
        return (source != 0 && catalogue.isGone(source)) || (partner != null && hasThawed(partner, replica, child));
    }

    /** A source without the prepared row may merely lag. It can have thawed only after the decision was logged. */
    private boolean hasThawed(Survivor source, Survivor target, int merged) {
        Merge retirement = source.last().mergedInto();
        if (retirement != null) {
            return retirement.merged() != merged;
        } else if (source.frozenTerm() != 0) {
            return source.frozenTerm() > target.lastTerm();
        }
        return source.lastMicros() > target.splitMicros()
                || replicas.apply(source.descriptor().id()).values().stream().anyMatch(Survivor::leads);
    }

    /** The target's copy has all writes of its source, also those that the source's own replica lacks. */
    private void requireNoDecisionBeside(Descriptor source) {
        for (Descriptor other : known.shards()) {
            Survivor target = Merge.areNeighbours(other.range(), source.range()) ? best(other.id()) : null;
            Merge merge = target == null ? null : target.last().mergedInto();
            if (merge != null && merge.source() == shard) {
                throw invalid(
                        "the log of shard " + other.id() + " has a merge with shard " + shard,
                        "Start or recover shard " + other.id() + " first");
            }
        }
    }
}
