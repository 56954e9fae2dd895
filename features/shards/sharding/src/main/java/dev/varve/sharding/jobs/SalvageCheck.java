package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.RequestCheck.invalid;

import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Gap;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.Survivor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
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
    private final Function<KeyRange, List<Integer>> near;
    private final KnownShards known;

    /**
     * @param preferred the node that is chosen if several have equal logs
     * @param replicas returns the usable replicas of any shard, by their nodes
     * @param near returns the shards whose replicas may have keys of a range
     */
    public SalvageCheck(
            int shard,
            String preferred,
            KnownShards seen,
            Catalogue catalogue,
            IntFunction<Map<String, Survivor>> replicas,
            Function<KeyRange, List<Integer>> near) {
        this.shard = shard;
        this.preferred = preferred;
        this.catalogue = catalogue;
        this.replicas = replicas;
        this.near = near;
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
        } else if (merge != null) {
            return ofPartner(own, merge);
        } else if (own == null) {
            return fromDonors(newest);
        }
        int epoch = RecoveryCheck.requireNoMajority(shard, replicas.apply(shard), catalogue);
        boolean goesOn = canGoOn(own);
        if (goesOn) {
            requireNoMergeBeside(newest, own);
        }
        Descriptor rest = successorIfOverlapped(goesOn ? own.last() : newest, epoch);
        if (rest != null) {
            return salvage(rest, null, own, epoch);
        } else if (goesOn) {
            return null;
        }
        for (Descriptor.Child child : newest.children()) {
            Salvage first = child.id() < catalogue.nextShardId() ? ofUnlisted(child.id()) : null;
            if (first != null) {
                return first;
            }
        }
        requireChildren(own, newest);
        return salvage(newest, known.descriptor(newest.parent()), own, epoch);
    }

    private @Nullable Salvage ofPartner(@Nullable Survivor own, Merge merge) {
        if (own != null && hasLostItsHeir(merge)) {
            return successor(own, merge);
        } else if (own != null && has(own, merge)) {
            return null;
        }
        Descriptor lost = unlisted(merge.merged());
        if (lost != null && donors(lost).replicas().isEmpty()) { // No list would tell the operator of that shard.
            throw RecoveryCheck.hasNoReplica(lost.id());
        }
        return own == null ? null : ofUnlisted(merge.merged());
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

    /** Returns whether a log has each known split and merge of its shard, and none that the cluster has given up. */
    private boolean canGoOn(Survivor replica) {
        Descriptor newest = known.descriptor(replica.descriptor().id());
        Merge merge = known.mergeOf(replica.descriptor().id());
        return newest != null
                && (merge == null || has(replica, merge))
                && newest.children().stream().allMatch(child -> replica.hasSplitOff(child.id()))
                && replica.unappliedChildren().stream()
                        .allMatch(child -> LossCheck.hasChild(newest, child) || !isAbandoned(child, replica));
    }

    private static boolean has(Survivor partner, Merge merge) {
        return partner.last().isRetired() || partner.hasSplitOff(merge.merged());
    }

    // ---- Shards and ranges without a replica ----

    /** The shard keeps its id, and the part of its first donor. A new child gets the rest, and is recovered next. */
    private @Nullable Salvage fromDonors(Descriptor lost) {
        requireNoOtherFirst(lost);
        Descriptor rest = successorIfOverlapped(lost, catalogue.epoch(lost.id()));
        Donors donors = donors(rest == null ? lost : rest);
        if (donors.haveAll()) {
            List<Donors.Part> parts = donors.parts();
            if (rest != null) {
                Donors.Part part = parts.getFirst();
                return salvage(
                        Successors.of(lost.id(), part.keys(), catalogue),
                        null,
                        part.donor(),
                        catalogue.epoch(lost.id()));
            }
            Descriptor heir = parts.size() == 1
                    ? lost
                    : Successors.divided(lost, Descriptor.start(parts.get(1).keys()), catalogue);
            return salvage(
                    heir, known.descriptor(lost.parent()), parts.getFirst().donor(), catalogue.epoch(lost.id()));
        }
        Catalogue.Listed row = catalogue.listed(lost.id());
        if (row != null && row.epoch() > 0 && RestoredRow.isAwaited(row.voters())) { // Its store may be staged.
            throw RecoveryCheck.needsBackup(
                    lost.id(),
                    "no node that answers has a usable replica of shard " + lost.id()
                            + ", whose last recovery was interrupted",
                    "Run 'varve shards recover " + lost.id() + " --from "
                            + catalogue.voters(lost.id()).getFirst() + " --restored'. If that is refused, "
                            + RecoveryCheck.restore(lost.id()));
        } else if (!donors.replicas().isEmpty()) {
            throw onlyInPart(lost.id(), donors.replicas());
        }
        return null;
    }

    private void requireNoOtherFirst(Descriptor lost) {
        List<Integer> line = known.line(lost.id());
        for (int id : line) {
            Survivor ancestor = best(id);
            if (ancestor != null
                    && ancestor.unappliedChildren().stream().anyMatch(line::contains)
                    && canGoOn(ancestor)) {
                throw RecoveryCheck.afterOther(
                        "shard " + lost.id() + " gets its replica when shard " + id + " applies its log",
                        "Start or recover shard " + id + " first");
            }
        }
        Merge merge = lost.mergedFrom();
        if (merge != null && isGivenUp(merge)) {
            throw RecoveryCheck.afterOther(
                    "shard " + lost.id() + " has no replica, but the shards that were merged into it have their keys",
                    "Recover the shards " + merge.target() + " and " + merge.source() + " first. Or "
                            + RecoveryCheck.restore(lost.id()));
        }
    }

    /** The shard stays whole, so that a backup can restore it. */
    private static StoreException onlyInPart(int lost, List<Survivor> donors) {
        StoreException refusal = invalid(
                "no node that answers has a usable replica of shard " + lost + ", and older replicas have only a part"
                        + " of its keys: "
                        + donors.stream()
                                .map(donor -> "shard " + donor.descriptor().id() + " on node '" + donor.node() + "'")
                                .collect(Collectors.joining(", ")),
                "Start a node that has one, or " + RecoveryCheck.restore(lost) + ". Without a backup, give --empty"
                        + " instead of --restored. Either way the command saves a copy of each older replica, and"
                        + " 'varve restore COPY --all --into URL' puts its keys back");
        return FailureReason.ONLY_OLDER_REPLICAS.addTo(refusal, lost);
    }

    /** Returns the replicas of older shards that have the latest state of some keys of a lost shard. */
    public List<Survivor> donorsOf(Descriptor lost) {
        return donors(lost).replicas();
    }

    private Donors donors(Descriptor lost) {
        Donors donors = new Donors(lost.range(), preferred);
        for (int id : near.apply(lost.range())) {
            if (id >= lost.id() || serves(id, lost.range())) {
                continue;
            }
            for (Survivor replica : replicas.apply(id).values()) {
                donors.add(replica);
                Merge merge = replica.last().mergedInto();
                if (merge != null && merge.target() == id && merge.merged() <= lost.id() && stands(merge, replica)) {
                    donors.addTarget(replica, merge.merged());
                }
            }
        }
        return donors;
    }

    /** Returns whether a shard still takes writes of some keys. A store from its files would lose these. */
    private boolean serves(int id, KeyRange keys) {
        return !catalogue.isGone(id)
                && replicas.apply(id).values().stream()
                        .anyMatch(replica -> replica.leads()
                                && replica.frozenTerm() == 0
                                && replica.last().range().overlaps(keys));
    }

    /** A decision that is only logged may have been given up. The target's copy of its source is outdated then. */
    private boolean stands(Merge merge, Survivor target) {
        Survivor source = target.descriptor().isRetired() ? null : best(merge.source());
        return source == null || !hasThawed(source, target, merge.merged());
    }

    /** Plans a successor for the first keys that have no shard, but a donor. Returns null if there are none. */
    public @Nullable Salvage ofGap() {
        for (Gap gap : Successors.gaps(catalogue)) {
            int parent = catalogue.gone().highest();
            List<Donors.Part> parts =
                    donors(Successors.of(parent, gap.range(), catalogue)).parts();
            if (!parts.isEmpty()) {
                Donors.Part part = parts.getFirst();
                return salvage(Successors.of(parent, part.keys(), catalogue), null, part.donor(), 0);
            }
        }
        return null;
    }

    /** No list shows a shard that the root has lost, and that has no replica. So its donor stands for it. */
    private @Nullable Salvage ofUnlisted(int id) {
        Descriptor lost = unlisted(id);
        return lost == null ? null : fromDonors(lost);
    }

    private @Nullable Descriptor unlisted(int id) {
        Descriptor lost = known.descriptor(id);
        return lost == null || catalogue.shards().contains(id) || known.mergeOf(id) != null || best(id) != null
                ? null
                : lost;
    }

    /** The new store replaces the donor, and drops the keys that the shard has given away. */
    private void requireChildren(Survivor donor, Descriptor newest) {
        for (Descriptor other : known.shards()) {
            if (other.id() > newest.id()
                    && known.mergeOf(other.id()) == null
                    && other.range().overlaps(donor.descriptor().range())
                    && replicas.apply(other.id()).values().stream().noneMatch(Survivor::leads)) {
                throw RecoveryCheck.afterOther(
                        "the replica on node '" + donor.node() + "' also has keys of shard " + other.id()
                                + ", which has no leader",
                        "Start or recover shard " + other.id() + " first");
            }
        }
    }

    // ---- Shards that younger ones overlap ----

    /**
     * Returns a successor for the first keys of a shard that no younger shard has had, or null if none has had any. A
     * recovered root may list both shards, when the descriptors of the splits and merges between them are lost. The old
     * shard then becomes gone, and any further part of it is a range without a shard.
     *
     * @param epoch that of the old shard. An unlisted shard of a lower epoch comes from an undone split
     */
    private @Nullable Descriptor successorIfOverlapped(Descriptor old, int epoch) {
        List<Descriptor> others = new ArrayList<>(new KnownShards(catalogue, List.of()).shards());
        for (int id : near.apply(old.range())) {
            if (id > old.id() && !catalogue.isGone(id) && !catalogue.shards().contains(id)) {
                replicas.apply(id).values().stream()
                        .filter(replica -> replica.epoch() >= epoch)
                        .forEach(replica -> others.add(replica.descriptor()));
            }
        }
        Job job = catalogue.jobOf(old.id());
        List<KeyRange> younger = others.stream()
                .filter(other -> other.id() > old.id() && (job == null || other.id() != job.child()))
                .map(Descriptor::lastRange)
                .filter(old.range()::overlaps)
                .toList();
        if (younger.isEmpty()) {
            return null;
        }
        List<KeyRange> own = List.of(old.range());
        for (KeyRange taken : younger) {
            own = Donors.without(own, taken);
        }
        if (own.isEmpty()) {
            throw RecoveryCheck.afterOther(
                    "younger shards have all keys of shard " + old.id() + ", so the root's leader removes it",
                    "Start or recover the root first");
        }
        return Successors.of(old.id(), own.getFirst(), catalogue);
    }

    /** Returns the plan for a lost shard, without the keys that younger shards have. */
    public LossPlan narrowed(LossPlan plan) {
        Catalogue.Listed row = plan.row();
        Descriptor rest = row.isRetired() ? null : successorIfOverlapped(row.descriptor(), row.epoch() - 1);
        return rest == null
                ? plan
                : new LossPlan(
                        new Catalogue.Listed(rest, row.voters(), row.epoch()), null, plan.node(), plan.archive());
    }

    // ---- Merges that only one partner has finished ----

    private boolean hasLostItsHeir(Merge merge) {
        KeyRange range = merge.formerRange(shard);
        return known.shards().stream()
                        .noneMatch(
                                other -> other.id() > shard && other.lastRange().overlaps(range))
                || isGivenUp(merge);
    }

    /**
     * Returns whether a partner serves its keys again, since it was recovered while no running node knew the merge.
     * The target is asked before the merged shard, so that a link in between is not missed.
     */
    private boolean isGivenUp(Merge merge) {
        List<Integer> partners = List.of(merge.target(), merge.source());
        return merge.first().equals(known.descriptor(merge.merged()))
                && known.mergeOf(merge.merged()) == null
                && partners.stream().allMatch(id -> !catalogue.isGone(id) && best(id) != null)
                && partners.stream().anyMatch(id -> serves(id, merge.range()))
                && best(merge.merged()) == null;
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

    /**
     * A neighbour goes first if only its log has the merge. The target's copy has all writes of its source, also those
     * that the source's own replica lacks. The finish of a source forbids its target to cancel the merge.
     */
    private void requireNoMergeBeside(Descriptor newest, Survivor own) {
        for (Descriptor other : known.shards()) {
            Survivor partner = Merge.areNeighbours(other.range(), newest.range()) ? best(other.id()) : null;
            Merge merge = partner == null ? null : partner.last().mergedInto();
            if (merge != null
                    && (merge.source() == shard
                            || (merge.target() == shard && !has(own, merge) && !catalogue.isGone(merge.merged())))) {
                throw RecoveryCheck.afterOther(
                        "the log of shard " + other.id() + " has a merge with shard " + shard,
                        "Start or recover shard " + other.id() + " first");
            }
        }
    }
}
