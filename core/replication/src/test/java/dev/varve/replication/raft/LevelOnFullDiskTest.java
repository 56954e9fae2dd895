package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.ClusterLevel;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.FaultPlan;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A group of one member. Its log has space, since segments are allocated ahead, but its manifest cannot grow. */
@Timeout(90)
class LevelOnFullDiskTest {

    @Test
    void theRowOfALevelIsAppliedWithoutSpace() throws Exception {
        try (Cluster cluster = new Cluster("level", Cluster.CALM_MILLIS)) {
            cluster.startFounder(cluster.member("a"));
            Cluster.Member member = cluster.leader();
            ReplicaNode node = member.node();
            AtomicInteger refused = new AtomicInteger();
            member.files().faults().failFrom(FaultPlan.kinds(Set.of(CallKind.WRITE), ".manifest"), 1, () -> {
                refused.incrementAndGet();
                return FaultPlan.diskFull();
            });

            node.propose(
                    node.leadingTerm(),
                    List.of(ClusterLevel.row(ClusterLevel.SHARDS).payload()),
                    new ReplicaNode.EntryCallback() {
                        @Override
                        public void applied(long firstRevision) {}

                        @Override
                        public void failed(ProposalException failure) {}
                    });
            Eventually.until("the row is applied", () -> member.state().visibleRevision() > 0);
            assertThat(refused).hasPositiveValue();
            assertThat(node.failure()).isNull();
            assertThat(member.state().clusterLevel()).isEqualTo(ClusterLevel.SHARDS);
            member.files().faults().heal();
        }
    }
}
