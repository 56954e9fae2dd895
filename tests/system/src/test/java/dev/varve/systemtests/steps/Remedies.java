package dev.varve.systemtests.steps;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.systemtests.steps.Machine.Answer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Does what the manual and the refusals say about groups without a leader. For one thread. */
final class Remedies {

    private static final Duration ELECTION = Duration.ofSeconds(10);

    private final Cluster cluster;
    private final Backups backups;

    /** The last answer for each group. */
    private final Map<Integer, Answer> answers = new TreeMap<>();

    Remedies(Cluster cluster, Backups backups) {
        this.cluster = cluster;
        this.backups = backups;
    }

    /** Recovers the root and each shard that has no leader. Returns false if that cannot be done. */
    boolean recoverAll() {
        boolean ended = Cluster.holdsWithin(Cluster.PATIENCE, () -> {
            List<Integer> groups = leaderless();
            // The shards of a merge refuse until it is their turn.
            return groups.stream().map(this::recover).anyMatch(this::isFinal) || (groups.isEmpty() && hasNoNewShard());
        });
        assertThat(ended)
                .as(() -> "the recovery gets " + answers + cluster.state())
                .isTrue();
        return answers.values().stream().noneMatch(this::isFinal);
    }

    private List<Integer> leaderless() {
        return cluster.leader(0) == null
                ? List.of(0)
                : cluster.catalogue().shards().stream()
                        .filter(shard -> cluster.leader(shard) == null)
                        .toList();
    }

    /** Recovers one shard, unless it gets a leader by itself. */
    void recoverShard(int shard) {
        // A recovery during an election could give up a replica that has acknowledged writes.
        boolean ended = Cluster.holdsWithin(
                Cluster.PATIENCE,
                () -> Cluster.holdsWithin(ELECTION, () -> cluster.leader(shard) != null)
                        || recover(shard).isSuccess());
        assertThat(ended)
                .as(() -> "the recovery gets " + answers + cluster.state())
                .isTrue();
    }

    /** Tries each running node as the survivor, and returns the last answer. */
    private Answer recover(int group) {
        Answer answer = new Answer(0, "no node runs");
        for (Machine machine : cluster.running()) {
            String request = "confirm=true&shard=" + group;
            answer = machine.administer("POST /v1/shards/recover?" + request + "&from=" + machine.name, "");
            if (answer.body().contains("--empty'")) {
                answer = machine.administer("POST /v1/shards/restore?empty=true&" + request, "");
            } else if (needsArchive(answer) && backups.exist() && backups.stage(group, machine)) {
                answer = machine.administer("POST /v1/shards/restore?" + request + "&from=" + machine.name, "");
            }
            if (answer.isSuccess() || isFinal(answer)) {
                break;
            }
        }
        answers.put(group, answer);
        return answer;
    }

    /** A recovery can complete a split or merge, whose child then needs a recovery too. */
    private boolean hasNoNewShard() {
        return cluster.reports()
                .filter(report -> report.state() == ReplicaReport.State.RUNNING)
                .allMatch(report -> cluster.leader(report.shard()) != null);
    }

    private static boolean needsArchive(Answer refusal) {
        return refusal.body().contains("that answers has a usable replica");
    }

    private boolean isFinal(Answer refusal) {
        return refusal.body().contains("cluster has no shards");
    }
}
