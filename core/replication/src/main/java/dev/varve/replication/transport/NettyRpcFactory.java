package dev.varve.replication.transport;

import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.option.RpcOptions;
import com.alipay.sofa.jraft.rpc.RaftRpcFactory;
import com.alipay.sofa.jraft.rpc.RpcClient;
import com.alipay.sofa.jraft.rpc.RpcServer;
import com.alipay.sofa.jraft.util.Endpoint;
import com.alipay.sofa.jraft.util.SPI;
import org.jspecify.annotations.Nullable;

/**
 * Provides this transport to JRaft, which finds the factory as a service ({@code META-INF/services}) and prefers it to
 * its own because of the priority. One factory serves the whole process. The node's options determine the transport of
 * each client.
 */
@SPI(name = "varve", priority = 10)
public final class NettyRpcFactory implements RaftRpcFactory {

    /** Called by JRaft. */
    public NettyRpcFactory() {}

    /** Does nothing, because the messages and their numbers are fixed ({@code docs/formats/raft-messages.md}). */
    @Override
    public void registerProtobufSerializer(String className, Object... arguments) {}

    @Override
    public RpcClient createRpcClient(@Nullable ConfigHelper<RpcClient> helper) {
        NettyRpcClient client = new NettyRpcClient();
        if (helper != null) {
            helper.config(client);
        }
        return client;
    }

    /**
     * Not supported, because a node's server belongs to its transport.
     *
     * @see RaftTransport#start
     */
    @Override
    public RpcServer createRpcServer(Endpoint endpoint, @Nullable ConfigHelper<RpcServer> helper) {
        throw new UnsupportedOperationException("RaftTransport.start creates the server of node " + endpoint);
    }

    @Override
    public ConfigHelper<RpcClient> defaultJRaftClientConfigHelper(RpcOptions options) {
        if (options instanceof NodeOptions node && node.getServiceFactory() instanceof TransportSource source) {
            return client -> ((NettyRpcClient) client).use(source.transport());
        }
        throw new IllegalArgumentException(
                "the service factory of a node must be a TransportSource, so that its client finds its transport");
    }
}
