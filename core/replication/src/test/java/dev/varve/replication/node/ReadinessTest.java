package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.Commands;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Readiness tells a rolling restart when it may stop the next node. */
@Tag("proof")
class ReadinessTest {

    private static long put(ServedStore node) throws Exception {
        return InProcessCluster.write(node, Commands.put("key".getBytes(UTF_8), new byte[100]));
    }

    @Test
    void aRestartedFollowerIsReadyOnlyWithTheWritesThatItMissedAndThenStaysReady() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String follower = cluster.other(leader);
            cluster.stop(follower);
            long missed = put(cluster.node(leader));
            cluster.startUnready(follower);
            // With a slow disk, the node knows the leader long before it has applied the entries.
            cluster.setSyncMillis(follower, 700);

            ServedStore node = cluster.node(follower);
            InProcessCluster.until("the follower is ready", () -> node.unready() == null);
            assertThat(node.replica().store().revision()).isGreaterThanOrEqualTo(missed);

            do {
                put(cluster.node(leader));
            } while (node.replica().lag() == 0);
            assertThat(node.unready()).isNull();
            cluster.setSyncMillis(follower, 0);
        }
    }

    @Test
    void aMajorityBecomesReadyAfterAllNodesWereStopped() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            long written = put(cluster.node("n1"));
            cluster.stopAll();

            cluster.startUnready("n2");
            cluster.start("n3");
            assertThat(cluster.node("n3").replica().store().revision()).isGreaterThanOrEqualTo(written);
            InProcessCluster.until("n2 is ready", () -> cluster.node("n2").unready() == null);
            assertThat(cluster.node("n2").replica().store().revision()).isGreaterThanOrEqualTo(written);
        }
    }
}
