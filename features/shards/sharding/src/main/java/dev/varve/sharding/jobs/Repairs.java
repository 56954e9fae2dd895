package dev.varve.sharding.jobs;

import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;

/**
 * The rules for a move or refill beside a split or merge, as pure functions. That job may wait for another shard for
 * any time. The repair changes only voters, and the split or merge only descriptors.
 */
final class Repairs {

    private Repairs() {}

    /** Returns whether a split or merge concerns a shard. */
    static boolean isReshaped(int shard, Catalogue catalogue) {
        Job job = catalogue.jobOf(shard);
        return job != null && (job.kind() == Job.Kind.SPLIT || job.kind() == Job.Kind.MERGE);
    }

    /** Returns whether a shard lacks a replica, and so gets a move in spite of its split or merge. */
    static boolean goesFirst(Catalogue.Listed row, Catalogue catalogue, Picture picture) {
        return isReshaped(row.id(), catalogue)
                && (row.voters().size() < catalogue.replicas()
                        || !row.voters().stream().allMatch(voter -> picture.runs(row.id(), voter)));
    }

    /** Returns whether a shard has keys, and fewer running replicas than it should have. */
    static boolean isNeeded(Catalogue.Listed row, Catalogue catalogue, Picture picture) {
        return !row.isRetired()
                && row.voters().stream()
                                .filter(voter -> picture.runs(row.id(), voter))
                                .count()
                        < catalogue.replicas();
    }

    /** Returns how many replicas of a node a merge has retired, or is about to. A repair may take their places. */
    static int retiringOn(String node, Catalogue catalogue) {
        return (int) catalogue.rows().stream()
                .filter(row -> row.isRetired() || isMergePartner(row.id(), catalogue))
                .filter(row -> catalogue.nodes(row.id()).contains(node))
                .count();
    }

    private static boolean isMergePartner(int shard, Catalogue catalogue) {
        Job job = catalogue.jobOf(shard);
        return job != null && job.kind() == Job.Kind.MERGE && job.child() != shard;
    }

    /** Returns whether a shard may still write its voters into a child. They must not change meanwhile. */
    static boolean mustWait(int shard, Catalogue catalogue) {
        Job job = catalogue.jobOf(shard);
        return job != null && job.isUnwritten() && job.shard() == shard;
    }

    /** Returns the row that a leader reports. A new descriptor is left to its job, which lists the new shard too. */
    static Catalogue.Listed reported(NodeReport.Replica leader, Catalogue catalogue) {
        Catalogue.Listed row = catalogue.listed(leader.report().shard());
        return row != null && isReshaped(row.id(), catalogue)
                ? new Catalogue.Listed(row.descriptor(), leader.voters(), leader.epoch())
                : JobSteps.listed(leader);
    }
}
