package dev.varve.sharding.jobs;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Gap;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The last guard before keys are deleted, as a pure function. No replica is deleted, trimmed or released unless listed
 * shards with leaders have its whole range. The guard does not ask why an order was chosen, so it also holds if that
 * decision is wrong.
 */
final class Coverage {

    private Coverage() {}

    /** Returns the action, or a wait if one of its orders could delete the last copy of a key. */
    static Action guard(Action action, Catalogue catalogue, Picture picture) {
        for (Order order : action instanceof Action.Send send ? send.orders() : List.<Order>of()) {
            for (KeyRange range : endangeredBy(order, catalogue, picture)) {
                if (unserved(catalogue, picture).stream()
                        .anyMatch(gap -> gap.range().overlaps(range))) {
                    return new Action.Wait("the files of " + RecoveryCheck.name(order.shard())
                            + " are kept, since no shard with a leader has all of their keys");
                }
            }
        }
        return action;
    }

    /** Goes by the descriptors of the leaders, since those in the catalogue are only hints. */
    private static List<Gap> unserved(Catalogue catalogue, Picture picture) {
        List<Descriptor> served = new ArrayList<>();
        for (Catalogue.Listed row : catalogue.listed()) {
            NodeReport.Replica leader = picture.leader(row.id());
            if (leader != null) {
                served.add(JobSteps.listed(leader).descriptor());
            }
        }
        return Gap.between(served);
    }

    private static List<KeyRange> endangeredBy(Order order, Catalogue catalogue, Picture picture) {
        if (!(order instanceof Order.Delete || order instanceof Order.Release || order instanceof Order.Trim)) {
            return List.of();
        }
        NodeReport.Replica replica = picture.replica(order.node(), order.shard());
        ReplicaReport.State state = replica == null ? null : replica.report().state();
        Catalogue.Listed row = catalogue.listed(order.shard());
        Descriptor own = replica == null ? null : replica.descriptor();
        Descriptor shard = own != null || row == null ? own : row.descriptor();
        if (own == null && (state == ReplicaReport.State.EMPTY || state == ReplicaReport.State.FETCHING)) {
            return List.of();
        } else if (shard == null) {
            return List.of(KeyRange.all());
        } else if (catalogue.isGone(order.shard()) && !shard.isRetired()) {
            // Its unapplied log may have a merge with any neighbour, or a decision that any shard waits for.
            return List.of(KeyRange.all());
        } else if (own == null) { // A closed replica may be from before any split.
            return Stream.concat(
                            Stream.of(shard.lastRange()),
                            shard.children().stream().map(Descriptor.Child::range))
                    .toList();
        }
        // A parent has the keys of its newest child until it trims, and so has the target of a merge for good.
        return shard.children().isEmpty() || !(order instanceof Order.Trim || shard.isRetired())
                ? List.of(shard.lastRange())
                : List.of(shard.lastRange(), shard.children().getLast().range());
    }
}
