package dev.varve.transfer.follow;

import dev.varve.transfer.redis.RedisCluster;
import java.util.BitSet;
import java.util.List;
import java.util.function.Predicate;

/**
 * The hash slots of one master of a Redis Cluster.
 *
 * @param ranges as {@code CLUSTER NODES} lists them, such as {@code 0-5460}
 */
record Slots(List<String> ranges) {

    /** Those of a single server, or of a file. */
    static final Slots ALL = new Slots(List.of("0-16383"));

    /** Returns a test for the names of the keys in these slots. */
    Predicate<byte[]> names() {
        BitSet slots = new BitSet();
        for (String range : ranges) {
            String[] bounds = range.split("-", -1);
            slots.set(Integer.parseInt(bounds[0]), Integer.parseInt(bounds[bounds.length - 1]) + 1);
        }
        return name -> slots.get(RedisCluster.slot(name));
    }
}
