package dev.varve.systemtests.steps;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.ShardReplica;
import dev.varve.sharding.Shards;
import dev.varve.systemtests.steps.Disturbance.Kind;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** One run of a procedure on a new cluster. */
final class Trial implements AutoCloseable {

    /** How a trial has ended, unless it has failed. */
    enum End {
        HELD,
        /** The step has not come this time, so the disturbance has followed the procedure. */
        MISSED,
        /** A majority is lost, and {@code shards recover} has rightly named another remedy. */
        NOT_RECOVERABLE
    }

    /** A procedure has ended when it has sent nothing new for so long. */
    private static final Duration QUIET = Duration.ofMillis(800);

    /** A fault lasts at least so long. That exceeds an election, and the time for which a lock is kept. */
    private static final Duration FAULT = Duration.ofSeconds(3);

    final Layout layout;
    final Cluster cluster;
    final Clients clients;
    final Backups backups;
    final Remedies remedies;

    /** The number of the job that the procedure has begun, or 0. */
    volatile long job;

    /** Whether a node has lost its disk, or has been away for so long that jobs give up. */
    boolean mayCancelJobs;

    private final Procedure procedure;

    Trial(Layout layout, Procedure procedure, Path directory, long seed) throws IOException {
        this.layout = layout;
        this.procedure = procedure;
        cluster = new Cluster(
                procedure == Procedure.ENABLING ? layout.plain() : layout.sharded(), layout.directory(), seed);
        clients = new Clients(cluster);
        backups = new Backups(cluster, clients, directory);
        remedies = new Remedies(cluster, backups);
    }

    /** Runs the procedure without a disturbance, and returns its steps. */
    List<String> findSteps() {
        prepare();
        begin("", () -> {}).join();
        return cluster.steps.seen();
    }

    End run(String step, Disturbance disturbance) {
        prepare();
        Set<String> safe = clients.traces();
        CompletableFuture<Void> request = begin(step, () -> disturbance.begin(cluster));
        boolean held = cluster.steps.end();
        boolean needsRecovery = cluster.wiped().size() > 1;
        Set<String> atRisk = new HashSet<>(clients.traces());
        atRisk.removeAll(safe);
        Set<String> surviving = needsRecovery ? surviving(atRisk) : atRisk;

        clients.setTimeout(Duration.ofSeconds(disturbance.kind() == Kind.SLOW_DISKS ? 30 : 2));
        clients.start();
        endure(disturbance);
        if (procedure == Procedure.CHANGE_OF_USERS) {
            request.join(); // It checks its answer while the fault lasts.
        }
        clients.setTimeout(Duration.ofSeconds(10));
        cluster.network.heal();
        Cluster.NODES.forEach(node -> cluster.node(node).setSlow(false));
        if (procedure == Procedure.RESTORE_OF_A_SHARD) {
            request.join(); // An operator repeats the command only when it has ended.
        }
        if (needsRecovery && !recover()) {
            return End.NOT_RECOVERABLE;
        }
        restart();
        mayCancelJobs = !cluster.wiped().isEmpty()
                || clients.nanos() > Duration.ofSeconds(50).toNanos();
        request.join();
        cluster.until("the cluster is whole", cluster::isWhole);
        clients.stop();

        if (needsRecovery) {
            clients.expectLoss(atRisk, surviving::contains);
        }
        clients.writeAll("d");
        clients.check(needsRecovery && !atRisk.isEmpty());
        procedure.check(this);
        cluster.until("all replicas can be compared", this::areEqual);
        return held ? End.HELD : End.MISSED;
    }

    /** Compares the replicas. Returns false if one has not answered. */
    private boolean areEqual() {
        String comparison = cluster.administer("a", "POST /v1/cluster/compare?timeout=1m", "");
        assertThat(comparison).doesNotContain("\"differences\":[{");
        return comparison.startsWith("{\"equal\":true");
    }

    /** Starts the cluster, and brings some keys to all replicas. */
    private void prepare() {
        layout.start(cluster);
        for (String key :
                Stream.concat(Clients.KEYS.stream(), Clients.PAIR.stream()).toList()) {
            cluster.until(key + " is written", () -> clients.write("a", List.of(key)));
        }
        cluster.until("all replicas have the keys", () -> cluster.isWhole() && cluster.isInStep());
        procedure.prepare(this);
        cluster.lose(procedure.lost);
        for (int group = 0; group < Layout.VOTERS.size() && !procedure.lost.isEmpty(); group++) {
            int each = group;
            boolean keepsMajority = Layout.VOTERS.get(group).stream()
                            .filter(procedure.lost::contains)
                            .count()
                    < 2;
            cluster.until(
                    "group " + group + " has noticed the loss", () -> keepsMajority == (cluster.leader(each) != null));
        }
    }

    /** Begins the procedure, and returns its request when the step has come or the procedure has ended. */
    private CompletableFuture<Void> begin(String step, Runnable atStep) {
        cluster.steps.watch(step, atStep, !procedure.lost.isEmpty());
        CompletableFuture<Void> request = CompletableFuture.runAsync(
                () -> procedure.run(this), Thread.ofPlatform().daemon()::start);
        cluster.until(
                "the procedure has ended",
                () -> !cluster.steps.isWatching()
                        || (request.isDone()
                                && cluster.steps.quietNanos() > QUIET.toNanos()
                                && procedure.hasEnded(cluster)));
        return request;
    }

    /** Returns the traces that a remaining replica has applied. */
    private Set<String> surviving(Set<String> traces) {
        Set<String> found = new HashSet<>();
        for (Machine machine : cluster.running()) {
            Shards shards = machine.shards();
            List<ShardReplica> replicas = shards != null ? shards.host().replicas() : List.of();
            traces.stream()
                    .filter(trace -> replicas.stream()
                            .anyMatch(replica -> replica.store().get(trace.getBytes(StandardCharsets.UTF_8)) != null))
                    .forEach(found::add);
        }
        return found;
    }

    /** Lets the fault last. If it concerns only one node, the others must serve all keys, and that one is not ready. */
    private void endure(Disturbance disturbance) {
        long began = clients.nanos();
        var _ = Cluster.holdsWithin(FAULT, () -> false);
        if (disturbance.nodes().size() > 1 || procedure.beginsWithLoss()) {
            return;
        }
        List<String> others = Cluster.NODES.stream()
                .filter(node -> !disturbance.nodes().contains(node))
                .toList();
        cluster.until("the other nodes serve all keys", () -> clients.areServed(others, began));
        if (disturbance.isPartition()) {
            Machine alone = cluster.node(disturbance.nodes().getFirst());
            cluster.until("the node that is alone says that it is not ready", () -> !alone.isReady());
        }
    }

    /** Returns false if a group cannot be recovered. */
    private boolean recover() {
        cluster.start(Cluster.NODES.stream()
                .filter(node -> !cluster.wiped().contains(node))
                .toList());
        return remedies.recoverAll();
    }

    /** Starts all nodes. One with a new disk must not be ready before it has the replicas for which it votes. */
    private void restart() {
        boolean isOnlyLoss = cluster.wiped().size() == 1;
        String replaced = cluster.wiped().stream().findAny().orElse("a");
        Set<Integer> votes = new HashSet<>(cluster.votesOf(replaced));
        cluster.start(Cluster.NODES);
        procedure.resume(this);
        if (isOnlyLoss) {
            cluster.until("the node with the new disk is ready", cluster.node(replaced)::isReady);
            List<Integer> lacking = votes.stream()
                    .filter(shard -> cluster.replica(replaced, shard) == null)
                    .filter(cluster.votesOf(replaced)::contains)
                    .toList();
            assertThat(lacking)
                    .as("the shards that %s lacks although it is ready", replaced)
                    .isEmpty();
        }
    }

    @Override
    public void close() throws IOException {
        try {
            cluster.close();
        } finally {
            clients.stop();
        }
    }
}
