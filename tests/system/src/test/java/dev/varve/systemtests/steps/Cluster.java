package dev.varve.systemtests.steps;

import dev.varve.protocol.ShardStatus;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.systemtests.steps.Machine.Answer;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.SimulatedFileSystem;
import dev.varve.testkit.cluster.Invariants;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Four machines and their network. Thread-safe. */
final class Cluster implements AutoCloseable {

    static final List<String> NODES = List.of("a", "b", "c", "d");

    /** Some jobs wait a minute for a node, and the machine may be slow. */
    static final Duration PATIENCE = Duration.ofSeconds(Long.getLong("varve.steps.patience", 180));

    private static final Duration LOOK_PAUSE = Duration.ofMillis(50);

    final Steps steps = new Steps(this::jobStep);
    final Network network;

    private final Map<String, Machine> machines = new TreeMap<>();
    private final Set<String> wiped = new ConcurrentSkipListSet<>();
    private final Invariants invariants = new Invariants();
    private final Random random;

    /** @param disks the disks of the nodes, which are copied. Other nodes have empty ones */
    Cluster(Map<String, SimulatedFileSystem> disks, Path directory, long seed) throws IOException {
        random = new Random(seed);
        for (String node : NODES) {
            SimulatedFileSystem disk = disks.get(node);
            machines.put(
                    node,
                    new Machine(
                            node, disk == null ? new SimulatedFileSystem() : disk.killed(), directory.resolve(node)));
        }
        network = new Network(machines.values(), steps, random);
    }

    // ---- Machines ----

    Machine node(String name) {
        return Objects.requireNonNull(machines.get(name));
    }

    List<Machine> running() {
        return machines.values().stream().filter(Machine::isOn).toList();
    }

    /** Starts those of some nodes that are off, and does not wait for them. */
    synchronized void start(Collection<String> nodes) {
        for (String name : nodes) {
            if (!node(name).isOn()) {
                node(name).awaitClosed();
                network.setUnplugged(name, false);
                node(name).start(network.peers(name), network.front(name), invariants);
            }
        }
    }

    /** Starts the first nodes of a new cluster. They are not told of the others, for which they would wait. */
    synchronized void found(Collection<String> nodes) {
        for (String name : nodes) {
            var peers = network.peers(name);
            peers.keySet().retainAll(nodes);
            node(name).start(peers, network.front(name), invariants);
        }
    }

    void kill(Collection<String> nodes) {
        nodes.forEach(name -> network.setUnplugged(name, true));
        nodes.forEach(name -> node(name).cutPower(random));
    }

    /** Kills nodes, and replaces their disks. */
    void lose(Collection<String> nodes) {
        kill(nodes);
        nodes.forEach(name -> node(name).wipe());
        wiped.addAll(nodes);
    }

    /** Restarts nodes without their replicas of a shard, and waits until the other groups have leaders. */
    void loseShard(int shard, List<String> nodes) {
        kill(nodes);
        nodes.forEach(name -> node(name).deleteReplica(shard));
        start(nodes);
        until(
                "the other groups are whole",
                () -> open().count() == NODES.size()
                        && reports()
                                .filter(report -> report.shard() != shard)
                                .allMatch(report -> report.upToDate() && leader(report.shard()) != null));
    }

    /** Returns the nodes that have ever lost their disks. */
    Set<String> wiped() {
        return Set.copyOf(wiped);
    }

    // ---- Groups ----

    private Stream<Shards> open() {
        return machines.values().stream().map(Machine::shards).filter(Objects::nonNull);
    }

    Stream<ReplicaReport> reports() {
        return machines.values().stream().flatMap(machine -> machine.reports().stream());
    }

    /** Returns the catalogue that knows the most of the jobs. */
    Catalogue catalogue() {
        return open().map(shards -> shards.map().catalogue())
                .max(Comparator.comparingLong(Catalogue::nextJobNumber)
                        .thenComparingInt(each -> each.jobs().stream()
                                .mapToInt(job -> List.of(Job.Step.values()).indexOf(job.step()))
                                .sum())
                        .thenComparingInt(each -> -each.retired().size()))
                .orElse(Catalogue.EMPTY);
    }

    private String jobStep(int group) {
        List<Job> jobs = catalogue().runningJobs();
        return Stream.concat(jobs.stream().filter(job -> job.concerns(group)), jobs.stream())
                .map(job -> job.step().name())
                .findFirst()
                .orElse("");
    }

    @Nullable
    ShardReplica replica(String node, int group) {
        Shards shards = node(node).shards();
        return shards == null ? null : shards.host().replica(group);
    }

    /** Returns a node that decides the commands of a group, or null. */
    @Nullable
    String leader(int group) {
        return NODES.stream()
                .filter(node -> {
                    ShardReplica replica = replica(node, group);
                    return replica != null && replica.requests().decides();
                })
                .findFirst()
                .orElse(null);
    }

    /** Asks the leader of a group to hand over. Returns whether the node leads already. */
    boolean handOver(int group, String node) {
        String leader = leader(group);
        ShardReplica replica = leader == null || leader.equals(node) ? null : replica(leader, group);
        if (replica != null) {
            var _ = replica.transferLeadership(node);
        }
        return node.equals(leader);
    }

    /** Returns whether no job runs, and each group has a leader and all its replicas, which are up to date. */
    boolean isWhole() {
        String root = leader(0);
        Shards shards = root == null ? null : node(root).shards();
        if (shards == null || open().count() < NODES.size()) {
            return false;
        }
        Catalogue catalogue = shards.map().catalogue();
        List<ReplicaReport> replicas =
                reports().filter(report -> report.shard() != 0).toList();
        return catalogue.runningJobs().isEmpty()
                && reports().allMatch(report -> report.voters().size() >= 3 && !report.joint())
                && catalogue.drained().stream().allMatch(node -> catalogue.replicasOn(node) == 0)
                && replicas.size() == 3 * catalogue.rows().size()
                && replicas.stream().allMatch(report -> isVoter(report, catalogue) && report.upToDate())
                && catalogue.shards().stream().allMatch(shard -> leader(shard) != null)
                && running().stream().allMatch(Machine::isReady);
    }

    private static boolean isVoter(ReplicaReport report, Catalogue catalogue) {
        Catalogue.Listed listed = catalogue.listed(report.shard());
        return listed != null && listed.voters().contains(report.member());
    }

    /** Returns whether the replicas of each group have applied the same entries. */
    boolean isInStep() {
        Map<Integer, Set<Long>> applied = reports()
                .collect(Collectors.groupingBy(
                        ReplicaReport::shard, Collectors.mapping(ReplicaReport::appliedIndex, Collectors.toSet())));
        return applied.values().stream().allMatch(indexes -> indexes.size() == 1);
    }

    /** Returns the shards for which a node votes, as the catalogue says. */
    Set<Integer> votesOf(String node) {
        return catalogue().rows().stream()
                .filter(shard -> shard.voters().stream().map(MessageIds::node).anyMatch(node::equals))
                .map(Catalogue.Listed::id)
                .collect(Collectors.toSet());
    }

    // ---- Waiting ----

    void until(String what, BooleanSupplier condition) {
        new Eventually(PATIENCE, LOOK_PAUSE).await(what, condition::getAsBoolean, this::state);
    }

    static boolean holdsWithin(Duration time, BooleanSupplier condition) {
        return new Eventually(time, LOOK_PAUSE).holds(condition::getAsBoolean);
    }

    /** Repeats an administrator's request until it succeeds, and returns the answer. */
    String administer(String node, String line, String body) {
        Answer[] last = new Answer[1];
        BooleanSupplier succeeds = () -> {
            last[0] = node(node).administer(line, body);
            return last[0].isSuccess();
        };
        if (!holdsWithin(PATIENCE, succeeds)) {
            throw new AssertionError(line + " gets " + last[0] + state());
        }
        return last[0].body();
    }

    /** Describes the nodes for the message of a failure. */
    String state() {
        StringBuilder state = new StringBuilder();
        for (Machine machine : machines.values()) {
            state.append("\n  %s: %s"
                    .formatted(
                            machine.name,
                            machine.administer("GET /readyz", "").body().strip()));
            state.append("\n    last failure: " + machine.lastFailure);
            for (ReplicaReport each : machine.reports()) {
                state.append("\n    group %d as %s: %s, term %d, leader %s, voters %s%s, applied %d. %s"
                        .formatted(
                                each.shard(),
                                each.member(),
                                each.state(),
                                each.term(),
                                each.leader(),
                                each.voters(),
                                each.joint() ? " (joint)" : "",
                                each.appliedIndex(),
                                each.trouble()));
            }
        }
        running().stream()
                .map(machine -> machine.administer("GET /v1/shards", ""))
                .filter(Answer::isSuccess)
                .findFirst()
                .map(answer -> ShardStatus.parse(answer.body()))
                .ifPresent(status -> {
                    status.jobs().stream()
                            .filter(job -> job.number() > 3 || job.isRunning())
                            .forEach(job -> state.append("\n  " + job.toJson()));
                    status.retired()
                            .forEach(old ->
                                    state.append("\n  retired " + old.shard().id() + ": " + old.note()));
                    state.append("\n  " + status.balancer());
                });
        catalogue().rows().forEach(shard -> state.append("\n  shard " + shard.id() + ": " + shard.voters()));
        return state.toString();
    }

    @Override
    public void close() throws IOException {
        machines.values().forEach(machine -> machine.setSlow(false));
        kill(NODES);
        machines.values().forEach(Machine::awaitClosed);
        network.close();
        invariants.close();
    }
}
