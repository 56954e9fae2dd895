package dev.varve.sharding.jobs;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ReplicaReport;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides what a shard without a move needs, as a pure function of the catalogue and the reports. It corrects the
 * catalogue, refills missing replicas, and deletes those that have left their group.
 *
 * <p>A replica is missing if the node of a voter answers, but has no replica or another member. That node has lost its
 * disk, or has skipped the split by a checkpoint. Its refill waits while an ancestor on that node may still link the
 * child. An early refill would be safe too, since the new member has not voted, but it would copy the data.
 *
 * <p>A replica is deleted when its node has no voter, and the shard has no move and no child to link. The order names
 * the member. A move to that node waits for the delete, and then creates another member, so a late order cannot hit it.
 */
final class Upkeep {

    /** A node that has lost its disk fetches so many replicas at a time. */
    static final int REFILLS_MAX = 2;

    private Upkeep() {}

    /** Returns null if there is nothing to do. */
    static @Nullable Action next(int shard, Catalogue catalogue, Picture picture) {
        NodeReport.Replica leader = picture.leader(shard);
        if (leader == null || leader.report().joint() || isOccupied(shard, catalogue)) {
            return null;
        }
        List<String> voters = leader.voters();
        Order confirmation = new Order.SetVoters(leader.node(), shard, voters, voters);
        Catalogue.Listed reported = Repairs.reported(leader, catalogue);
        Catalogue.Listed row = catalogue.listed(shard);
        if (row != null && row.descriptor().version() > reported.descriptor().version()) {
            return null; // The report is older than the last split.
        } else if (!reported.equals(row)) {
            return new Action.Send(confirmation, new Action.Write(reported));
        }
        List<Order> deletes = picture.replicas(shard).stream()
                .filter(replica -> Picture.memberOn(replica.node(), voters) == null)
                .<Order>map(replica -> new Order.Delete(replica.node(), shard, replica.member()))
                .toList();
        for (String voter : voters) {
            String node = MessageIds.node(voter);
            if (isMissing(voter, reported.descriptor(), catalogue, picture)
                    && refills(node, catalogue, picture) < REFILLS_MAX
                    && !(reported.isRetired() && lacksShardWithKeys(node, catalogue, picture))) {
                return new Action.Write(refill(shard, voter, catalogue, picture));
            }
        }
        Job job = catalogue.jobOf(shard);
        boolean mayLinkChild = job != null && job.step() == Job.Step.LINK;
        return deletes.isEmpty() || mayLinkChild
                ? null
                : new Action.Send(
                        confirmation, new Action.Send(deletes, new Action.Wait("its old replicas are deleted"), false));
    }

    private static boolean isOccupied(int shard, Catalogue catalogue) {
        return Repairs.isReshaped(shard, catalogue)
                ? catalogue.listed(shard) == null
                        || catalogue.moveOf(shard) != null
                        || Repairs.mustWait(shard, catalogue)
                : catalogue.jobOf(shard) != null;
    }

    /** Returns whether a node has yet to refill a shard that goes before the retired ones. */
    private static boolean lacksShardWithKeys(String node, Catalogue catalogue, Picture picture) {
        return catalogue.listed().stream().anyMatch(row -> {
            String voter = Picture.memberOn(node, row.voters());
            return voter != null
                    && picture.leader(row.id()) != null
                    && isMissing(voter, row.descriptor(), catalogue, picture);
        });
    }

    static boolean isMissing(String voter, Descriptor shard, Catalogue catalogue, Picture picture) {
        String node = MessageIds.node(voter);
        NodeReport.Replica replica = picture.replica(node, shard.id());
        if (replica == null) {
            return picture.answers(node) && !mayStillLink(node, shard, catalogue, picture);
        }
        // A rebuilt replica is another member. One that has never opened does not know its member.
        return !replica.member().isEmpty()
                && !replica.member().equals(voter)
                && replica.report().state() != ReplicaReport.State.FAILED;
    }

    /**
     * Returns whether a node has an ancestor of a shard that has yet to apply a split or merge, or to link its child.
     * An ancestor that is gone links nothing more.
     */
    private static boolean mayStillLink(String node, Descriptor shard, Catalogue catalogue, Picture picture) {
        Descriptor child = shard;
        while (child != null && child.parent() != Descriptor.NO_PARENT && !catalogue.isGone(child.parent())) {
            NodeReport.Replica ancestor = picture.replica(node, child.parent());
            if (ancestor != null && mayLink(ancestor, child.id())) {
                return true;
            }
            Catalogue.Listed row = catalogue.listed(child.parent());
            child = row == null ? null : row.descriptor();
        }
        return false;
    }

    private static boolean mayLink(NodeReport.Replica parent, int child) {
        Descriptor known = parent.descriptor();
        return known == null
                ? parent.runs() || parent.report().state() == ReplicaReport.State.OPENING
                : parent.halted() || known.children().stream().noneMatch(each -> each.id() == child);
    }

    /** A refill without a leader fetches nothing, and must not hold up other shards. */
    private static long refills(String node, Catalogue catalogue, Picture picture) {
        return catalogue.runningJobs().stream()
                .filter(job -> job.kind() == Job.Kind.REFILL && node.equals(job.to()))
                .filter(job -> picture.leader(job.shard()) != null)
                .count();
    }

    private static Job refill(int shard, String voter, Catalogue catalogue, Picture picture) {
        return new Job(
                catalogue.nextJobNumber(),
                0,
                Job.Kind.REFILL,
                Job.Step.FETCH,
                shard,
                0,
                null,
                List.of(),
                voter,
                MessageIds.node(voter),
                "",
                picture.nowMicros(),
                0,
                "");
    }
}
