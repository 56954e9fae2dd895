package dev.varve.sharding.jobs;

import dev.varve.replication.node.ClusterNode;
import dev.varve.sharding.Shards;
import dev.varve.sharding.protocol.ShardCalls;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("proof")
class RebuiltNodeTest {

    /** Leases, raises and the deadlines of watches rest on timers that set themselves again. */
    @Test
    void aNodeThatGivesUpItsRootKeepsItsTimersAndItsShards() throws IOException {
        try (SimulatedCluster cluster = new SimulatedCluster(3).begin()) {
            cluster.enable();
            ClusterNode node = cluster.node("c");
            String member = node.replica().store().nodeId();
            AtomicLong ticks = new AtomicLong();
            tick(Shards.of(node).calls(), ticks);

            cluster.until("c may be rebuilt", () -> node.rebuild("for a test") == null);
            cluster.until(
                    "c is ready as another member",
                    () -> !node.replica().store().nodeId().equals(member) && node.unready() == null);

            long before = ticks.get();
            cluster.until("the timer goes on", () -> ticks.get() > before);
            cluster.verify();
        }
    }

    private static void tick(ShardCalls calls, AtomicLong ticks) {
        ticks.incrementAndGet();
        calls.later(() -> tick(calls, ticks), 50);
    }
}
