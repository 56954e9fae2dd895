package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.RequestCheck.invalid;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Gap;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.sharding.replicas.Survivor;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Creates the shards that a recovery needs, by pure functions. A range without a shard gets a <em>successor</em>. A
 * retired shard never gets its keys back, since nodes remember its descriptor. So the successor has a new id, and its
 * parent is gone. A lost shard whose keys have several donors is divided, since a store is made from only one.
 */
public final class Successors {

    /** A recovered root may not know the newest ids yet. */
    private static final int SKIPPED_IDS = 100;

    /** Nodes that return may know later splits of a divided shard, and trust the higher version. */
    private static final int SKIPPED_VERSIONS = 100;

    private Successors() {}

    /** Returns a lost shard after a split that no log has. So its child has no first members. */
    static Descriptor divided(Descriptor lost, byte[] key, Catalogue catalogue) {
        Descriptor split = lost.split(key, catalogue.newShardId(SKIPPED_IDS), List.of());
        return new Descriptor(
                lost.id(),
                lost.version() + SKIPPED_VERSIONS,
                split.range(),
                lost.parent(),
                split.children(),
                lost.mergedFrom(),
                null);
    }

    /** Returns the row of the child if a recovery {@linkplain #divided divides} a shard. That child is lost too. */
    static List<Catalogue.Change> listingChild(Catalogue.Listed wanted, Catalogue catalogue) {
        Descriptor shard = wanted.descriptor();
        Descriptor.Child child =
                shard.children().isEmpty() ? null : shard.children().getLast();
        if (child == null || !child.members().isEmpty()) {
            return List.of();
        }
        Catalogue.Listed row = catalogue.listed(child.id());
        if (row != null && row.descriptor().parent() != shard.id()) {
            throw RecoveryCheck.later("another shard has been created since the check");
        }
        return child.id() < catalogue.nextShardId()
                ? List.of()
                : List.of(new Catalogue.Listed(shard.first(child), wanted.voters(), wanted.epoch()));
    }

    static Descriptor of(int parent, KeyRange range, Catalogue catalogue) {
        return new Descriptor(catalogue.newShardId(SKIPPED_IDS), 1, range, parent, List.of());
    }

    /** Plans an empty successor for the first range without a shard. Returns null if there is no such range. */
    public static @Nullable LossPlan empty(@Nullable String node, Catalogue catalogue) {
        List<Gap> gaps = gaps(catalogue);
        if (gaps.isEmpty()) {
            return null;
        } else if (node == null) {
            throw invalid("the range without a shard needs a node for its new replica", "Name one with --from");
        }
        Descriptor shard = of(catalogue.gone().highest(), gaps.getFirst().range(), catalogue);
        return new LossPlan(new Catalogue.Listed(shard, RestoredRow.awaiting(node), 1), null, node, null);
    }

    /** Returns the ranges whose last shard is gone. */
    static List<Gap> gaps(Catalogue catalogue) {
        return catalogue.gone().highest() == 0
                ? List.of()
                : Gap.between(new KnownShards(catalogue, List.of()).shards());
    }

    /**
     * Refuses to give up a range without a shard while a retired shard still has its keys.
     *
     * @param replicas returns the usable replicas of a shard, by their nodes
     */
    public static void requireNoDonor(KeyRange keys, Catalogue catalogue, IntFunction<Map<String, Survivor>> replicas) {
        for (Catalogue.Listed row : catalogue.retired()) {
            KeyRange common = Descriptor.intersection(row.descriptor().lastRange(), keys);
            boolean isOrphaned = !common.isEmpty()
                    && gaps(catalogue).stream().anyMatch(gap -> gap.range().overlaps(common));
            String node = isOrphaned ? RecoveryCheck.best(replicas.apply(row.id()), "") : "";
            if (!node.isEmpty()) {
                throw invalid(
                        "the retired shard " + row.id() + " has the only copy of these keys",
                        "Run 'varve shards recover " + row.id() + " --from " + node + "'");
            }
        }
    }

    /** Returns whether the row of a recovery is that of a successor. */
    static boolean isNew(Catalogue.Listed wanted, Catalogue catalogue) {
        return wanted.id() >= catalogue.nextShardId()
                && wanted.descriptor().mergedFrom() == null
                && RestoredRow.isAwaited(wanted.voters());
    }

    /**
     * Returns the rows that list a successor. Its parent and the lost merged shard become gone, but {@link Coverage}
     * keeps their files until the successor has a leader.
     */
    static List<Catalogue.Change> listing(Catalogue.Listed successor, Catalogue catalogue, Picture picture) {
        int parent = successor.descriptor().parent();
        KnownShards known = MergeRecovery.known(catalogue, picture);
        Merge merge = catalogue.isGone(parent) ? null : known.mergeOf(parent); // Any gone id may stand for a parent.
        Job running = catalogue.jobOf(parent);
        Set<Integer> gone = new TreeSet<>(Set.of(parent));
        if (merge != null) {
            gone.add(merge.merged());
        } else if (running != null && running.kind() == Job.Kind.MERGE) {
            gone.add(running.child());
        }
        for (Descriptor other : known.shards()) {
            boolean isLost = gone.contains(other.id())
                    && picture.replicas(other.id()).stream()
                            .allMatch(replica -> replica.descriptor() == null
                                    && replica.report().state() != ReplicaReport.State.OPENING);
            // An older shard without a leader loses these keys in its own recovery.
            boolean isOutdated = other.id() < parent && !catalogue.isGone(parent) && picture.leader(other.id()) == null;
            if (other.id() != parent
                    && !isLost
                    && !isOutdated
                    && other.range().overlaps(successor.descriptor().range())) {
                throw RecoveryCheck.later("shard " + other.id() + " has these keys by now");
            }
        }
        List<Catalogue.Change> changes = new ArrayList<>(catalogue.markingGone(gone));
        for (Job job : catalogue.runningJobs()) {
            if (gone.stream().anyMatch(job::concerns)) {
                changes.add(job.cancelled(
                        picture.nowMicros(), "shard " + parent + " was recovered as shard " + successor.id()));
            }
        }
        changes.add(successor);
        return changes;
    }
}
