package dev.varve.sharding.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.EnumOutter.ReadOnlyType;
import com.alipay.sofa.jraft.rpc.RaftServerService;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.impl.core.ReadIndexRequestProcessor;
import com.google.protobuf.Message;
import dev.varve.replication.node.InProcessCluster;
import dev.varve.sequencer.Consistency;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("proof")
class ShardLeaseTest {

    @Test
    void theFollowersOfAShardUseTheLease() throws Exception {
        try (InProcessCluster cluster = HostedShards.cluster()) {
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
