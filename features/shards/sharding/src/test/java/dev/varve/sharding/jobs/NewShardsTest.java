package dev.varve.sharding.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.ShardList.State;
import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class NewShardsTest {

    private long nanos;
    private final NewShards shards = new NewShards(() -> nanos);

    private void reach(Job.Step step) {
        byte[] key = Scene.bytes("m");
        shards.observe(List.of(new Job(1, 0, Job.Kind.SPLIT, step, 1, 2, key, List.of(), null, null, "", 1, 0, "")));
    }

    private boolean isStarting(int id, State... states) {
        List<ShardList.Replica> replicas = Stream.of(states)
                .map(state -> new ShardList.Replica("n", state, 0, -1, ""))
                .toList();
        return shards.isStarting(new ShardList.Shard(id, new KeyRange(null, null), null, 0, 0, -1, false, replicas));
    }

    @Test
    void theTimeCountsFromTheLastStepHoweverOldTheJobIs() {
        reach(Job.Step.FLUSH);
        nanos += 100 * NewShards.START_NANOS;
        reach(Job.Step.LINK);
        nanos += NewShards.START_NANOS - 1;
        reach(Job.Step.LINK);
        assertThat(isStarting(2, State.BEHIND, State.MISSING, State.OPENING)).isTrue();
        assertThat(isStarting(1, State.BEHIND, State.BEHIND, State.BEHIND)).isFalse();

        nanos++;
        assertThat(isStarting(2, State.BEHIND, State.MISSING, State.OPENING)).isFalse();
    }

    @Test
    void aShardWithoutAMajorityIsNotStarting() {
        reach(Job.Step.LINK);
        assertThat(isStarting(2, State.BEHIND, State.MISSING, State.SILENT)).isTrue();
        assertThat(isStarting(2, State.BEHIND, State.FAILED, State.SILENT)).isFalse();
    }

    @Test
    void aListFromBeforeTheEndOfTheJobShowsNoOutage() {
        reach(Job.Step.LINK);
        reach(Job.Step.DONE);
        assertThat(isStarting(2, State.BEHIND, State.BEHIND, State.BEHIND)).isTrue();
    }
}
