package dev.varve.systemtests.steps;

import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.storage.log.Log;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * An undisturbed run of a procedure, during which a client writes. Each value is its key.
 *
 * @param laterSplit the key at which a merged shard is split, or null. A spanning write then precedes the merge
 * @param logs by the ids of the groups
 * @param after the disks at the end
 */
record Recording(
        Layout layout,
        Procedure procedure,
        @Nullable String laterSplit,
        SortedMap<Integer, GroupLog> logs,
        Map<String, SimulatedFileSystem> after) {

    /** These are written first. They lie on all sides of the boundaries "f", "m" and "t". */
    static final List<String> OLD_KEYS = List.of("c", "h", "p", "t");

    /** An old key with this ending is deleted just before the one with the next ending is written. */
    static final String DELETED = "/deleted";

    static final String FIRST = "/first";

    private static final int WRITES_MAX = 12;
    private static final Duration WRITE_PAUSE = Duration.ofMillis(25);

    static Recording of(Layout layout, Procedure procedure, @Nullable String laterSplit, Path directory)
            throws IOException {
        Recording recording = ofRun(layout, procedure, laterSplit, directory);
        if (procedure == Procedure.MERGE) {
            recording.recordDeletion();
        }
        return recording;
    }

    static String name(Procedure procedure, @Nullable String laterSplit) {
        return laterSplit == null ? procedure.toString() : "write, " + procedure + " and split at " + laterSplit;
    }

    boolean isLong() {
        return laterSplit != null;
    }

    private static Recording ofRun(Layout layout, Procedure procedure, @Nullable String laterSplit, Path directory)
            throws IOException {
        try (Trial trial = new Trial(layout, procedure, directory, 0)) {
            Cluster cluster = trial.cluster;
            layout.start(cluster);
            if (procedure != Procedure.ENABLING) {
                cluster.administer("b", "POST /v1/shards/balancer?paused=true", "");
            }
            OLD_KEYS.forEach(key -> put(cluster, key));
            OLD_KEYS.forEach(key -> put(cluster, key + DELETED));
            procedure.prepare(trial);
            awaitEnd(cluster);
            SortedMap<Integer, GroupLog> logs = new TreeMap<>();
            read(cluster, logs);
            logs.replaceAll((_, log) -> new GroupLog(log.entries().lastKey(), log.entries()));
            cluster.lose(procedure.lost);
            run(trial, procedure, laterSplit);
            read(cluster, logs);
            if (laterSplit != null) {
                flushMergedShard(cluster);
            }
            Map<String, SimulatedFileSystem> after = Layout.disks(cluster);
            return new Recording(layout, procedure, laterSplit, logs, after);
        }
    }

    /** A store whose checkpoint is at its split links the child when it opens. A move brings a later checkpoint. */
    private static void flushMergedShard(Cluster cluster) throws IOException {
        for (Machine machine : cluster.running()) {
            for (ReplicaReport report : machine.reports()) {
                if (report.shard() == SurvivorState.MERGED) {
                    cluster.replica(machine.name, report.shard())
                            .store()
                            .state()
                            .flush();
                }
            }
        }
    }

    /** Adds the entries by which the partners of a merge become gone. */
    private void recordDeletion() throws IOException {
        try (Cluster cluster = new Cluster(after, layout.directory(), 0)) {
            cluster.start(Cluster.NODES);
            awaitEnd(cluster);
            cluster.administer("b", "POST /v1/shards/balancer?rest=1", "");
            cluster.until("the partners are deleted", () -> Procedure.DELETION_OF_RETIRED_SHARDS.hasEnded(cluster));
            read(cluster, new TreeMap<>(logs.headMap(1)));
        }
    }

    private static void run(Trial trial, Procedure procedure, @Nullable String laterSplit) {
        Cluster cluster = trial.cluster;
        boolean isLong = laterSplit != null;
        OLD_KEYS.forEach(key -> cluster.administer("b", "DELETE /v1/key?key=" + key + DELETED, ""));
        OLD_KEYS.forEach(key -> put(cluster, key + FIRST));
        CompletableFuture<Void> writes = CompletableFuture.runAsync(
                () -> {
                    for (int i = 0; i < WRITES_MAX; i++) {
                        put(cluster, OLD_KEYS.get(i % OLD_KEYS.size()) + "/" + i);
                        LockSupport.parkNanos(WRITE_PAUSE.toNanos());
                    }
                },
                Thread.ofPlatform().daemon()::start);
        if (procedure == Procedure.SPANNING_WRITE || isLong) {
            cluster.administer(
                    "b",
                    "POST /v1/batch",
                    Clients.PAIR.stream()
                            .map(key -> "{\"put\":{\"key\":\"%s\",\"value\":\"%s\"}}".formatted(key, key))
                            .collect(Collectors.joining(",", "{\"do\":[", "]}")));
            awaitForget(cluster, 1);
        }
        if (procedure != Procedure.SPANNING_WRITE) {
            procedure.run(trial);
        }
        writes.join();
        awaitEnd(cluster);
        if (isLong) {
            OLD_KEYS.forEach(key -> put(cluster, key + "/merged"));
            cluster.administer("d", "POST /v1/shards/split?key=" + laterSplit, "");
            awaitEnd(cluster);
        }
        OLD_KEYS.forEach(key -> put(cluster, key + "/last"));
        if (procedure == Procedure.MERGE) {
            awaitForget(cluster, isLong ? 2 : 1);
        }
    }

    private static void awaitForget(Cluster cluster, int count) {
        cluster.until("the decision is forgotten", () -> {
            SortedMap<Integer, GroupLog> logs = new TreeMap<>();
            read(cluster, logs);
            return logs.get(1).cuts().stream().anyMatch(cut -> cut.name().equals("forget " + count));
        });
    }

    private static void put(Cluster cluster, String key) {
        cluster.administer("b", "PUT /v1/key?key=" + key, key);
    }

    private static void awaitEnd(Cluster cluster) {
        cluster.until("the cluster is at rest", () -> cluster.isWhole() && cluster.isInStep());
    }

    /** Adds the applied entries of all replicas. */
    private static void read(Cluster cluster, SortedMap<Integer, GroupLog> logs) {
        for (Machine machine : cluster.running()) {
            for (ReplicaReport report : machine.reports()) {
                Log log = cluster.replica(machine.name, report.shard())
                        .store()
                        .state()
                        .log();
                GroupLog recorded =
                        logs.computeIfAbsent(report.shard(), _ -> new GroupLog(log.firstIndex() - 1, new TreeMap<>()));
                for (long index = log.firstIndex(); index <= report.appliedIndex(); index++) {
                    try {
                        recorded.entries().put(index, log.entry(index));
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                }
            }
        }
    }

    /** Returns whether a node gets a replica of a group from a checkpoint. */
    boolean fetches(String node, int group) {
        return procedure.lost.contains(node)
                ? group != 0
                : procedure == Procedure.MOVE && node.equals("d") && group == 1;
    }

    /** Returns whether a node deletes its replica of a group in the end. */
    boolean deletes(String node, int group) {
        return procedure == Procedure.MERGE
                ? !isLong() && (group == 1 || group == 2)
                : procedure == Procedure.MOVE && node.equals("c") && group == 1;
    }

    /** Returns whether a node has a replica of a group that no split of this procedure creates. */
    boolean has(String node, int group) {
        return group == 0
                || fetches(node, group)
                || (procedure != Procedure.ENABLING
                        && group < Layout.VOTERS.size()
                        && Layout.VOTERS.get(group).contains(node));
    }

    /** Returns a copy of a node's disk that has all these replicas. */
    SimulatedFileSystem disk(String node) {
        return (fetches(node, 1) ? after : procedure == Procedure.ENABLING ? layout.plain() : layout.sharded())
                .get(node)
                .killed();
    }
}
