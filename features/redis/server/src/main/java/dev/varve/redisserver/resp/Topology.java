package dev.varve.redisserver.resp;

import java.util.List;

/**
 * The members that have a port for Redis clients, as one node sees them.
 *
 * @param nodes the master, and then the others
 * @param ownId the id of this node
 * @param shardId the id that all nodes have in common
 * @param isCutOff whether this node has known no leader for some seconds
 */
record Topology(List<Node> nodes, String ownId, String shardId, long term, boolean isCutOff) {

    /** @param id 40 hexadecimal digits */
    record Node(String id, String host, int port, boolean reachable) {}
}
