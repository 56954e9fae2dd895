package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.RequestCheck.invalid;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.Survivor;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Accepts or refuses the recovery of a group, by pure functions. A refusal is as in {@link RequestCheck}. */
public final class RecoveryCheck {

    private RecoveryCheck() {}

    public static String name(int shard) {
        return shard == Descriptor.ROOT ? "the root" : "shard " + shard;
    }

    /** Checks what needs no other node. */
    public static void checkBasics(int shard, @Nullable String from, Catalogue catalogue, List<String> nodes) {
        if (!catalogue.isEnabled()) {
            throw FailureReason.NO_SHARDS.addTo(invalid(
                    "the cluster has no shards",
                    "If most of its nodes are lost for good, start one of the others with --force-new-cluster"));
        } else if (catalogue.isGone(shard)) {
            throw invalid("shard " + shard + " has no keys, and is removed", "'varve shards list' shows the shards");
        } else if (shard != Descriptor.ROOT && !catalogue.shards().contains(shard)) {
            throw invalid("there is no shard " + shard, "'varve shards list' shows the shards");
        } else if (from != null && !nodes.contains(from)) {
            throw invalid("the cluster has no node of that name", "Choose one of " + String.join(", ", nodes));
        }
    }

    /** Returns the node with the most complete log. Of several, it prefers one node. */
    public static String best(Map<String, Survivor> survivors, String preferred) {
        return survivors.values().stream()
                .max(Survivor.BY_LOG.thenComparing(each -> each.node().equals(preferred)))
                .map(Survivor::node)
                .orElse(preferred);
    }

    /**
     * Plans a recovery.
     *
     * @param survivors the usable replicas of the group, by the nodes that have answered
     * @param children the shards that are known to have been split off the group
     * @param merge the merge that is known to have retired the group, or null
     */
    public static RecoveryPlan plan(
            int shard,
            String from,
            Map<String, Survivor> survivors,
            Collection<Integer> children,
            @Nullable Merge merge,
            Catalogue catalogue) {
        Survivor best = survivors.get(best(survivors, from));
        if (best == null) {
            throw merge != null
                    ? isMerged(shard, merge, "and no node that answers has a replica of it")
                    : hasNoReplica(shard);
        }
        int epoch = requireNoMajority(shard, survivors, catalogue);
        requireNoRecovery(shard, survivors, catalogue);
        if (!best.node().equals(from)) {
            throw invalid(
                    survivors.containsKey(from)
                            ? "the replica on node '" + best.node() + "' has later entries than that on '" + from + "'"
                            : "node '" + from + "' does not answer, or has no usable replica of " + name(shard),
                    "Recover from node '" + best.node() + "'");
        }
        if (merge != null && !best.last().isRetired() && !best.hasSplitOff(merge.merged())) {
            throw isMerged(shard, merge, "and the replica on node '" + from + "' lacks that");
        }
        for (int child : children) {
            if (!best.hasSplitOff(child)) {
                throw needsBackup(
                        shard,
                        "the replica on node '" + from + "' is from before the split that created shard " + child
                                + ", so two groups would have the same keys",
                        "Start a node with a later replica of " + name(shard) + ", or " + restore(shard));
            }
        }
        return new RecoveryPlan(shard, epoch + 1, best, lostNodes(best, survivors, epoch));
    }

    /** Returns the nodes of a replica's other voters that do not run. */
    static List<String> lostNodes(Survivor best, Map<String, Survivor> survivors, int epoch) {
        List<String> running = running(survivors, epoch);
        return Stream.concat(best.voters().stream(), best.oldVoters().stream())
                .filter(member -> !running.contains(member) && !member.equals(best.member()))
                .map(MessageIds::node)
                .distinct()
                .sorted()
                .toList();
    }

    static String restore(int shard) {
        return shard == Descriptor.ROOT
                ? "restore a backup"
                : "restore a backup of this shard: 'varve restore REPOSITORY --shard " + shard
                        + " --data DIR', and then 'varve shards recover " + shard + " --from NODE --restored'";
    }

    static StoreException needsBackup(int shard, String cause, String remedy) {
        return FailureReason.NEEDS_BACKUP.addTo(invalid(cause, remedy), shard);
    }

    /** Returns the refusal of a recovery that depends on another group. */
    public static StoreException afterOther(String cause, String remedy) {
        return FailureReason.OTHER_GROUP_FIRST.addTo(invalid(cause, remedy));
    }

    static StoreException hasNoReplica(int shard) {
        return needsBackup(
                shard,
                "no node that answers has a usable replica of " + name(shard),
                "Start a node that has one, or " + restore(shard));
    }

    static StoreException isMerged(int shard, Merge merge, String detail) {
        return FailureReason.SHARD_MERGED.addTo(invalid(
                "shard " + shard + " has been merged into shard " + merge.merged() + ", " + detail,
                "Remove it with 'varve shards recover " + shard + " --empty'"));
    }

    /** Checks that a group cannot elect a leader, and returns its present epoch. */
    static int requireNoMajority(int shard, Map<String, Survivor> survivors, Catalogue catalogue) {
        int epoch = Math.max(
                catalogue.epoch(shard),
                survivors.values().stream().mapToInt(Survivor::epoch).max().orElse(0));
        List<String> running = running(survivors, epoch);
        Survivor best = survivors.values().stream().max(Survivor.BY_LOG).orElse(null);
        if (best != null
                && areMost(running, best.voters())
                && (best.oldVoters().isEmpty() || areMost(running, best.oldVoters()))) {
            throw hasMajority(shard);
        } else if (survivors.values().stream().anyMatch(each -> each.leads() && each.epoch() == epoch)) {
            throw later(name(shard) + " still has a leader"); // One without a majority soon steps down.
        }
        return epoch;
    }

    private static List<String> running(Map<String, Survivor> survivors, int epoch) {
        return survivors.values().stream()
                .filter(each -> each.runs() && each.epoch() == epoch)
                .map(Survivor::member)
                .toList();
    }

    private static boolean areMost(List<String> running, List<String> voters) {
        return voters.stream().filter(running::contains).count() > voters.size() / 2;
    }

    /** A recovery whose node is gone does not count, so that another one can replace it. */
    private static void requireNoRecovery(int shard, Map<String, Survivor> survivors, Catalogue catalogue) {
        Catalogue.Listed row = catalogue.listed(shard);
        if (row != null && row.voters().size() == 1 && !RestoredRow.isAwaited(row.voters())) {
            Survivor chosen = survivors.get(MessageIds.node(row.voters().getFirst()));
            if (chosen != null && chosen.epoch() < row.epoch()) {
                throw runsAlready(shard, chosen.node());
            }
        }
    }

    /**
     * Returns the rows that begin the recovery of a shard. The root's leader decides this, so no two recoveries get
     * the same epoch.
     *
     * @param wanted has the new epoch, and the new member of the survivor or an {@linkplain RestoredRow#awaiting
     *     awaited} one. A retired shard that awaits one becomes gone
     * @return only a job if its merge must be cancelled first
     */
    static List<Catalogue.Change> changes(Catalogue.Listed wanted, Catalogue catalogue, Picture picture) {
        Catalogue.Listed row = catalogue.listed(wanted.id());
        if (row != null
                && row.epoch() == wanted.epoch()
                && row.voters().containsAll(wanted.voters())
                && row.descriptor().parent() == wanted.descriptor().parent()) {
            return List.of(row); // A repetition.
        } else if (row != null && row.epoch() >= wanted.epoch()) {
            throw runsAlready(row.id(), MessageIds.node(row.voters().getFirst()));
        } else if (picture.leader(wanted.id()) != null) {
            throw hasMajority(wanted.id());
        } else if (Successors.isNew(wanted, catalogue)) {
            return Successors.listing(wanted, catalogue, picture);
        } else if (!catalogue.shards().contains(wanted.id())
                && !catalogue.isGone(wanted.id())
                && !mayBeUnlisted(wanted, catalogue)) {
            throw later("another shard has been created since the check");
        }
        boolean isLost = RestoredRow.isAwaited(wanted.voters());
        if (isLost && wanted.isRetired()) {
            return MergeRecovery.givingUp(wanted.descriptor(), catalogue, picture);
        }
        Job first = MergeRecovery.toCancelFirst(wanted.descriptor(), catalogue, picture);
        if (first != null) {
            return List.of(first);
        }
        Descriptor descriptor =
                row == null ? wanted.descriptor() : row.descriptor().newer(wanted.descriptor());
        if (catalogue.isGone(wanted.id()) || (isLost && !descriptor.equals(wanted.descriptor()))) {
            throw later("shard " + wanted.id() + " has changed since the check");
        }
        for (Catalogue.Listed other : catalogue.listed()) {
            if (other.id() > wanted.id() && other.descriptor().range().overlaps(descriptor.range())) {
                throw later("shard " + other.id() + " has some of these keys by now");
            }
        }
        Catalogue.Listed listed = new Catalogue.Listed(descriptor, wanted.voters(), wanted.epoch());
        List<Catalogue.Change> changes =
                new ArrayList<>(MergeRecovery.retiring(listed, catalogue, MergeRecovery.known(catalogue, picture)));
        Job job = catalogue.jobOf(wanted.id());
        Job changed = job == null || job.shard() != wanted.id() ? null : after(job, descriptor, isLost, picture);
        if (changed != null) {
            changes.add(changed);
        }
        Job repair = Repairs.isReshaped(wanted.id(), catalogue) ? catalogue.moveOf(wanted.id()) : null;
        if (repair != null) {
            changes.add(repair.cancelled(picture.nowMicros(), "the shard was recovered"));
        }
        if (isLost) {
            changes.addAll(Successors.listingChild(listed, catalogue));
        }
        changes.add(listed);
        return changes;
    }

    /** A recovered root lists no shard without a replica, if only the stores of its children name it. */
    private static boolean mayBeUnlisted(Catalogue.Listed wanted, Catalogue catalogue) {
        Descriptor shard = wanted.descriptor();
        return (shard.mergedFrom() != null || !catalogue.isGone(shard.parent()))
                && RestoredRow.isAwaited(wanted.voters())
                && catalogue.listed().stream()
                        .noneMatch(row -> row.id() > shard.id()
                                && row.descriptor().range().overlaps(shard.range()));
    }

    /** Returns the job of a shard after its recovery, or null if it goes on. A survivor's log may have its write. */
    private static @Nullable Job after(Job job, Descriptor shard, boolean isLost, Picture picture) {
        String why = "shard " + shard.id() + " was recovered";
        if (job.child() == 0) {
            return job.cancelled(picture.nowMicros(), "the shard was recovered");
        } else if (LossCheck.hasChild(shard, job.child())) {
            return null;
        } else if (job.kind() == Job.Kind.MERGE) { // The lost replicas may have used the id of the merged shard.
            return job.isUnwritten() || isLost ? job.cancelling(why).at(Job.Step.WRITE) : null;
        }
        return isLost ? job.cancelled(picture.nowMicros(), why) : null;
    }

    /** A root that was recovered may have lost a split or merge. Then only the shards know which ids are taken. */
    static void requireAllIds(Catalogue catalogue, Picture picture) {
        NodeReport.Replica root = picture.leader(Descriptor.ROOT);
        if (root == null || root.epoch() == 0) {
            return;
        }
        for (int shard : catalogue.shards()) {
            if (!catalogue.isRetired(shard)
                    && !catalogue.isPlanned(shard)
                    && !isConfirmed(picture.leader(shard), catalogue)) {
                throw later("the root was recovered, so a new shard needs the descriptor of each other one, and that"
                        + " of shard " + shard + " is not confirmed");
            }
        }
        if (!LostMerges.next(catalogue, picture).isEmpty()) {
            throw later("the root was recovered, and has yet to list the merges that it has lost");
        }
    }

    private static boolean isConfirmed(NodeReport.@Nullable Replica leader, Catalogue catalogue) {
        Descriptor known = leader == null ? null : leader.descriptor();
        return leader != null
                && known != null
                && !LostMerges.hasUnknownIntake(leader, catalogue)
                && known.children().stream()
                        .allMatch(child -> catalogue.isGone(child.id())
                                || catalogue.shards().contains(child.id()));
    }

    private static StoreException hasMajority(int shard) {
        return FailureReason.HAS_MAJORITY.addTo(invalid(
                "most voters of " + name(shard) + " run, so it needs no recovery",
                shard == Descriptor.ROOT
                        ? "Remove lost nodes with 'varve cluster remove'"
                        : "Replace a lost replica with 'varve shards move'"));
    }

    public static StoreException runsAlready(int shard, String node) {
        return FailureReason.RECOVERY_RUNNING.addTo(invalid(
                "another request recovers " + name(shard) + " from node '" + node + "'",
                "'varve shards list' shows the result"));
    }

    public static StoreException later(String cause) {
        return new StoreException(Kind.OVERLOADED, cause + "; nothing was changed. Try again later");
    }
}
