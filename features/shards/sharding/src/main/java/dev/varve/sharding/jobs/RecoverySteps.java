package dev.varve.sharding.jobs;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ReplicaReport;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Decides what the root's leader must do for recoveries, as pure functions of the catalogue and the reports. */
final class RecoverySteps {

    private RecoverySteps() {}

    /** Returns the orders for the survivors that the catalogue names as voters, but that are still old members. */
    static List<Order> orders(Catalogue catalogue, Picture picture) {
        List<Order> orders = new ArrayList<>();
        for (Catalogue.Listed row : catalogue.rows()) {
            if (row.epoch() == 0
                    || row.voters().size() != 1
                    || RestoredRow.isAwaited(row.voters())
                    || picture.leader(row.id()) != null) {
                continue;
            }
            String voter = row.voters().getFirst();
            NodeReport.Replica replica = picture.replica(MessageIds.node(voter), row.id());
            if (replica != null
                    && !replica.member().isEmpty()
                    && !replica.member().equals(voter)) {
                orders.add(new Order.Recover(replica.node(), row.id(), row.epoch(), replica.member(), voter));
            }
        }
        return orders;
    }

    /** Returns a job that completes a split whose row the root has lost in its recovery, or null. */
    static @Nullable Job lostSplit(Catalogue catalogue, long nowMicros) {
        for (Catalogue.Listed parent : catalogue.listed()) {
            for (Descriptor.Child child : parent.descriptor().children()) {
                if (catalogue.listed(child.id()) == null
                        && !catalogue.isGone(child.id())
                        && catalogue.jobOf(child.id()) == null
                        && catalogue.jobOf(parent.id()) == null) {
                    return new Job(
                            catalogue.nextJobNumber(),
                            0,
                            Job.Kind.SPLIT,
                            Job.Step.LINK,
                            parent.id(),
                            child.id(),
                            Descriptor.start(child.range()),
                            child.members().stream().map(MessageIds::node).toList(),
                            null,
                            null,
                            "",
                            nowMicros,
                            0,
                            "");
                }
            }
        }
        return null;
    }

    /**
     * Returns the row of a child whose split the root has lost, and that the survivors of its ancestors lack too; or
     * null. Their recovery would otherwise undo that split, and give up the writes of the child.
     */
    static Catalogue.@Nullable Listed lostChild(Catalogue catalogue, Picture picture) {
        for (int shard : picture.groups()) {
            for (NodeReport.Replica replica :
                    isUnknown(shard, catalogue) ? picture.replicas(shard) : List.<NodeReport.Replica>of()) {
                Descriptor child = replica.descriptor();
                if (child != null
                        && child.mergedFrom() == null
                        && isMissedByAncestors(child, replica.epoch(), catalogue, picture)) {
                    return new Catalogue.Listed(child, replica.voters(), replica.epoch());
                }
            }
        }
        return null;
    }

    private static boolean isMissedByAncestors(Descriptor child, int epoch, Catalogue catalogue, Picture picture) {
        KnownShards known = MergeRecovery.known(catalogue, picture);
        List<Descriptor> owners = known.shards().stream()
                .filter(other -> other.id() < child.id() && other.has(Descriptor.start(child.lastRange())))
                .toList();
        return !child.isRetired()
                && known.descriptor(child.id()) != null
                && !known.isReplaced(child)
                && !owners.isEmpty()
                && owners.stream()
                        .allMatch(owner -> isStopped(owner.id(), picture) && catalogue.epoch(owner.id()) <= epoch);
    }

    /** A replica that is being opened may still name the child. */
    private static boolean isStopped(int shard, Picture picture) {
        return picture.replicas(shard).stream()
                .noneMatch(replica -> replica.leads() || replica.report().state() == ReplicaReport.State.OPENING);
    }

    /**
     * Makes the replicas of a group count as failed if a higher epoch is known. Their nodes may not know that yet.
     *
     * @param listedEpoch the epoch in the catalogue
     * @return the highest epoch
     */
    static int markOutdated(Picture picture, int shard, int listedEpoch) {
        List<NodeReport.Replica> replicas = picture.replicas(shard);
        int epoch = replicas.stream().mapToInt(NodeReport.Replica::epoch).reduce(listedEpoch, Math::max);
        for (NodeReport.Replica replica : replicas) {
            if (replica.report().term() != 0 && replica.epoch() != epoch) {
                mark(replica, picture);
            }
        }
        return epoch;
    }

    /**
     * Does the same for the shards of the splits and merges that a recovery has undone. Only nodes that return have
     * them. A child starts in the epoch of its parent, so no true child is older than a shard that still has its keys.
     */
    static void markUndone(Picture picture, Catalogue catalogue) {
        for (int shard : picture.groups()) {
            for (NodeReport.Replica replica :
                    isUnknown(shard, catalogue) ? picture.replicas(shard) : List.<NodeReport.Replica>of()) {
                Descriptor own = replica.descriptor();
                if (own != null && isKeptInLaterEpoch(inheritedKey(own), replica.epoch(), catalogue, picture)) {
                    mark(replica, picture);
                }
            }
        }
    }

    /** Returns whether the catalogue does not know a shard, and all its replicas are marked as outdated. */
    static boolean isUndone(int shard, Catalogue catalogue, Picture picture) {
        return isUnknown(shard, catalogue)
                && picture.replicas(shard).stream()
                        .allMatch(replica ->
                                replica.report().equals(replica.report().asOutdated()));
    }

    private static boolean isUnknown(int shard, Catalogue catalogue) {
        return shard != Descriptor.ROOT
                && !catalogue.isGone(shard)
                && !catalogue.shards().contains(shard);
    }

    private static byte[] inheritedKey(Descriptor shard) {
        Merge merge = shard.mergedFrom();
        return Descriptor.start(merge == null ? shard.lastRange() : merge.targetRange());
    }

    private static boolean isKeptInLaterEpoch(byte[] key, int epoch, Catalogue catalogue, Picture picture) {
        Catalogue.Listed owner = catalogue.listedWith(key);
        return owner != null
                && owner.epoch() > epoch
                && picture.replicas(owner.id()).stream()
                        .map(NodeReport.Replica::descriptor)
                        .anyMatch(shard -> shard != null && shard.has(key));
    }

    private static void mark(NodeReport.Replica replica, Picture picture) {
        Objects.requireNonNull(picture.reports().get(replica.node()))
                .replicas()
                .put(
                        replica.report().shard(),
                        new NodeReport.Replica(replica.node(), replica.report().asOutdated(), null, false, false));
    }
}
