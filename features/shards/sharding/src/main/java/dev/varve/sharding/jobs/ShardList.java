package dev.varve.sharding.jobs;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Gap;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.storage.KeyRange;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The shards of a cluster, by the catalogue of one node and the reports of all.
 *
 * @param replicas the number of replicas that each shard should have; 0 if the cluster has no shards
 * @param shards in the order of their keys. The child of a split appears once the split is written
 * @param retired the shards that a merge has retired and that are not gone yet, by ascending ids
 * @param gaps the ranges that none of the {@code shards} has. There are none while the root still has all keys
 * @param jobs the running jobs and the last ones that have ended, by ascending numbers
 * @param balancer what the root's leader reports
 */
public record ShardList(
        int replicas,
        List<Shard> shards,
        List<Retired> retired,
        List<Gap> gaps,
        List<byte[]> keptPrefixes,
        List<Progress> jobs,
        List<Node> nodes,
        Catalogue.Balancing balancing,
        BalancerReport balancer) {

    /** The list of a single server, and of a cluster without shards. */
    public static final ShardList EMPTY = new ShardList(
            0,
            List.of(),
            List.of(),
            List.of(),
            List.of(),
            List.of(),
            List.of(),
            Catalogue.Balancing.DEFAULT,
            BalancerReport.NONE);

    /**
     * One shard. Its sizes are those of the leader, or else of the largest replica.
     *
     * @param leader the node that leads, or null
     * @param sizeBytes the size of its files. After a split, parent and child share some of them
     * @param liveBytes the part of these that is still needed, before compression
     * @param dataBytes the estimated size of its live keys and values; -1 unless its leader has measured that
     * @param pinned true if the balancer does not merge it with the shard before it
     */
    public record Shard(
            int id,
            KeyRange range,
            @Nullable String leader,
            long sizeBytes,
            long liveBytes,
            long dataBytes,
            boolean pinned,
            List<Replica> replicas) {}

    /**
     * A retired shard, with the range that it had.
     *
     * @param waiting why it is not deleted yet, or empty
     */
    public record Retired(Shard shard, int mergedInto, String waiting) {}

    /**
     * One replica.
     *
     * @param lag the number of committed entries that it has not applied; -1 if that is unknown
     * @param trouble what keeps it from taking its full part, or empty
     */
    public record Replica(String node, State state, long sizeBytes, long lag, String trouble) {}

    /** The state of a replica. */
    public enum State {
        LEADER,
        FOLLOWER,
        /** It is a member, but lacks entries or knows no leader. */
        BEHIND,
        OPENING,
        /** It fetches a checkpoint. */
        FETCHING,
        /** It is about to become a member. */
        JOINING,
        /** It is no member any more, and is about to be deleted. */
        LEAVING,
        /** Its node answers, but does not have it. */
        MISSING,
        FAILED,
        /** Its node does not answer. */
        SILENT
    }

    /**
     * A job.
     *
     * @param doneBytes how much the target of a running move or merge has copied
     * @param totalBytes how much it must copy; 0 for other jobs, since a split copies nothing
     * @param waiting why the job does not advance now, or empty
     */
    public record Progress(Job job, long doneBytes, long totalBytes, String waiting) {}

    /**
     * One node. Its limit and its room are 0 unless it answers.
     *
     * @param replicas the number of its replicas of shards, with those that jobs are adding
     * @param roomBytes the disk space for another replica
     * @param diskBytes the size of its disk
     * @param zone empty if it has none, or that is unknown
     * @param votes true if it is a voter of the root
     * @param silence for how long the root's leader has had no answer
     */
    public record Node(
            String name,
            boolean answers,
            int replicas,
            int replicaLimit,
            long roomBytes,
            long diskBytes,
            String zone,
            boolean draining,
            boolean votes,
            Duration silence) {}

    static ShardList of(Catalogue catalogue, Picture picture) {
        NodeReport.Replica leader = picture.leader(Descriptor.ROOT);
        NodeReport ofLeader = leader == null ? null : picture.reports().get(leader.node());
        BalancerReport balancer = ofLeader == null ? BalancerReport.NONE : ofLeader.balancer();
        List<String> voters =
                (leader != null ? leader : picture.replicas(Descriptor.ROOT).getFirst()).voters();
        Set<String> nodes = new LinkedHashSet<>(picture.nodes());
        catalogue.shards().forEach(shard -> nodes.addAll(catalogue.nodes(shard))); // The root may lack a silent one.
        nodes.addAll(catalogue.drained());
        Map<Integer, Merge> retired = new HashMap<>();
        List<Catalogue.Listed> rows = rows(catalogue, picture, retired);
        Map<Long, String> waits = ofLeader == null ? Map.of() : ofLeader.waits();
        List<Catalogue.Listed> serving =
                rows.stream().filter(row -> !retired.containsKey(row.id())).toList();
        return new ShardList(
                catalogue.replicas(),
                serving.stream()
                        .map(row -> shard(row, catalogue, picture))
                        .sorted(Comparator.comparing(shard -> Descriptor.start(shard.range), Arrays::compareUnsigned))
                        .toList(),
                rows.stream()
                        .filter(row -> retired.containsKey(row.id()))
                        .sorted(Comparator.comparingInt(Catalogue.Listed::id))
                        .map(row -> new Retired(
                                shard(row, catalogue, picture),
                                Objects.requireNonNull(retired.get(row.id())).merged(),
                                waits.getOrDefault(Retirements.waitKey(row.id()), "")))
                        .toList(),
                !catalogue.isEnabled() || catalogue.holdsJoins()
                        ? List.of()
                        : Gap.between(serving.stream()
                                .map(Catalogue.Listed::descriptor)
                                .toList()),
                catalogue.keptPrefixes(),
                catalogue.jobs().stream().map(job -> progress(job, picture)).toList(),
                nodes.stream()
                        .map(node -> node(node, Picture.memberOn(node, voters) != null, catalogue, picture, balancer))
                        .toList(),
                catalogue.balancing(),
                balancer);
    }

    /**
     * Returns the rows of the catalogue as they will be when the shards of all written splits and merges are listed.
     *
     * @param retired gets the merge of each retired shard. The descriptor of a frozen source does not name it yet
     */
    private static List<Catalogue.Listed> rows(Catalogue catalogue, Picture picture, Map<Integer, Merge> retired) {
        List<Catalogue.Listed> rows = new ArrayList<>(catalogue.rows());
        rows.addFirst(new Catalogue.Listed(Descriptor.UNSHARDED, List.of()));
        Set<Integer> known = rows.stream().map(Catalogue.Listed::id).collect(Collectors.toSet());
        for (int i = 0; i < rows.size(); i++) {
            Catalogue.Listed row = rows.get(i);
            Descriptor parent = newest(row.descriptor(), catalogue.jobOf(row.id()), picture);
            rows.set(i, new Catalogue.Listed(parent, row.voters(), row.epoch()));
            for (Descriptor.Child child : parent.children()) {
                if (!catalogue.isGone(child.id()) && known.add(child.id())) {
                    rows.add(unlisted(parent.first(child), child.members(), picture));
                }
            }
            for (Merge merge : merges(parent, catalogue.jobOf(row.id()))) {
                if (catalogue.isGone(merge.merged())) { // The merge may be cancelled, and the partner may still serve.
                    retired.put(row.id(), merge);
                    continue;
                }
                retired.put(merge.target(), merge);
                retired.put(merge.source(), merge);
                if (known.add(merge.merged())) {
                    Catalogue.Listed target = catalogue.listed(merge.target());
                    rows.add(unlisted(merge.first(), target == null ? List.of() : target.voters(), picture));
                }
            }
        }
        return rows.subList(1, rows.size());
    }

    private static Catalogue.Listed unlisted(Descriptor first, List<String> firstMembers, Picture picture) {
        List<String> members = picture.replicas(first.id()).stream()
                .map(NodeReport.Replica::members)
                .filter(reported -> !reported.isEmpty())
                .findFirst()
                .orElse(firstMembers);
        return new Catalogue.Listed(first, members);
    }

    /** Returns the merges that a shard names, or that its job has seen written. */
    private static List<Merge> merges(Descriptor shard, @Nullable Job job) {
        Merge into = shard.mergedInto();
        MergePlan plan = job == null || job.step() != Job.Step.LINK || job.shard() != shard.id() ? null : job.merge();
        if (into == null
                && plan != null
                && Merge.areNeighbours(shard.range(), plan.source().range())) {
            into = shard.mergeWith(plan.source(), plan.merged());
        }
        return Stream.concat(Stream.ofNullable(shard.mergedFrom()), Stream.ofNullable(into))
                .toList();
    }

    /** The row of a job also tells of a split that no running replica has applied. */
    private static Descriptor newest(Descriptor listed, @Nullable Job job, Picture picture) {
        Descriptor newest = picture.replicas(listed.id()).stream()
                .flatMap(replica -> Stream.ofNullable(replica.descriptor()))
                .reduce(listed, Descriptor::newer);
        boolean lacksSplit = job != null
                && job.kind() != Job.Kind.MERGE
                && job.step() == Job.Step.LINK
                && job.shard() == newest.id()
                && newest.children().stream().noneMatch(child -> child.id() == job.child());
        return job != null && lacksSplit ? newest.split(job.key(), job.child(), job.nodes()) : newest;
    }

    private static Shard shard(Catalogue.Listed row, Catalogue catalogue, Picture picture) {
        NodeReport.Replica leader = picture.leader(row.id());
        List<NodeReport.Replica> present = picture.replicas(row.id());
        List<String> wanted = catalogue.nodes(row.id());
        Set<String> nodes = new TreeSet<>(wanted);
        row.voters().forEach(member -> nodes.add(MessageIds.node(member)));
        present.forEach(replica -> nodes.add(replica.node()));
        ReplicaReport sizes = leader != null
                ? leader.report()
                : present.stream()
                        .map(NodeReport.Replica::report)
                        .max(Comparator.comparingLong(ReplicaReport::sizeBytes))
                        .orElse(null);
        return new Shard(
                row.id(),
                row.descriptor().lastRange(),
                leader == null ? null : leader.node(),
                sizes == null ? 0 : sizes.sizeBytes(),
                sizes == null ? 0 : sizes.liveBytes(),
                picture.ownBytes(row.id()),
                !row.isRetired()
                        && catalogue.isPinned(Descriptor.start(row.descriptor().range())),
                nodes.stream()
                        .map(node -> replica(node, row, wanted.contains(node), leader, picture))
                        .toList());
    }

    private static Replica replica(
            String node, Catalogue.Listed row, boolean isWanted, NodeReport.@Nullable Replica leader, Picture picture) {
        List<String> members = leader == null ? row.voters() : leader.members();
        NodeReport.Replica replica = picture.replica(node, row.id());
        if (replica == null) {
            State absent = Picture.memberOn(node, members) == null ? State.JOINING : State.MISSING;
            return new Replica(node, picture.answers(node) ? absent : State.SILENT, 0, -1, "");
        }
        ReplicaReport report = replica.report();
        // A replica stops running before it is deleted.
        boolean leaves = !isWanted && Picture.memberOn(node, members) == null;
        State state = switch (report.state()) {
            case OPENING -> leaves ? State.LEAVING : State.OPENING;
            case EMPTY, FETCHING -> leaves ? State.LEAVING : State.FETCHING;
            case FAILED -> leaves ? State.LEAVING : State.FAILED;
            case RUNNING -> {
                if (!members.contains(replica.member())) {
                    yield isWanted && !row.voters().contains(replica.member()) ? State.JOINING : State.LEAVING;
                }
                yield replica.equals(leader) ? State.LEADER : report.upToDate() ? State.FOLLOWER : State.BEHIND;
            }
        };
        long lag = leader == null || !replica.runs()
                ? -1
                : Math.max(0, leader.report().commitIndex() - report.appliedIndex());
        return new Replica(node, state, report.sizeBytes(), lag, report.trouble());
    }

    private static Progress progress(Job job, Picture picture) {
        if (!job.isRunning()) {
            return new Progress(job, 0, 0, "");
        }
        NodeReport.Replica runner = picture.leader(Descriptor.ROOT);
        String waiting = runner == null
                ? "the root has no leader"
                : Objects.requireNonNull(picture.reports().get(runner.node()))
                        .waits()
                        .getOrDefault(job.number(), "");
        if (job.step() == Job.Step.COPY) { // The size of the source is an estimate.
            long copied = picture.copiedBytes(job);
            return new Progress(job, copied, Math.max(copied, picture.dataBytes(job.partner())), waiting);
        }
        String to = job.to();
        NodeReport.Replica target = to == null ? null : picture.replica(to, job.shard());
        NodeReport.Replica leader = to == null ? null : picture.leader(job.shard());
        if (target != null && target.report().fetchTotalBytes() > 0) {
            return new Progress(
                    job, target.report().fetchedBytes(), target.report().fetchTotalBytes(), waiting);
        }
        long totalBytes = leader == null ? 0 : leader.report().sizeBytes();
        return new Progress(job, target != null && target.runs() ? totalBytes : 0, totalBytes, waiting);
    }

    private static Node node(
            String name, boolean votes, Catalogue catalogue, Picture picture, BalancerReport balancer) {
        int replicas = catalogue.replicasOn(name);
        boolean draining = catalogue.drained().contains(name);
        BalancerReport.Silent silent =
                balancer.silent().getOrDefault(name, new BalancerReport.Silent(Duration.ZERO, ""));
        NodeReport report = picture.reports().get(name);
        return report == null
                ? new Node(name, false, replicas, 0, 0, 0, silent.zone(), draining, votes, silent.time())
                : new Node(
                        name,
                        true,
                        replicas,
                        report.replicaLimit(),
                        report.roomBytes(),
                        report.machine().diskBytes(),
                        report.machine().zone(),
                        draining,
                        votes,
                        Duration.ZERO);
    }
}
