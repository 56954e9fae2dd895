package dev.varve.systemtests.steps;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.CommandRun;
import dev.varve.replication.node.ReplicaReport;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.storage.format.Epochs;
import dev.varve.systemtests.steps.Machine.Answer;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Recovers one {@link SurvivorState} as an operator would, and then lets the lost nodes return. */
final class SurvivorTrial {

    enum End {
        RECOVERED,
        /** The survivor lacks a range, or the cluster had no shards yet. The command has named the remedy. */
        REFUSED
    }

    private final SurvivorState state;
    private final Cluster cluster;
    private final Machine survivor;
    private String output = "";

    private SurvivorTrial(SurvivorState state, Cluster cluster) {
        this.state = state;
        this.cluster = cluster;
        this.survivor = cluster.node(state.node());
    }

    /** The first two of the lost nodes keep their disks, and so have a majority of most old groups. */
    static End run(SurvivorState state) throws IOException {
        List<String> lost = Cluster.NODES.stream()
                .filter(node -> !node.equals(state.node()))
                .toList();
        Map<String, SimulatedFileSystem> disks = new HashMap<>(state.recording().after());
        disks.put(state.node(), state.disk());
        disks.remove(lost.getLast());
        try (Cluster cluster = new Cluster(disks, state.recording().layout().directory(), 0)) {
            SurvivorTrial trial = new SurvivorTrial(state, cluster);
            try {
                return trial.run(lost);
            } catch (AssertionError e) {
                throw new AssertionError(e.getMessage() + "\nThe command has printed:\n" + trial.output, e);
            }
        }
    }

    private End run(List<String> lost) throws IOException {
        cluster.start(List.of(survivor.name));
        cluster.until(
                "the survivor runs",
                () -> !survivor.reports().isEmpty()
                        && survivor.reports().stream()
                                .noneMatch(report -> report.state() == ReplicaReport.State.OPENING));
        List<Integer> groups = groupsOf(survivor);
        CommandRun command = survivor.command("shards", "recover", "--all", "--yes");
        output = command.output();
        if (state.recording().procedure() == Procedure.ENABLING && !state.hasSplit(0) && command.exitCode() != 0) {
            assertThat(output).contains("--force-new-cluster");
            return End.REFUSED;
        } else if (!Recording.OLD_KEYS.stream().allMatch(state::hasRangeOf)) {
            checkRefusal(command, groups);
            return End.REFUSED;
        }
        assertThat(command.exitCode()).as(cluster::state).isZero();
        checkKeys(survivor, state.keys());
        checkCatalogue();
        Set<String> keys = new TreeSet<>(state.keys());
        write(survivor, keys);
        for (String name : lost) {
            Machine node = cluster.node(name);
            cluster.start(List.of(name));
            cluster.until(
                    name + " has joined, and has no replica from before the recovery",
                    () -> node.isReady() && node.reports().stream().allMatch(report -> Epochs.of(report.term()) > 0));
            checkKeys(node, keys);
            write(node, keys);
        }
        checkKeys(survivor, keys);
        checkCatalogue();
        return End.RECOVERED;
    }

    private static List<Integer> groupsOf(Machine node) {
        return node.reports().stream().map(ReplicaReport::shard).toList();
    }

    /** A partner that is known to be merged serves no key. Its files stay until the merged shard is restored. */
    private void checkRefusal(CommandRun command, List<Integer> groups) {
        assertThat(command.exitCode()).as(cluster::state).isOne();
        assertThat(output).contains("'varve restore");
        if (state.recording().procedure() != Procedure.MERGE) {
            checkKeys(survivor, state.keys());
        }
        assertThat(groupsOf(survivor)).as("the survivor's replicas").containsAll(groups);
    }

    private void checkKeys(Machine node, Set<String> keys) {
        for (String key : keys) {
            assertThat(definite(node, "GET /v1/key?timeout=2s&key=" + key, ""))
                    .as("%s through %s", key, node.name)
                    .isEqualTo(new Answer(200, key));
            if (key.endsWith(Recording.FIRST)) {
                String deleted = key.replace(Recording.FIRST, Recording.DELETED);
                assertThat(definite(node, "GET /v1/key?timeout=2s&key=" + deleted, "")
                                .status())
                        .as(deleted)
                        .isEqualTo(404);
            }
        }
    }

    /** Also writes the keys of the spanning write, which must not stay locked. */
    private void write(Machine node, Set<String> keys) {
        for (String key : Stream.concat(
                        Recording.OLD_KEYS.stream().map(old -> old + "/" + node.name), Clients.PAIR.stream())
                .toList()) {
            assertThat(definite(node, "PUT /v1/key?timeout=2s&key=" + key, key)).matches(Answer::isSuccess);
            keys.add(key);
        }
    }

    private Answer definite(Machine node, String line, String body) {
        Answer[] last = new Answer[1];
        cluster.until(node.name + " answers " + line, () -> {
            last[0] = node.administer(line, body);
            return last[0].status() > 0 && last[0].status() < 500;
        });
        return last[0];
    }

    private void checkCatalogue() {
        cluster.until("no job runs, each key has exactly one shard, and each shard a leader", () -> {
            Catalogue catalogue = survivor.shards().map().catalogue();
            return catalogue.runningJobs().isEmpty()
                    && catalogue.shards().stream()
                            .allMatch(shard -> catalogue.listed(shard) != null && cluster.leader(shard) != null)
                    && Recording.OLD_KEYS.stream()
                            .map(key -> key.getBytes(StandardCharsets.UTF_8))
                            .allMatch(key -> catalogue.listed().stream()
                                                    .filter(row ->
                                                            row.descriptor().has(key))
                                                    .count()
                                            == 1
                                    && survivor.shards().host().replicas().stream()
                                                    .filter(replica -> replica.shardView()
                                                            .descriptor()
                                                            .has(key))
                                                    .count()
                                            == 1);
        });
    }
}
