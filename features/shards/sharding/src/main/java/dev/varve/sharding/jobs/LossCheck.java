package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.RequestCheck.invalid;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.LostShards.Archive;
import dev.varve.sharding.replicas.Survivor;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Accepts or refuses the recovery of a shard that has no usable replica, as a pure function like {@link
 * RecoveryCheck}.
 *
 * @param survivors the replicas with data, by the nodes that have answered
 * @param incarnation that of the cluster
 */
public record LossCheck(
        int shard, Map<String, Survivor> survivors, KnownShards known, Catalogue catalogue, long incarnation) {

    /** Returns the staged store of a shard on a node, or null. */
    @FunctionalInterface
    public interface Archives {
        @Nullable
        Archive on(String node, int shard);
    }

    /**
     * Plans the recovery.
     *
     * @param archives null for an empty store
     */
    public LossPlan plan(@Nullable String node, @Nullable Archives archives) {
        int epoch = RecoveryCheck.requireNoMajority(shard, survivors, catalogue) + 1;
        Merge merge = known.mergeOf(shard);
        if (merge != null) {
            return giveUp(merge, epoch, archives == null);
        }
        requireNoSurvivor();
        if (node == null) {
            throw invalid("shard " + shard + " needs a node for its new replica", "Name one with --from");
        } else if (catalogue.drained().contains(node)) {
            throw invalid("node '" + node + "' is drained", "Choose another node");
        }
        Job job = catalogue.jobOf(shard);
        if (archives != null && job != null && known.descriptor(shard) == null && archives.on(node, shard) == null) {
            throw RecoveryCheck.afterOther(
                    "no node knows that shard " + shard + " was created, and node '" + node + "' has no archive of it",
                    "Recover shard " + job.shard() + " first");
        }
        Archive archive = archives == null ? null : archive(node, archives);
        Descriptor descriptor = descriptor(archive);
        Catalogue.Listed row = new Catalogue.Listed(descriptor, RestoredRow.awaiting(node), epoch);
        return new LossPlan(row, known.descriptor(descriptor.parent()), node, archive);
    }

    private LossPlan giveUp(Merge merge, int epoch, boolean isEmpty) {
        Descriptor partner = known.descriptor(shard);
        if (!isEmpty || partner == null) {
            throw RecoveryCheck.isMerged(shard, merge, "so it needs no data");
        }
        Descriptor retired = KnownShards.retired(partner, merge, List.of());
        return new LossPlan(new Catalogue.Listed(retired, RestoredRow.awaiting(""), epoch), null, null, null);
    }

    /** A replica from before a known split is of no use. */
    private void requireNoSurvivor() {
        Survivor best = survivors.values().stream().max(Survivor.BY_LOG).orElse(null);
        Descriptor descriptor = known.descriptor(shard);
        if (best != null
                && (descriptor == null
                        || descriptor.children().stream().allMatch(child -> best.hasSplitOff(child.id())))) {
            throw invalid(
                    "node '" + best.node() + "' has a usable replica of shard " + shard,
                    "Run 'varve shards recover " + shard + " --from " + best.node() + "'. To give that replica up,"
                            + " stop its node first");
        }
    }

    /** A shard that is younger than the archives may get the store of an ancestor. */
    private Archive archive(String node, Archives archives) {
        for (int id : known.line(shard)) {
            Archive archive = archives.on(node, id);
            if (archive != null && archive.incarnation() != incarnation) {
                throw invalid(
                        "the restored store of shard " + id + " on node '" + node + "' is of the cluster "
                                + MessageIds.cluster(archive.incarnation()) + ", and this is "
                                + MessageIds.cluster(incarnation),
                        "Run 'varve restore' again on that node");
            } else if (archive != null && (id == shard || hasKeys(archive.descriptor()))) {
                return archive;
            }
        }
        throw invalid(
                "node '" + node + "' has no restored store of shard " + shard,
                "Run 'varve restore REPOSITORY --shard " + shard + " --data DIR' there");
    }

    /** The archive of an ancestor must end before the split. */
    private boolean hasKeys(Descriptor ancestor) {
        Descriptor own = known.descriptor(shard);
        return own != null && ancestor.range().overlaps(own.range());
    }

    /** The archive may be the only one that knows the outcome of the running job. A stand-in does not know it. */
    private Descriptor descriptor(@Nullable Archive archive) {
        Descriptor descriptor = known.descriptor(shard);
        Job job = catalogue.jobOf(shard);
        if (job != null
                && archive != null
                && archive.descriptor().id() == shard
                && archive.descriptor().isSharded()) {
            if (descriptor == null) {
                return archive.descriptor();
            } else if (hasChild(archive.descriptor(), job.child())) {
                descriptor = descriptor.newer(archive.descriptor());
            }
        }
        if (descriptor == null) {
            String cause = "no node knows that shard " + shard + " was created";
            throw job == null
                    ? invalid(cause, "'varve shards list' shows the shards")
                    : RecoveryCheck.afterOther(cause, "Recover shard " + job.shard() + " first");
        } else if (job != null
                && job.kind() == Job.Kind.SPLIT
                && job.shard() == shard
                && known.descriptor(job.child()) != null
                && !hasChild(descriptor, job.child())) {
            return descriptor.split(job.key(), job.child(), List.of());
        }
        return descriptor;
    }

    static boolean hasChild(Descriptor shard, int child) {
        return shard.children().stream().anyMatch(each -> each.id() == child);
    }
}
