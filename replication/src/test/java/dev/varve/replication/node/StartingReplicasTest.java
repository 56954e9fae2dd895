package dev.varve.replication.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.ReplicaReport.State;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class StartingReplicasTest {

    private final StartingReplicas starting = new StartingReplicas(List.of(1, 2, 3, 4));
    private final Map<Integer, ReplicaReport> reports = new HashMap<>();

    private void set(int shard, State state, boolean isMember, @Nullable String leader, boolean upToDate) {
        List<String> voters = isMember ? List.of("a:1", "b:1") : List.of("b:1");
        reports.put(
                shard,
                new ReplicaReport(
                        shard, "a:1", state, leader, 2, voters, List.of(), false, 0, 0, upToDate, 0, 0, 0, 0, 0, ""));
    }

    private @Nullable String after(int looks) {
        for (int left = looks; left > 0; left--) {
            starting.look(reports::get);
        }
        return starting.unready();
    }

    @Test
    void theNodeWaitsUntilEachMemberWithALeaderHasCaughtUpOnce() {
        set(1, State.OPENING, false, null, false);
        set(2, State.RUNNING, true, "b", false);
        set(3, State.FETCHING, true, "b", false);
        set(4, State.RUNNING, true, "b", true);
        assertThat(after(1000)).contains("shards: 1, 2, 3.");

        set(4, State.RUNNING, true, "b", false);
        List.of(1, 2, 3).forEach(shard -> set(shard, State.RUNNING, true, "b", true));
        assertThat(after(1)).isNull();
        assertThat(starting.isDone()).isTrue();
    }

    @Test
    void itDoesNotWaitForAMoveOrAFailedOrDeletedReplicaAndOnlyBrieflyForALeader() {
        set(1, State.FETCHING, false, "b", false);
        set(2, State.FAILED, true, "b", false);
        set(3, State.RUNNING, true, null, false);

        assertThat(after(StartingReplicas.LEADERLESS_LOOKS_MAX)).contains("shards: 3.");
        assertThat(after(1)).isNull();
    }
}
