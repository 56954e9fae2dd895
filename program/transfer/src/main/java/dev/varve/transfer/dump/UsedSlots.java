package dev.varve.transfer.dump;

import dev.varve.transfer.redis.RedisCluster;
import java.util.BitSet;
import java.util.stream.IntStream;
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

    /** A false alarm before a delete costs only a confirmation. */
    private static final double CHANCE_BEFORE_DELETE_MAX = 1e-3;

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

    /**
     * Returns a range in which only other keys lie, or null if chance explains it. Keys that were deleted in Redis lie
     * among the remaining ones, while those of a missing shard lie apart. That needs no mark, and far fewer keys.
     */
    @Nullable
    String rangeOnlyOf(BitSet others) {
        BitSet foreign = (BitSet) others.clone();
        foreign.andNot(used);
        BitSet longest = new BitSet();
        int start = 0;
        for (int from = foreign.nextSetBit(0); from >= 0; ) {
            int to = used.nextSetBit(from) < 0 ? SLOTS : used.nextSetBit(from);
            BitSet run = foreign.get(from, to);
            if (run.cardinality() > longest.cardinality()) {
                start = from;
                longest = run;
            }
            from = foreign.nextSetBit(to);
        }
        int own = used.cardinality();
        int count = foreign.cardinality();
        double chance = IntStream.range(0, longest.cardinality())
                .mapToDouble(i -> (double) (count - i) / (own + count - i))
                .reduce(own + 1, (product, factor) -> product * factor);
        return chance < CHANCE_BEFORE_DELETE_MAX ? start + " to " + (start + longest.length() - 1) : null;
    }
}
