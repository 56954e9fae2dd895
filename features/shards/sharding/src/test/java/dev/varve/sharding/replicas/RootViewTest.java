package dev.varve.sharding.replicas;

import dev.varve.replication.node.InProcessCluster;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("proof")
class RootViewTest {

    /** Without that time, a leader of a shard decides nothing. */
    @Test
    void aRestartedNodeLearnsTheTimeOfARootWhoseSyncsTakeOverASecond() throws Exception {
        try (InProcessCluster cluster = HostedShards.cluster()) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            String restarted = cluster.other(cluster.awaitLeader(null));
            cluster.stop(restarted);
            InProcessCluster.NAMES.forEach(name -> cluster.setSyncMillis(name, name.equals(restarted) ? 0 : 1200));

            cluster.startUnready(restarted);

            InProcessCluster.until("it has the time", shards.host(restarted)::hasTime);
            InProcessCluster.NAMES.forEach(name -> cluster.setSyncMillis(name, 0));
        }
    }
}
