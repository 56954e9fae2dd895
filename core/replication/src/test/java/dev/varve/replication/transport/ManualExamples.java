package dev.varve.replication.transport;

import com.alipay.sofa.jraft.rpc.RpcProcessor;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.net.InetSocketAddress;

/** Examples of the documentation, which must compile. {@code ManualExamplesTest} compares their texts. */
@SuppressWarnings({"UnusedVariable", "unused"})
final class ManualExamples {

    void transport(PeerAddresses addresses, Ticker ticker, RpcProcessor<?> processor) throws IOException {
        // @start region=transport :
        RaftTransport transport = RaftTransport.start(
                new TransportIdentity("orders", "n1"),
                TransportSecurity.none(),
                addresses,
                new InetSocketAddress("10.0.0.1", 7000),
                TransportOptions.defaults(),
                ticker);
        transport.handle(processor); // one of JRaft's processors
        // @end
    }
}
