package dev.varve.sharding.replicas;

import static dev.varve.sharding.replicas.StartingReplicas.LEADERLESS_LOOKS_MAX;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.replicas.ReplicaReport.State;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class StartingReplicasTest {

    private final StartingReplicas starting = new StartingReplicas();
    private final Map<Integer, ReplicaReport> reports = new HashMap<>();
    private final Set<Integer> votes = new HashSet<>();
    private final Set<Integer> leaderless = new HashSet<>();
    private boolean joint;

    private final StartingReplicas.Shards shards = new StartingReplicas.Shards() {
        @Override
        public Collection<Integer> all() {
            return List.of(1, 2, 3, 4);
        }

        @Override
        public boolean votesIn(int shard) {
            return votes.contains(shard);
        }

        @Override
        public @Nullable ReplicaReport report(int shard) {
            return reports.get(shard);
        }

        @Override
        public boolean hasLeader(int shard) {
            return !leaderless.contains(shard);
        }
    };

    private void set(int shard, State state, boolean isMember, @Nullable String leader, boolean upToDate) {
        List<String> voters = isMember ? List.of("a:1", "b:1") : List.of("b:1");
        reports.put(
                shard,
                new ReplicaReport(
                        shard, "a:1", state, leader, 2, voters, List.of(), joint, 0, 0, upToDate, 0, 0, 0, 0, 0, ""));
    }

    private @Nullable String after(int looks) {
        for (int left = looks; left > 0; left--) {
            starting.look(shards);
        }
        return starting.unready();
    }

    @Test
    void theNodeWaitsUntilEachMemberWithALeaderHasCaughtUpOnce() {
        assertThat(after(0)).isNotNull();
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
    void itDoesNotWaitForAMoveOrADeletedReplicaAndOnlyBrieflyForALeader() {
        set(1, State.FETCHING, false, "b", false);
        set(2, State.FAILED, true, "b", false);
        set(3, State.RUNNING, true, null, false);
        votes.add(3);

        assertThat(after(LEADERLESS_LOOKS_MAX)).contains("shards: 3.");
        assertThat(after(1)).isNull();
        assertThat(starting.isDone()).isTrue();
    }

    @Test
    void aNodeWithAnEmptyDiskWaitsUntilItsNewReplicaVotes() {
        votes.add(2);
        assertThat(after(1000)).contains("shards: 2.");
        for (State state : List.of(State.OPENING, State.EMPTY, State.FETCHING, State.RUNNING)) {
            set(2, state, false, null, false);
            assertThat(after(1000)).as(state.name()).contains("shards: 2.");
        }
        joint = true;
        set(2, State.RUNNING, true, "b", true);
        assertThat(after(1000)).contains("shards: 2.");

        joint = false;
        set(2, State.RUNNING, true, "b", true);
        assertThat(after(1)).isNull();
    }

    @Test
    void aMissingReplicaCountsOnlyWhileItsShardHasALeader() {
        votes.add(1);
        leaderless.add(1);
        assertThat(after(LEADERLESS_LOOKS_MAX)).contains("shards: 1.");
        assertThat(after(1)).isNull();
        assertThat(after(1000)).isNull();

        leaderless.clear();
        assertThat(after(1)).contains("shards: 1.");
    }

    @Test
    void aFailedVoterKeepsTheNodeUnreadyUntilItIsMovedAway() {
        votes.add(4);
        set(4, State.FAILED, false, null, false);
        assertThat(after(1000)).contains("have failed on the node: 4.");

        votes.clear();
        assertThat(after(1)).isNull();
    }
}
