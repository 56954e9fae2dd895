package dev.varve.systemtests.steps;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.restore.DeadlinePolicy;
import dev.varve.backup.restore.RestoredKey;
import dev.varve.backup.restore.RestoredKeys;
import dev.varve.cli.CommandRun;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.format.Epochs;
import dev.varve.systemtests.steps.Machine.Answer;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Recovers one {@link SurvivorState} as an operator would, and then lets the lost nodes return.
 *
 * <p>A surviving node has some prefix of each recorded log, and has applied a shorter one. The trial writes such a
 * state to real stores, runs {@code varve shards recover --all} once, and checks this:
 *
 * <ul>
 *   <li>Each key from before the job is readable, and so is each later write in the survivor's log of its shard. A
 *       prepared part of a spanning write counts while the survivor has the decision row.
 *   <li>Each key has one shard, no job hangs, and no key stays locked.
 *   <li>A survivor that lacks a range gets a refusal that names the restore, and keeps its replicas. If it has one
 *       partner of a merge, the trial follows that advice, and finds each key in the cluster or in a named copy.
 *   <li>The lost nodes return one at a time, two with their old disks and one empty, and serve the same keys.
 * </ul>
 */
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
    private void checkRefusal(CommandRun command, List<Integer> groups) throws IOException {
        assertThat(command.exitCode()).as(cluster::state).isOne();
        assertThat(output).contains("'varve restore");
        if (state.recording().procedure() != Procedure.MERGE) {
            checkKeys(survivor, state.keys());
        }
        assertThat(groupsOf(survivor)).as("the survivor's replicas").containsAll(groups);
        if (state.recording().procedure() == Procedure.MERGE) {
            giveUpLostShards();
        }
    }

    /** The keys of a lone partner must then be served, or be in a copy that the command has named beforehand. */
    private void giveUpLostShards() throws IOException {
        Set<String> inCopies = new TreeSet<>();
        CommandRun rest;
        int rounds = 0;
        do {
            assertThat(rounds++).as(cluster::state).isLessThan(3);
            String lost = output.substring(output.lastIndexOf("No running node can recover"));
            boolean namesCopies = lost.contains("'varve restore COPY --all --into URL'");
            for (String shard : matches("shard (\\d+)", lost.substring(0, lost.indexOf('.')))) {
                String said = survivor.command("shards", "recover", shard, "--from", survivor.name, "--empty", "--yes")
                        .output();
                output += said;
                for (String copy : matches("keeps a copy of shard \\d+ in (\\S+)", said)) {
                    assertThat(namesCopies).as("the refusal names the copies").isTrue();
                    inCopies.addAll(keysIn(Path.of(copy)));
                }
            }
            rest = survivor.command("shards", "recover", "--all", "--yes");
            output += rest.output();
        } while (rest.exitCode() != 0);
        Set<String> served = new TreeSet<>(state.keys());
        served.removeAll(inCopies);
        checkKeys(survivor, served);
        write(survivor, served);
        checkCatalogue();
    }

    private static List<String> matches(String pattern, String text) {
        return Pattern.compile(pattern)
                .matcher(text)
                .results()
                .map(found -> found.group(1))
                .toList();
    }

    /** Reads a copy as {@code varve restore COPY} does, but on the simulated disk. */
    private Set<String> keysIn(Path copy) throws IOException {
        Set<String> found = new TreeSet<>();
        Path work = survivor.data.resolveSibling("work");
        survivor.environment().files().createDirectories(work);
        try (RestoredKeys keys = RestoredKeys.ofCopy(
                copy, survivor.environment(), work, DeadlinePolicy.KEEP, new byte[0], ProgressListener.NONE)) {
            var _ = keys.count();
            do {
                for (RestoredKey key = keys.next(); key != null; key = keys.next()) {
                    found.add(new String(key.key(), StandardCharsets.UTF_8));
                }
            } while (keys.nextShard());
        }
        return found;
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
                                                    .filter(replica -> ShardParts.view(replica)
                                                            .descriptor()
                                                            .has(key))
                                                    .count()
                                            == 1);
        });
    }
}
