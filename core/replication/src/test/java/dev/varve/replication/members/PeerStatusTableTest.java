package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.members.PeerStatusTable.PeerStatus;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.MemberStatus;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.TransportIdentity;
import dev.varve.replication.transport.TransportOptions;
import dev.varve.replication.transport.TransportSecurity;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PeerStatusTableTest {

    private static final PeerStatus OWN = new PeerStatus(
            "a:1",
            "",
            MemberStatus.Role.FOLLOWER,
            0,
            0,
            false,
            "",
            0,
            0,
            0,
            0,
            0,
            "",
            0,
            false,
            List.of(),
            PeerStatus.UNKNOWN,
            0);

    /** The checkpoint of a restored store names a member that never ran. A node that joins sees it first. */
    @Test
    void aMemberOfAnEarlierConfigurationIsListedOnlyIfItIsAmongThePeers() throws IOException {
        try (RaftTransport transport = RaftTransport.start(
                new TransportIdentity(MessageIds.cluster(7), "a"),
                TransportSecurity.none(),
                new PeerAddressBook(Map.of()),
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                TransportOptions.defaults(),
                Ticker.system())) {
            PeerStatusTable table = new PeerStatusTable(
                    transport, Set.of("given"), (node, member, address) -> {}, "", Ticker.system(), () -> OWN);
            RaftConfiguration now = RaftConfiguration.alone("b:1");

            table.members(RaftConfiguration.alone("restored:0"));
            table.members(RaftConfiguration.alone("given:1"));
            table.members(now);

            assertThat(table.view(now, null, node -> false, 0))
                    .extracting(ClusterView.MemberView::name)
                    .containsExactly("a", "b", "given");
        }
    }
}
