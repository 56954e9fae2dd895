package dev.varve.sharding.replicas;

import static dev.varve.replication.node.InProcessCluster.until;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.InProcessCluster;
import dev.varve.storage.format.ClusterLevel;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The next gap of a shard begins at its last entry, so an idle shard must not stay far behind. */
@Tag("proof")
class IdleShardTest {

    @Test
    void anIdleShardLogsAnEntryEachMinuteAndAFailoverMakesNoGap() throws Exception {
        try (InProcessCluster cluster = HostedShards.calmCluster()) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            String leader = shards.leader("n1", 1);
            String follower = cluster.other(leader);
            until("the shard has the level", () -> shards.replica(leader, 1).level() == ClusterLevel.HIGHEST);
            long written = shards.put(leader, 1, "key");

            cluster.sleep(Duration.ofMinutes(1));
            long elsewhere = written + 59_000_000;
            until(
                    "the shard has passed it",
                    () -> shards.replica(follower, 1).store().revision() > elsewhere);

            long end = shards.replica(follower, 1).store().state().gaps().end();
            cluster.stop(follower);
            cluster.start(follower);
            shards.awaitUpToDate(follower, 1);
            cluster.stop(leader);
            var _ = shards.put(follower, 1, "key");
            until("it has the write", () -> shards.replica(follower, 1).isServing());
            assertThat(shards.replica(follower, 1).store().state().gaps().end()).isEqualTo(end);
        }
    }
}
