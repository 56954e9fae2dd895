package dev.varve.replication.node;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.EnumOutter.ReadOnlyType;
import com.alipay.sofa.jraft.rpc.RaftServerService;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.impl.core.ReadIndexRequestProcessor;
import com.google.protobuf.Message;
import dev.varve.commands.Consistency;
import dev.varve.storage.format.ClusterLevel;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("proof")
class ShardLeaseTest {

    /** A shard copies a level only when a command needs it, and {@code --min-level} raises only the root. */
    @Test
    void theLevelOfTheRootLetsTheFollowersOfAShardUseTheLease() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.upgradedFrom(ClusterLevel.MORE_REDIS)) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            AtomicBoolean askedForLease = new AtomicBoolean();
            for (String node : InProcessCluster.NAMES) {
                shards.replica(node, 1).transport().handle(new ReadIndexRequestProcessor(null) {
                    @Override
                    public Message processRequest0(
                            RaftServerService leader, ReadIndexRequest request, RpcRequestClosure done) {
                        if (request.getReadOnlyOptions() == ReadOnlyType.READ_ONLY_LEASE_BASED) {
                            askedForLease.set(true);
                        }
                        return super.processRequest0(leader, request, done);
                    }
                });
            }
            readOnAllNodes(shards);
            assertThat(askedForLease).isFalse();

            assertThat(HostedShards.failure(done ->
                            shards.replica("n1", 0).requireLevel(ClusterLevel.VERSION_0_5, HostedShards.soon(), done)))
                    .isNull();
            InProcessCluster.until(
                    "all nodes have the level",
                    () -> InProcessCluster.NAMES.stream()
                            .allMatch(node -> shards.replica(node, 0).level() == ClusterLevel.VERSION_0_5));
            readOnAllNodes(shards);

            assertThat(askedForLease).isTrue();
        }
    }

    private static void readOnAllNodes(HostedShards shards) {
        for (String node : InProcessCluster.NAMES) {
            assertThat(HostedShards.failure(
                            done -> shards.replica(node, 1).awaitCurrent(Consistency.LEASE, HostedShards.soon(), done)))
                    .isNull();
        }
    }
}
