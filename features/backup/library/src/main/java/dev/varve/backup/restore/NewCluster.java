package dev.varve.backup.restore;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.backup.format.BackupException;
import dev.varve.storage.engine.NodeResources;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The machines onto which a cluster with shards is restored. They do not talk to each other while they restore. So each
 * one derives the same places and the same incarnation from these values and the repository.
 *
 * @param nodes the names of all nodes, in any order. The first one by name gets the root
 * @param node the name of this machine's node
 * @param restoreId tells this restore from others of the same moment; null to draw one for a single machine
 */
public record NewCluster(
        List<String> nodes, String node, @Nullable String restoreId) {

    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9._-]{1,64}");
    private static final String NAME_RULE = "must have 1 to 64 letters, digits, dots, hyphens and underscores.";

    /** @throws IllegalArgumentException with a sentence about the options of the command */
    public NewCluster {
        nodes = nodes.stream().sorted().toList();
        require(NAME.matcher(node).matches(), "--node-id " + NAME_RULE);
        require(nodes.stream().allMatch(NAME.asMatchPredicate()), "Each name in --nodes " + NAME_RULE);
        require(Set.copyOf(nodes).size() == nodes.size(), "--nodes has a name twice.");
        require(nodes.contains(node), "--node-id " + node + " is not among --nodes.");
        require(restoreId == null || NAME.matcher(restoreId).matches(), "--restore-id " + NAME_RULE);
        require(
                restoreId != null || nodes.size() == 1,
                "Several --nodes need --restore-id: a word that is new for this restore, and the same on all machines.");
    }

    private static void require(boolean condition, String message) {
        if (!condition) {
            throw new IllegalArgumentException(message);
        }
    }

    /** A cluster that begins on one machine. */
    public static NewCluster alone(String node) {
        return new NewCluster(List.of(node), node, null);
    }

    public String first() {
        return nodes.getFirst();
    }

    public boolean isFirst() {
        return node.equals(first());
    }

    /** Refuses more shards than the nodes can hold, with one replica of each. */
    void requireRoom(int shards) throws BackupException {
        int least = Math.ceilDiv(shards, NodeResources.REPLICAS_MAX);
        if (nodes.size() < least) {
            throw new BackupException("The moment has " + shards + " shards, and a node holds at most "
                    + NodeResources.REPLICAS_MAX + " replicas. Name at least " + least + " nodes in --nodes, or "
                    + Math.ceilDiv(3 * shards, NodeResources.REPLICAS_MAX) + " for three replicas of each shard.");
        }
    }

    /**
     * Gives each shard to a node: the largest first, each to the node with the fewest bytes so far. No node gets more
     * than its share of their number, since its heap limits its replicas.
     *
     * @param sizes the size of each shard in bytes
     */
    SortedMap<Integer, String> deal(SortedMap<Integer, Long> sizes) {
        Map<String, Long> loads = new HashMap<>();
        SortedMap<Integer, String> places = new TreeMap<>();
        List<String> open = new ArrayList<>(nodes);
        int share = Math.ceilDiv(sizes.size(), nodes.size());
        sizes.entrySet().stream()
                .sorted(Map.Entry.<Integer, Long>comparingByValue().reversed())
                .forEachOrdered(shard -> {
                    String least = Collections.min(open, Comparator.comparing(name -> loads.getOrDefault(name, 0L)));
                    loads.merge(least, Math.max(1, shard.getValue()), Long::sum);
                    places.put(shard.getKey(), least);
                    if (Collections.frequency(places.values(), least) == share) {
                        open.remove(least);
                    }
                });
        return places;
    }

    /** Returns a hash of the nodes and of all else on which the machines must agree. It is positive. */
    long incarnation(List<String> agreed) {
        try {
            byte[] text = (nodes + " " + agreed).getBytes(UTF_8);
            long hash = ByteBuffer.wrap(MessageDigest.getInstance("SHA-256").digest(text))
                    .getLong();
            return Math.max(1, hash >>> 1);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
    }
}
