package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.transfer.TransferException;
import java.io.IOException;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The masters of a Redis Cluster, as {@code CLUSTER NODES} lists them. Each has the keys of its hash slots, and
 * {@code SCAN} shows only these.
 *
 * @param masters the slots of each master that has some, such as {@code 0-5460}
 */
public record RedisCluster(Map<RedisAddress, List<String>> masters) {

    static final int SLOTS = 16_384;

    /**
     * A line of {@code CLUSTER NODES}.
     *
     * @param endpoint {@code IP:PORT@BUSPORT[,HOSTNAME[,...]]}
     * @param slots numbers and ranges. In a node's own line, slots that are moving follow in square brackets
     */
    private record Node(String endpoint, List<String> flags, List<String> slots) {

        private static final int SLOTS_FIELD = 8;

        static Node parse(String line) {
            List<String> fields = List.of(line.split(" ", -1));
            if (fields.size() < SLOTS_FIELD) {
                throw new TransferException("Redis answers CLUSTER NODES in another form.");
            }
            return new Node(
                    fields.get(1), List.of(fields.get(2).split(",", -1)), fields.subList(SLOTS_FIELD, fields.size()));
        }

        boolean isAnswering() {
            return flags.contains("myself");
        }

        /** Prefers the host name, which certificates usually have, to the IP address. Keeps the database. */
        RedisAddress address(RedisAddress given) {
            if (isAnswering()) {
                return given;
            }
            String[] parts = endpoint.split(",", -1);
            String place = parts[0].replaceFirst("@.*", "");
            int colon = place.lastIndexOf(':');
            String host = parts.length > 1 && !parts[1].isEmpty() ? parts[1] : place.substring(0, colon);
            RedisAddress address = given.at(host, place.substring(colon + 1));
            if (address == null) {
                throw new TransferException(given + " does not know the address of a master of its Redis Cluster.");
            }
            return address;
        }
    }

    /**
     * Asks any node of the cluster.
     *
     * @throws TransferException if its masters do not have all keys, or slots are moving
     */
    public static RedisCluster of(RedisConnection redis, RedisAddress address) throws IOException {
        Map<RedisAddress, List<String>> masters = new LinkedHashMap<>();
        int covered = 0;
        for (Node node : nodes(redis)) {
            for (String range : node.slots()) {
                if (range.startsWith("[")) {
                    throw moving(address);
                }
                String[] bounds = range.split("-", -1);
                covered += Integer.parseInt(bounds[bounds.length - 1]) - Integer.parseInt(bounds[0]) + 1;
            }
            if (!node.slots().isEmpty()) {
                masters.put(node.address(address), node.slots());
            }
        }
        if (covered != SLOTS) {
            throw new TransferException("The masters of the Redis Cluster at " + address + " have only " + covered
                    + " of " + SLOTS + " slots, so keys may be missing. Check it with 'redis-cli --cluster check'.");
        }
        return new RedisCluster(masters);
    }

    /** @throws TransferException if the master has other slots than at the start, or is moving some */
    void requireSameSlots(RedisConnection redis, RedisAddress master) throws IOException {
        if (nodes(redis).stream()
                .noneMatch(node -> node.isAnswering() && node.slots().equals(masters.get(master)))) {
            throw moving(master);
        }
    }

    /** Returns the master of each slot. */
    List<RedisAddress> mastersBySlot() {
        RedisAddress[] bySlot = new RedisAddress[SLOTS];
        masters.forEach((master, ranges) -> {
            for (String range : ranges) {
                String[] bounds = range.split("-", -1);
                Arrays.fill(
                        bySlot, Integer.parseInt(bounds[0]), Integer.parseInt(bounds[bounds.length - 1]) + 1, master);
            }
        });
        return List.of(bySlot);
    }

    /** Returns the hash slot of a key: the CRC-16/XMODEM of the key, or of its first part in braces if not empty. */
    public static int slot(byte[] key) {
        String text = new String(key, ISO_8859_1);
        int open = text.indexOf('{');
        int close = open < 0 ? -1 : text.indexOf('}', open);
        boolean hasTag = close > open + 1;
        int crc = 0;
        for (int i = hasTag ? open + 1 : 0; i < (hasTag ? close : key.length); i++) {
            crc ^= (key[i] & 0xff) << Byte.SIZE;
            for (int bit = 0; bit < Byte.SIZE; bit++) {
                crc = (crc << 1) ^ ((crc & 0x8000) == 0 ? 0 : 0x1021);
            }
        }
        return crc & (SLOTS - 1);
    }

    /** Returns the replicas that a node knows. One of them may be the next master. */
    public static List<RedisAddress> replicas(RedisConnection redis, RedisAddress address) throws IOException {
        return nodes(redis).stream()
                .filter(node -> node.flags().contains("slave") && !node.flags().contains("noaddr"))
                .map(node -> node.address(address))
                .toList();
    }

    private static List<Node> nodes(RedisConnection redis) throws IOException {
        Object reply = redis.ask("CLUSTER", "NODES");
        if (reply instanceof RedisConnection.Refusal refusal) {
            if (refusal.message().matches("(?s)(LOADING|BUSY) .*")) { // Another node, or a later attempt, may answer.
                throw new IOException(refusal.message());
            }
            throw RedisConnection.refused(refusal);
        }
        String text = reply instanceof byte[] bytes ? new String(bytes, UTF_8) : "";
        return text.lines().map(Node::parse).toList();
    }

    private static TransferException moving(RedisAddress node) {
        return new TransferException("The Redis Cluster is moving slots to or from " + node
                + ", so keys could be missed. Repeat the command when the resharding or failover is complete.");
    }
}
