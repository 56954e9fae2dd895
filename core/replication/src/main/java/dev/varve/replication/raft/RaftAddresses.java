package dev.varve.replication.raft;

import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.util.Endpoint;
import java.util.HashMap;
import java.util.Map;

/**
 * Registers members with JRaft, which starts a node only while its endpoint is registered. A linked child has the
 * endpoint of its parent, so an endpoint stays until its last replica has stopped. Thread-safe.
 */
final class RaftAddresses {

    private static final Map<Endpoint, Integer> REPLICAS = new HashMap<>();

    private RaftAddresses() {}

    static synchronized void add(Endpoint member) {
        REPLICAS.merge(member, 1, Integer::sum);
        NodeManager.getInstance().addAddress(member);
    }

    static synchronized void remove(Endpoint member) {
        if (REPLICAS.computeIfPresent(member, (key, count) -> count == 1 ? null : count - 1) == null) {
            NodeManager.getInstance().removeAddress(member);
        }
    }
}
