package dev.varve.transfer.dump;

import dev.varve.transfer.redis.RedisCluster;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Notices that snapshots lack a shard of their cluster. No snapshot says which hash slots its server had. But keys
 * spread evenly over the slots, so a long range without keys is no accident.
 */
final class UsedSlots {

    private static final int SLOTS = 16_384;
    private static final double CHANCE_MAX = 1e-9;

    /**
     * Snapshots before Redis 7.4 do not say that they are of a cluster. The hash is linear, so a few similar names can
     * avoid half of the slots. Names in more slots than these hardly can.
     */
    private static final int USED_WITHOUT_MARK_MIN = SLOTS / 4 + 1;

    private final BitSet used = new BitSet(SLOTS);
    private boolean isOfCluster;

    void add(byte[] name) {
        used.set(RedisCluster.slot(name));
    }

    void markAsCluster() {
        isOfCluster = true;
    }

    /** Returns the longest range without keys, such as {@code 0 to 5460}. Returns null if chance explains it. */
    @Nullable
    String gap() {
        int start = 0;
        int length = 0;
        for (int from = used.nextClearBit(0); from < SLOTS; ) {
            int to = used.nextSetBit(from) < 0 ? SLOTS : used.nextSetBit(from);
            if (to - from > length) {
                start = from;
                length = to - from;
            }
            from = used.nextClearBit(to + 1);
        }
        int count = used.cardinality();
        double chance = (count + 1) * Math.pow(1 - (double) length / SLOTS, count);
        return chance < CHANCE_MAX && (isOfCluster || count >= USED_WITHOUT_MARK_MIN)
                ? start + " to " + (start + length - 1)
                : null;
    }
}
