package dev.varve.shardserver;

import dev.varve.http.traffic.Amounts;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.TopLoad;
import dev.varve.sharding.balance.SampledKeys;
import dev.varve.sharding.balance.SampledKeys.Weighted;
import dev.varve.sharding.catalogue.ShardMap;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The load of each shard in one slice of time, and a random sample of the requested keys. The keys show where a split
 * would divide the load of a busy shard. Not thread-safe.
 */
final class ShardSamples {

    /** The most shards in a report. */
    static final int LISTED = 64;

    private static final int KEYS_MAX = 64;

    private final Map<Integer, Amounts> byShard = new HashMap<>();
    private final Amounts spanning = new Amounts();
    private final SampledKeys keys = new SampledKeys(KEYS_MAX);

    /** Adds a sample, whose first key lies in a shard. */
    void add(int shard, boolean spans, byte[] key, Amounts amounts, RandomGenerator random) {
        byShard.computeIfAbsent(shard, _ -> new Amounts()).add(amounts);
        if (spans) {
            spanning.add(amounts);
        }
        keys.add(ShownKey.shortened(key).bytes(), amounts.requests(), random);
    }

    static TopLoad.Load spanning(List<ShardSamples> slices) {
        Amounts sum = new Amounts();
        slices.forEach(slice -> sum.add(slice.spanning));
        return sum.load();
    }

    /** Returns the busiest shards. Their middles lie in the ranges that they have now. */
    static List<TopLoad.Shard> busiest(List<ShardSamples> slices, ShardMap map) {
        Map<Integer, Amounts> sums = new TreeMap<>();
        Map<Integer, List<Weighted>> keys = new HashMap<>();
        for (ShardSamples slice : slices) {
            slice.byShard.forEach((shard, amounts) ->
                    sums.computeIfAbsent(shard, _ -> new Amounts()).add(amounts));
            for (Weighted each : slice.keys.keys()) {
                keys.computeIfAbsent(map.shardWith(each.key()).id(), _ -> new ArrayList<>())
                        .add(each);
            }
        }
        List<byte[]> kept = map.catalogue().keptPrefixes();
        return sums.entrySet().stream()
                .sorted(Comparator.comparingDouble(sum -> -sum.getValue().requests()))
                .limit(LISTED)
                .map(sum -> new TopLoad.Shard(
                        sum.getKey(), sum.getValue().load(), middle(keys.getOrDefault(sum.getKey(), List.of()), kept)))
                .toList();
    }

    private static @Nullable ShownKey middle(List<Weighted> keys, List<byte[]> kept) {
        byte[] middle = SampledKeys.middle(keys, kept);
        return middle == null ? null : ShownKey.of(middle);
    }
}
