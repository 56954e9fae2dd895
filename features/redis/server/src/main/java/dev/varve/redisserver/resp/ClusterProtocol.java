package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.redisserver.resp.Topology.Node;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * {@code CLUSTER}, with {@code --resp-cluster}: the node that {@link Sentinel} names is the master of all slots. The
 * other members appear as its replicas, so that a client knows whom to ask when the master is lost. No node redirects.
 */
final class ClusterProtocol {

    private static final int SLOTS = 16_384;
    private static final int CRC16_POLYNOMIAL = 0x1021;

    /** The event loop computes the checksum bit by bit. */
    private static final int KEY_BYTES_MAX = 64 << 10;

    private ClusterProtocol() {}

    static Plan cluster(RespConnection connection, Arguments arguments) {
        requireEnabled(connection);
        if (arguments.is(1, "KEYSLOT")) {
            int slot = slot(arguments.bytes(2));
            return Plan.reply(out -> out.integer(slot));
        }
        Topology topology = connection.server().sentinel().topology();
        return Plan.reply(
                switch (arguments.text(1).toUpperCase(Locale.ROOT)) {
                    case "INFO" -> out -> out.verbatim(info(topology));
                    case "MYID" -> out -> out.bulk(topology.ownId());
                    case "MYSHARDID" -> out -> out.bulk(topology.shardId());
                    case "NODES" -> out -> out.verbatim(nodes(topology));
                    case "SLOTS" -> out -> slots(out, topology);
                    default -> out -> shards(out, topology);
                });
    }

    static Plan asking(RespConnection connection, Arguments arguments) {
        requireEnabled(connection);
        return Plan.reply(ReplyWriter::ok);
    }

    private static void requireEnabled(RespConnection connection) {
        if (!connection.server().options().cluster()) { // Clients that probe for a cluster compare the whole text.
            throw new CommandException("ERR This instance has cluster support disabled");
        }
    }

    /** Returns the hash slot of a key. If the first braces in the key enclose something, only that counts. */
    static int slot(byte[] key) {
        if (key.length > KEY_BYTES_MAX) {
            throw new CommandException("ERR the key has " + key.length + " bytes, the limit is " + KEY_BYTES_MAX);
        }
        String text = new String(key, ISO_8859_1);
        int open = text.indexOf('{');
        int close = open < 0 ? -1 : text.indexOf('}', open);
        String hashed = close > open + 1 ? text.substring(open + 1, close) : text;
        int crc = 0;
        for (int i = 0; i < hashed.length(); i++) {
            crc ^= hashed.charAt(i) << Byte.SIZE;
            for (int bit = 0; bit < Byte.SIZE; bit++) {
                crc = (crc << 1) ^ ((crc & 0x8000) == 0 ? 0 : CRC16_POLYNOMIAL);
            }
        }
        return crc & (SLOTS - 1);
    }

    private static String info(Topology topology) {
        return String.join(
                "\r\n",
                "cluster_state:" + (topology.isCutOff() ? "fail" : "ok"),
                "cluster_slots_assigned:" + SLOTS,
                "cluster_slots_ok:" + (topology.isCutOff() ? 0 : SLOTS),
                "cluster_slots_pfail:0",
                "cluster_slots_fail:" + (topology.isCutOff() ? SLOTS : 0),
                "cluster_known_nodes:" + topology.nodes().size(),
                "cluster_size:1",
                "cluster_current_epoch:" + topology.term(),
                "cluster_my_epoch:" + topology.term(),
                "");
    }

    private static String nodes(Topology topology) {
        Node master = topology.nodes().getFirst();
        StringBuilder lines = new StringBuilder();
        for (Node node : topology.nodes()) {
            boolean isMaster = node.equals(master);
            lines.append(node.id() + " " + node.host() + ":" + node.port() + "@0 ")
                    .append(node.id().equals(topology.ownId()) ? "myself," : "")
                    .append(isMaster ? "master" : "slave")
                    .append(node.reachable() ? " " : ",fail ")
                    .append(isMaster ? "-" : master.id())
                    .append(" 0 0 " + topology.term())
                    .append(node.reachable() ? " connected" : " disconnected")
                    .append(isMaster ? " 0-" + (SLOTS - 1) + "\n" : "\n");
        }
        return lines.toString();
    }

    private static void slots(ReplyWriter out, Topology topology) {
        List<Node> nodes = topology.nodes().stream().filter(Node::reachable).toList();
        out.array(1);
        out.array(2 + nodes.size());
        out.integer(0);
        out.integer(SLOTS - 1);
        for (Node node : nodes) {
            out.array(4);
            out.bulk(node.host());
            out.integer(node.port());
            out.bulk(node.id());
            out.map(0);
        }
    }

    private static void shards(ReplyWriter out, Topology topology) {
        out.array(1);
        out.map(2);
        out.bulk("slots");
        out.array(2);
        out.integer(0);
        out.integer(SLOTS - 1);
        out.bulk("nodes");
        out.array(topology.nodes().size());
        for (Node node : topology.nodes()) {
            String role = node.equals(topology.nodes().getFirst()) ? "master" : "replica";
            out.map(7);
            Stream.of("id", node.id(), "port").forEach(out::bulk);
            out.integer(node.port());
            Stream.of("ip", node.host(), "endpoint", node.host(), "role", role, "replication-offset")
                    .forEach(out::bulk);
            out.integer(0); // Clients read this number, which means nothing here.
            out.bulk("health");
            out.bulk(node.reachable() ? "online" : "fail");
        }
    }
}
