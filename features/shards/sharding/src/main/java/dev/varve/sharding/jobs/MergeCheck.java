package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.RequestCheck.invalid;
import static dev.varve.sharding.jobs.RequestCheck.later;
import static dev.varve.sharding.jobs.RequestCheck.refusal;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sharding.balance.ClusterPicture;
import dev.varve.sharding.balance.Places;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.storage.StoreException.Kind;
import java.util.Arrays;
import java.util.Locale;

/** The part of {@link RequestCheck} that accepts or refuses a merge. */
final class MergeCheck {

    /** A copy may fill a disk up to this part. */
    private static final double FULL = 0.8;

    private final RequestCheck check;
    private final Catalogue catalogue;
    private final Picture picture;

    /** One of the two shards, with the size of its own keys. */
    private record Partner(Catalogue.Listed row, NodeReport.Replica leader, long bytes) {}

    MergeCheck(RequestCheck check, Catalogue catalogue, Picture picture) {
        this.check = check;
        this.catalogue = catalogue;
        this.picture = picture;
    }

    /**
     * Returns the job. The larger shard is its target.
     *
     * @param byHand false if the balancer asks. Its rules know whether it would split the result
     */
    Job job(int oneId, int otherId, boolean byHand) {
        if (oneId == otherId) {
            throw invalid("shard " + oneId + " cannot be merged with itself", "Name two neighbours");
        }
        Catalogue.Listed lower = check.serving(Math.min(oneId, otherId));
        Catalogue.Listed higher = check.serving(Math.max(oneId, otherId));
        check.requireNoJob(oneId);
        check.requireNoJob(otherId);
        if (!Merge.areNeighbours(lower.descriptor().range(), higher.descriptor().range())) {
            throw invalid(
                    "the shards " + oneId + " and " + otherId + " are not neighbours",
                    "Name two shards that follow each other in 'varve shards list'");
        }
        RecoveryCheck.requireAllIds(catalogue, picture);
        Partner one = partner(lower);
        Partner other = partner(higher);
        Partner target = one.bytes >= other.bytes ? one : other;
        Partner source = one.bytes >= other.bytes ? other : one;
        byte[] boundary = boundary(lower.descriptor(), higher.descriptor());
        if (byHand) {
            requireNoSplitAgain(one, other, boundary);
        }
        target.leader.memberNodes().forEach(node -> checkNode(node, target.row.id(), source.bytes));
        MergePlan plan = new MergePlan(
                catalogue.nextJobNumber(),
                catalogue.newShardId(0),
                target.row.descriptor().version(),
                source.row.descriptor(),
                source.row.epoch());
        return check.job(
                Job.Kind.MERGE,
                Job.Step.COPY,
                target.row.id(),
                plan.merged(),
                boundary,
                target.leader.memberNodes(),
                null,
                null,
                plan);
    }

    private static byte[] boundary(Descriptor one, Descriptor other) {
        byte[] first = Descriptor.start(one.range());
        byte[] second = Descriptor.start(other.range());
        return Arrays.compareUnsigned(first, second) > 0 ? first : second;
    }

    private Partner partner(Catalogue.Listed row) {
        NodeReport.Replica leader = check.agreeingLeader(row);
        for (String member : leader.members()) {
            String node = MessageIds.node(member);
            NodeReport.Replica replica = check.report(node).replicas().get(row.id());
            if (replica == null
                    || !picture.runs(row.id(), member)
                    || !replica.report().upToDate()
                    || !replica.report().trouble().isEmpty()) {
                throw refusal(
                        Kind.OVERLOADED,
                        "the replica of shard " + row.id() + " on node '" + node + "' lags or is missing",
                        "Try again when 'varve doctor' no longer names it");
            }
        }
        return new Partner(row, leader, picture.dataBytes(row.id()));
    }

    /** A paused balancer splits nothing, and no split cuts a kept prefix. */
    private void requireNoSplitAgain(Partner one, Partner other, byte[] boundary) {
        long limit = splitBytes();
        long bytes = one.bytes + other.bytes;
        if (bytes <= limit
                || catalogue.balancing().paused()
                || catalogue.keptPrefixes().stream().anyMatch(prefix -> Catalogue.cuts(boundary, prefix))) {
            return;
        } else if (picture.ownBytes(one.row.id()) < 0 || picture.ownBytes(other.row.id()) < 0) {
            throw later("the sizes of the two shards are not measured yet");
        }
        throw refusal(
                Kind.BLOCKED,
                String.format(
                        Locale.ROOT,
                        "the merged shard would have %,d MiB, and the balancer splits shards above %,d MiB",
                        (bytes >> 20) + 1,
                        limit >> 20),
                "Raise the limit with 'varve shards set --max-shard-size', or keep the keys together with 'varve shards"
                        + " keep PREFIX'");
    }

    private long splitBytes() {
        return picture.reports().entrySet().stream()
                .filter(node -> !catalogue.drained().contains(node.getKey()))
                .mapToLong(node -> node.getValue().machine().diskBytes() / ClusterPicture.DISK_PARTS)
                .filter(bytes -> bytes > 0)
                .reduce(catalogue.balancing().maxShardBytes(), Math::min);
    }

    /** The merged shard is one more replica until the retired ones are deleted. */
    private void checkNode(String node, int target, long copiedBytes) {
        NodeReport report = check.report(node);
        FullNode full = new FullNode(node, catalogue, picture);
        String remedy = full.canMove(target)
                ? "Move shard " + target + " to other nodes with 'varve shards move', or add a node"
                : "Add a node";
        int replicas = catalogue.replicasOn(node);
        if (!Places.allowMerge(
                replicas, !full.retired().isEmpty() || merges(node), report.splitLimit(), report.replicaLimit())) {
            throw refusal(
                    Kind.BLOCKED,
                    "node '" + node + "' has " + replicas + " replicas, and "
                            + (replicas < report.replicaLimit()
                                    ? "keeps its other places for repairs"
                                    : "takes at most " + report.replicaLimit()),
                    full.remedy(remedy + (merges(node) ? ", or wait for the merge that runs there" : "")));
        }
        check.requireRoom(node, report, copiedBytes, remedy);
        NodeReport.Machine machine = report.machine();
        long usedBytes = machine.diskBytes() - machine.freeBytes() + check.arrivingBytes(node, report);
        boolean isSmall =
                machine.diskBytes() == 0 || copiedBytes <= machine.diskBytes() / ClusterPicture.SMALL_COPY_PARTS;
        if (!isSmall && usedBytes + copiedBytes > FULL * machine.diskBytes()) {
            throw refusal(
                    Kind.DISK_FULL,
                    "the copy would fill the disk of node '" + node + "' beyond 80 %",
                    full.remedy(remedy));
        }
    }

    private boolean merges(String node) {
        return catalogue.runningJobs().stream()
                .anyMatch(job -> job.kind() == Job.Kind.MERGE && job.nodes().contains(node));
    }
}
