package dev.varve.transfer.follow;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.redis.OwnStore;
import dev.varve.transfer.redis.Promotions;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisCluster;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisInfo;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The masters of a source, by their slots. A failover in a Redis Cluster changes their addresses. Thread-safe. */
final class Masters {

    private final RedisAddress address;
    private final RedisSource.Connector connector;
    private final boolean isCluster;
    private final List<Slots> slots;
    private final Promotions promotions;
    private volatile List<RedisAddress> replicas;
    private volatile Map<Slots, RedisAddress> known;

    /** @throws TransferException if the source cannot be followed */
    Masters(RedisAddress address, RedisSource.Connector connector, Promotions promotions, OwnStore target) {
        this.address = address;
        this.connector = connector;
        this.promotions = promotions;
        try (RedisConnection redis = connector.connect(address)) {
            var _ = redis.call("PING"); // Its error asks for a missing password.
            RedisInfo info = RedisInfo.of(redis, address);
            target.requireOtherThan(info);
            var _ = offset(info);
            promotions.note(info);
            isCluster = info.isInCluster();
            known = isCluster ? bySlots(redis, address) : Map.of(Slots.ALL, address);
            replicas = isCluster ? RedisCluster.replicas(redis, address) : List.of();
            slots = List.copyOf(known.keySet());
        } catch (IOException e) {
            throw RedisSource.unreachable(address, e);
        }
    }

    private static Map<Slots, RedisAddress> bySlots(RedisConnection redis, RedisAddress node) throws IOException {
        Map<Slots, RedisAddress> masters = new LinkedHashMap<>();
        RedisCluster.of(redis, node).masters().forEach((master, ranges) -> masters.put(new Slots(ranges), master));
        return masters;
    }

    /** Returns the offset of a server's stream for replicas. */
    static long offset(RedisInfo info) {
        String offset = info.fields().getOrDefault("master_repl_offset", "");
        if (!offset.matches("[0-9]{1,18}")) {
            throw new TransferException(info.address() + " does not show its offset in INFO, which --follow needs."
                    + " Give its user +psync +replconf +info, or import without --follow.");
        }
        return Long.parseLong(offset);
    }

    List<Slots> slots() {
        return slots;
    }

    Promotions promotions() {
        return promotions;
    }

    /** Whether a master can be replaced while its connection stays open. */
    boolean mayChange() {
        return isCluster || !address.sentinels().isEmpty();
    }

    /**
     * Returns the replication ids by which the masters that answer can continue a stream. A replica that was promoted
     * also has the id of its former master.
     */
    Set<String> histories() {
        Set<String> histories = new HashSet<>();
        for (RedisAddress master : known.values()) {
            try (RedisConnection redis = connect(master)) {
                Map<String, String> fields =
                        RedisInfo.ofReplication(redis, master).fields();
                histories.add(fields.getOrDefault("master_replid", ""));
                histories.add(fields.getOrDefault("master_replid2", ""));
            } catch (IOException e) {
                // Its follower reports that it is away.
            }
        }
        return histories;
    }

    RedisConnection connect(RedisAddress master) throws IOException {
        return connector.connect(master);
    }

    /**
     * Returns the master that has these slots now.
     *
     * @throws TransferException if slots have moved
     */
    RedisAddress find(Slots wanted) throws IOException {
        refresh();
        return name(wanted);
    }

    /**
     * Asks the first node of a cluster that answers.
     *
     * @throws TransferException if slots have moved
     */
    void refresh() throws IOException {
        if (!isCluster) {
            return;
        }
        Set<RedisAddress> nodes = new LinkedHashSet<>(known.values());
        nodes.add(address);
        nodes.addAll(replicas);
        IOException failure = new IOException("no node answers");
        for (RedisAddress node : nodes) {
            try (RedisConnection redis = connect(node)) {
                Map<Slots, RedisAddress> now = bySlots(redis, node);
                if (!now.keySet().equals(known.keySet())) {
                    throw new TransferException("The Redis Cluster has moved slots, so keys may be missing. The same"
                            + " command copies everything again.");
                }
                known = now;
                replicas = RedisCluster.replicas(redis, node);
                return;
            } catch (IOException e) {
                failure = e;
            }
        }
        throw failure;
    }

    /** Returns the last known master of these slots. */
    RedisAddress name(Slots wanted) {
        return known.getOrDefault(wanted, address);
    }

    /** Returns words that tell one master of several from the others. */
    String of(Slots wanted) {
        return slots.size() == 1 ? "" : " of " + name(wanted);
    }
}
