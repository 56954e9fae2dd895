package dev.varve.sharding.jobs;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.balance.ClusterPicture;
import dev.varve.sharding.balance.ClusterPicture.Capacity;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ReplicaReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Adds to the reports of the nodes what one leader of the root has seen before, and so makes the picture for the
 * balancer. A new leader counts each silence from its own start, and finds the recent moves in the catalogue. Not
 * thread-safe.
 */
final class BalancerMemory {

    /** Since when each silent node has not answered, on the ticker. A jump of the cluster time replaces no node. */
    private final Map<String, Long> silentSinceNanos = new HashMap<>();

    /** The same for the failed replicas of the nodes that answer. */
    private final Map<Place, Long> failedSinceNanos = new HashMap<>();

    private final Map<String, String> zones = new HashMap<>();

    /** The jobs whose rest is not over, by number. The catalogue keeps too few of them for a large cluster. */
    private final Map<Long, Job> recent = new HashMap<>();

    /** The cluster times of the last transfers, and of the last searches that found no key, by shard. */
    private final Map<Integer, Long> transferredMicros = new HashMap<>();

    private final Map<Integer, Long> keylessMicros = new HashMap<>();

    private Set<String> nodes = Set.of();
    private long nowNanos;

    private record Place(String node, int shard) {}

    /** Must be called for each survey. */
    void observe(Catalogue catalogue, Picture picture, long nanos) {
        nowNanos = nanos;
        nodes = new TreeSet<>(picture.nodes());
        catalogue.shards().forEach(shard -> nodes.addAll(catalogue.nodes(shard)));
        catalogue.runningJobs().stream()
                .map(Job::from)
                .forEach(from -> nodes.addAll(from == null ? Set.of() : Set.of(from)));
        Set<Place> failed = picture.reports().values().stream()
                .flatMap(report -> report.replicas().values().stream())
                .filter(replica -> replica.report().state() == ReplicaReport.State.FAILED)
                .map(replica -> new Place(replica.node(), replica.report().shard()))
                .collect(Collectors.toSet());
        failedSinceNanos.keySet().retainAll(failed);
        failed.forEach(place -> failedSinceNanos.putIfAbsent(place, nanos));
        // A node whose root has failed learns of no further shard or user, so it counts as silent.
        Set<String> silent = nodes.stream()
                .filter(node -> !picture.answers(node) || failed.contains(new Place(node, Descriptor.ROOT)))
                .collect(Collectors.toSet());
        silentSinceNanos.keySet().retainAll(silent);
        silent.forEach(node -> silentSinceNanos.putIfAbsent(node, nanos));
        zones.keySet().retainAll(nodes);
        picture.reports()
                .forEach((node, report) -> zones.put(node, report.machine().zone()));

        long restedMicros = picture.nowMicros()
                - TimeUnit.MICROSECONDS.convert(catalogue.balancing().rest());
        catalogue.jobs().stream().filter(job -> !job.isRunning()).forEach(job -> recent.put(job.number(), job));
        recent.values().removeIf(job -> job.endedMicros() <= restedMicros);
        transferredMicros.values().removeIf(micros -> micros <= restedMicros);
        keylessMicros.values().removeIf(micros -> micros <= restedMicros);
    }

    void transferred(int shard, long nowMicros) {
        transferredMicros.put(shard, nowMicros);
    }

    void foundNoKey(int shard, long nowMicros) {
        keylessMicros.put(shard, nowMicros);
    }

    /**
     * Returns the picture for the arguments of the last {@link #observe}.
     *
     * @param root the leader's replica of the root
     * @param rootChanges true if a change of its members is under way
     * @param staysLearner tells by its name whether only an operator may promote a learner
     */
    ClusterPicture picture(
            Catalogue catalogue,
            Picture picture,
            NodeReport.Replica root,
            boolean rootChanges,
            Predicate<String> staysLearner) {
        List<String> voters = root.voters();
        Map<String, Integer> replicas = new HashMap<>();
        catalogue
                .shards()
                .forEach(shard -> catalogue.nodes(shard).forEach(node -> replicas.merge(node, 1, Integer::sum)));
        Map<Integer, List<Job>> jobs = new HashMap<>();
        for (Job job : recent.values()) {
            jobs.computeIfAbsent(job.shard(), _ -> new ArrayList<>()).add(job);
            jobs.computeIfAbsent(job.child(), _ -> new ArrayList<>()).add(job);
            jobs.computeIfAbsent(job.partner(), _ -> new ArrayList<>()).add(job);
        }
        return new ClusterPicture(
                catalogue.balancing(),
                catalogue.replicas(),
                nodes.stream()
                        .map(node -> node(node, replicas.getOrDefault(node, 0), catalogue, picture))
                        .toList(),
                new ClusterPicture.Root(
                        root.node(),
                        voters.stream().map(MessageIds::node).distinct().toList(),
                        nodesOf(
                                root.members(),
                                member -> isCurrent(picture, Descriptor.ROOT, member)
                                        && (voters.contains(member) || !staysLearner.test(MessageIds.node(member)))),
                        rootChanges || root.report().joint()),
                catalogue.rows().stream()
                        .map(row -> shard(row, catalogue, picture, jobs.getOrDefault(row.id(), List.of())))
                        .toList());
    }

    private ClusterPicture.Node node(String name, int replicas, Catalogue catalogue, Picture picture) {
        NodeReport report = picture.reports().get(name);
        Long since = silentSinceNanos.get(name);
        return new ClusterPicture.Node(
                name,
                zones.getOrDefault(name, ""),
                since == null ? null : Duration.ofNanos(nowNanos - since),
                catalogue.drained().contains(name),
                replicas,
                report == null
                        ? Capacity.UNKNOWN
                        : new Capacity(
                                report.machine().diskBytes(),
                                report.machine().freeBytes(),
                                report.roomBytes(),
                                report.replicaLimit(),
                                report.splitLimit()));
    }

    private ClusterPicture.Shard shard(Catalogue.Listed row, Catalogue catalogue, Picture picture, List<Job> jobs) {
        int id = row.id();
        NodeReport.Replica leader = picture.leader(id);
        NodeReport ofLeader = leader == null ? null : picture.reports().get(leader.node());
        List<String> voters = row.voters().stream().map(MessageIds::node).toList();
        List<String> wanted = catalogue.nodes(id);
        long sizeBytes = leader != null
                ? leader.report().sizeBytes()
                : picture.replicas(id).stream()
                        .mapToLong(replica -> replica.report().sizeBytes())
                        .max()
                        .orElse(0);
        Job move = catalogue.moveOf(id);
        // A damaged shard looks idle, so that the balancer repairs it beside its split or merge.
        Job job = move != null || Repairs.goesFirst(row, catalogue, picture) ? move : catalogue.jobOf(id);
        boolean agrees = leader == null
                || (!leader.report().joint()
                        && Repairs.reported(leader, catalogue).equals(row));
        return new ClusterPicture.Shard(
                id,
                voters,
                nodesOf(row.voters(), member -> picture.runs(id, member)),
                nodesOf(row.voters(), member -> isCurrent(picture, id, member)),
                nodesOf(
                        row.voters(),
                        member -> hasFailedFor(catalogue.balancing().replaceAfter(), id, member)),
                picture.replicas(id).stream()
                        .map(NodeReport.Replica::node)
                        .filter(node -> !wanted.contains(node))
                        .collect(Collectors.toSet()),
                leader == null ? null : leader.node(),
                sizeBytes,
                ofLeader == null ? -1 : ofLeader.ownBytes().getOrDefault(id, -1L),
                job != null && !yieldsToDrain(job, catalogue)
                        ? work(job, id, sizeBytes, picture)
                        : agrees ? null : new ClusterPicture.Work(null, null, 0),
                past(id, voters, jobs),
                row.isRetired() || (job != null && job.kind() == Job.Kind.MERGE && job.child() != id));
    }

    private boolean hasFailedFor(Duration time, int shard, String member) {
        Long since = failedSinceNanos.get(new Place(MessageIds.node(member), shard));
        return since != null && nowNanos - since >= time.toNanos();
    }

    /** A move cancels such a refill. On a full disk it would begin again and again, and the drain would never end. */
    private static boolean yieldsToDrain(Job job, Catalogue catalogue) {
        return job.kind() == Job.Kind.REFILL
                && job.step() == Job.Step.FETCH
                && catalogue.drained().contains(job.to());
    }

    private static ClusterPicture.Work work(Job job, int shard, long sizeBytes, Picture picture) {
        if (job.kind() == Job.Kind.MERGE) {
            boolean copies = job.shard() == shard && job.step() == Job.Step.COPY;
            long leftBytes = copies ? picture.dataBytes(job.partner()) - picture.copiedBytes(job) : 0;
            return new ClusterPicture.Work(null, null, Math.max(0, leftBytes), true);
        }
        String to = job.to();
        NodeReport.Replica target = to == null ? null : picture.replica(to, job.shard());
        long missingBytes = target == null
                ? sizeBytes
                : target.runs() ? 0 : sizeBytes - target.report().fetchedBytes();
        return new ClusterPicture.Work(job.from(), to, Math.max(0, missingBytes));
    }

    /** The balancer does not undo at once what an operator has done. */
    private ClusterPicture.Past past(int shard, List<String> voters, List<Job> jobs) {
        Set<String> resting = new HashSet<>();
        Set<String> avoided = new HashSet<>();
        boolean byHand = false;
        for (Job job : jobs) {
            String to = job.to();
            byHand |= job.request() != 0 && job.kind() != Job.Kind.ENABLE;
            if (to != null) {
                (job.step() == Job.Step.CANCELLED ? avoided : resting).add(to);
            }
        }
        return new ClusterPicture.Past(
                byHand ? Set.copyOf(voters) : resting,
                avoided,
                byHand || transferredMicros.containsKey(shard),
                keylessMicros.containsKey(shard),
                jobs.stream().anyMatch(job -> job.child() != 0 && job.step() == Job.Step.CANCELLED));
    }

    private static boolean isCurrent(Picture picture, int shard, String member) {
        NodeReport.@Nullable Replica replica = picture.replica(MessageIds.node(member), shard);
        return replica != null
                && picture.runs(shard, member)
                && replica.report().upToDate()
                && replica.report().trouble().isEmpty();
    }

    private static Set<String> nodesOf(List<String> members, Predicate<String> filter) {
        return members.stream().filter(filter).map(MessageIds::node).collect(Collectors.toSet());
    }
}
